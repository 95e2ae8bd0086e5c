//! The caller of an operator's request.

use std::collections::BTreeSet;

use chronik_admin_types::v1::Right;

/// The key behind a request whose effect depends on its role.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Requester {
    /// The id of the key.
    pub key_id: String,
    /// Its name.
    pub key_name: String,
    /// Whether it has the role `admin`.
    pub is_admin: bool,
    /// Its rights to records, including those of its role.
    pub rights: BTreeSet<Right>,
}

impl Requester {
    /// Whether it may read records.
    pub fn may_read_records(&self) -> bool {
        self.rights.contains(&Right::ReadRecords)
    }

    /// Whether it may both read and write records.
    pub fn has_record_rights(&self) -> bool {
        [Right::ReadRecords, Right::WriteRecords].iter().all(|right| self.rights.contains(right))
    }
}
