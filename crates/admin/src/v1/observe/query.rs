//! Query parameters. Unknown ones are rejected, because a misspelt filter must not show everything.

use axum::http::Uri;
use chronik_admin_types::ErrorCode::NoLeader;
use chronik_admin_types::Problem;
use chronik_util::nearest;

use crate::api_error::ApiError;
use crate::call::Call;
use chronik_status::ClusterSnapshot;
use chronik_status::select::{MAX_LIMIT, Selection, Sort, state_named};

/// The most bytes in the patterns of one request.
const MAX_PATTERN_BYTES: usize = 2048;

/// The query parameters of a request.
pub(crate) struct Query {
    pairs: Vec<(String, String)>,
}

impl Query {
    /// Parses the query of a request, which may have the parameters that its endpoint declares.
    pub(crate) fn declared(call: &Call) -> Result<Self, ApiError> {
        Self::of(&call.head.uri, &call.declaration.query.iter().map(|(name, _)| *name).collect::<Vec<_>>())
    }

    /// Parses the query of an address. `known` are the parameters that the route has.
    pub(crate) fn of(uri: &Uri, known: &[&str]) -> Result<Self, ApiError> {
        let parsed = axum::extract::Query::<Vec<(String, String)>>::try_from_uri(uri);
        let axum::extract::Query(pairs) =
            parsed.map_err(|e| refused(format!("invalid query string: {e}"), known))?;
        if let Some((strange, _)) = pairs.iter().find(|(name, _)| !known.contains(&name.as_str())) {
            let suggestion = nearest(strange, known).map_or_default(|name| format!("; did you mean {name}?"));
            return Err(refused(format!("there is no parameter {strange}{suggestion}"), known));
        }
        Ok(Self { pairs })
    }

    /// Returns the value of a parameter. If it is given several times, the last one counts.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.pairs.iter().rev().find(|(n, _)| n == name).map(|(_, value)| value.as_str())
    }

    /// Returns all values of a parameter.
    pub(super) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.pairs.iter().filter(move |(n, _)| n == name).map(|(_, value)| value.as_str())
    }

    /// Returns the value of a numeric parameter, if it is given.
    pub(crate) fn number<T: std::str::FromStr>(&self, name: &str) -> Result<Option<T>, ApiError> {
        self.get(name).map(|text| text.parse().map_err(|_| bad(name, text, "an integer"))).transpose()
    }

    /// Whether the caller accepts a response that is out of date.
    pub(super) fn is_stale(&self) -> Result<bool, ApiError> {
        match self.get("consistency") {
            None => Ok(false),
            Some("stale") => Ok(true),
            Some(other) => Err(bad("consistency", other, "stale")),
        }
    }

    /// The size of a page.
    pub(crate) fn limit(&self, usual: usize) -> Result<usize, ApiError> {
        let limit = self.number("limit")?.unwrap_or(usual);
        if (1..=MAX_LIMIT).contains(&limit) {
            return Ok(limit);
        }
        Err(bad("limit", &limit.to_string(), &format!("from 1 to {MAX_LIMIT}")))
    }

    /// The patterns of names, each of which is compared with every partition.
    pub(super) fn patterns(&self) -> Result<Vec<String>, ApiError> {
        let patterns: Vec<String> = self.all("match").map(str::to_owned).collect();
        if patterns.iter().map(|pattern| pattern.len() + 1).sum::<usize>() > MAX_PATTERN_BYTES {
            return Err(bad(
                "match",
                &patterns.join(" "),
                &format!("at most {MAX_PATTERN_BYTES} bytes in all"),
            ));
        }
        Ok(patterns)
    }

    /// Which partitions the request selects, and in which order.
    pub(super) fn selection(&self) -> Result<Selection, ApiError> {
        let usual = Selection::default();
        let sort = self.get("sort").unwrap_or("name");
        let (reverse, sort) = sort.strip_prefix('-').map_or((false, sort), |sort| (true, sort));
        let states = self.get("state").unwrap_or_default().split(',').filter(|state| !state.is_empty());
        Ok(Selection {
            topic: self.get("topic").map(str::to_owned),
            patterns: self.patterns()?,
            node: self.number("node")?,
            leader: self.number("leader")?,
            states: states
                .map(|state| {
                    let known = "healthy, moving, under_replicated, under_min_isr or leaderless";
                    state_named(state).ok_or_else(|| bad("state", state, known))
                })
                .collect::<Result<_, _>>()?,
            sort: Sort::named(sort).ok_or_else(|| bad("sort", sort, "name, lag, bytes or rate"))?,
            reverse,
            limit: self.limit(usual.limit)?,
            after: self.cursor()?,
        })
    }

    /// Returns the partition after which the next page starts. The format of a cursor is `NUMBER.TOPIC`.
    pub(super) fn cursor(&self) -> Result<Option<(String, i32)>, ApiError> {
        let Some(cursor) = self.get("cursor") else { return Ok(None) };
        let parsed = cursor.split_once('.').and_then(|(n, topic)| Some((topic.to_owned(), n.parse().ok()?)));
        parsed.map(Some).ok_or_else(|| bad("cursor", cursor, "the next_cursor of an earlier response"))
    }
}

/// Formats the cursor that names a partition.
pub(super) fn cursor_of((topic, partition): (String, i32)) -> String {
    format!("{partition}.{topic}")
}

/// Rejects a request if the cluster snapshot may be stale, unless the caller has accepted that.
pub(super) fn check_consistency(query: &Query, snapshot: &ClusterSnapshot) -> Result<(), ApiError> {
    if query.is_stale()? || snapshot.leader.is_some() {
        return Ok(());
    }
    Err(Problem::new(
        503,
        NoLeader,
        "No metadata leader",
        "the metadata group has no leader, so this node's state may be stale",
        "retry once a majority of the nodes is up, or add ?consistency=stale to read this node's local state",
    )
    .into())
}

pub(crate) fn bad(name: &str, value: &str, wanted: &str) -> ApiError {
    let value: String = value.chars().take(100).collect();
    ApiError::bad_request(format!("{name} cannot be '{value}'"), format!("expected {wanted}"))
}

fn refused(detail: String, known: &[&str]) -> ApiError {
    ApiError::bad_request(detail, format!("the parameters are {}", known.join(", ")))
}
