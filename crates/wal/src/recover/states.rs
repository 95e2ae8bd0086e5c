//! Reads the application states to which the checkpoint [refers](crate::states).

use std::collections::BTreeMap;

use super::{Corruption, Recovery};
use crate::WalError;
use crate::file::file_name;

impl Recovery<'_> {
    /// Quarantines the groups whose state is missing or damaged. Called after the replay, since a later state may be the
    /// reason why a file was deleted.
    pub(super) fn load_states(&mut self) -> Result<(), WalError> {
        let groups = self.image.groups.iter_mut().filter(|(_, group)| group.app.is_none());
        let mut wanted: Vec<_> =
            groups.filter_map(|(id, group)| Some((group.app_ref?, *id, group))).collect();
        wanted.sort_by_key(|(at, ..)| *at);
        let mut reports = BTreeMap::new();
        for (at, id, group) in wanted {
            if let Some(file) = self.image.files.get(&at.file) {
                group.app = at.read(file, id).map_err(WalError::io("read", &file.path))?;
            }
            if group.app.is_none() && !group.quarantined {
                (group.quarantined, group.lacks_entries) = (true, true);
                let report = || Corruption {
                    file: self.dir.join(file_name(at.file)),
                    offset: at.offset,
                    what: "states to which the checkpoint refers are damaged or missing".to_owned(),
                    groups: Vec::new(),
                };
                reports.entry(at.file).or_insert_with(report).groups.push(id);
            }
        }
        self.image.corruptions.extend(reports.into_values());
        Ok(())
    }
}
