//! Decodes a push: OpenTelemetry's `MetricsData` in the Protobuf encoding, optionally compressed.
//!
//! Generated types would allocate a hundred bytes for each two-byte element, so the fields are read in place.
//!
//! Must never: allocate by the number of elements, or decompress beyond [`MAX_EXPANDED_BYTES`].

use std::io::Read;

use flate2::bufread::GzDecoder;
use kafka_protocol::error::ResponseError::{
    self, InvalidRecord, TelemetryTooLarge, UnsupportedCompressionType,
};
use prost::encoding::{WireType, decode_key, decode_varint};

use super::{ClientReport, Figure};

/// The largest push, as with Kafka's default `telemetry.max.bytes`.
pub(crate) const MAX_PUSH_BYTES: usize = 1 << 20;
const MAX_EXPANDED_BYTES: usize = 4 << 20;
/// A longer group id is not kept.
const MAX_GROUP_BYTES: usize = 255;

const UNCOMPRESSED: i8 = 0;
/// The only codec that is offered: its window is small, and Java clients need no native library for it.
pub(crate) const GZIP: i8 = 1;

// Field numbers, from OpenTelemetry's metrics.proto, resource.proto and common.proto.
const RESOURCE_METRICS: u32 = 1;
const RESOURCE: u32 = 1;
const ATTRIBUTES: u32 = 1;
const KEY: u32 = 1;
const VALUE: u32 = 2;
const STRING_VALUE: u32 = 1;
const SCOPE_METRICS: u32 = 2;
const METRICS: u32 = 2;
const NAME: u32 = 1;
const GAUGE: u32 = 5;
const SUM: u32 = 7;
const DATA_POINTS: u32 = 1;
const AS_DOUBLE: u32 = 4;
const AS_INT: u32 = 6;

type Decoded<T = ()> = Result<T, ResponseError>;

/// Returns what is kept of the metrics in a `PushTelemetry` request.
///
/// # Errors
/// The error code for the response.
pub fn decode(compression: i8, payload: &[u8]) -> Result<ClientReport, ResponseError> {
    match compression {
        UNCOMPRESSED | GZIP if payload.len() > MAX_PUSH_BYTES => Err(TelemetryTooLarge),
        GZIP if !payload.is_empty() => report(&expand(payload)?),
        UNCOMPRESSED | GZIP => report(payload),
        _ => Err(UnsupportedCompressionType),
    }
}

fn expand(payload: &[u8]) -> Decoded<Vec<u8>> {
    let mut expanded = Vec::new();
    let mut decoder = GzDecoder::new(payload).take(MAX_EXPANDED_BYTES as u64 + 1);
    decoder.read_to_end(&mut expanded).map_err(|_| InvalidRecord)?;
    if expanded.len() > MAX_EXPANDED_BYTES { Err(TelemetryTooLarge) } else { Ok(expanded) }
}

fn report(data: &[u8]) -> Decoded<ClientReport> {
    let (mut report, mut group) = (ClientReport::default(), "");
    visit(data, &[RESOURCE_METRICS, RESOURCE, ATTRIBUTES], &mut |attribute| {
        if text(attribute, &[KEY])? == "group_id" {
            group = text(attribute, &[VALUE, STRING_VALUE])?;
        }
        Ok(())
    })?;
    report.group = (1..=MAX_GROUP_BYTES).contains(&group.len()).then(|| group.to_owned());
    visit(data, &[RESOURCE_METRICS, SCOPE_METRICS, METRICS], &mut |metric| {
        let Some(figure) = Figure::of_metric(text(metric, &[NAME])?) else { return Ok(()) };
        for (kind, field) in [(GAUGE, AS_DOUBLE), (GAUGE, AS_INT), (SUM, AS_DOUBLE), (SUM, AS_INT)] {
            visit(metric, &[kind, DATA_POINTS, field], &mut |value| {
                report.figures.add(figure, number(field, value)?);
                Ok(())
            })?;
        }
        Ok(())
    })?;
    Ok(report)
}

#[expect(clippy::cast_precision_loss, reason = "measurements need not be exact")]
fn number(field: u32, value: &[u8]) -> Decoded<f64> {
    let bytes = value.try_into().map_err(|_| InvalidRecord)?;
    Ok(if field == AS_INT { i64::from_le_bytes(bytes) as f64 } else { f64::from_le_bytes(bytes) })
}

/// Returns the string at a path. It is empty if it is absent or not UTF-8.
fn text<'m>(message: &'m [u8], path: &[u32]) -> Decoded<&'m str> {
    let mut last = "";
    visit(message, path, &mut |bytes| {
        last = str::from_utf8(bytes).unwrap_or_default();
        Ok(())
    })?;
    Ok(last)
}

/// Calls `found` with the bytes of each field at a path of field numbers.
fn visit<'m>(mut message: &'m [u8], path: &[u32], found: &mut dyn FnMut(&'m [u8]) -> Decoded) -> Decoded {
    let Some((wanted, inner)) = path.split_first() else { return found(message) };
    while !message.is_empty() {
        let (field, wire_type) = decode_key(&mut message).map_err(|_| InvalidRecord)?;
        let length = match wire_type {
            WireType::Varint => decode_varint(&mut message).ok().map(|_| 0),
            WireType::LengthDelimited => prost::decode_length_delimiter(&mut message).ok(),
            WireType::SixtyFourBit => Some(8),
            WireType::ThirtyTwoBit => Some(4),
            WireType::StartGroup | WireType::EndGroup => None,
        };
        let value = length.and_then(|length| message.split_off(..length)).ok_or(InvalidRecord)?;
        if field == *wanted {
            visit(value, inner, found)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use flate2::{Compression, bufread::GzEncoder};
    use prost::encoding::{bytes, double};

    use super::*;

    fn nested(path: &[u32], content: &[u8]) -> Vec<u8> {
        path.iter().rev().fold(content.to_vec(), |inner, field| {
            let mut outer = Vec::new();
            bytes::encode(*field, &inner, &mut outer);
            outer
        })
    }

    fn gauge(name: &str, value: f64) -> Vec<u8> {
        let mut point = Vec::new();
        double::encode(AS_DOUBLE, &value, &mut point);
        let name = nested(&[NAME], format!("org.apache.kafka.{name}").as_bytes());
        let metric = [nested(&[GAUGE, DATA_POINTS], &point), name].concat();
        nested(&[RESOURCE_METRICS, SCOPE_METRICS, METRICS], &metric)
    }

    fn group(id: &str) -> Vec<u8> {
        let attribute = [nested(&[KEY], b"group_id"), nested(&[VALUE, STRING_VALUE], id.as_bytes())];
        nested(&[RESOURCE_METRICS, RESOURCE, ATTRIBUTES], &attribute.concat())
    }

    fn gzip(data: &[u8]) -> Vec<u8> {
        let mut compressed = Vec::new();
        GzEncoder::new(data, Compression::fast()).read_to_end(&mut compressed).unwrap();
        compressed
    }

    #[test]
    fn only_known_metrics_with_plausible_values_are_kept() {
        let mut data = [group("billing"), gauge("producer.request.latency.avg", 4.5)].concat();
        data.extend((0..1000).flat_map(|number| gauge(&format!("invented.{number}"), 1.0)));
        for value in [f64::NAN, f64::INFINITY, f64::MAX, -1.0] {
            data.extend(gauge("producer.record.error.rate", value));
        }
        let report = decode(GZIP, &gzip(&data)).unwrap();
        assert_eq!(report.group.as_deref(), Some("billing"));
        assert_eq!(report.figures.values().collect::<Vec<_>>(), [(Figure::ProduceLatency, 4.5)]);
        assert_eq!(decode(UNCOMPRESSED, &data), Ok(report));
        assert_eq!(decode(UNCOMPRESSED, &group(&"g".repeat(9_000))), Ok(ClientReport::default()));
    }

    #[test]
    fn oversized_and_damaged_pushes_are_rejected() {
        assert_eq!(decode(UNCOMPRESSED, &vec![0; MAX_PUSH_BYTES + 1]), Err(TelemetryTooLarge));
        assert_eq!(decode(GZIP, &gzip(&vec![0; MAX_EXPANDED_BYTES + 1])), Err(TelemetryTooLarge));
        let data = gauge("producer.request.latency.avg", 4.5);
        assert_eq!(decode(9, &data), Err(UnsupportedCompressionType));
        assert_eq!(decode(GZIP, &data), Err(InvalidRecord));
        for end in 1..data.len() {
            assert_eq!(decode(UNCOMPRESSED, &data[..end]), Err(InvalidRecord));
        }
    }
}
