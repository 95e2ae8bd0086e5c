//! Decides whether a request goes to all addresses again. The address of a load balancer stands for several nodes,
//! and may lead to one that is stopped or starting until the balancer's next probe.
//!
//! A node that has yet to fetch a provider's new signing key does so within ten seconds, so it gets further rounds too.
//!
//! Must never: delay any other error of nodes that are reached directly.

use std::time::Duration;

use chronik_admin_types::ErrorCode::{Starting, TokenKeysUnknown};
use chronik_util::retry::Backoff;
use reqwest::header::{HeaderMap, SERVER, VIA};
use tokio::time::Instant;

use super::exchange::Reply;

/// How long a request is repeated. By default, haproxy drops a node after 6 s, and nginx avoids one for 10 s.
const BALANCER_TIMEOUT: Duration = Duration::from_secs(15);

/// The attempts of one request. In each round, every address is tried once.
pub(super) struct Rounds {
    deadline: Instant,
    backoff: Backoff,
    /// Whether a balancer has failed to reach a serving node in this round, or a node lacks a signing key.
    may_recover: bool,
    has_replaced_token: bool,
}

impl Rounds {
    pub(super) fn new() -> Self {
        let deadline = Instant::now() + BALANCER_TIMEOUT;
        Self { deadline, backoff: Backoff::GROWING, may_recover: false, has_replaced_token: false }
    }

    /// A request replaces a rejected token only once. Each new token with an unknown key would await another fetch.
    pub(super) fn may_replace_token(&self) -> bool {
        !self.has_replaced_token
    }

    /// The new token gets the whole time, so that the node can fetch the keys for it.
    pub(super) fn note_replaced_token(&mut self) {
        (self.has_replaced_token, self.deadline) = (true, Instant::now() + BALANCER_TIMEOUT);
    }

    pub(super) fn note<T>(&mut self, reply: &Reply<T>, headers: &HeaderMap) {
        self.may_recover |= match reply {
            Reply::GatewayError(_) => true,
            Reply::Problem { problem, .. } if problem.code == TokenKeysUnknown => true,
            // A node sends neither header.
            Reply::Problem { problem, .. } => {
                problem.code == Starting && (headers.contains_key(SERVER) || headers.contains_key(VIA))
            }
            Reply::Received(_) | Reply::NotSent(_) | Reply::Lost(_) | Reply::Strange(_) => false,
        };
    }

    /// Pauses before the next round. Returns `false` at once if there is none.
    pub(super) async fn pause_before_next(&mut self) -> bool {
        std::mem::take(&mut self.may_recover) && self.backoff.pause_before(self.deadline).await
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::Problem;

    use super::*;
    use crate::admin::client::Attempt;

    #[tokio::test]
    async fn only_a_failure_that_ends_soon_gets_another_round_and_only_until_the_deadline() {
        let attempt = || Attempt { url: "http://a:1".into(), cause: "cause".into() };
        let problem = |code: &str| Reply::<()>::Problem {
            url: "http://a:1".into(),
            problem: Box::new(Problem::new(503, code.into(), "", "", "")),
        };
        let (direct, mut proxied) = (HeaderMap::new(), HeaderMap::new());
        proxied.insert(SERVER, "nginx".parse().unwrap());
        let mut rounds = Rounds::new();
        for (reply, headers, is_repeated) in [
            (Reply::GatewayError(attempt()), &direct, true),
            (Reply::Lost(attempt()), &direct, false),
            (problem("starting"), &proxied, true),
            (problem("starting"), &direct, false),
            (problem("token_keys_unknown"), &direct, true),
            (problem("no_leader"), &proxied, false),
        ] {
            rounds.note(&reply, headers);
            assert_eq!(rounds.pause_before_next().await, is_repeated);
        }
        rounds.deadline = Instant::now();
        rounds.note(&Reply::<()>::GatewayError(attempt()), &direct);
        assert!(!rounds.pause_before_next().await);
    }
}
