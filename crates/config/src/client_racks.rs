//! The racks of Kafka clients by their addresses. A Produce request does not name a rack.

use std::cmp::Reverse;
use std::net::IpAddr;

use ipnet::IpNet;

use super::declaration::{FromValue, Value};
use super::error::{ConfigError, ConfigErrorKind};
use super::layer::Located;

/// Address ranges with their racks, the narrowest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClientRacks(Vec<(IpNet, String)>);

impl ClientRacks {
    /// The rack of the narrowest range that contains the address.
    pub fn rack_of(&self, address: IpAddr) -> Option<&str> {
        let address = address.to_canonical();
        self.0.iter().find(|(range, _)| range.contains(&address)).map(|(_, rack)| rack.as_str())
    }

    fn parse(text: &str) -> Result<Self, String> {
        let mut ranges: Vec<(IpNet, String)> = Vec::new();
        for item in text.split(',') {
            let parts = item.split_once('=').map(|(range, rack)| (range.trim(), rack.trim()));
            let Some((range, rack)) = parts.filter(|(_, rack)| !rack.is_empty()) else {
                return Err(format!("{:?} names no rack", item.trim()));
            };
            let range = parse_range(range)?;
            if ranges.iter().any(|(other, _)| *other == range) {
                return Err(format!("{range} is listed twice"));
            }
            ranges.push((range, rack.to_owned()));
        }
        ranges.sort_by_key(|(range, _)| Reverse(range.prefix_len()));
        Ok(Self(ranges))
    }
}

/// Reads an address range, or a single address.
pub(super) fn parse_range(text: &str) -> Result<IpNet, String> {
    let parsed = text.parse::<IpNet>().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
    Ok(parsed.map_err(|_| format!("{text:?} is not an IP address or range"))?.trunc())
}

impl FromValue for ClientRacks {
    fn from_value(value: Value) -> Option<Self> {
        Self::parse(&Option::<String>::from_value(value)??).ok()
    }
}

/// Validates the setting.
pub(super) fn read(text: Located<String>) -> Result<Located<String>, ConfigError> {
    let remedy = "list each range once with its rack, such as 10.0.0.0/20=zone-a,10.0.16.0/20=zone-b";
    match ClientRacks::parse(&text.value) {
        Ok(_) => Ok(text),
        Err(problem) => Err(ConfigError::new(ConfigErrorKind::BadValue, &text.origin, problem, remedy)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_narrowest_range_decides() {
        let racks = ClientRacks::parse("10.0.0.0/8=a, 10.1.0.0/16 = b,10.1.0.7=c,fd00::/8=d").unwrap();
        let addresses = ["10.9.0.1", "::ffff:10.1.0.1", "10.1.0.7", "fd00::1", "11.0.0.1"];
        assert_eq!(
            addresses.map(|address| racks.rack_of(address.parse().unwrap())),
            [Some("a"), Some("b"), Some("c"), Some("d"), None]
        );
    }

    #[test]
    fn an_error_names_the_item() {
        for (text, error) in [
            ("10.0.0.0/8=", "\"10.0.0.0/8=\" names no rack"),
            ("a=10.0.0.0/8", "\"a\" is not an IP address or range"),
            ("10.0.0.0/33=a", "\"10.0.0.0/33\" is not an IP address or range"),
            ("10.0.0.0/8=a,10.0.0.1/8=b", "10.0.0.0/8 is listed twice"),
        ] {
            assert_eq!(ClientRacks::parse(text).unwrap_err(), error);
        }
    }
}
