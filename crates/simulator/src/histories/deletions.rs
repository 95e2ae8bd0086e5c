//! Compaction and purges between staggered snapshots, and after them. The older snapshots still have what was deleted,
//! while the newest one records the deletion as done.

use chronik_archive::Store;
use rand::RngExt;

use super::Original;
use super::world::SiteId::{self, Production};
use super::world::World;
use crate::clients::archive::deletions as client;
use crate::cluster::Cluster;
use crate::damage::all_contents;
use crate::snapshots::Snapshots;

/// The topics of one set of snapshots.
pub struct Deletions {
    table: String,
    /// It is purged between the snapshots.
    purged_between: String,
    /// It may be purged after the last one.
    purged_after: String,
    /// It is deleted and created again before the snapshots, after a transaction has committed in it.
    replaced: String,
}

impl Deletions {
    /// Writes the records, before the faults begin. `number` distinguishes the sets of snapshots.
    pub fn prepare(original: &mut impl Original, number: usize) -> Result<Self, String> {
        let [table, purged_between, purged_after, replaced] =
            ["table", "purged-between", "purged-after", "replaced"].map(|name| format!("{name}-{number}"));
        original.request(|session| client::commit_and_replace(session, replaced.clone()))?;
        original.request(|session| client::write_table(session, table.clone()))?;
        for name in [&purged_between, &purged_after] {
            original.request(|session| client::write_secret(session, name.clone()))?;
            if nodes_with(original.cluster(), name).is_empty() {
                return Err(format!("The record of {name} is not found on any disk."));
            }
        }
        Ok(Self { table, purged_between, purged_after, replaced })
    }

    /// Takes one or two of the snapshots, and then deletes keys and purges a topic.
    pub fn delete_between(
        &self,
        original: &mut impl Original,
        snapshots: &mut Snapshots,
    ) -> Result<(), String> {
        for _ in 0..=original.cluster().draw(2) {
            snapshots.take_next(original.cluster());
        }
        let began = original.cluster().now;
        original.request(|session| client::delete_keys(session, self.table.clone()))?;
        purge(original, &self.purged_between)?;
        snapshots.postpone(original.cluster().now.saturating_sub(began));
        Ok(())
    }

    /// Whether a report of incomplete transactions names the one that ended before all snapshots.
    pub fn is_whole_transaction(&self, producer: &str) -> bool {
        producer.contains(&client::transactional_id(&self.replaced))
    }

    /// Purges a topic that all snapshots have.
    pub fn purge_after(&self, world: &mut World) -> Result<(), String> {
        purge(world, &self.purged_after)
    }

    /// Checks a cluster that continues from the snapshots, and has no faults.
    pub fn audit(&self, world: &mut World, id: SiteId) -> Result<(), String> {
        world.call(id, |session| client::audit_table(session, self.table.clone()))?;
        if world.random.random() {
            world.call(id, |session| client::purge(session, self.purged_between.clone()))?;
        }
        check_erased(world, id, &self.purged_between)
    }

    /// Checks that a rollback has repeated the purge that only the archive records.
    pub fn audit_purge_after(&self, world: &mut World) -> Result<(), String> {
        check_erased(world, Production, &self.purged_after)
    }
}

fn purge(original: &mut impl Original, topic: &str) -> Result<(), String> {
    original.request(|session| client::purge(session, topic.to_owned()))?;
    original.request(|session| client::wait_erased(session, topic.to_owned()))
}

/// Once the cluster confirms the erasure, no file and no object may have the topic's record.
fn check_erased(world: &mut World, id: SiteId, topic: &str) -> Result<(), String> {
    world.call(id, |session| client::wait_erased(session, topic.to_owned()))?;
    let mut places = nodes_with(&world.site(id).cluster, topic);
    let (store, name) = (world.store.objects.clone(), topic.to_owned());
    places.extend(world.call(id, |_| objects_with(store, name))?);
    if places.is_empty() {
        return Ok(());
    }
    Err(format!("{id:?} confirms the erasure of {topic}, whose record is still in {}.", places.join(", ")))
}

/// The disks that have the topic's record, in words.
fn nodes_with(cluster: &Cluster, topic: &str) -> Vec<String> {
    let machines = cluster.machines.iter();
    let found =
        machines.filter(|(_, machine)| all_contents(&machine.disk()).any(|file| has_secret(&file, topic)));
    found.map(|(node, _)| format!("a file of node {node}")).collect()
}

async fn objects_with(store: Store, topic: String) -> Result<Vec<String>, String> {
    let mut names = Vec::new();
    for object in store.list("").await.map_err(|error| error.to_string())? {
        // An object may have been deleted since the listing.
        if store.read_all(&object.name).await.is_ok_and(|content| has_secret(&content, &topic)) {
            names.push(object.name);
        }
    }
    Ok(names)
}

fn has_secret(bytes: &[u8], topic: &str) -> bool {
    let secret = client::secret(topic);
    bytes.windows(secret.len()).any(|window| window[0] == secret[0] && window == secret)
}
