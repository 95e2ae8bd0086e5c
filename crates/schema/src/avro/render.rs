//! Writes an Avro value as JSON. A union is written as its value, without the name of the branch.

use anyhow::{Context, anyhow};
use apache_avro::Schema;
use apache_avro::schema::{NamesRef, NamespaceRef};
use apache_avro::types::Value;

use crate::json::{Json, Outcome};
use crate::scalars::{self, DAY, MICROSECOND, MILLISECOND};

pub(super) struct Renderer<'r> {
    pub names: &'r NamesRef<'r>,
}

impl Renderer<'_> {
    /// The schema is followed along with the value, because only it has the scale of a decimal.
    pub fn value(
        &self,
        value: Value,
        schema: &Schema,
        namespace: NamespaceRef<'_>,
        json: &mut Json,
    ) -> Outcome {
        match (value, schema) {
            (value, Schema::Ref { name }) => {
                let name = name.fully_qualified_name(namespace);
                let schema = self.names.get(&name).context("it uses a type that is not defined")?;
                self.value(value, schema, name.namespace(), json)
            }
            (Value::Union(index, value), Schema::Union(union)) => {
                let branch = union.variants().get(index as usize).context("a union has no such branch")?;
                self.value(*value, branch, namespace, json)
            }
            (Value::Record(values), Schema::Record(record)) => json.object(|json| {
                let name = record.name.fully_qualified_name(namespace);
                values.into_iter().zip(&record.fields).try_for_each(|((key, value), field)| {
                    self.value(value, &field.schema, name.namespace(), json.key(&key)?)
                })
            }),
            (Value::Array(items), Schema::Array(array)) => json.array(|json| {
                items.into_iter().try_for_each(|item| self.value(item, &array.items, namespace, json))
            }),
            (Value::Map(entries), Schema::Map(map)) => json.object(|json| {
                let mut entries: Vec<_> = entries.into_iter().collect();
                entries.sort_by(|(a, _), (b, _)| a.cmp(b));
                entries
                    .into_iter()
                    .try_for_each(|(key, value)| self.value(value, &map.types, namespace, json.key(&key)?))
            }),
            (Value::Decimal(unscaled), Schema::Decimal(decimal)) => {
                json.exact(&scalars::decimal(&unscaled.into(), decimal.scale as i128)?)
            }
            (value, _) => scalar(value, json),
        }
    }
}

fn scalar(value: Value, json: &mut Json) -> Outcome {
    let date = |nanoseconds| scalars::datetime(nanoseconds).map(|midnight| midnight.date().to_string());
    let local = |nanoseconds| scalars::datetime(nanoseconds).map(|local| local.to_string());
    let time = |nanoseconds| {
        scalars::datetime(nanoseconds)
            .filter(|_| (0..DAY).contains(&nanoseconds))
            .map(|at| at.time().to_string())
    };
    match value {
        Value::Null => json.scalar(()),
        Value::Boolean(value) => json.scalar(value),
        Value::Int(number) => json.scalar(number),
        Value::Long(number) => json.scalar(number),
        Value::Float(number) => json.float(number),
        Value::Double(number) => json.float(number),
        Value::Bytes(bytes) | Value::Fixed(_, bytes) => json.bytes(&bytes),
        Value::String(text) => json.scalar(text),
        Value::Enum(position, name) => json.symbol(&name, position.into()),
        Value::Uuid(uuid) => json.scalar(uuid),
        Value::BigDecimal(decimal) => {
            let (unscaled, scale) = decimal.into_bigint_and_exponent();
            json.exact(&scalars::decimal(&unscaled, scale.into())?)
        }
        Value::Date(days) => temporal(days.into(), DAY, date, json),
        Value::TimeMillis(count) => temporal(count.into(), MILLISECOND, time, json),
        Value::TimeMicros(count) => temporal(count, MICROSECOND, time, json),
        Value::TimestampMillis(count) => temporal(count, MILLISECOND, scalars::timestamp, json),
        Value::TimestampMicros(count) => temporal(count, MICROSECOND, scalars::timestamp, json),
        Value::TimestampNanos(count) => temporal(count, 1, scalars::timestamp, json),
        Value::LocalTimestampMillis(count) => temporal(count, MILLISECOND, local, json),
        Value::LocalTimestampMicros(count) => temporal(count, MICROSECOND, local, json),
        Value::LocalTimestampNanos(count) => temporal(count, 1, local, json),
        Value::Duration(duration) => json.object(|json| {
            json.key("months")?.scalar(u32::from(duration.months()))?;
            json.key("days")?.scalar(u32::from(duration.days()))?;
            json.key("milliseconds")?.scalar(u32::from(duration.millis()))
        }),
        Value::Union(..) | Value::Record(_) | Value::Array(_) | Value::Map(_) | Value::Decimal(_) => {
            Err(anyhow!("a value does not match its type"))
        }
    }
}

/// Writes a date or time as text, or as the number if it is out of range.
fn temporal(count: i64, unit: i128, text: fn(i128) -> Option<String>, json: &mut Json) -> Outcome {
    match text(i128::from(count) * unit) {
        Some(text) => json.scalar(text),
        None => json.scalar(count),
    }
}
