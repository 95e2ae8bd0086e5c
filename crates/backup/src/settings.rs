//! Archives the cluster's [settings](chronik_archive::settings) when they change. The metadata leader does
//! it.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;

use super::Archive;
use chronik_archive::revocations::Revocations;
use chronik_archive::settings::{Settings, newest};
use chronik_archive::{Store, StoreError, names};
use chronik_cluster::now_ms;
use chronik_metadata::MetadataImage;
use chronik_node::data::exposure;

/// How often the leader checks that its settings are the newest in the store. A deposed leader may have written after it, and the
/// object may be lost or truncated.
pub const CHECKED: Duration = Duration::from_secs(30);
/// How long the leader waits for the confirmation that its metadata is current.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The settings that this node has archived last.
pub struct ArchivedSettings {
    /// The name of the object.
    pub name: String,
    json: Vec<u8>,
    /// The size of the object in bytes.
    size: u64,
    /// When it was last known to be the newest in the store.
    pub checked: Instant,
}

impl Archive {
    /// Archives the settings if this node leads the metadata, unless the newest ones in the store are those that it wrote last.
    pub async fn archive_settings(
        &self,
        store: &Store,
        cluster: &str,
        last: &mut Option<ArchivedSettings>,
    ) -> Result<(), StoreError> {
        if !self.context.leads_metadata() {
            *last = None;
            return Ok(());
        }
        // The position changes with every entry, so the settings are compared without it.
        let protection = Some(exposure::protection(&self.context));
        let encode = |image: &MetadataImage, position| {
            let settings = Settings {
                revocations: Some(Revocations::of(image, position)),
                protection,
                ..Settings::of(image)
            };
            settings.encode().map_err(|e| StoreError::Refused(e.to_string()))
        };
        let json = encode(&self.context.metadata.image(), (0, 0))?;
        let same = last
            .as_mut()
            .filter(|last| last.json == json && last.name.starts_with(&names::settings_folder(cluster)));
        if same.as_ref().is_some_and(|same| same.checked.elapsed() < CHECKED) {
            return Ok(());
        }
        let newest = newest(store, cluster, None).await?;
        let (newest, size) = newest.map(|object| (object.name, object.size)).unzip();
        let is_newest = |same: &ArchivedSettings| newest.as_ref() == Some(&same.name);
        if let Some(same) = same.filter(|same| is_newest(same) && size == Some(same.size)) {
            same.checked = Instant::now();
        } else if self.context.metadata.catch_up(TIMEOUT).await.is_ok() {
            let (image, position) = self.context.metadata.image_with_position();
            let (json, object) = (encode(&image, (0, 0))?, encode(&image, position)?);
            let (name, size) = (names::settings(cluster, now_ms(), newest.as_deref()), object.len() as u64);
            self.claim(store, cluster).await?;
            // If the upload fails, the object may be there all the same.
            *last = None;
            store.write(&name, vec![Bytes::from(object)]).await?;
            *last = Some(ArchivedSettings { name, json, size, checked: Instant::now() });
        }
        Ok(())
    }
}
