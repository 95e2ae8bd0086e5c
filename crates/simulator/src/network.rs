//! The network between the machines: streams of bytes that are slow, and can be cut or corrupted.
//!
//! A connection is two pipes, one in each direction. What is written into a pipe arrives after a delay, in order, as with TCP.
//! Loss shows as a longer delay. If the way from one machine to another is cut, everything waits, and the sender learns nothing.
//! What is sent to a machine that has lost its power and started again is answered with a reset.
//!
//! Nothing arrives between two steps of the simulation: [`Network::deliver`] decides what a machine can read.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::{Buf, Bytes};
use chronik_raft::transport::{PeerNetwork, PeerStream};
use chronik_util::HostPort;
use futures::StreamExt;
use futures::channel::mpsc;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::dns::{Dns, RAFT_PORT, WAL_PORT};
use crate::resources::LinkSpeed;

/// The number of a machine, which is also the broker id of its node.
pub type MachineId = i32;

/// How long a sender waits before it sends again what was not acknowledged.
const SENT_AGAIN_AFTER: Duration = Duration::from_millis(200);
/// The most bytes that are in flight in one direction of a connection, as with Linux's default buffers.
const WINDOW: usize = 4 << 20;
/// The most bytes that arrive together over a link of finite speed.
const PACKET_BYTES: usize = 8 << 10;

/// The network. Clones are the same one.
#[derive(Clone)]
pub struct Network(Arc<Mutex<State>>);

struct State {
    now: Duration,
    random: StdRng,
    /// The machines that have power, and how often each was started.
    powered: BTreeMap<MachineId, u64>,
    listeners: BTreeMap<String, mpsc::UnboundedSender<io::Result<PeerStream>>>,
    pipes: BTreeMap<u64, Pipe>,
    next_pipe: u64,
    /// When to look at a pipe.
    due: BTreeSet<(Duration, u64)>,
    /// The directions that are cut: from, to.
    cuts: BTreeSet<(MachineId, MachineId)>,
    port_cuts: BTreeSet<Flow>,
    /// The machines whose traffic with other nodes is corrupted, each with the average number of bytes per flipped bit.
    corrupting: BTreeMap<MachineId, usize>,
    delays: Delays,
    /// How much longer everything takes from and to a machine.
    machine_delays: BTreeMap<MachineId, Duration>,
    /// `None`: the bandwidth is unlimited.
    speed: Option<LinkSpeed>,
    /// By sender and receiver.
    links: BTreeMap<(MachineId, MachineId), Link>,
    dns: Dns,
}

#[derive(Default)]
struct Link {
    /// `None`: that of the network.
    speed: Option<LinkSpeed>,
    /// When the link has sent all its packets.
    free_at: Duration,
    delivered_bytes: usize,
}

/// One direction of the connections that a machine opens to a port of another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Flow {
    pub client: MachineId,
    pub server: MachineId,
    pub port: u16,
    pub direction: Direction,
}

impl Flow {
    /// The sender and the receiver.
    fn link(self) -> (MachineId, MachineId) {
        match self.direction {
            Direction::ToServer => (self.client, self.server),
            Direction::ToClient => (self.server, self.client),
        }
    }
}

/// The direction of packets within a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    ToServer,
    ToClient,
}

/// How slow the network is.
#[derive(Clone, Copy, Debug)]
pub struct Delays {
    /// The shortest time that anything takes.
    pub least: Duration,
    /// What may be added to it, evenly spread.
    pub jitter: Duration,
    /// How many of a thousand deliveries are lost once, and sent again.
    pub lost: u32,
}

/// One end of a pipe: a machine, and which of its lives.
#[derive(Clone, Copy, PartialEq, Eq)]
struct End {
    machine: MachineId,
    life: u64,
}

struct Pipe {
    flow: Flow,
    to: End,
    /// The pipe in the other direction.
    back: u64,
    /// What is in flight, with the time at which it arrives.
    sent: VecDeque<(Duration, Packet)>,
    sent_bytes: usize,
    /// When its last packet leaves the link's queue.
    departure: Duration,
    arrived: VecDeque<Bytes>,
    /// Why nothing more arrives.
    ended: Option<Ending>,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

enum Packet {
    Bytes(Bytes),
    End(Ending),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    /// The other side has closed the connection.
    Closed,
    /// The other side knows of no such connection.
    Reset,
}

impl Delays {
    /// A network in one building.
    pub const SHORT: Self = Self { least: Duration::ZERO, jitter: Duration::from_millis(1), lost: 0 };
}

impl Network {
    /// Creates a network without machines.
    pub fn new(seed: u64) -> Self {
        Self(Arc::new(Mutex::new(State {
            now: Duration::ZERO,
            random: StdRng::seed_from_u64(seed),
            powered: BTreeMap::new(),
            listeners: BTreeMap::new(),
            pipes: BTreeMap::new(),
            next_pipe: 0,
            due: BTreeSet::new(),
            cuts: BTreeSet::new(),
            port_cuts: BTreeSet::new(),
            corrupting: BTreeMap::new(),
            delays: Delays::SHORT,
            machine_delays: BTreeMap::new(),
            speed: None,
            links: BTreeMap::new(),
            dns: Dns::default(),
        })))
    }

    /// The host names of the machines.
    pub fn dns(&self) -> Dns {
        self.0.lock().dns.clone()
    }

    /// Gives a machine power. It is another life of the machine: its old connections are unknown to it.
    pub fn power_on(&self, machine: MachineId, life: u64) {
        self.0.lock().powered.insert(machine, life);
    }

    /// Takes a machine off the network in the middle of whatever it was sending.
    pub fn power_off(&self, machine: MachineId) {
        self.0.lock().powered.remove(&machine);
    }

    /// Returns the network as this machine uses it.
    pub fn of(&self, machine: MachineId) -> Arc<dyn PeerNetwork> {
        Arc::new(Interface { network: self.clone(), machine })
    }

    /// Cuts one direction between two machines.
    pub fn cut(&self, from: MachineId, to: MachineId) {
        self.0.lock().cuts.insert((from, to));
    }

    /// Drops the packets of one flow, as a firewall does.
    pub fn cut_flow(&self, flow: Flow) {
        self.0.lock().port_cuts.insert(flow);
    }

    /// Flips about one bit in so many `bytes` that a machine exchanges with other nodes, until [`Self::heal`].
    pub fn corrupt(&self, machine: MachineId, bytes: usize) {
        self.0.lock().corrupting.insert(machine, bytes);
    }

    /// Makes the network whole again.
    pub fn heal(&self) {
        let mut state = self.0.lock();
        state.cuts.clear();
        state.port_cuts.clear();
        state.corrupting.clear();
    }

    /// Sets how slow the network is from now on.
    pub fn set_delays(&self, delays: Delays) {
        self.0.lock().delays = delays;
    }

    /// Limits every link from now on.
    pub fn set_speed(&self, speed: LinkSpeed) {
        let mut state = self.0.lock();
        state.speed = Some(speed);
        state.links.values_mut().for_each(|link| link.speed = None);
    }

    /// Sets the bandwidth and the queue from one machine to another, until [`Self::set_speed`].
    pub fn set_link_speed(&self, link: (MachineId, MachineId), speed: LinkSpeed) {
        self.0.lock().links.entry(link).or_default().speed = Some(speed);
    }

    /// The bytes that have arrived from one machine at another.
    pub fn delivered_bytes(&self, from: MachineId, to: MachineId) -> usize {
        self.0.lock().links.get(&(from, to)).map_or(0, |link| link.delivered_bytes)
    }

    /// Sets how much longer everything takes from and to one machine.
    pub fn set_machine_delay(&self, machine: MachineId, delay: Duration) {
        self.0.lock().machine_delays.insert(machine, delay);
    }

    /// Lets everything arrive that is due at `now`.
    pub fn deliver(&self, now: Duration) {
        let mut state = self.0.lock();
        state.now = now;
        let mut woken = Vec::new();
        while let Some(&(at, pipe)) = state.due.first()
            && at <= now
        {
            state.due.pop_first();
            state.look_at(pipe, &mut woken);
        }
        drop(state);
        woken.into_iter().for_each(Waker::wake);
    }
}

impl State {
    fn alive(&self, end: End) -> bool {
        self.powered.get(&end.machine) == Some(&end.life)
    }

    fn is_cut(&self, flow: Flow) -> bool {
        self.cuts.contains(&flow.link()) || self.port_cuts.contains(&flow)
    }

    fn delay(&mut self) -> Duration {
        let Delays { least, jitter, lost } = self.delays;
        let again = if self.random.random_range(0..1000) < lost { SENT_AGAIN_AFTER } else { Duration::ZERO };
        let distance = self.speed.map_or(Duration::ZERO, |speed| speed.delay);
        distance + least + jitter.mul_f64(self.random.random::<f64>()) + again
    }

    /// Returns the bytes as they will arrive.
    fn packet(&mut self, flow: Flow, bytes: &[u8]) -> Packet {
        let mut bytes = bytes.to_vec();
        if [RAFT_PORT, WAL_PORT].contains(&flow.port)
            && let Some(span) =
                self.corrupting.get(&flow.client).or_else(|| self.corrupting.get(&flow.server))
        {
            let at = self.random.random_range(0..bytes.len().max(*span));
            if let Some(byte) = bytes.get_mut(at) {
                *byte ^= 1 << self.random.random_range(0..8);
            }
        }
        Packet::Bytes(bytes.into())
    }

    /// Sends something through a pipe.
    fn send(&mut self, id: u64, parcel: Packet) {
        let delay = self.delay();
        let Some(pipe) = self.pipes.get_mut(&id) else { return };
        pipe.departure = pipe.departure.max(self.now);
        let link = self.links.entry(pipe.flow.link()).or_default();
        if let (Some(speed), Packet::Bytes(bytes)) = (link.speed.or(self.speed), &parcel) {
            let time = speed.time_for(bytes.len());
            pipe.departure = pipe.departure.max(link.free_at.min(self.now + speed.queue)) + time;
            link.free_at = link.free_at.max(self.now) + time;
        }
        let due = pipe.departure + delay;
        let ends = [pipe.flow.client, pipe.flow.server];
        let due = due + ends.iter().filter_map(|end| self.machine_delays.get(end)).sum::<Duration>();
        let due = pipe.sent.back().map_or(due, |(last, _)| due.max(*last));
        if let Packet::Bytes(bytes) = &parcel {
            pipe.sent_bytes += bytes.len();
        }
        pipe.sent.push_back((due, parcel));
        self.due.insert((due, id));
    }

    /// Moves on what is due in a pipe.
    fn look_at(&mut self, id: u64, woken: &mut Vec<Waker>) {
        let Some(pipe) = self.pipes.get(&id) else { return };
        let (to, back) = (pipe.to, pipe.back);
        if self.is_cut(pipe.flow) || !self.powered.contains_key(&to.machine) {
            self.due.insert((self.now + SENT_AGAIN_AFTER, id));
            return;
        }
        let knows = self.alive(to);
        let now = self.now;
        let Some(pipe) = self.pipes.get_mut(&id) else { return };
        let mut is_unknown = false;
        while pipe.sent.front().is_some_and(|(due, _)| *due <= now) {
            match pipe.sent.pop_front() {
                Some((_, Packet::Bytes(bytes))) if knows => {
                    self.links.entry(pipe.flow.link()).or_default().delivered_bytes += bytes.len();
                    pipe.arrived.push_back(bytes);
                }
                Some((_, Packet::Bytes(_))) => is_unknown = true,
                Some((_, Packet::End(ending))) => pipe.ended = Some(ending),
                None => {}
            }
        }
        woken.extend(pipe.reader.take());
        if pipe.ended.is_some() {
            // A side that learns that the other side is gone cannot write to it either.
            if let Some(back) = self.pipes.get_mut(&back) {
                woken.extend(back.writer.take());
            }
        }
        if is_unknown {
            self.pipes.remove(&id);
            self.send(back, Packet::End(Ending::Reset));
        }
    }

    /// Connects a machine to an address. `None`: there is no response.
    fn open(&mut self, network: &Network, from: MachineId, address: &str) -> Option<io::Result<PeerStream>> {
        if self.dns.fails_on(from) {
            return Some(Err(io::Error::other("the lookup failed")));
        }
        let to = self.dns.machine_at(address)?;
        let port = address.rsplit_once(':')?.1.parse().ok()?;
        let [there, back] = [Direction::ToServer, Direction::ToClient].map(|direction| Flow {
            client: from,
            server: to,
            port,
            direction,
        });
        let (near, far) = (*self.powered.get(&from)?, *self.powered.get(&to)?);
        if self.is_cut(there) || self.is_cut(back) {
            return None;
        }
        let Some(listener) = self.listeners.get(address).filter(|l| !l.is_closed()).cloned() else {
            return Some(Err(io::ErrorKind::ConnectionRefused.into()));
        };
        let (near, far) = (End { machine: from, life: near }, End { machine: to, life: far });
        let (out, into) = (self.next_pipe, self.next_pipe + 1);
        self.next_pipe += 2;
        self.pipes.insert(out, Pipe::new(there, far, into));
        self.pipes.insert(into, Pipe::new(back, near, out));
        let wire =
            |end, reads, writes| PeerStream::new(Connection { network: network.clone(), end, reads, writes });
        drop(listener.unbounded_send(Ok(wire(far, out, into))));
        Some(Ok(wire(near, into, out)))
    }
}

impl Pipe {
    fn new(flow: Flow, to: End, back: u64) -> Self {
        Self {
            flow,
            to,
            back,
            sent: VecDeque::new(),
            sent_bytes: 0,
            departure: Duration::ZERO,
            arrived: VecDeque::new(),
            ended: None,
            reader: None,
            writer: None,
        }
    }
}

/// The network as one machine uses it.
struct Interface {
    network: Network,
    machine: MachineId,
}

impl PeerNetwork for Interface {
    fn connect(&self, address: &str) -> BoxFuture<'static, io::Result<PeerStream>> {
        let (network, machine, address) = (self.network.clone(), self.machine, address.to_owned());
        Box::pin(async move {
            loop {
                let round_trip = {
                    let mut state = network.0.lock();
                    state.delay() + state.delay()
                };
                tokio::time::sleep(round_trip).await;
                let opened = network.0.lock().open(&network, machine, &address);
                match opened {
                    Some(result) => return result,
                    None => tokio::time::sleep(Duration::from_secs(1)).await,
                }
            }
        })
    }

    fn listen(&self, address: &HostPort) -> io::Result<BoxStream<'static, io::Result<PeerStream>>> {
        let (sender, incoming) = mpsc::unbounded();
        self.network.0.lock().listeners.insert(address.to_string(), sender);
        Ok(incoming.boxed())
    }
}

/// One end of a connection.
struct Connection {
    network: Network,
    end: End,
    reads: u64,
    writes: u64,
}

impl AsyncRead for Connection {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let mut state = self.network.0.lock();
        let Some(pipe) = state.pipes.get_mut(&self.reads) else {
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        };
        if let Some(bytes) = pipe.arrived.front_mut() {
            let taken = bytes.len().min(buf.remaining());
            buf.put_slice(&bytes[..taken]);
            bytes.advance(taken);
            if bytes.is_empty() {
                pipe.arrived.pop_front();
            }
            pipe.sent_bytes -= taken;
            let woken = pipe.writer.take();
            drop(state);
            woken.into_iter().for_each(Waker::wake);
            return Poll::Ready(Ok(()));
        }
        match pipe.ended {
            Some(Ending::Closed) => Poll::Ready(Ok(())),
            Some(Ending::Reset) => Poll::Ready(Err(io::ErrorKind::ConnectionReset.into())),
            None => {
                let before = pipe.reader.replace(cx.waker().clone());
                drop(state);
                drop(before);
                Poll::Pending
            }
        }
    }
}

impl AsyncWrite for Connection {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let mut state = self.network.0.lock();
        let is_over = state.pipes.get(&self.reads).is_none_or(|pipe| pipe.ended.is_some());
        let Some(pipe) = state.pipes.get_mut(&self.writes).filter(|_| !is_over) else {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        };
        let room = WINDOW.saturating_sub(pipe.sent_bytes);
        if room == 0 {
            let before = pipe.writer.replace(cx.waker().clone());
            drop(state);
            drop(before);
            return Poll::Pending;
        }
        let (taken, flow) = (buf.len().min(room), pipe.flow);
        for packet in buf[..taken].chunks(if state.speed.is_some() { PACKET_BYTES } else { WINDOW }) {
            let packet = state.packet(flow, packet);
            state.send(self.writes, packet);
        }
        Poll::Ready(Ok(taken))
    }

    /// One write is one packet, with one delay, however many pieces it has.
    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        pieces: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut packet = Vec::new();
        for piece in pieces {
            packet.extend_from_slice(&piece[..piece.len().min(WINDOW - packet.len())]);
        }
        self.poll_write(cx, &packet)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.network.0.lock().send(self.writes, Packet::End(Ending::Closed));
        Poll::Ready(Ok(()))
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let mut state = self.network.0.lock();
        let waker = if state.alive(self.end) {
            state.send(self.writes, Packet::End(Ending::Closed));
            state.pipes.remove(&self.reads).and_then(|pipe| pipe.reader)
        } else {
            // Without power it notifies no peer. What others send waits until the machine is back, which then
            // knows nothing of it.
            state.pipes.get_mut(&self.reads).and_then(|pipe| pipe.reader.take())
        };
        drop(state);
        drop(waker);
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::runtime::{Builder, Runtime};

    use super::*;

    /// Two machines, and a connection from the first to the second.
    struct Wired {
        network: Network,
        now: Duration,
        runtime: Runtime,
        near: PeerStream,
        far: PeerStream,
    }

    impl Wired {
        fn new() -> Self {
            let network = Network::new(1);
            network.power_on(1, 1);
            network.power_on(2, 1);
            let runtime = Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
            let (near, far) = runtime.block_on(async {
                let mut incoming = network.of(2).listen(&HostPort::new("node-2", 9094)).unwrap();
                let near = network.of(1).connect("node-2:9094").await.unwrap();
                (near, incoming.next().await.unwrap().unwrap())
            });
            Self { network, now: Duration::ZERO, runtime, near, far }
        }

        fn pass(&mut self, time: Duration) {
            self.now += time;
            self.network.deliver(self.now);
        }

        /// What the second machine reads at this moment: an error, the end, or some bytes.
        fn read(&mut self) -> Option<io::Result<Vec<u8>>> {
            let mut bytes = vec![0; 100];
            let read = self.runtime.block_on(async {
                tokio::time::timeout(Duration::from_millis(1), self.far.read(&mut bytes)).await.ok()
            });
            read.map(|read| read.map(|length| bytes[..length].to_vec()))
        }

        fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
            self.runtime.block_on(self.near.write_all(bytes))
        }
    }

    const LONG: Duration = Duration::from_secs(1);

    #[test]
    fn bytes_arrive_later_and_in_order() {
        let mut wired = Wired::new();
        wired.write(b"one").unwrap();
        assert!(wired.read().is_none(), "nothing arrives at once");
        wired.write(b"two").unwrap();
        wired.pass(LONG);
        assert_eq!([wired.read(), wired.read()].map(|read| read.unwrap().unwrap()), [b"one", b"two"]);
    }

    #[test]
    fn a_bit_is_flipped_until_the_network_is_healed() {
        let mut wired = Wired::new();
        wired.network.corrupt(2, 1);
        for flipped in [1, 0] {
            wired.write(&[0]).unwrap();
            wired.pass(LONG);
            assert_eq!(wired.read().unwrap().unwrap()[0].count_ones(), flipped);
            wired.network.heal();
        }
    }

    #[test]
    fn a_link_delivers_no_more_than_its_bandwidth() {
        let mut wired = Wired::new();
        wired.network.set_speed(LinkSpeed { bytes_per_second: 100_000, delay: LONG, queue: LONG });
        wired.write(&vec![0; 300_000]).unwrap();
        wired.pass(3 * LONG);
        assert!((200_000 - PACKET_BYTES..=200_000).contains(&wired.network.delivered_bytes(1, 2)));
    }

    #[test]
    fn what_is_sent_over_a_cut_arrives_once_it_is_mended() {
        let mut wired = Wired::new();
        wired.network.cut(1, 2);
        wired.write(b"late").unwrap();
        wired.pass(LONG);
        assert!(wired.read().is_none());
        wired.network.heal();
        wired.pass(LONG);
        assert_eq!(wired.read().unwrap().unwrap(), b"late");
    }

    #[test]
    fn a_cut_flow_spares_other_ports_directions_and_clients() {
        let mut wired = Wired::new();
        let flow = Flow { client: 1, server: 2, port: 9094, direction: Direction::ToServer };
        let back = Flow { direction: Direction::ToClient, ..flow };
        for cut in [Flow { port: 9093, ..flow }, back, Flow { client: 2, server: 1, ..back }, flow] {
            wired.network.cut_flow(cut);
            wired.write(b"bytes").unwrap();
            wired.pass(LONG);
            assert_eq!(wired.read().is_none(), cut == flow);
        }
    }

    #[test]
    fn a_machine_that_lost_its_power_says_nothing_until_it_is_back_and_then_knows_no_connection() {
        let mut wired = Wired::new();
        wired.network.power_off(2);
        drop(std::mem::replace(&mut wired.far, PeerStream::new(tokio::io::empty())));
        wired.write(b"hello?").unwrap();
        wired.pass(LONG);
        wired.write(b"still nobody says no").unwrap();
        wired.network.power_on(2, 2);
        wired.pass(LONG);
        wired.pass(LONG);
        assert!(wired.write(b"now it does").is_err());
    }

    #[test]
    fn a_port_has_no_listener_and_a_peer_closes() {
        let mut wired = Wired::new();
        let refused = wired.runtime.block_on(wired.network.of(2).connect("node-1:9094"));
        assert_eq!(refused.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        drop(std::mem::replace(&mut wired.near, PeerStream::new(tokio::io::empty())));
        wired.pass(LONG);
        assert_eq!(wired.read().unwrap().unwrap(), b"", "the end");
    }
}
