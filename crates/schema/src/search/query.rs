//! All conditions of a search that need the decoded record.
//!
//! Must never: call a record undecodable because the registry has failed, or because it exceeds a limit of the decoder.

use std::fmt;

use anyhow::Result;

use super::{Condition, NotCompared, json_in, matches, require_no_schema};
use crate::{Page, RawRecord};

/// The text that stands for [`Query::undecodable`] among conditions.
const UNDECODABLE: &str = "undecodable";

/// The conditions that a record must meet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Query {
    /// The conditions on the fields of its value.
    pub fields: Vec<Condition>,
    /// Whether it must be undecodable: its key or value does not fit its schema, or its value has none. Without a
    /// decoder, this means that its value is not JSON.
    pub undecodable: bool,
}

impl Query {
    /// Whether every record meets it.
    pub fn is_empty(&self) -> bool {
        self.fields.is_empty() && !self.undecodable
    }

    /// Adds a [`Condition`], or the word `undecodable`.
    pub fn add(&mut self, text: &str) -> Result<()> {
        if text == UNDECODABLE {
            self.undecodable = true;
        } else {
            self.fields.push(text.parse()?);
        }
        Ok(())
    }

    /// Whether a record meets all conditions. One that is not met decides, even if another cannot be evaluated.
    pub async fn matches(&self, page: &mut Page<'_>, index: usize) -> Result<bool, NotCompared> {
        let mut outcome = Ok(true);
        if self.undecodable {
            outcome = is_undecodable(page, index).await;
        }
        if self.fields.is_empty() || outcome == Ok(false) {
            return outcome;
        }
        if matches(&self.fields, page, index).await? { outcome } else { Ok(false) }
    }
}

impl fmt::Display for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fields = self.fields.iter().map(|condition| condition.text.as_str());
        let all: Vec<_> = fields.chain(self.undecodable.then_some(UNDECODABLE)).collect();
        f.write_str(&all.join(", "))
    }
}

async fn is_undecodable(page: &mut Page<'_>, index: usize) -> Result<bool, NotCompared> {
    let RawRecord { value, headers, .. } = page.record(index);
    let without_schemas = || {
        let Some(value) = value.filter(|value| json_in(value).is_none()) else { return Ok(false) };
        require_no_schema(value, headers).map(|()| true)
    };
    let Some(decoder) = page.decoder else { return without_schemas() };
    let mut outcome = Ok(false);
    let (of_key, of_value) = page.decode(index).await;
    // Plain keys are usual beside values that have a schema, so only a value needs one.
    if value.is_some() && of_value.is_none() {
        // The user has not chosen the cluster's own registry, so it may not be the one of this topic.
        let own = decoder.registry.as_ref().filter(|registry| registry.is_implicit());
        if let Some(registry) = own
            && registry.has_subject(crate::Field::Value.subject(page.topic)).await != Some(true)
        {
            return without_schemas();
        }
        return Ok(true);
    }
    for decoding in [of_key, of_value].into_iter().flatten() {
        match decoding {
            Ok(decoded) if !decoded.is_invalid => {}
            Err(failure) if failure.may_be_valid => outcome = Err(NotCompared::Failed(failure.error)),
            _ => return Ok(true),
        }
    }
    outcome
}
