//! Converts settings and quotas from what people type to what the nodes accept, and reports each conversion.
//!
//! Must never: change a value that a node accepts as it is. Ranges and names are for the nodes to check.

use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use chronik_metadata::{built_in, defaulted_by};
use chronik_util::{input, text_file, units};
use clap::ArgMatches;

use super::table::whole;
use super::time;

/// Returns the value of a topic setting as Kafka writes it: `7d` becomes `604800000`, `COMPACT` becomes `compact`.
pub fn topic_setting(name: &str, value: &str) -> Result<String> {
    let text = value.trim();
    if text.is_empty() || text.parse::<i64>().is_ok() && !is_boolean(name) {
        return Ok(value.to_owned());
    }
    let converted = match (defaulted_by(name).unwrap_or(name), name.rsplit('.').next()) {
        (_, Some("ms")) => input::milliseconds(text).map(|ms| ms.to_string()),
        (_, Some("bytes")) => input::bytes(text).map(|bytes| bytes.to_string()),
        // `kafka-configs` puts a list in brackets.
        ("cleanup.policy", _) => {
            let list = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
            Ok(list.unwrap_or(text).to_ascii_lowercase())
        }
        ("compression.type", _) => Ok(text.to_ascii_lowercase()),
        ("message.timestamp.type", _) => {
            let known = ["CreateTime", "LogAppendTime"].into_iter().find(|t| t.eq_ignore_ascii_case(text));
            Ok(known.unwrap_or(text).to_owned())
        }
        _ if is_boolean(name) => input::boolean(text)
            .map(|is_on| is_on.to_string())
            .ok_or_else(|| format!("{text:?} is not a boolean; use true or false")),
        _ => Ok(value.to_owned()),
    };
    converted.map_err(|why| anyhow!("{name}: {why}"))
}

/// Returns the value of a group setting as a node stores it: `30s` becomes `30000`, `YES` becomes `true`.
pub fn group_setting(name: &str, value: &str) -> Result<String> {
    let text = value.trim();
    match (text.parse::<u64>(), name.rsplit('.').next()) {
        (_, Some("enable")) => input::boolean(text)
            .map(|is_on| is_on.to_string())
            .with_context(|| format!("{name}: {text:?} is not a boolean; use true or false")),
        (_, Some("name")) => Ok(text.to_owned()),
        (Ok(number), _) => Ok(number.to_string()),
        (_, Some("ms")) => topic_setting(name, text),
        _ if text.contains(':') => Ok(text.to_owned()),
        _ => Ok(text.to_ascii_lowercase()),
    }
}

fn is_boolean(setting: &str) -> bool {
    matches!(built_in(defaulted_by(setting).unwrap_or(setting)), Some("true" | "false"))
}

/// Reads a rate per second: a number, or a size such as `10MB` or `10 MiB/s`.
#[expect(clippy::cast_precision_loss, reason = "rates are exact up to 8 PiB/s")]
pub fn quota_rate(value: &str) -> Result<f64> {
    let amount = without_suffix(value, "/s");
    if amount.parse::<f64>().is_ok() {
        number(amount)
    } else {
        Ok(input::size(amount).map_err(anyhow::Error::msg)? as f64)
    }
}

/// Reads the value of a quota's limit in the unit of that limit, as `quota list` shows it.
pub fn quota_limit(name: &str, value: &str) -> Result<f64> {
    match name {
        "request_percentage" => number(without_suffix(value, "%")),
        "controller_mutation_rate" | "connection_creation_rate" => number(without_suffix(value, "/s")),
        _ => quota_rate(value),
    }
}

fn without_suffix<'t>(text: &'t str, suffix: &str) -> &'t str {
    text.trim().strip_suffix(suffix).unwrap_or(text).trim()
}

/// JSON would carry infinity and NaN as `null`, which deletes a limit.
fn number(text: &str) -> Result<f64> {
    let number = text.parse().ok().filter(|number: &f64| number.is_finite());
    number.with_context(|| format!("{text:?} is not a number; use one above 0, such as 50 or 0.5"))
}

/// Reads a password from a file. Line ends after it are not part of it, but spaces are.
pub fn password_file(path: &Path) -> Result<String> {
    let text = text_file::read(path)
        .map_err(|error| anyhow!("{} cannot be read: {}", path.display(), text_file::explain(&error)))?;
    // SASL PLAIN cannot carry such a password.
    ensure!(!text.contains('\0'), "{} contains a NUL character; save the file as UTF-8", path.display());
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

/// Returns a line for each argument of a command whose unit was converted, or whose day or time zone was assumed.
pub fn conversions(arguments: &ArgMatches) -> Vec<String> {
    let mut lines = super::period::assumptions(arguments);
    for id in arguments.ids().map(clap::Id::as_str) {
        let typed = arguments.try_get_raw(id).ok().flatten().into_iter().flatten();
        let typed = typed.map(|text| text.to_str().unwrap_or_default());
        if let Ok(Some(settings)) = arguments.try_get_many::<(String, String)>(id) {
            lines.extend(
                typed
                    .zip(settings)
                    .filter_map(|(typed, (name, value))| conversion(typed, name, value.parse().ok()?)),
            );
        } else if let Ok(Some(limits)) = arguments.try_get_many::<(String, f64)>(id) {
            lines.extend(
                typed.zip(limits).filter_map(|(typed, (name, limit))| conversion(typed, name, whole(*limit))),
            );
        } else if let Ok(Some(times)) = arguments.try_get_many::<i64>(id) {
            lines.extend(typed.zip(times).filter_map(|(typed, ms)| time::assumption(typed, *ms)));
        }
    }
    lines
}

/// Describes how `NAME=VALUE` was read, if the value is a duration or a size with a unit.
fn conversion(typed: &str, name: &str, value: u64) -> Option<String> {
    if typed.split_once('=')?.1.trim().parse::<f64>().is_ok() {
        return None;
    }
    let readable = match name.rsplit('.').next()? {
        "ms" if value.is_multiple_of(1000) => units::duration(value / 1000),
        "ms" => format!("{value} ms"),
        "bytes" => units::bytes(value),
        name if name.ends_with("_byte_rate") => format!("{}/s", units::bytes(value)),
        _ => return None,
    };
    Some(format!("{typed} is read as {value} ({readable})."))
}

/// Reads a topic and a partition's number. The last dash separates them, because the name of a topic may contain
/// dashes.
pub(crate) fn topic_partition(text: &str) -> Result<(String, i32)> {
    let parsed = text.rsplit_once('-').and_then(|(topic, number)| Some((topic, number.parse().ok()?)));
    match parsed {
        Some((topic, partition)) if !topic.is_empty() => Ok((topic.to_owned(), partition)),
        _ => Err(anyhow!("\"{text}\" is not a partition; use TOPIC-NUMBER, such as orders-3")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_in_utf_16_without_a_byte_order_mark_is_rejected() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, b"p\0w\0").unwrap();
        let error = password_file(file.path()).unwrap_err().to_string();
        assert!(error.ends_with("contains a NUL character; save the file as UTF-8"), "{error}");
    }

    #[test]
    fn settings_become_what_a_node_accepts() {
        for (name, typed, sent) in [
            ("retention.ms", "7d", "604800000"),
            ("retention.ms", "-1", "-1"),
            ("retention.bytes", "1GB", "1000000000"),
            ("max.message.bytes", "10 MiB", "10485760"),
            ("cleanup.policy", "COMPACT", "compact"),
            ("cleanup.policy", "[Compact,delete]", "compact,delete"),
            ("cleanup.policy", "", ""),
            ("compression.type", "ZSTD", "zstd"),
            ("message.timestamp.type", "logappendtime", "LogAppendTime"),
            ("remote.storage.enable", "Yes", "true"),
            ("preallocate", "0", "false"),
            ("min.insync.replicas", "1", "1"),
            ("min.cleanable.dirty.ratio", "0.50", "0.50"),
        ] {
            assert_eq!(topic_setting(name, typed).unwrap(), sent);
            assert_eq!(chronik_metadata::validate_config(&[(name.into(), sent.into())].into()), Ok(()));
        }
    }

    #[test]
    fn a_value_of_the_wrong_kind_is_rejected_with_its_setting() {
        for (name, typed) in [("retention.ms", "1GB"), ("retention.bytes", "7d"), ("preallocate", "maybe")] {
            let error = topic_setting(name, typed).unwrap_err().to_string();
            assert!(error.starts_with(&format!("{name}: {typed:?} is not a ")), "{error}");
        }
    }

    #[test]
    fn each_limit_takes_its_own_unit() {
        assert_eq!(
            ["10MB", "10.0 MiB/s", "1e6", "0.5"].map(|text| quota_rate(text).ok()),
            [1e7, 10_485_760.0, 1e6, 0.5].map(Some)
        );
        assert_eq!(quota_limit("request_percentage", "200 %").ok(), Some(200.0));
        assert_eq!(quota_limit("controller_mutation_rate", "0.5/s").ok(), Some(0.5));
        assert!(quota_limit("request_percentage", "10MB").is_err());
    }

    #[test]
    fn a_limit_that_json_cannot_carry_is_rejected() {
        for typed in ["inf", "NaN", "1e999"] {
            assert!(
                quota_rate(typed).is_err() && quota_limit("request_percentage", typed).is_err(),
                "{typed}"
            );
        }
    }

    #[test]
    fn the_last_dash_counts() {
        assert_eq!(topic_partition("my-topic-3").unwrap(), ("my-topic".into(), 3));
        for wrong in ["orders", "orders-", "-3", "orders-x", ""] {
            assert!(topic_partition(wrong).unwrap_err().to_string().contains("orders-3"), "{wrong}");
        }
    }
}
