//! The units of charts and rates. Bytes are scaled for each value, so that a small one never shows as 0.

use super::lines::number;

const BYTES: [&str; 6] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

/// The unit of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// A number whose unit is named elsewhere.
    Plain,
    /// Bytes.
    Bytes,
    /// Bytes per second.
    BytesPerSecond,
}

impl Unit {
    /// Returns the most columns that a rendered value takes.
    pub fn width(self) -> usize {
        match self {
            Self::Plain => 5,
            Self::Bytes => 7,
            Self::BytesPerSecond => 9,
        }
    }

    /// Returns the multiple of the unit in which a value has at most three digits: its size and its name.
    pub fn multiple(self, value: f64) -> (f64, &'static str) {
        if self == Self::Plain {
            return (1.0, "");
        }
        let mut multiple = (1.0, BYTES[0]);
        for name in &BYTES[1..] {
            if value / multiple.0 >= 999.5 {
                multiple = (multiple.0 * 1024.0, name);
            }
        }
        multiple
    }

    /// Renders a value, such as `45 KiB/s`.
    pub fn render(self, value: f64) -> String {
        let (size, name) = self.multiple(value);
        let digits = if name == BYTES[0] { format!("{:.0}", value.max(0.0)) } else { number(value / size) };
        match self {
            Self::Plain => digits,
            Self::Bytes => format!("{digits} {name}"),
            Self::BytesPerSecond => format!("{digits} {name}/s"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_has_the_unit_that_fits_it() {
        let rates = [0.0, 7.0, 999.0, 1000.0, 46_080.0, 1_023_000.0, 1_040_000.0, 5e9];
        assert_eq!(
            rates.map(|rate| Unit::BytesPerSecond.render(rate)),
            ["0 B/s", "7 B/s", "999 B/s", "1.0 KiB/s", "45 KiB/s", "999 KiB/s", "1.0 MiB/s", "4.7 GiB/s"]
        );
        assert_eq!(
            (Unit::Bytes.render(65_536.0), Unit::Plain.render(1500.0)),
            ("64 KiB".into(), "1,500".into())
        );
    }
}
