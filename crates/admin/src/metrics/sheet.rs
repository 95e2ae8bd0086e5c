//! Writes metric families as `OpenMetrics` text. Families without a value are left out.

use std::collections::{BTreeMap, HashSet};
use std::fmt;

use chronik_admin_types::v1::HIDDEN_NAME;
use chronik_util::screen::visible_lines;
use prometheus_client::encoding::{DescriptorEncoder, MetricEncoder, NoLabelSet};

use super::audience::{Audience, Total, is_public};
use super::definitions::{Family, Kind};

/// A histogram in the unit that the metric's name says.
pub(super) struct Histogram {
    pub sum: f64,
    pub count: u64,
    /// The upper bound and the count of each bucket; counts are not cumulative.
    pub buckets: Vec<(f64, u64)>,
}

/// A value of a metric. Whole numbers are written without rounding.
#[derive(Clone, Copy)]
pub(super) enum Number {
    Whole(u64),
    Real(f64),
}

impl Number {
    #[expect(clippy::cast_precision_loss, reason = "Prometheus stores every value as such a number")]
    fn real(self) -> f64 {
        match self {
            Self::Whole(value) => value as f64,
            Self::Real(value) => value,
        }
    }

    fn combined(self, other: Self, total: Total) -> Self {
        match (total, self, other) {
            (Total::Sum, Self::Whole(a), Self::Whole(b)) => Self::Whole(a.saturating_add(b)),
            (Total::Sum, ..) => Self::Real(self.real() + other.real()),
            (Total::Max, ..) if other.real() > self.real() => other,
            (Total::Min, ..) if other.real() < self.real() => other,
            _ => self,
        }
    }
}

/// Hides the names in the labels, and combines the series that then have the same labels.
fn totals<const N: usize>(
    family: &Family,
    total: Total,
    values: impl Iterator<Item = ([String; N], Number)>,
) -> BTreeMap<[String; N], Number> {
    let mut totals = BTreeMap::<_, Number>::new();
    for (mut labels, value) in values {
        for (_, name) in family.labels.iter().zip(&mut labels).filter(|(label, _)| !is_public(label)) {
            HIDDEN_NAME.clone_into(name);
        }
        totals.entry(labels).and_modify(|so_far| *so_far = so_far.combined(value, total)).or_insert(value);
    }
    totals
}

/// Whether the audience sees the series with these labels.
fn is_visible(audience: &Audience, family: &Family, labels: &[String]) -> bool {
    family.labels.iter().zip(labels).all(|(label, value)| audience.sees(label, value))
}

impl From<u64> for Number {
    fn from(value: u64) -> Self {
        Self::Whole(value)
    }
}

impl From<f64> for Number {
    fn from(value: f64) -> Self {
        Self::Real(value)
    }
}

/// Writes metric families. Label values must be in the order in which the family names its labels.
pub(super) struct Sheet<'a>(pub DescriptorEncoder<'a>, pub Audience);

impl Sheet<'_> {
    /// Writes a family with a single value.
    pub(super) fn one(&mut self, family: &Family, value: Option<impl Into<Number>>) -> fmt::Result {
        self.each(family, value.map(|value| ([], value)))
    }

    /// Writes a family with a value for each combination of labels.
    pub(super) fn each<const N: usize>(
        &mut self,
        family: &Family,
        values: impl IntoIterator<Item = ([String; N], impl Into<Number>)>,
    ) -> fmt::Result {
        let (audience, values) = (&self.1, values.into_iter().map(|(labels, value)| (labels, value.into())));
        let values: Vec<([String; N], Number)> = match (audience, family.total()) {
            (Audience::Anonymous, Some(total)) => totals(family, total, values).into_iter().collect(),
            _ => values.filter(|(labels, _)| is_visible(audience, family, labels)).collect(),
        };
        self.write(family, values, |metric, value| match (family.kind, value) {
            (Kind::Counter, Number::Whole(value)) => {
                metric.encode_counter::<NoLabelSet, _, u64>(&value, None)
            }
            (Kind::Counter, Number::Real(value)) => metric.encode_counter::<NoLabelSet, _, u64>(&value, None),
            (_, Number::Whole(value)) => metric.encode_gauge(&value),
            (_, Number::Real(value)) => metric.encode_gauge(&value),
        })
    }

    /// Writes a family of histograms.
    pub(super) fn histograms<const N: usize>(
        &mut self,
        family: &Family,
        values: impl IntoIterator<Item = ([String; N], Histogram)>,
    ) -> fmt::Result {
        let audience = self.1.clone();
        let values = values.into_iter().filter(|(labels, _)| is_visible(&audience, family, labels));
        self.write(family, values, |metric, Histogram { sum, count, buckets }| {
            metric.encode_histogram::<NoLabelSet>(sum, count, &buckets, None)
        })
    }

    fn write<const N: usize, V>(
        &mut self,
        family: &Family,
        values: impl IntoIterator<Item = ([String; N], V)>,
        put: impl Fn(&mut MetricEncoder<'_>, V) -> fmt::Result,
    ) -> fmt::Result {
        let mut values = values.into_iter().peekable();
        if values.peek().is_none() {
            return Ok(());
        }
        let mut encoder = self.0.encode_descriptor(family.stem(), family.help, None, family.kind.into())?;
        let mut escaped = HashSet::new();
        for (labels, value) in values {
            // The encoder escapes only quotes, backslashes and line feeds.
            let labels = labels.map(|label| visible_lines(&label).into_owned());
            // A name may equal the escaped form of another, and a repeated series would invalidate the whole text.
            if labels.iter().any(|label| label.contains('\\')) && !escaped.insert(labels.clone()) {
                continue;
            }
            if N == 0 {
                put(&mut encoder, value)?;
            } else {
                let labels: Vec<_> = family.labels.iter().copied().zip(labels).collect();
                put(&mut encoder.encode_family(&labels)?, value)?;
            }
        }
        Ok(())
    }
}
