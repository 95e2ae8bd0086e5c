//! The errors of the admin client.

use super::credential::{NO_TOKEN, TOKEN_REJECTED};
use crate::process::signals::INTERRUPTED;
use chronik_admin_types::ErrorCode::{AclDenied, NotFound, Starting, UnboundKeyRequired};
use chronik_admin_types::Problem;

/// A failed attempt to reach one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attempt {
    /// The node.
    pub url: String,
    /// Why it failed.
    pub cause: String,
}

/// Why a request got no usable response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    /// No node could be reached.
    #[error("{}", describe_unreachable(.0))]
    Unreachable(Vec<Attempt>),
    /// The key or token is missing or wrong.
    #[error("{}", describe_problem(.url, "does not accept the admin API key", .problem))]
    Unauthorized {
        /// The node.
        url: String,
        /// The problem that it returned.
        problem: Box<Problem>,
    },
    /// A node returned an error.
    #[error("{}", describe_problem(.url, "rejected the request", .problem))]
    Refused {
        /// The node.
        url: String,
        /// The problem that it returned.
        problem: Box<Problem>,
    },
    /// The response did not come from a Chronik admin API, or from one of another version.
    #[error(
        "{url} returned an invalid response: {reason}; check that it is the admin port of a Chronik node"
    )]
    InvalidResponse {
        /// The node.
        url: String,
        /// What is wrong with the response.
        reason: String,
    },
    /// A change was sent and its response was lost, so it may or may not have been applied.
    #[error(
        "the response from {} was lost ({}){}; the change may have been applied: check its object, \"audit\" or \"operation list\" before you repeat the command",
        .lost.url, .lost.cause, retried(.retry.as_deref())
    )]
    ResponseLost {
        /// The node, and how its response was lost.
        lost: Attempt,
        /// The error of the next node that was asked, if there was one.
        retry: Option<Box<AdminError>>,
    },
    /// The change was not sent, because a signal has interrupted the command.
    #[error("the command was interrupted")]
    Interrupted,
}

/// Parts of the messages of rustls and hyper, each with what it means and what to do. The first match applies.
const TLS_FAILURES: [(&[&str], &str, &str); 8] = [
    (
        // A bad signature comes from a CA that has the same name as a trusted one.
        &["certificate: UnknownIssuer", "certificate: BadSignature"],
        "the node's certificate is signed by an untrusted CA",
        "pass the certificate of the cluster's CA with --ca-file, here or in \"context add\"",
    ),
    (
        &["not valid for name", "certificate: NotValidForName"],
        "the node's certificate is for another host",
        "use a host that the certificate names, or create one for this host",
    ),
    (
        &["UnsupportedCertVersion", "CaUsedAsEndEntity"],
        "the node's certificate has X.509 version 1 or is marked as a CA",
        "give the admin API a server certificate with a subjectAltName, such as one from \"cert create\"",
    ),
    (
        &["EndEntityUsedAsCa"],
        "an issuer of the node's certificate is not a CA",
        "have a CA with basicConstraints=CA:TRUE and keyUsage=keyCertSign sign it, as \"cert create\" does",
    ),
    (
        &["invalid peer certificate"],
        "the node's certificate is not valid",
        "check this machine's clock, and renew the certificate if it has expired",
    ),
    (
        &["alert: Certificate", "alert: BadCertificate", "alert: UnknownCA", "alert: DecryptError"],
        "the node requires a client certificate that it trusts",
        "pass a valid one with --cert-file and --key-file",
    ),
    (
        &["InvalidContentType"],
        "the port does not use TLS",
        "use http://, and check that it is the admin port",
    ),
    (
        &["invalid HTTP version"],
        "the port does not use plain HTTP",
        "use https://, and check that it is the admin port",
    ),
];

/// A node that fails the TLS handshake is running, so the remedy is another one than for a node that is down.
fn describe_unreachable(attempts: &[Attempt]) -> String {
    let occurs = |part: &&str| attempts.iter().any(|attempt| attempt.cause.contains(part));
    let (problem, remedy) = match TLS_FAILURES.iter().find(|(parts, ..)| parts.iter().any(occurs)) {
        Some(&(_, problem, remedy)) => (problem, remedy),
        None => {
            ("no node responds", "check that a node is running and that --admin or --config points to it")
        }
    };
    format!("{problem}: {}; {remedy}", list(attempts))
}

fn describe_problem(
    url: &str,
    verdict: &str,
    Problem { status, code, title, detail, hint, .. }: &Problem,
) -> String {
    if title == NO_TOKEN || matches!(code, AclDenied | UnboundKeyRequired) {
        format!("{detail}; {hint}")
    } else if title == TOKEN_REJECTED || *status == 403 {
        format!("{url} rejected the request: {detail}; {hint}")
    } else if *code == NotFound || detail.starts_with("invalid request body: unknown field") {
        // This client composes its requests itself, so the node's advice on routes and fields does not help the user.
        format!("{url} {verdict}: {detail}; the node may run an older version, see chronikctl node list")
    } else {
        format!("{url} {verdict}: {detail}; {hint}")
    }
}

fn list(attempts: &[Attempt]) -> String {
    let causes: Vec<_> = attempts.iter().map(|a| format!("{} ({})", a.url, a.cause)).collect();
    causes.join(", ")
}

fn retried(error: Option<&AdminError>) -> String {
    error.map_or_default(|error| format!(", and then {error}"))
}

impl AdminError {
    /// Whether the only nodes that responded do not serve yet.
    pub fn is_starting(&self) -> bool {
        matches!(self, Self::Refused { problem, .. } if problem.code == Starting)
    }

    /// The error without its advice, for a command that waits for the nodes.
    pub fn cause(&self) -> String {
        match self {
            Self::Refused { url, problem } if self.is_starting() => format!("{url}: {}", problem.detail),
            _ => self.to_string(),
        }
    }

    /// Chooses between this error and that of an earlier node: the earlier one, unless only this node serves.
    pub(super) fn or_earlier(self, earlier: Option<Self>) -> Self {
        earlier.filter(|earlier| !earlier.is_starting() || self.is_starting()).unwrap_or(self)
    }

    /// Returns the exit code of a command that ends because of this error.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Unreachable(_) => 3,
            Self::Refused { .. } if self.is_starting() => 3,
            Self::Unauthorized { .. } => 4,
            Self::Refused { .. } | Self::InvalidResponse { .. } | Self::ResponseLost { .. } => 1,
            Self::Interrupted => INTERRUPTED,
        }
    }

    /// Whether a retry may succeed: no node was reachable, or none was ready to respond.
    pub fn is_passing(&self) -> bool {
        match self {
            Self::Unreachable(_) => true,
            Self::Refused { problem, .. } => problem.status >= 500,
            Self::Unauthorized { .. }
            | Self::InvalidResponse { .. }
            | Self::ResponseLost { .. }
            | Self::Interrupted => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use rustls::{AlertDescription, CertificateError, Error, InvalidMessage};

    use super::*;

    #[test]
    fn a_failed_handshake_is_not_reported_as_a_node_that_is_down() {
        for (cause, problem) in [
            (Error::from(CertificateError::UnknownIssuer), "untrusted CA"),
            (CertificateError::BadSignature.into(), "untrusted CA"),
            (CertificateError::NotValidForName.into(), "for another host"),
            (CertificateError::Expired.into(), "renew the certificate"),
            (Error::AlertReceived(AlertDescription::CertificateRequired), "--cert-file"),
            (Error::AlertReceived(AlertDescription::UnknownCA), "--cert-file"),
            (InvalidMessage::InvalidContentType.into(), "use http://"),
        ] {
            let attempt = |cause: String| Attempt { url: "https://a:1".into(), cause };
            let error = AdminError::Unreachable(vec![
                attempt("Connection refused".into()),
                attempt(cause.to_string()),
            ]);
            assert!(error.to_string().contains(problem), "{error}");
            assert_eq!(error.exit_code(), 3);
        }
    }
}
