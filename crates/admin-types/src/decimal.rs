//! 64-bit integers, which are read from numbers and from strings: `chronikctl` 2.6 sends offsets and times as strings,
//! and so may programs whose numbers end at 2^53.

use std::fmt::{Display, Formatter};
use std::marker::PhantomData;
use std::str::FromStr;

use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serializer};

/// A number, or a number in a string. The string is parsed without being copied.
pub(crate) struct Decimal<T>(T);

struct Digits<T>(PhantomData<T>);

/// The types that an integer of JSON can be read into.
pub(crate) trait Whole: FromStr<Err: Display> + TryFrom<u64> + TryFrom<i64> {}

impl Whole for u64 {}
impl Whole for i64 {}

impl<'de, T: Whole> Deserialize<'de> for Decimal<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Digits(PhantomData))
    }
}

impl<'de, T: Whole> Deserialize<'de> for Decimal<Option<T>> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self(Option::<Decimal<T>>::deserialize(deserializer)?.map(|decimal| decimal.0)))
    }
}

impl<T: Whole> Visitor<'_> for Digits<T> {
    type Value = Decimal<T>;

    fn expecting(&self, formatter: &mut Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("an integer")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Decimal<T>, E> {
        text.parse().map(Decimal).map_err(E::custom)
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Decimal<T>, E> {
        T::try_from(number).map(Decimal).map_err(|_| E::custom(format!("{number} is too large")))
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Decimal<T>, E> {
        T::try_from(number).map(Decimal).map_err(|_| E::custom(format!("{number} is out of range")))
    }
}

/// Reads an integer, or an `Option` of one.
pub(crate) fn deserialize<'de, T, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error>
where
    Decimal<T>: Deserialize<'de>,
{
    Decimal::<T>::deserialize(deserializer).map(|decimal| decimal.0)
}

/// Writes a number as a string, which every version reads: for requests to nodes that may be older.
pub(crate) fn as_text<T: Display, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(value)
}

#[cfg(test)]
mod tests {
    use serde::Serialize;
    use serde_json::{from_str, from_value, json, to_string};

    #[derive(Debug, PartialEq, Serialize, serde::Deserialize)]
    struct Numbers {
        #[serde(deserialize_with = "super::deserialize")]
        whole: u64,
        #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "super::deserialize")]
        perhaps: Option<i64>,
    }

    #[test]
    fn numbers_are_numbers_and_come_back_whole() {
        let numbers = Numbers { whole: u64::MAX, perhaps: Some(i64::MIN) };
        let text = to_string(&numbers).unwrap();
        assert_eq!(text, r#"{"whole":18446744073709551615,"perhaps":-9223372036854775808}"#);
        assert_eq!(from_str::<Numbers>(&text).unwrap(), numbers);
    }

    #[test]
    fn strings_of_earlier_versions_are_read() {
        let text = r#"{"whole":"18446744073709551615","perhaps":"-9223372036854775808"}"#;
        let numbers = Numbers { whole: u64::MAX, perhaps: Some(i64::MIN) };
        assert_eq!(from_str::<Numbers>(text).unwrap(), numbers);
        // A string that is read from a `Value` cannot be borrowed.
        assert_eq!(from_value::<Numbers>(from_str(text).unwrap()).unwrap(), numbers);
    }

    #[test]
    fn what_is_absent_or_null_is_none() {
        let none = Numbers { whole: 1, perhaps: None };
        assert_eq!(from_str::<Numbers>(r#"{"whole":1}"#).unwrap(), none);
        assert_eq!(from_value::<Numbers>(json!({"whole": 1, "perhaps": null})).unwrap(), none);
    }

    #[test]
    fn what_is_no_whole_number_is_refused() {
        for wrong in
            [r#"{"whole":"x"}"#, r#"{"whole":-1}"#, r#"{"whole":1.5}"#, r#"{"whole":1,"perhaps":[]}"#]
        {
            assert!(from_str::<Numbers>(wrong).is_err(), "{wrong}");
        }
    }
}
