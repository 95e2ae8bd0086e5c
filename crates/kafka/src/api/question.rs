//! Questions: requests that change nothing, but whose responses may be thousands of times larger than they
//! are.
//!
//! Thirty bytes can ask for all topics, or for every setting of a thousand topics. So the questions of one
//! connection are answered one at a time, each after the previous response has been written. Only a few
//! threads make responses to questions, and they serve no connections. Only a few finished responses may wait
//! for room in the budget.

use std::{sync::Arc, task::Poll};

use futures::FutureExt;

use super::{
    super::{answer::Answer, backend::Backend, offload::Offloaded, session::Session},
    Pending,
};

/// Answers a question. The work begins when the question's turn has come.
pub(super) fn ask<B: Backend>(
    session: &Arc<Session<B>>,
    question: impl FnOnce(&Session<B>) -> Pending + Send + 'static,
) -> Pending {
    let (before, turn) = session.turn();
    let (session, asked) = (Arc::clone(session), Arc::clone(session));
    async move {
        before.over().await;
        let mut handler = Offloaded::new(async move { question(&asked).await }.boxed());
        loop {
            // Any poll may produce the response, which then holds this share until it has room.
            let asking = session.account.question().await;
            let (polled, spent) = handler.poll(session.account.thread().await).await;
            session.throttle.charge_time_elsewhere(spent);
            if let Poll::Ready(mut answer) = polled {
                let share = session.account.answer(answer.bytes()).await;
                if let Answer::Frame { hold, .. } = &mut answer {
                    hold.add(Some(share), turn);
                }
                return answer;
            }
            drop(asking);
            handler.woken().await;
        }
    }
    .boxed()
}
