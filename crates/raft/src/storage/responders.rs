//! The proposers that wait for entries which were appended in the [steady state](crate::replica::steady). They are kept with the state
//! machine, because openraft may be the one that applies or replaces these entries.
//!
//! Must never: give a proposer the response to another leader's entry at the same index.

use std::collections::VecDeque;

use chronik_util::invariant;
use tokio::sync::oneshot;

use crate::types::{LogId, Reply};

/// The waiting proposers, in log order.
#[derive(Default)]
pub(crate) struct Responders(VecDeque<(LogId, oneshot::Sender<Reply>)>);

impl Responders {
    /// Adds the proposer of the last entry of the log.
    pub(crate) fn add(&mut self, entry: LogId) -> oneshot::Receiver<Reply> {
        if let Some((last, _)) = self.0.back() {
            invariant!(
                last.index < entry.index,
                "entry {} is proposed after entry {}",
                entry.index,
                last.index
            );
        }
        let (sender, receiver) = oneshot::channel();
        self.0.push_back((entry, sender));
        receiver
    }

    /// Responds to the proposer of an applied entry, and drops those whose entries it has replaced.
    pub(crate) fn respond(&mut self, applied: LogId, reply: &Reply) {
        while let Some((entry, sender)) = self.0.pop_front_if(|(entry, _)| entry.index <= applied.index) {
            if entry == applied {
                drop(sender.send(reply.clone()));
            }
        }
    }

    /// Drops the proposers of the entries after the index `last`.
    pub(crate) fn truncate_after(&mut self, last: Option<u64>) {
        self.0.retain(|(entry, _)| Some(entry.index) <= last);
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::error::TryRecvError::{Closed, Empty};

    use super::*;
    use crate::types::log_id;

    #[test]
    fn a_proposer_gets_only_the_response_to_its_own_entry() {
        let mut responders = Responders::default();
        let mut waiting = [5, 6, 7, 8].map(|index| responders.add(log_id(1, index)));
        responders.respond(log_id(1, 5), &Reply::BaseOffset(50));
        responders.respond(log_id(2, 6), &Reply::BaseOffset(60));
        responders.truncate_after(Some(7));
        let outcomes = waiting.each_mut().map(oneshot::Receiver::try_recv);
        assert_eq!(outcomes, [Ok(Reply::BaseOffset(50)), Err(Closed), Err(Empty), Err(Closed)]);
    }
}
