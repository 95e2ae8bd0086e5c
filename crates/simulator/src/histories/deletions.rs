//! Compaction and purges between staggered snapshots, and after them. The older snapshots still have what was deleted,
//! while the newest one records the deletion as done.

use chronik_archive::Store;
use rand::RngExt;

use super::world::SiteId::{self, Production};
use super::world::World;
use crate::clients::archive::deletions as client;
use crate::damage::all_contents;
use crate::snapshots::Snapshots;

/// The topics of one set of snapshots.
pub struct Deletions {
    table: String,
    /// It is purged between the snapshots.
    purged_between: String,
    /// It may be purged after the last one.
    purged_after: String,
}

impl Deletions {
    /// Writes the records, before the faults begin. `number` distinguishes the sets of snapshots.
    pub fn prepare(world: &mut World, number: usize) -> Result<Self, String> {
        let [table, purged_between, purged_after] =
            ["table", "purged-between", "purged-after"].map(|name| format!("{name}-{number}"));
        world.call(Production, |session| client::write_table(session, table.clone()))?;
        for name in [&purged_between, &purged_after] {
            world.call(Production, |session| client::write_secret(session, name.clone()))?;
            if nodes_with(world, Production, name).is_empty() {
                return Err(format!("The record of {name} is not found on any disk."));
            }
        }
        Ok(Self { table, purged_between, purged_after })
    }

    /// Takes one or two of the snapshots, and then deletes keys and purges a topic.
    pub fn delete_between(&self, world: &mut World, snapshots: &mut Snapshots) -> Result<(), String> {
        for _ in 0..world.random.random_range(1..=2) {
            snapshots.take_next(&mut world.site(Production).cluster);
        }
        let began = world.now();
        world.call(Production, |session| client::delete_keys(session, self.table.clone()))?;
        purge(world, Production, &self.purged_between)?;
        snapshots.postpone(world.now().saturating_sub(began));
        Ok(())
    }

    /// Purges a topic that all snapshots have.
    pub fn purge_after(&self, world: &mut World) -> Result<(), String> {
        purge(world, Production, &self.purged_after)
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

fn purge(world: &mut World, id: SiteId, topic: &str) -> Result<(), String> {
    world.call(id, |session| client::purge(session, topic.to_owned()))?;
    world.call(id, |session| client::wait_erased(session, topic.to_owned()))
}

/// Once the cluster confirms the erasure, no file and no object may have the topic's record.
fn check_erased(world: &mut World, id: SiteId, topic: &str) -> Result<(), String> {
    world.call(id, |session| client::wait_erased(session, topic.to_owned()))?;
    let mut places = nodes_with(world, id, topic);
    let (store, name) = (world.store.objects.clone(), topic.to_owned());
    places.extend(world.call(id, |_| objects_with(store, name))?);
    if places.is_empty() {
        return Ok(());
    }
    Err(format!("{id:?} confirms the erasure of {topic}, whose record is still in {}.", places.join(", ")))
}

/// The disks that have the topic's record, in words.
fn nodes_with(world: &mut World, id: SiteId, topic: &str) -> Vec<String> {
    let machines = world.site(id).cluster.machines.iter();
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
