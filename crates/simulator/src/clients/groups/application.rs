//! A member's application thread. It polls, processes a batch, and commits it with the epoch that the member has by then.

use std::time::Duration;

use rand::RngExt;
use tokio::time::sleep;

use super::{Library, Member, STRIDE, offsets};
use crate::clients::session::Session;

pub(super) async fn run(mut session: Session, member: &Member) {
    let mut producer = None;
    loop {
        if member.library == Library::Librdkafka && !member.state.lock().must_acknowledge {
            member.reconcile(&session);
        }
        fetch_positions(&mut session, member).await;
        take_batch(member);
        let is_slow = member.group.phase().has_changes && session.random.random_ratio(1, 4);
        sleep(Duration::from_millis(session.random.random_range(200..if is_slow { 12_000 } else { 2_000 })))
            .await;
        let (batch, epoch) = {
            let mut state = member.state.lock();
            (std::mem::take(&mut state.batch), state.epoch)
        };
        if !batch.is_empty() {
            offsets::commit(&mut session, member, epoch, &batch, &mut producer).await;
        }
    }
}

async fn fetch_positions(session: &mut Session, member: &Member) {
    let (mut missing, epoch) = {
        let state = member.state.lock();
        (state.owned.clone(), state.epoch)
    };
    missing
        .retain(|index| member.group.model.lock().partition(*index).readers[&member.name].position.is_none());
    if missing.is_empty() {
        return;
    }
    let (sent, by) = (session.now(), (member.library == Library::Java).then(|| (member.id.clone(), epoch)));
    for (index, offset) in offsets::fetch(session, &member.group, by, Vec::from_iter(missing)).await {
        let mut model = member.group.model.lock();
        if let Some(reader) =
            model.partition(index).readers.get_mut(&member.name).filter(|it| it.since <= sent)
        {
            session.trace(format_args!("reads partition {index} from {offset}"));
            reader.position = Some(offset);
        }
    }
}

fn take_batch(member: &Member) {
    let (mut state, mut model) = (member.state.lock(), member.group.model.lock());
    let advance = |index: &i32| {
        let position = model.partition(*index).readers.get_mut(&member.name)?.position.as_mut()?;
        *position += STRIDE;
        Some((*index, *position))
    };
    state.batch = state.owned.iter().filter_map(advance).collect();
}
