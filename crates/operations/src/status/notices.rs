//! The automatic actions in a node's report.

use chronik_cluster::automation::{Notice, Stage};
use chronik_status::NoticeReport;

use super::StatusService;

impl StatusService {
    pub(super) fn notices(&self) -> Vec<NoticeReport> {
        let report = |Notice { node, action, stage }| {
            let running = NoticeReport { node, action, ..NoticeReport::default() };
            match stage {
                Stage::Scheduled(at) => NoticeReport { starts_at_ms: Some(self.uptime_ms(at)), ..running },
                Stage::Running => running,
                Stage::Waiting { reason, next, is_overdue } => {
                    NoticeReport { reason, next, is_overdue, ..running }
                }
            }
        };
        self.context.automation.notices().into_iter().map(report).collect()
    }
}
