//! The layout, and streams in memory on a paused clock.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use crc32c::{crc32c, crc32c_append};
use futures::{FutureExt, StreamExt, stream};
use proptest::prelude::*;
use prost::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::time::{Instant, sleep, timeout};
use tonic::Code;

use super::layout::{self, HEADER_BYTES, MAX_ENVELOPES, MAX_HEAD_BYTES, Prefix, encode};
use super::opening::{self, PREFACE};
use super::stream::{Frames, Writer, split};
use crate::transport::{Lane, MAX_FRAME_BYTES, PeerStream};
use crate::wire::envelope::Body;
use crate::wire::{Append, Call, CallReply, Entry, Envelope, Frame, Handshake, Header, Snapshot};

fn frame(bodies: impl IntoIterator<Item = Body>) -> Frame {
    let envelope = |(id, body)| Envelope { id, group: 0, to: 0, body: Some(body), position: None };
    Frame { envelopes: (1..).zip(bodies).map(envelope).collect() }
}

fn append(body: Vec<Bytes>) -> Body {
    Body::Append(Append { entries: vec![Entry { body, ..Entry::default() }], ..Append::default() })
}

/// A frame with every field that is a payload.
fn sample(a: &Bytes, b: &Bytes) -> Frame {
    let snapshot = |state: &Bytes, base| Snapshot { state: state.clone(), base, ..Snapshot::default() };
    frame([
        append(vec![a.clone(), b.clone()]),
        Body::Failure("no".into()),
        Body::Call(Call { method: 1, header: a.clone(), body: vec![b.clone()] }),
        Body::Snapshot(snapshot(a, Some(Box::new(snapshot(b, None))))),
        Body::CallReply(CallReply { payload: a.clone() }),
    ])
}

fn decode(bytes: &Bytes) -> io::Result<Frame> {
    layout::decode(Prefix::decode(*bytes.first_chunk().unwrap())?, bytes.slice(HEADER_BYTES..))
}

fn header(first: usize, second: usize) -> Vec<u8> {
    let header = [first, second].map(|number| (number as u32).to_be_bytes()).concat();
    [&header[..], &crc32c(&header).to_be_bytes()[..]].concat()
}

fn raw(head: &[u8], payloads: &[u8]) -> Vec<u8> {
    let checksum = crc32c_append(crc32c(payloads), head).to_be_bytes();
    [&header(head.len(), checksum.len() + payloads.len())[..], head, &checksum[..], payloads].concat()
}

fn pair(capacity: usize) -> [(Writer, Frames); 2] {
    <[_; 2]>::from(duplex(capacity)).map(|end| split(PeerStream::new(end), 1))
}

#[test]
fn the_layout_is_stable() {
    let pieces = encode(frame([append(vec!["abc".into()])])).unwrap();
    assert_eq!(pieces.concat(), raw(b"\x08\x08\x01\x1a\x04\x22\x02\x2a\x00\x03", b"abc"));
}

#[test]
fn neither_side_copies_a_payload() {
    let payload = Bytes::from(vec![7; 100]);
    let addresses = |pieces: &[Bytes]| pieces[1..].iter().map(|piece| piece.as_ptr()).collect::<Vec<_>>();
    let pieces = encode(sample(&payload, &payload)).unwrap();
    assert_eq!(addresses(&pieces), [payload.as_ptr(); 7]);

    let received = Bytes::from(pieces.concat());
    let expected: Vec<_> = received[pieces[0].len()..].chunks(100).map(<[u8]>::as_ptr).collect();
    assert_eq!(addresses(&encode(decode(&received).unwrap()).unwrap()), expected);
}

#[test]
fn a_frame_above_the_limit_is_not_sent() {
    let pieces = vec![Bytes::from(vec![0; 1 << 20]); MAX_FRAME_BYTES >> 20];
    assert!(encode(frame([append(pieces[1..].to_vec())])).is_ok());
    assert!(encode(frame([append(pieces)])).is_err());
}

proptest! {
    #[test]
    fn a_frame_survives_its_encoding(a in 0..300_usize, b in 0..3_usize) {
        let frame = sample(&vec![1; a].into(), &vec![2; b].into());
        prop_assert_eq!(decode(&encode(frame.clone()).unwrap().concat().into()).unwrap(), frame);
    }

    #[test]
    fn a_damaged_frame_decodes_or_is_invalid(
        damage in prop::collection::vec(any::<(prop::sample::Index, u8)>(), 1..4),
    ) {
        let mut bytes = encode(sample(&"a".into(), &"bc".into())).unwrap().concat();
        for (at, byte) in damage {
            *at.get_mut(&mut bytes) = byte;
        }
        prop_assert!(decode(&bytes.into()).err().is_none_or(|e| e.kind() == io::ErrorKind::InvalidData));
    }
}

#[tokio::test]
async fn a_bad_frame_ends_the_stream_with_its_cause() {
    for (bytes, cause) in [
        (header(MAX_HEAD_BYTES + 1, 0), "the limits are"),
        (header(1, MAX_FRAME_BYTES), "the limits are"),
        (raw(&vec![0; MAX_ENVELOPES + 1], b""), "more than 65536 messages"),
        (raw(b"\x02\x62\x00\x05", b"a"), "4 bytes too early"),
        (raw(b"", b"ab"), "2 bytes of a frame belong to no message"),
        (raw(b"\x01\xff", b""), "Protobuf"),
        ([header(2, 0), vec![1]].concat(), "end of file"),
        (header(0x0101_0000, HEADER_BYTES - 1), "lacks its prefix"),
        ([header(0x0101_0000, HEADER_BYTES + 2), header(1, 0), b"ab".to_vec()].concat(), "beyond its frame"),
        (header(0x0109_0000, 8), "the limits are"),
        (header(0x0200_0000, 1), "more pieces than were sent"),
    ] {
        let (_, mut frames) = split(PeerStream::new(io::Cursor::new(bytes)), 1);
        let error = frames.next().await.unwrap().unwrap_err();
        assert!(error.message().contains(cause), "{error}");
        assert!(frames.next().await.is_none());
    }
}

#[tokio::test]
async fn a_bad_handshake_is_rejected_with_its_cause() {
    let with = |key: &str, count| {
        let headers = vec![Header { key: key.into(), value: String::new() }; count];
        let bytes = Handshake { headers, ..Handshake::default() }.encode_to_vec();
        [PREFACE, &(bytes.len() as u16).to_be_bytes(), &bytes].concat()
    };
    for (bytes, cause) in [
        (vec![0], "another protocol"),
        (with("a", 65), "more than 64 headers"),
        (with("a\n", 1), "invalid header"),
        (with("a-bin", 1), "invalid header"),
    ] {
        let error = opening::read(&mut &bytes[..]).await.unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn partial_writes_and_cancelled_reads_lose_nothing() {
    let [(writer, _), (_, mut frames)] = pair(7);
    let pieces = (0..3000).map(|n| n.to_string().into()).collect();
    let sent = [frame([append(pieces)]), sample(&"a".into(), &Bytes::new())];
    tokio::spawn(writer.run(stream::iter(sent.clone())));
    let mut received = Vec::new();
    while received.len() < sent.len() {
        received.extend(frames.next().now_or_never().map(|frame| frame.unwrap().unwrap()));
        tokio::task::yield_now().await;
    }
    assert_eq!(received, sent);
}

#[tokio::test(start_paused = true)]
async fn a_peer_that_does_not_read_slows_the_sender_and_stays_connected() {
    let [(writer, mut responses), (peer, requests)] = pair(100);
    let request = frame([append(vec![vec![7; 1000].into()])]);
    let (queue, queued) = tokio::sync::mpsc::channel(5);
    (0..5).for_each(|_| queue.try_send(request.clone()).unwrap());
    tokio::spawn(writer.run(tokio_stream::wrappers::ReceiverStream::new(queued)));
    tokio::spawn(peer.run(stream::pending()));
    assert!(timeout(Duration::from_mins(1), responses.next()).await.is_err(), "no error, and no keepalive");
    assert_eq!(queue.capacity(), 1);
    assert_eq!(requests.take(5).map(Result::unwrap).collect::<Vec<_>>().await, vec![request; 5]);
}

#[tokio::test(start_paused = true)]
async fn silence_ends_a_stream_and_a_slow_frame_does_not() {
    let (near, mut far) = duplex(100);
    let (_, mut frames) = split(PeerStream::new(near), 1);
    let sent = frame([append(vec!["abc".into()])]);
    let trickle = async {
        for byte in encode(sent.clone()).unwrap().concat() {
            sleep(Duration::from_millis(2500)).await;
            far.write_u8(byte).await.unwrap();
        }
    };
    assert_eq!(tokio::join!(trickle, frames.next()).1.unwrap().unwrap(), sent);
    let since = Instant::now();
    assert_eq!(frames.next().await.unwrap().unwrap_err().code(), Code::DeadlineExceeded);
    assert_eq!(since.elapsed().as_secs(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_small_frame_passes_the_pieces_of_a_large_one_whose_receipts_open_the_window() {
    let [(mut writer, mut receipts), (peer, mut requests)] = pair(1 << 20);
    tokio::spawn(peer.run(stream::pending()));
    let large = frame([append((0..200).map(|n| vec![n; 3001].into()).collect())]);
    let (small, mut new) = (frame([append(vec!["small".into()])]), Some(large.clone()));
    while writer.is_window_open() {
        assert!(!writer.write(Lane::Large, new.take()).await.unwrap().1);
    }
    writer.write(Lane::Small, Some(small.clone())).await.unwrap();
    assert_eq!(requests.next().await.unwrap().unwrap(), small);
    assert_eq!(receipts.next().await.unwrap().unwrap(), Frame::default());
    assert!(writer.is_window_open());
    while !writer.write(Lane::Large, None).await.unwrap().1 {}
    assert_eq!(requests.next().await.unwrap().unwrap(), large);
}

#[tokio::test(start_paused = true)]
async fn a_piece_without_messages_is_not_corrupt() {
    let [(mut writer, _receipts), (_peer, mut requests)] = pair(1 << 20);
    for sent in [Frame::default(), frame([append(vec!["next".into()])])] {
        assert!(writer.write(Lane::CatchUp, Some(sent.clone())).await.unwrap().1);
        assert_eq!(requests.next().await.unwrap().unwrap(), sent);
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_response_shows_that_the_peer_is_alive() {
    let (near, mut far) = duplex(1 << 20);
    let (writer, mut frames) = split(PeerStream::new(near), 1);
    let sent = frame([append(vec![vec![7; 100_000].into()])]);
    let bytes = encode(sent.clone()).unwrap().concat();
    let trickle = async {
        for chunk in bytes.chunks(10_000) {
            sleep(Duration::from_secs(1)).await;
            far.write_all(chunk).await.unwrap();
        }
    };
    assert_eq!(tokio::join!(trickle, frames.next()).1.unwrap().unwrap(), sent);
    assert!(writer.take_is_receiving());
}

#[tokio::test(start_paused = true)]
async fn every_flipped_bit_is_rejected_without_waiting_for_further_bytes() {
    for lane in [Lane::Small, Lane::Large] {
        let (near, mut far) = duplex(1000);
        let mut writer = split(PeerStream::new(near), 1).0;
        writer.write(lane, Some(sample(&"a".into(), &"bc".into()))).await.unwrap();
        let mut sent = Vec::with_capacity(1000);
        far.read_buf(&mut sent).await.unwrap();
        let read = async |bytes| split(PeerStream::new(io::Cursor::new(bytes)), 1).1.next().await.unwrap();
        assert!(read(sent.clone()).await.is_ok());
        for bit in 0..8 * sent.len() {
            let mut bytes = sent.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(read(bytes).await.unwrap_err().code(), Code::DataLoss, "bit {bit}");
        }
    }
}

#[test]
fn the_checksum_of_a_frame_reads_no_body_that_has_its_own() {
    let head = |body: &'static str, checksum| {
        let entries = vec![Entry { body: vec![body.into()], checksum, ..Entry::default() }];
        let frame = frame([Body::Append(Append { entries, ..Append::default() })]);
        encode(frame).unwrap().remove(0)
    };
    assert_eq!(head("a", Some(1)), head("b", Some(1)));
    assert_ne!(head("a", None), head("b", None));
}
