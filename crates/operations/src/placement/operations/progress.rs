//! The progress of an operation, as this node reports it. It never falls, even if more work is found later.

use chronik_admin_types::OperationView;
use chronik_metadata::Progress;
use tokio::time::Instant;

/// The highest progress that was reported of one operation.
#[derive(Debug)]
pub(crate) struct HighestProgress {
    since: Instant,
    highest: Progress,
    /// Whether this node has started the operation. Any other one knows only the bytes that were left when it first measured.
    pub(super) is_from_start: bool,
}

impl Default for HighestProgress {
    fn default() -> Self {
        Self { since: Instant::now(), highest: Progress::default(), is_from_start: false }
    }
}

impl HighestProgress {
    /// Notes how many partitions and bytes are left. `total` is the number of partitions at the start.
    pub(crate) fn progress(&mut self, partitions_left: u64, total: u64, bytes_left: u64) {
        let known = &mut self.highest;
        known.partitions_total =
            known.partitions_total.max(total).max(partitions_left + known.partitions_done);
        known.partitions_done = known.partitions_done.max(known.partitions_total - partitions_left);
        known.bytes_total = known.bytes_total.max(bytes_left + known.bytes_done);
        known.bytes_done = known.bytes_done.max(known.bytes_total - bytes_left);
        let (done, total) = self.share();
        let percent = done.saturating_mul(100).checked_div(total).unwrap_or(0).min(99);
        self.highest.percent = self.highest.percent.max(percent as u8);
    }

    /// Whether the operation was still running at a measurement.
    pub(super) fn has_measured(&self) -> bool {
        self.highest != Progress::default()
    }

    /// What is done, and the total: in bytes if there are any to copy, otherwise in partitions.
    fn share(&self) -> (u64, u64) {
        let Progress { partitions_total, partitions_done, bytes_total, bytes_done, .. } = self.highest;
        if bytes_total > 0 { (bytes_done, bytes_total) } else { (partitions_done, partitions_total) }
    }

    /// Returns the view with the highest progress filled in.
    pub(crate) fn complete(&self, view: OperationView) -> OperationView {
        let (done, total) = self.share();
        let elapsed = self.since.elapsed().as_millis() as u64;
        let left = total.saturating_sub(done);
        let eta =
            elapsed.saturating_mul(left).checked_div(done).filter(|_| left > 0).map(|ms| ms.div_ceil(1000));
        OperationView {
            eta_seconds: eta,
            is_unmeasured: !self.is_from_start,
            ..with_progress(view, self.highest)
        }
    }
}

/// Returns the view with this progress filled in.
pub(super) fn with_progress(view: OperationView, progress: Progress) -> OperationView {
    let Progress { percent, partitions_total, partitions_done, bytes_total, bytes_done } = progress;
    OperationView { percent, partitions_total, partitions_done, bytes_total, bytes_done, ..view }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_never_falls_when_more_is_found_to_do() {
        let mut progress = HighestProgress::default();
        progress.progress(10, 10, 1000);
        progress.progress(5, 10, 400);
        assert_eq!((progress.highest.partitions_done, progress.highest.bytes_done), (5, 600));
        progress.progress(8, 10, 900);
        let progress = progress.highest;
        assert_eq!((progress.partitions_done, progress.partitions_total), (5, 13));
        assert_eq!((progress.bytes_done, progress.bytes_total), (600, 1500));
        assert_eq!(progress.percent, 60);
    }
}
