//! Writes metric families as `OpenMetrics` text. Families without a value are left out.

use std::collections::HashSet;
use std::fmt;

use chronik_util::screen::visible_lines;
use prometheus_client::encoding::{DescriptorEncoder, MetricEncoder, NoLabelSet};

use super::definitions::{Family, Kind};
use crate::AclView;

/// Whether a bound caller sees a series with this label. Client ids and links belong to no principal, and a label
/// that is not listed is hidden.
fn is_visible(view: &AclView, label: &str, value: &str) -> bool {
    match label {
        "topic" => view.sees_topic(value),
        "group" => view.sees_group(value),
        "activity" | "api" | "cause" | "code" | "follower" | "from_rack" | "kind" | "limit" | "operation"
        | "partition" | "peer" | "severity" | "state" | "status" | "to_rack" | "volume" => true,
        _ => false,
    }
}

/// A histogram in the unit that the metric's name says.
pub(super) struct Histogram {
    pub sum: f64,
    pub count: u64,
    /// The upper bound and the count of each bucket; counts are not cumulative.
    pub buckets: Vec<(f64, u64)>,
}

/// A value of a metric. Whole numbers are written without rounding.
pub(super) enum Number {
    Whole(u64),
    Real(f64),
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
pub(super) struct Sheet<'a>(pub DescriptorEncoder<'a>, pub Option<AclView>);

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
        self.write(family, values, |metric, value| match (family.kind, value.into()) {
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
        let Self(descriptors, view) = self;
        let is_shown = |(labels, _): &([String; N], V)| {
            let mut labels = family.labels.iter().zip(labels);
            view.as_ref().is_none_or(|view| labels.all(|(label, value)| is_visible(view, label, value)))
        };
        let mut values = values.into_iter().filter(is_shown).peekable();
        if values.peek().is_none() {
            return Ok(());
        }
        let mut encoder =
            descriptors.encode_descriptor(family.stem(), family.help, None, family.kind.into())?;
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
