//! Repeats the [revocations and erasures](chronik_archive::revocations) of the history that a rollback abandons.
//!
//! They become part of the recovered metadata, so no node ever serves without them.
//!
//! Must never: write to the object store, or continue because it is unreachable.

use std::sync::Arc;
use std::time::Duration;

use chronik_archive::lazy_store::LazyStore;
use chronik_archive::settings::{self, Settings};
use chronik_archive::{StoreError, names, revocations};
use chronik_cluster::snapshots::MetadataCopy;
use chronik_config::NodeConfig;
use chronik_metadata::MetadataImage;
use chronik_util::retry::Backoff;
use tracing::{info, warn};

use crate::startup::progress::Progress;
use crate::startup::{Host, StartError};

const RETRY_BACKOFF: Backoff = Backoff::fixed(Duration::from_secs(2));

/// The timeline in which the history of this metadata has continued, and the name of its marker.
pub(super) fn own_timeline<'i>(config: &NodeConfig, image: &'i MetadataImage) -> Option<(&'i str, String)> {
    let is_own = config.object_store.is_some() && image.timelines().fork().is_none();
    let timeline = image.timeline().filter(|_| is_own)?;
    Some((timeline, names::marker(timeline, image.archive_id()?)))
}

/// Changes the metadata of the `snapshot`. Returns whether an archive records the changes to repeat.
pub(super) async fn repeat(
    config: &NodeConfig,
    host: &Host,
    snapshot: &mut MetadataCopy,
    progress: &Progress,
) -> Result<bool, StartError> {
    let Some((timeline, marker)) = own_timeline(config, &snapshot.image) else { return Ok(false) };
    let (store, mut backoff) =
        (LazyStore::new(config.object_store.clone(), host.store.clone()), RETRY_BACKOFF);
    let (archived, later) = loop {
        match read_settings(&store, timeline, &marker).await {
            Ok(archived) => break archived,
            Err(error) => {
                let reason = format!(
                    "the later revocations and erasures cannot be read from the archive ({error}): repair the object \
                     store, or stop this node and repeat `chronik-server mark-restored` with --ignore-archive"
                );
                if progress.wait_reasons.record(0, &reason) {
                    warn!("{reason}");
                }
            }
        }
        backoff.pause().await;
    };
    let own = archived.map(|settings| (snapshot.last, settings));
    let mut is_recorded = false;
    for (position, settings) in own.into_iter().chain(later.into_iter().map(|settings| ((0, 0), settings))) {
        let Some(commands) = revocations::to_repeat(&snapshot.image, position, &settings) else { continue };
        for command in commands {
            Arc::make_mut(&mut snapshot.image).apply(command).map_err(StartError::Revocation)?;
        }
        info!("repeated the later revocations and erasures from the archive");
        is_recorded = true;
    }
    Ok(is_recorded)
}

/// Reads the last settings of the timeline, and those of each later one.
async fn read_settings(
    store: &LazyStore,
    timeline: &str,
    marker: &str,
) -> Result<(Option<Settings>, Vec<Settings>), StoreError> {
    let store = store.store().await?.requiring(marker);
    store.check_marker().await?;
    let own = settings::read(&store, timeline, None).await?;
    Ok((own, revocations::of_later_timelines(&store, timeline).await?))
}
