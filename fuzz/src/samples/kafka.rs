//! See [`crate::kafka`].

use chronik_kafka::testing::requests;

use crate::input::piece;

/// The keys of an issuer of tokens, the smallest that can be read.
const KEYS: &[u8] =
    br#"{"keys":[{"kty":"RSA","kid":"a","alg":"RS256","n":"AQAB","e":"AQAB"},{"kty":"EC","crv":"P-256",
"x":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA","y":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"}]}"#;
/// `{"alg":"RS256","kid":"a"}` and `{"sub":"alice","exp":9999999999}`, with a signature that is none.
const TOKEN: &[u8] = b"n,,\x01auth=Bearer eyJhbGciOiJSUzI1NiIsImtpZCI6ImEifQ.\
eyJzdWIiOiJhbGljZSIsImV4cCI6OTk5OTk5OTk5OX0.AAAA\x01\x01";
/// Uncompressed client metrics: one gauge with the value 2.
const METRICS: &[u8] = b"\0\x0a\x40\x12\x3e\x12\x3c\x0a\x2dorg.apache.kafka.producer.request.latency.avg\
\x2a\x0b\x0a\x09\x21\0\0\0\0\0\0\0\x40";

pub fn kafka() -> Vec<Vec<u8>> {
    let requests = requests();
    let of = |who: u8, sent: &[u8]| [&[who], sent].concat();
    let mut samples: Vec<_> = requests.iter().map(|request| of(0, request)).collect();
    // Several on one connection, which see what the earlier ones have changed.
    samples.extend(requests.chunks(16).map(|some| of(0, &some.concat())));
    samples.extend(requests.iter().rev().step_by(5).map(|request| of(5, request)));
    samples.push(of(3, b"PROXY TCP4 192.0.2.7 10.0.0.1 12345 9092\r\n"));
    samples.push(of(3, b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\xc0\0\x02\x07\x0a\0\0\x01\x30\x39\x23\x84"));
    samples.push(of(4, METRICS));
    samples.push(of(6, &piece(b"\0alice\0wonderland")));
    for name in ["alice", "bob"] {
        let first = format!("n,,n={name},r=abcdef");
        let last = format!("c=biws,r=abcdef0,p={}", "A".repeat(43) + "=");
        samples.push(of(6, &[piece(first.as_bytes()), last.into_bytes()].concat()));
    }
    samples.push(of(7, &[&piece(KEYS), TOKEN].concat()));
    samples
}
