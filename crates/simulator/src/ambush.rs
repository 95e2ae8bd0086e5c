//! Each step of a transaction meets each failure of each node that it depends on, in both protocols.
//!
//! A trap waits until a producer takes the step. The fault comes some milliseconds later, as the seed has it,
//! and so before, during or after the write that the step waits for. Then everything is repaired, and the
//! producer has to commit again before the next trap is set.

use std::time::Duration;

use crate::clients::Clients;
use crate::clients::transactions::{Step, Trap, is_version_2};
use crate::cluster::{Cluster, STEP};
use crate::nemesis::{Fault, Nemesis};

const STEPS: [Step; 7] =
    [Step::Init, Step::Add, Step::Produce, Step::Offsets, Step::Commit, Step::Abort, Step::Markers];
const FAULTS: [Fault; 7] = [
    Fault::Kill,
    Fault::PowerCut,
    Fault::PowerCutEverywhere,
    Fault::Restart,
    Fault::Freeze,
    Fault::Isolate,
    Fault::CutOneWay,
];
/// The nodes that a transaction depends on, as producers name them.
const VICTIMS: [&str; 3] = ["its coordinator", "a partition's leader", "its group's coordinator"];

/// How long a fault lasts: long enough for another node to take over.
const LASTS: Duration = Duration::from_secs(2);
/// How long a producer may take to come to a step, or to commit again.
const PATIENCE: Duration = Duration::from_mins(3);

struct Ambush<'a> {
    cluster: &'a mut Cluster,
    clients: &'a mut Clients,
    nemesis: &'a mut Nemesis,
}

/// Goes through all cases. Returns, as a whole sentence, after which one the producer could not continue.
pub fn run(cluster: &mut Cluster, clients: &mut Clients, nemesis: &mut Nemesis) -> Option<String> {
    cluster.upgrade();
    let mut ambush = Ambush { cluster, clients, nemesis };
    for producer in 0..2 {
        for step in STEPS.into_iter().filter(|step| *step != Step::Add || !is_version_2(producer)) {
            for (victim, who) in VICTIMS.iter().enumerate() {
                if let Some(fault) =
                    FAULTS.into_iter().find(|fault| ambush.strike(producer, step, victim, *fault).is_none())
                {
                    return Some(format!(
                        "Producer {producer} does not go on after {fault:?} of {who} at {step:?}."
                    ));
                }
            }
        }
    }
    None
}

impl Ambush<'_> {
    fn strike(&mut self, producer: usize, step: Step, victim: usize, fault: Fault) -> Option<()> {
        let notes = self.clients.transactions.clone();
        notes.lock().trap = Trap::Set(producer, step);
        self.pass(PATIENCE, || matches!(notes.lock().trap, Trap::Sprung(_)));
        let Trap::Sprung(involved) = std::mem::take(&mut notes.lock().trap) else { return None };
        let delay = STEP * self.cluster.draw(6) as u32;
        self.pass(delay, || false);
        self.nemesis.cause(self.cluster, fault, [involved[victim]; 2], LASTS);
        self.pass(LASTS, || false);
        self.nemesis.repair_everything(self.cluster);
        let (before, endpoints) = (notes.lock().commits[producer], self.cluster.endpoints.clone());
        let goes_on =
            || notes.lock().commits[producer] > before && endpoints.lock().contains_key(&involved[victim]);
        self.pass(PATIENCE, goes_on);
        (notes.lock().commits[producer] > before).then_some(())
    }

    /// Lets time pass, but no longer than until something is so.
    fn pass(&mut self, time: Duration, is_so: impl Fn() -> bool) {
        let end = self.cluster.now + time;
        while self.cluster.now < end && !is_so() {
            self.clients.run(STEP);
            self.cluster.step();
        }
    }
}
