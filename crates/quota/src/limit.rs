//! The value of a limit.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};

/// An amount per second, above 0.
///
/// It is stored as text, because a number with many digits may be read back from JSON with a slightly different
/// value, and then brokers would differ.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Limit(f64);

/// The value is never NaN, so it equals itself.
impl Eq for Limit {}

/// The value is not a number above 0. With a limit of 0, a client could never continue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a limit must be a number above 0; use ACLs to block a client entirely")]
pub struct InvalidLimit;

impl Limit {
    /// Creates a limit.
    ///
    /// # Errors
    /// The value is not a finite number above 0.
    pub fn new(a_second: f64) -> Result<Self, InvalidLimit> {
        if a_second.is_finite() && a_second > 0.0 { Ok(Self(a_second)) } else { Err(InvalidLimit) }
    }

    /// Returns the amount per second.
    pub fn a_second(self) -> f64 {
        self.0
    }
}

impl FromStr for Limit {
    type Err = InvalidLimit;

    fn from_str(text: &str) -> Result<Self, InvalidLimit> {
        text.parse().map_err(|_| InvalidLimit).and_then(Self::new)
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl TryFrom<String> for Limit {
    type Error = InvalidLimit;

    fn try_from(text: String) -> Result<Self, InvalidLimit> {
        text.parse()
    }
}

impl From<Limit> for String {
    fn from(limit: Limit) -> Self {
        limit.to_string()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn nothing_and_what_is_no_number_are_no_limits() {
        for no_limit in [0.0, -0.0, -1.0, f64::NAN, f64::INFINITY] {
            assert_eq!(Limit::new(no_limit), Err(InvalidLimit));
        }
    }

    proptest! {
        #[test]
        fn a_limit_is_read_back_exactly(a_second in f64::MIN_POSITIVE..1e18) {
            let limit = Limit::new(a_second).unwrap();
            let json = serde_json::to_string(&limit).unwrap();
            prop_assert_eq!(serde_json::from_str::<Limit>(&json).unwrap(), limit);
        }
    }
}
