//! Clients that fail to log in with random messages leave nothing behind in memory.

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use bytes::{Bytes, BytesMut};
use chronik_sasl::{Mechanism, ScramMechanism};
use chronik_tls::{
    Tls,
    testing::{Authority, Folder},
};
use chronik_util::login_queue::LoginQueue;
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex},
    time::timeout,
};

use super::{
    client::frame,
    fake::{Fake, Node},
    samples::{api_versions, authenticate, shake_hands_for},
};
use crate::{
    budget::Budget,
    frame::FrameReader,
    login::{self, log_in},
};

/// How many clients connect. `CHRONIK_STRANGERS=N` lets N connect, and watches the memory: run this test
/// alone then.
const VISITS: u64 = 2_000;
/// How much the memory may grow after the first tenth of the clients, in bytes.
const GROWTH: usize = 4 << 20;
const BUDGET: usize = 1 << 20;
const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);

/// What a node needs to authenticate clients.
struct Authenticator {
    node: Arc<Node>,
    budget: Arc<Budget>,
    queue: Arc<LoginQueue>,
    tls: Arc<Tls>,
}

impl Authenticator {
    /// Returns whether authentication succeeds.
    async fn authenticates(&self, client: DuplexStream) -> bool {
        let (reading, mut writing) = tokio::io::split(client);
        let account = self.budget.open(Ipv4Addr::LOCALHOST.into()).unwrap();
        let mut reader = FrameReader::new(reading, login::MAX_FRAME, LOGIN_TIMEOUT, account);
        let authenticator = login::Authenticator {
            users: &*self.node,
            mechanisms: &Mechanism::ALL,
            ticket: &self.queue.ticket(),
            lifetime: None,
            stats: &crate::ConnectionStats::new("test".into(), (Ipv4Addr::LOCALHOST, 1).into()),
            active: &Arc::default(),
            revocation: &login::revocation::Revocation::new(tokio_util::sync::CancellationToken::new()),
        };
        let log_in = log_in(&mut reader, &mut writing, &authenticator, None);
        matches!(timeout(LOGIN_TIMEOUT, log_in).await, Ok(Ok(_)))
    }
}

/// Sends all messages of a SASL exchange, with random mistakes.
async fn knock(mut authenticator: DuplexStream, random: &mut StdRng) {
    let mechanism = if random.random_ratio(1, 50) { "PLAIN" } else { "SCRAM-SHA-256" };
    let first = if mechanism == "PLAIN" { "\0k1\0secret" } else { "n,,n=alice,r=abc" };
    let mut heard = Vec::new();
    for step in 0..4 {
        let said = match step {
            0 => frame(1, 3, &api_versions(3)),
            1 => frame(2, 1, &shake_hands_for(mechanism)),
            2 => frame(3, 2, &authenticate(first)),
            _ => frame(4, 2, &authenticate(&format!("c=biws,r={},p={}=", nonce(&heard), "A".repeat(43)))),
        };
        if authenticator.write_all(&mistaken(&said, random)).await.is_err() {
            return;
        }
        let Some(response) = read_response(&mut authenticator).await else { return };
        heard = response;
    }
}

/// Reads a response, or returns `None` if the node closes the connection.
async fn read_response(authenticator: &mut DuplexStream) -> Option<Vec<u8>> {
    let length = authenticator.read_i32().await.ok()?;
    let mut response = vec![0; length as usize];
    authenticator.read_exact(&mut response).await.ok()?;
    Some(response)
}

/// Returns the nonce of the server's challenge, or an empty text if there is none.
fn nonce(heard: &[u8]) -> String {
    let heard = String::from_utf8_lossy(heard);
    let nonce = heard.split_once("r=").and_then(|(_, rest)| rest.split(',').next());
    nonce.unwrap_or_default().to_owned()
}

/// Replaces some bytes or cuts off the end, but often changes nothing.
fn mistaken(said: &[u8], random: &mut StdRng) -> Bytes {
    let mut said = said.to_vec();
    if random.random_ratio(1, 3) {
        for _ in 0..random.random_range(1..4) {
            let at = random.random_range(0..said.len());
            said[at] = random.random();
        }
    }
    if random.random_ratio(1, 20) {
        said.truncate(random.random_range(0..said.len()));
    }
    said.into()
}

/// How a client that knows this CA begins to speak TLS.
async fn client_hello(authority: &Authority) -> Bytes {
    let (client, mut server) = duplex(1 << 16);
    let mut hello = BytesMut::new();
    tokio::select! {
        _ = authority.connect(client) => unreachable!("nobody answers"),
        read = server.read_buf(&mut hello) => assert!(read.unwrap() > 0),
    }
    hello.freeze()
}

/// Of this process, in bytes.
fn resident_memory() -> usize {
    let pages = std::fs::read_to_string("/proc/self/statm").unwrap();
    pages.split(' ').nth(1).unwrap().parse::<usize>().unwrap() * 4096
}

#[tokio::test(start_paused = true)]
async fn failed_authentications_leak_no_memory() {
    let requested = std::env::var("CHRONIK_STRANGERS").ok().map(|visits| visits.parse().unwrap());
    let visits: u64 = requested.unwrap_or(VISITS);
    let (authority, folder) = (Authority::default(), Folder::default());
    let fake = Fake::new();
    fake.add_user("alice", ScramMechanism::Sha256, "wonderland");
    let authenticator = Authenticator {
        node: Arc::new(Node(Arc::clone(&fake))),
        budget: Arc::new(Budget::new(BUDGET, BUDGET, 1)),
        queue: LoginQueue::new(1),
        tls: Arc::new(Tls::open("a test", folder.node(&authority), &[]).unwrap()),
    };
    let hello = client_hello(&authority).await;
    let mut random = StdRng::seed_from_u64(7);
    let (mut came_in, mut settled) = (0, 0);
    for visit in 0..visits {
        let (client, server) = duplex(1 << 16);
        if random.random_ratio(1, 4) {
            let mut client = client;
            client.write_all(&mistaken(&hello, &mut random)).await.unwrap();
            client.shutdown().await.unwrap();
            assert!(Arc::clone(&authenticator.tls).accept(server).await.is_err());
        } else {
            let (is_in, ()) = tokio::join!(authenticator.authenticates(server), knock(client, &mut random));
            came_in += u64::from(is_in);
        }
        if requested.is_some() && (visit + 1) % (visits / 10) == 0 {
            let now = resident_memory();
            println!("{} visits, {came_in} came in, {now} bytes resident", visit + 1);
            settled = if settled == 0 { now } else { settled };
            assert!(now <= settled + GROWTH, "{now} bytes, {settled} after the first tenth");
        }
    }
    // Those who made no mistake.
    assert!((1..visits / 50).contains(&came_in), "{came_in} of {visits}");
    assert_eq!(authenticator.budget.frames_left(), BUDGET);
    assert_eq!((Arc::strong_count(&authenticator.node), Arc::strong_count(&authenticator.budget)), (1, 1));
}
