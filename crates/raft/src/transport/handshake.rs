//! The handshake that opens a stream.
//!
//! Each side names the oldest and the newest protocol that it speaks, and both use the newest one that they have in
//! common. A node can therefore be upgraded while the others run as they are.

use std::cmp::Ordering;
use std::fmt::Display;

use chronik_util::{UPGRADE_REMEDY, VersionRange};
use tonic::Status;
use tonic::metadata::{MetadataMap, MetadataValue};

use super::PROTOCOLS;

/// The sender's cluster id.
pub const CLUSTER: &str = "chronik-cluster";
/// The sender's broker id.
pub const FROM: &str = "chronik-from";
/// The broker id that the sender expects at the other end.
pub const TO: &str = "chronik-to";
/// Which of the two streams this is: `control` or `bulk`.
pub const CLASS: &str = "chronik-class";
/// The sender's data directory.
pub const DIRECTORY: &str = "chronik-directory";
/// The Raft and WAL addresses that the sender advertises.
pub const ADDRESS: &str = "chronik-address";
/// The newest [position](super::positions) of the receiver that the sender knows. Both sides send it, if they know one.
pub const POSITION: &str = "chronik-position";
/// The newest protocol that the sender speaks. Both sides send it.
pub const NEWEST: &str = "chronik-protocol";
/// The oldest protocol that the sender speaks.
pub const OLDEST: &str = "chronik-protocol-oldest";
/// The checksum of the other keys of this module and their values. Both sides send it.
const CHECKSUM: &str = "chronik-checksum";

/// In a rejection: the data directory that the cluster has retired. No request has this key, so a service
/// that echoes a request's metadata cannot produce such a rejection by accident.
pub const RETIRED: &str = "chronik-retired";

/// The value of a metadata key; empty if the key is missing.
pub fn value<'a>(of: &'a MetadataMap, key: &str) -> &'a str {
    of.get(key).and_then(|v| v.to_str().ok()).unwrap_or_default()
}

/// Adds the protocols that this build speaks.
pub fn advertise_protocols(words: &mut MetadataMap) {
    words.insert(NEWEST, MetadataValue::from(PROTOCOLS.newest));
    words.insert(OLDEST, MetadataValue::from(PROTOCOLS.oldest));
}

/// Adds the checksum to headers that are complete.
pub fn with_checksum(mut headers: MetadataMap) -> MetadataMap {
    headers.insert(CHECKSUM, checksum(&headers).into());
    headers
}

/// Verifies the checksum of a peer's headers. A wrong [`POSITION`] would make the receiver give up its replicas.
///
/// Versions before 2.6 send no checksum, and are rejected.
pub fn verify(headers: &MetadataMap, peer: impl Display) -> Result<(), Status> {
    if !headers.contains_key(CHECKSUM) {
        return Err(Status::failed_precondition(format!(
            "node {peer} runs a version before 2.6: {UPGRADE_REMEDY}"
        )));
    }
    if value(headers, CHECKSUM).parse() != Ok(checksum(headers)) {
        return Err(Status::unavailable(
            "the handshake does not match its checksum; if this recurs, check the network",
        ));
    }
    Ok(())
}

/// A proxy may reorder the headers and add its own, and a newer build may have further ones.
fn checksum(headers: &MetadataMap) -> u32 {
    let headers = headers.clone().into_headers();
    let own =
        headers.iter().filter(|(key, _)| key.as_str().starts_with("chronik-") && key.as_str() != CHECKSUM);
    own.map(|(key, value)| crc32c::crc32c_append(crc32c::crc32c(key.as_ref()), value.as_bytes()))
        .fold(0, u32::wrapping_add)
}

/// Reads the protocols that the other side speaks.
pub fn protocols(of: &MetadataMap) -> VersionRange {
    let number = |key| value(of, key).parse().unwrap_or_default();
    spoken(number(OLDEST), number(NEWEST))
}

/// The range from the two numbers in a message, where 0 stands for a missing number.
pub fn spoken(oldest: u32, newest: u32) -> VersionRange {
    let newest = newest.max(1);
    VersionRange { oldest: if oldest == 0 { newest } else { oldest }, newest }
}

/// Returns the protocol that this node and a peer use. If they have none in common, the error says which of the two to upgrade.
pub fn agree(me: i32, ours: VersionRange, peer: i32, theirs: VersionRange) -> Result<u32, String> {
    if let Some(common) = ours.common(theirs) {
        return Ok(common.newest);
    }
    Err(match theirs.newest.cmp(&ours.newest) {
        Ordering::Less => format!(
            "node {peer} runs an older build that speaks protocol {theirs}; node {me} speaks {ours}: upgrade node {peer}"
        ),
        Ordering::Equal | Ordering::Greater => format!(
            "node {me} runs an older build that speaks protocol {ours}; node {peer} speaks {theirs}: upgrade node {me}"
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checksum_covers_only_the_headers_of_nodes() {
        let mut headers = MetadataMap::new();
        advertise_protocols(&mut headers);
        headers.insert(POSITION, 1.into());
        let mut headers = with_checksum(headers);
        headers.insert("x-proxy", 1.into());
        verify(&headers, 2).unwrap();
        headers.insert(POSITION, 9.into());
        assert_eq!(verify(&headers, 2).unwrap_err().code(), tonic::Code::Unavailable);
    }

    #[test]
    fn the_newest_protocol_that_both_speak_is_used_and_without_one_the_older_build_is_to_be_upgraded() {
        let range = |oldest, newest| VersionRange { oldest, newest };
        for (ours, theirs, used) in [
            (range(3, 3), range(3, 3), Ok(3)),
            (range(3, 5), range(4, 9), Ok(5)),
            (range(4, 9), range(3, 5), Ok(5)),
            (range(3, 9), range(4, 4), Ok(4)),
            (range(3, 3), range(4, 6), Err("upgrade node 1")),
            (range(4, 6), range(3, 3), Err("upgrade node 7")),
        ] {
            match (agree(1, ours, 7, theirs), used) {
                (Err(said), Err(remedy)) => assert!(said.ends_with(remedy), "{said}"),
                (agreed, used) => assert_eq!(agreed, used.map_err(str::to_owned), "{ours} with {theirs}"),
            }
        }
    }

    #[test]
    fn builds_that_do_not_say_a_range_speak_one_protocol() {
        let said = |words: &[(&'static str, &'static str)]| {
            let words = words.iter().map(|(key, value)| (*key, value.parse().unwrap()));
            let mut map = MetadataMap::new();
            words.for_each(|(key, value)| drop(map.insert(key, value)));
            protocols(&map)
        };
        assert_eq!(said(&[]), VersionRange::only(1));
        assert_eq!(said(&[(NEWEST, "2")]), VersionRange::only(2));
        assert_eq!(said(&[(NEWEST, "5"), (OLDEST, "3")]), VersionRange { oldest: 3, newest: 5 });
        let mut words = MetadataMap::new();
        advertise_protocols(&mut words);
        assert_eq!(protocols(&words), PROTOCOLS);
    }
}
