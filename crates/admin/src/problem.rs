//! Maps the errors of the services to the HTTP problems of the admin API.

use chronik_admin_types::Problem;
use chronik_node::base::errors::{ErrorKind, ServiceError};

/// The admin API's response to an error.
pub fn problem(error: impl Into<ServiceError>) -> Problem {
    let ServiceError { kind, code, title, message, remedy } = error.into();
    let (status, default_title) = match kind {
        ErrorKind::Forbidden => (403, "Forbidden"),
        ErrorKind::NotFound => (404, "Not found"),
        ErrorKind::Conflict => (409, "Conflict"),
        ErrorKind::Stale => (412, "Precondition failed"),
        ErrorKind::Invalid => (422, "Unprocessable"),
        ErrorKind::Internal => (500, "Internal"),
        ErrorKind::Unavailable => (503, "Unavailable now"),
        ErrorKind::TimedOut => (504, "Timed out"),
    };
    Problem::new(status, code, title.unwrap_or(default_title), message, remedy)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use kafka_protocol::error::ResponseError;

    use super::*;
    use chronik_admin_types::ErrorCode;
    use chronik_cluster::ProposalError;
    use chronik_metadata::MetadataError;
    use chronik_node::base::errors::failure;

    #[test]
    fn each_kind_has_a_status_and_a_default_title() {
        for (kind, status, title) in [
            (ErrorKind::Forbidden, 403, "Forbidden"),
            (ErrorKind::NotFound, 404, "Not found"),
            (ErrorKind::Conflict, 409, "Conflict"),
            (ErrorKind::Stale, 412, "Precondition failed"),
            (ErrorKind::Invalid, 422, "Unprocessable"),
            (ErrorKind::Internal, 500, "Internal"),
            (ErrorKind::Unavailable, 503, "Unavailable now"),
            (ErrorKind::TimedOut, 504, "Timed out"),
        ] {
            let error = ServiceError::new(kind, ErrorCode::Busy, "message", "remedy");
            assert_eq!(
                problem(error.clone()),
                Problem::new(status, ErrorCode::Busy, title, "message", "remedy")
            );
            assert_eq!(problem(error.with_title("Title")).title, "Title");
        }
    }

    #[test]
    fn each_api_reports_a_metadata_error_in_its_own_codes() {
        let reason = || "why".to_owned();
        for (rejected, status, code, kafka) in [
            (MetadataError::TopicExists { name: reason() }, 409, "topic_exists", 36),
            (MetadataError::UnknownTopicName { name: reason() }, 404, "unknown_topic", 3),
            (MetadataError::InvalidPartitions { reason: reason() }, 422, "invalid_partitions", 37),
            (
                MetadataError::InvalidReplicationFactor { reason: reason() },
                422,
                "invalid_replication_factor",
                38,
            ),
            (MetadataError::LimitReached { reason: reason() }, 409, "limit_reached", 44),
            (MetadataError::InternalTopic { reason: reason() }, 409, "internal_topic", 17),
            (MetadataError::InternalTopicSetting { reason: reason() }, 409, "internal_topic", 44),
            (MetadataError::InvalidRequest { reason: reason() }, 422, "invalid_request", 42),
        ] {
            let problem = problem(rejected.clone());
            assert_eq!((problem.status, problem.code.as_str()), (status, code));
            assert_eq!(failure(rejected.into()).error.code(), kafka);
        }
        let timeout = Duration::from_secs(1);
        for (error, status, kafka) in [
            (ProposalError::NoLeader(timeout), 503, ResponseError::NotController),
            (ProposalError::TimedOut(timeout), 504, ResponseError::RequestTimedOut),
        ] {
            assert_eq!((problem(error.clone()).status, failure(error).error), (status, kafka));
        }
    }
}
