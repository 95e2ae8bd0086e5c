//! Reads all pages of a list of ACL entries.

use chronik_admin_types::v1::{Acls, LIST_ACLS};
use chronik_common::admin::{AdminClient, AdminError};

/// Returns the entries that the filter selects. A node of version 2.6 has only one page, so `count` can still exceed their number.
pub(crate) async fn read(
    client: &AdminClient,
    filter: &[(&'static str, String)],
) -> Result<Acls, AdminError> {
    let mut all = client.fetch(&LIST_ACLS, [], filter).await?;
    while let Some(cursor) = all.next_cursor.take() {
        let query = [filter, &[("cursor", cursor)]].concat();
        let page = client.fetch(&LIST_ACLS, [], &query).await?;
        all.acls.extend(page.acls);
        // The nodes' count may have changed between the pages.
        (all.count, all.next_cursor) = (all.acls.len() as u64, page.next_cursor);
    }
    Ok(all)
}
