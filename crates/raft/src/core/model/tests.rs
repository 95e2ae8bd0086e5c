//! The scenarios, and the defects that they must reveal.

use super::Input::{
    CongestedProposal, Crash, Election, HandBack, Idleness, Loss, Obstruction, Proposal, ReadError,
    Suspicion, Wake,
};
use super::{Defect, Input, NOTHING_LOST, ONE_LEADER, WAY_FORWARD, check};

fn verify(scenarios: &[&[Input]]) {
    for inputs in scenarios {
        match check(inputs, None, None) {
            Ok(states) => println!("{inputs:?}: {states} states"),
            Err((property, steps)) => panic!("{inputs:?} violates \"{property}\": {steps:?}"),
        }
    }
}

#[test]
fn replication_survives_loss_and_congestion() {
    verify(&[&[Proposal, Proposal], &[Proposal, Loss], &[CongestedProposal, ReadError, Idleness]]);
}

#[test]
fn replicas_change_their_phase_at_any_moment() {
    verify(&[
        &[Proposal, Idleness, Idleness],
        &[Proposal, Wake, HandBack],
        &[Proposal, Wake, Idleness],
        &[Proposal, Suspicion, Idleness],
        &[Proposal, Obstruction, Idleness],
    ]);
}

#[test]
fn any_node_crashes_at_any_moment() {
    verify(&[&[Proposal, Crash]]);
}

#[test]
fn any_node_campaigns_at_any_moment() {
    verify(&[&[Proposal, Election], &[Election, Election], &[Election, Idleness], &[Election, HandBack]]);
}

#[test]
#[ignore = "millions of states: run it with --release"]
fn faults_combine() {
    verify(&[
        &[Proposal, CongestedProposal, Idleness],
        &[Proposal, Proposal, Wake, HandBack],
        &[Proposal, Loss, Idleness],
        &[Proposal, Crash, Idleness],
        &[Proposal, Crash, HandBack],
        &[Proposal, Election, Idleness],
        &[Proposal, Election, HandBack],
        &[Election, Crash, Idleness],
        &[Proposal, Obstruction, Wake, HandBack],
    ]);
}

#[test]
fn deliberate_defects_are_found() {
    let cases: [(Defect, &[Input], &str); 6] = [
        (Defect::AcknowledgesBeforeFlush, &[Proposal], NOTHING_LOST),
        (Defect::CountsRejections, &[Proposal, Election], NOTHING_LOST),
        (Defect::WakesBeforeFlush, &[Proposal, Wake], NOTHING_LOST),
        (Defect::ResumesAfterRestart, &[Proposal, Proposal, Crash], ONE_LEADER),
        (Defect::AbandonsBacklog, &[CongestedProposal], WAY_FORWARD),
        (Defect::OmitsNotification, &[Proposal], WAY_FORWARD),
    ];
    for (defect, inputs, property) in cases {
        assert_eq!(
            check(inputs, Some(defect), Some(property)).map_err(|(violated, _)| violated),
            Err(property),
            "{defect:?}"
        );
    }
}
