//! Checks the time limits of slow topics, with [these clients](crate::clients::expiry).
//!
//! No record may disappear early. In the rounds without faults, none may be readable late. In the end the bytes of
//! the expired records must leave all disks and the object store in time.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_archive::schedule::Schedule;

use super::{Tasks, Workload};
use crate::clients::clocks::{self as clock_clients, SharedNotes};
use crate::clients::expiry::{self, Due, KINDS, MARK, Model, SharedModel};
use crate::clocks;
use crate::combined::scenario::Round;
use crate::combined::world::{HEALING_TIMEOUT, World};
use crate::damage::all_contents;
use crate::parts::Part;
use crate::store::KEEP_DELETED;
use crate::system::date_ms;

/// How long the cluster is idle before and after days are skipped: requests end, and the nodes agree on the date.
const IDLE: Duration = Duration::from_secs(5);
/// How often a search is repeated within its time limit.
const SEARCHES: u32 = 20;

#[derive(Default)]
pub struct Expiry {
    model: SharedModel,
    /// Present in a run with idle days.
    clock_notes: Option<SharedNotes>,
    tasks: Tasks,
    calm_rounds: usize,
    /// The places that no longer have the bytes of an expired record.
    searched: Vec<&'static str>,
}

impl Expiry {
    pub fn start(world: &mut World) -> Self {
        let model = SharedModel::new(Model::new(world.scenario.expiry_limit).into());
        model.lock().has_leader_changes =
            world.scenario.parts.iter().any(|part| part.is_command() && part != Part::Deletions);
        let mut this = Self { model: model.clone(), ..Self::default() };
        if world.has(Part::IdleDays) {
            let notes = this.clock_notes.insert(SharedNotes::default()).clone();
            this.tasks.start(world, "deleter", |it| clock_clients::write(it, model.clone(), notes));
        }
        for kind in KINDS {
            this.tasks.start(world, &format!("{kind:?}-writer"), |it| expiry::write(it, kind, model.clone()));
            this.tasks.start(world, &format!("{kind:?}-reader"), |it| expiry::watch(it, kind, model.clone()));
        }
        this
    }

    fn check(&self) -> Result<(), String> {
        self.model.lock().finding.take().map_or(Ok(()), Err)
    }

    fn skip_days(&self, world: &mut World) {
        self.model.lock().is_idle = true;
        world.pass(IDLE);
        clocks::skip_days(&mut world.primary.cluster);
        self.model.lock().calm_since_ms = Some(date_ms());
        world.pass(IDLE);
        self.model.lock().is_idle = false;
    }

    /// Waits until `find` returns no record that is due. The time limit begins at `since`.
    fn wait_until_gone(
        &mut self,
        world: &mut World,
        place: &'static str,
        (since, limit): (Duration, Duration),
        find: impl Fn(&mut World) -> BTreeSet<u64>,
    ) -> Result<(), String> {
        loop {
            world.pass(limit / SEARCHES);
            self.check()?;
            let (ids, model) = (find(world), self.model.lock());
            match ids.iter().filter_map(|id| model.records.get(id)).find(|record| record.due != Due::Never) {
                None if ids.is_empty() => {
                    return Err(format!("The records that stay are not found in {place}."));
                }
                None => break,
                Some(record) if world.now() >= since + limit => {
                    return Err(format!("{record:?} is still in {place}."));
                }
                Some(_) => {}
            }
        }
        self.searched.push(place);
        Ok(())
    }
}

impl Workload for Expiry {
    fn begin_round(&mut self, world: &mut World, round: Round) -> Result<(), String> {
        if round.has_faults {
            self.expect_faults();
            return Ok(());
        }
        self.model.lock().calm_since_ms.get_or_insert_with(date_ms);
        self.calm_rounds += 1;
        if self.clock_notes.is_some() && self.calm_rounds.is_multiple_of(2) {
            self.skip_days(world);
        }
        Ok(())
    }

    fn end_round(&mut self, world: &mut World, round: Round) -> Result<(), String> {
        self.model.lock().calm_since_ms.get_or_insert_with(date_ms);
        if let Some(notes) = self.clock_notes.clone().filter(|_| !round.has_faults) {
            let (auditor, payer) = (world.session("auditor"), world.session("payer"));
            world.wait_for(clock_clients::audit(auditor, notes))?;
            world.wait_for(clock_clients::check_retry(payer))?;
        }
        self.check()
    }

    /// Plays a last round without faults, if the run needs one.
    fn stop(&mut self, world: &mut World) -> Result<(), String> {
        if world.has(Part::Erasure) {
            self.tasks.start(world, "filler", |it| expiry::fill(it, self.model.clone()));
        }
        if world.scenario.parts.has_any(&[Part::Erasure, Part::IdleDays]) {
            let round = world.scenario.rounds[0];
            world.set_clock_wrong();
            self.begin_round(world, round)?;
            world.pass(round.length);
            self.end_round(world, round)?;
            clocks::correct(&mut world.primary.cluster);
        }
        self.model.lock().stops_writing = true;
        match &self.clock_notes {
            Some(notes) if notes.lock().expired.contains(&0) => {
                Err("No deleted topic or no committed offset has expired. The run may be too short.".into())
            }
            _ => Ok(()),
        }
    }

    /// Suspends the upper bounds: a replica that was down has yet to catch up and to compact its log.
    fn expect_faults(&mut self) {
        self.model.lock().calm_since_ms = None;
    }

    fn finish(&mut self, world: &mut World) -> Result<(), String> {
        self.model.lock().calm_since_ms.get_or_insert_with(date_ms);
        let model = self.model.clone();
        let readable = |_: &mut World| {
            model.lock().records.iter().filter(|(_, record)| !record.is_gone).map(|(id, _)| *id).collect()
        };
        self.wait_until_gone(world, "the log", (world.now(), HEALING_TIMEOUT), readable)?;
        self.tasks.abort();
        let has_expired = |kind| model.lock().records.values().any(|it| it.kind == kind && it.is_gone);
        if let Some(kind) = KINDS.into_iter().find(|kind| world.scenario.is_preset && !has_expired(*kind)) {
            return Err(format!("No record of the topic {kind:?} has expired."));
        }
        let deleted = world.now();
        // The bound exempts the files that are set aside because of corruption.
        if world.has(Part::Erasure)
            && !world.scenario.parts.has_any(&[Part::DamagedDisks, Part::FailingDisks])
        {
            let limit = world.scenario.settings.erase_within;
            self.wait_until_gone(world, "the WAL", (deleted, limit), |world| ids_on_disks(world))?;
        }
        // This takes up to twenty minutes.
        if world.scenario.is_preset {
            let limit = KEEP_DELETED + 2 * Schedule::of(KEEP_DELETED).daily;
            self.wait_until_gone(world, "the archive", (deleted, limit), ids_in_store)?;
        }
        Ok(())
    }

    fn summary(&self, _: &World) -> String {
        let expired = self.model.lock().records.values().filter(|record| record.is_gone).count();
        format!("{expired} records gone from {}", self.searched.join(" and "))
    }
}

fn ids_on_disks(world: &World) -> BTreeSet<u64> {
    let mut ids = BTreeSet::new();
    for machine in world.primary.cluster.machines.values().filter(|machine| !machine.is_retired) {
        for file in all_contents(&machine.disk()) {
            ids.extend(ids_in(&file));
        }
    }
    ids
}

fn ids_in_store(world: &mut World) -> BTreeSet<u64> {
    let store = world.store.objects.clone();
    world.wait_for(async move {
        let mut ids = BTreeSet::new();
        for object in store.list("").await.expect("the store is in memory") {
            ids.extend(ids_in(&store.read_all(&object.name).await.unwrap_or_default()));
        }
        ids
    })
}

fn ids_in(bytes: &[u8]) -> impl Iterator<Item = u64> {
    let marked = bytes.windows(2 * MARK.len()).filter(|window| window.ends_with(MARK));
    marked.filter_map(|window| window.first_chunk().copied().map(u64::from_be_bytes))
}
