//! Bounds the memory and work that all clients of a node together may demand.
//!
//! There is a pool for each of these: request frames that are being read or served (in lanes by size), what
//! decoding them allocates on top, look-ups, queries, fetch sessions, and large responses that are not yet written. Most
//! pools have a reserve that no single address can take ([`pool`]). A request that waits for a pool holds
//! only shares of pools that come earlier in [`Budget`], so that waiting always ends; for waiting within a
//! lane, see [`Reservation::grow`].
//!
//! Must never: let a response of up to [`SMALL`] bytes wait, or let fetches take the memory of other responses.

mod lane;
mod pool;
mod usage;

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Weak},
    thread::available_parallelism,
};

use chronik_limits::LastRejection;
use chronik_util::unauthenticated::network;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use lane::{Lane, USUAL};
use pool::{Allowance, BudgetPool};

pub(crate) use lane::Reservation;
pub(crate) use pool::Share;

/// The most memory that an array element takes when decoded, planned and responded to: three structs of about
/// 100 bytes.
pub(crate) const ELEMENT_BYTES: usize = 320;
/// The largest frame that is read before its memory is reserved in the budget. With its length prefix it
/// fills the 16 KiB buffer that every connection has anyway.
pub(crate) const SMALL: usize = 16 * 1024 - 4;
/// The most queries whose responses are being built, or wait for the response budget, at the same time.
const QUERIES: usize = 16;
/// The most look-ups of offsets by timestamp at the same time.
const SEARCHES: usize = 16;

/// The node's budget, shared by all its listeners.
#[derive(Debug)]
pub struct Budget {
    lanes: [Arc<Lane>; 3],
    decoded: BudgetPool,
    searches: BudgetPool,
    queries: BudgetPool,
    /// Threads that run queries.
    threads: BudgetPool,
    /// Threads that serve large requests.
    large_request_threads: BudgetPool,
    /// Responses without records.
    responses: BudgetPool,
    /// Records. A fetch takes what is free, and does not wait for it.
    records: BudgetPool,
    /// The first batch of a fetch that got too little of `records`.
    first_batches: BudgetPool,
    /// Memory of fetch sessions. No request waits for it.
    sessions: BudgetPool,
    /// What the requests of one connection may hold together.
    connection_bytes: usize,
    connections: usize,
    /// Connections that one address may have.
    address_connections: usize,
    addresses: Mutex<HashMap<IpAddr, Weak<Address>>>,
    request_shortage: LastRejection,
    response_shortage: LastRejection,
    session_shortage: LastRejection,
}

/// What the connections of one address may take of the reserves.
#[derive(Debug)]
struct Address {
    lanes: [Allowance; 3],
    decoded: Allowance,
    searches: Allowance,
    queries: Allowance,
    responses: Allowance,
    records: Allowance,
    first_batches: Allowance,
    sessions: Allowance,
    connections: Arc<Semaphore>,
}

impl Budget {
    /// Creates a budget of `requests` bytes for request frames, `responses` bytes for large responses, and this
    /// many connections.
    pub fn new(requests: usize, responses: usize, connections: usize) -> Self {
        let (small, usual) = (requests / 8, requests / 8 * 3);
        let lanes = [(SMALL, small), (USUAL, usual), (usize::MAX, requests - small - usual)];
        let half_the_cores = available_parallelism().map_or(1, |cores| cores.get().div_ceil(2));
        Self {
            lanes: lanes.map(|(up_to, bytes)| Arc::new(Lane::new(up_to, bytes))),
            decoded: BudgetPool::new(requests / 2),
            searches: BudgetPool::new(SEARCHES),
            queries: BudgetPool::new(QUERIES),
            threads: BudgetPool::without_reserve(half_the_cores.max(2)),
            large_request_threads: BudgetPool::without_reserve(half_the_cores),
            responses: BudgetPool::new(responses / 8),
            records: BudgetPool::new(responses / 8 * 5),
            first_batches: BudgetPool::new(responses / 4),
            connections,
            sessions: BudgetPool::new(requests / 4),
            connection_bytes: requests / 8,
            address_connections: (connections - connections / 4).min(Semaphore::MAX_PERMITS),
            addresses: Mutex::default(),
            request_shortage: LastRejection::default(),
            response_shortage: LastRejection::default(),
            session_shortage: LastRejection::default(),
        }
    }

    /// Sets the connections that one address may have, instead of three quarters of all.
    pub(crate) fn with_address_connections(self, connections: Option<usize>) -> Self {
        Self { address_connections: connections.unwrap_or(self.address_connections), ..self }
    }

    /// Opens the account of a new connection from this address. Returns `None` if the address has too many
    /// connections.
    pub(crate) fn open(self: &Arc<Self>, from: IpAddr) -> Option<Arc<Account>> {
        let address = self.address(network(from));
        let place = Arc::clone(&address.connections).try_acquire_owned().ok()?;
        Some(Arc::new(Account {
            budget: Arc::clone(self),
            address,
            held: BudgetPool::without_reserve(self.connection_bytes),
            searching: BudgetPool::without_reserve(1),
            _place: place,
        }))
    }

    fn address(&self, address: IpAddr) -> Arc<Address> {
        let mut known = self.addresses.lock();
        if let Some(address) = known.get(&address).and_then(Weak::upgrade) {
            return address;
        }
        known.retain(|_, address| address.strong_count() > 0);
        let new = Arc::new(Address {
            lanes: self.lanes.each_ref().map(|lane| lane.steps.allowance()),
            decoded: self.decoded.allowance(),
            searches: self.searches.allowance(),
            queries: self.queries.allowance(),
            responses: self.responses.allowance(),
            records: self.records.allowance(),
            first_batches: self.first_batches.allowance(),
            sessions: self.sessions.allowance(),
            connections: Arc::new(Semaphore::new(self.address_connections)),
        });
        known.insert(address, Arc::downgrade(&new));
        new
    }

    #[cfg(test)]
    pub(crate) fn frames_left(&self) -> usize {
        self.lanes.iter().map(|lane| lane.left()).sum()
    }

    #[cfg(test)]
    pub(crate) fn decoded_left(&self) -> usize {
        self.decoded.left()
    }

    #[cfg(test)]
    pub(crate) fn responses_left(&self) -> usize {
        self.responses.left() + self.records.left() + self.first_batches.left()
    }
}

/// The budget as one connection sees it.
#[derive(Debug)]
pub(crate) struct Account {
    budget: Arc<Budget>,
    address: Arc<Address>,
    /// What the requests of the connection hold together.
    held: BudgetPool,
    /// Lets the connection do one look-up by timestamp at a time.
    searching: BudgetPool,
    _place: OwnedSemaphorePermit,
}

/// What a request holds until it completes.
#[derive(Debug)]
pub(crate) struct Held {
    of_connection: Share,
    frame: Option<Reservation>,
    decoded: Share,
}

impl Account {
    /// Returns how many further connections this address may open, and its limit.
    pub(crate) fn free_connections(&self) -> (usize, usize) {
        (self.address.connections.available_permits(), self.budget.address_connections)
    }

    /// Returns the reservation of a frame of `size` bytes, which is empty until [`Reservation::grow`] is called.
    pub(crate) fn reservation(&self, size: usize) -> Reservation {
        let [small, usual, large] = &self.budget.lanes;
        let [of_small, of_usual, of_large] = &self.address.lanes;
        let (lane, allowance) = if size <= SMALL {
            (small, of_small)
        } else if size <= USUAL {
            (usual, of_usual)
        } else {
            (large, of_large)
        };
        Reservation::new(Arc::clone(lane), allowance.clone(), size)
    }

    /// Waits for memory for the decoded form of a frame with this many array elements, and until the
    /// connection's earlier requests leave enough of the per-connection limit.
    pub(crate) async fn hold(&self, frame: Reservation, elements: u32) -> Held {
        let decoding = elements as usize * ELEMENT_BYTES;
        // A request takes at most half of the connection's limit. A large one that needed all of it would
        // have to wait for every small one before it.
        let wanted = (frame.bytes() + decoding).min(self.budget.connection_bytes / 2);
        let of_connection = self.held.take_common(wanted).await;
        let decoded = self.budget.decoded.take(decoding, &self.address.decoded).await;
        Held { of_connection, frame: Some(frame), decoded }
    }

    /// Waits until this connection may look up an offset by timestamp. The look-up lasts until the shares are
    /// dropped.
    pub(crate) async fn search(&self) -> [Share; 2] {
        let turn = self.searching.take_common(1).await;
        [turn, self.budget.searches.take(1, &self.address.searches).await]
    }

    /// Waits until a query may run. The share is kept until the response is budgeted.
    pub(crate) async fn query(&self) -> Share {
        self.budget.queries.take(1, &self.address.queries).await
    }

    /// Waits until a thread may be used to make a response.
    pub(crate) async fn thread(&self) -> Share {
        self.budget.threads.take_common(1).await
    }

    /// Waits until a thread may be used for a large request.
    pub(crate) async fn large_request_thread(&self) -> Share {
        self.budget.large_request_threads.take_common(1).await
    }

    /// Waits for budget for a response of this many bytes.
    pub(crate) async fn response(&self, bytes: usize) -> Share {
        let bytes = if bytes > SMALL { bytes } else { 0 };
        let share = self.budget.responses.take(bytes, &self.address.responses);
        usage::report_delay(&self.budget.response_shortage, share).await
    }

    /// Waits for budget for a batch that [`Self::partial_response`] has not covered.
    pub(crate) async fn first_batch(&self, bytes: usize) -> Share {
        let share = self.budget.first_batches.take(bytes, &self.address.first_batches);
        usage::report_delay(&self.budget.response_shortage, share).await
    }

    /// Whether large responses wait for memory.
    pub(crate) fn do_responses_wait(&self) -> bool {
        self.budget.responses.is_exhausted() || self.budget.first_batches.is_exhausted()
    }

    /// See [`Reservation::grow`].
    pub(crate) async fn grow(&self, reservation: &mut Reservation) {
        usage::report_delay(&self.budget.request_shortage, reservation.grow()).await;
    }

    /// Takes up to `wanted` bytes for a fetch session without waiting, possibly none.
    pub(crate) fn session_memory(&self, wanted: usize) -> Share {
        let share = self.budget.sessions.take_some(wanted, &self.address.sessions);
        if share.amount() < wanted {
            self.budget.session_shortage.record();
        }
        share
    }

    /// Takes up to `wanted` bytes for a response without waiting, possibly none.
    pub(crate) fn partial_response(&self, wanted: usize) -> Share {
        self.budget.records.take_some(wanted, &self.address.records)
    }
}

impl Held {
    /// Releases everything but the memory for this many array elements. Nothing may refer to the frame any
    /// more.
    pub(crate) fn keep_elements(&mut self, elements: usize) {
        self.frame = None;
        self.decoded.keep(elements * ELEMENT_BYTES);
        self.of_connection.keep(self.decoded.amount());
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt, future::join_all};

    use super::*;

    const MIB: usize = 1024 * 1024;
    const HERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn budget(requests: usize) -> (Arc<Budget>, Arc<Account>) {
        let budget = Arc::new(Budget::new(requests, 0, 100));
        let account = budget.open(HERE).unwrap();
        (budget, account)
    }

    /// Reserves a whole frame, which must be available at once.
    fn whole(account: &Account, size: usize) -> Reservation {
        let mut reservation = account.reservation(size);
        while reservation.bytes() < size {
            reservation.grow().now_or_never().expect("there is room");
        }
        reservation
    }

    #[test]
    fn all_reservations_are_released() {
        let (budget, account) = budget(8 * MIB);
        let reservations = [1, SMALL, SMALL + 1, USUAL, USUAL + 1].map(|size| whole(&account, size));
        assert_eq!(
            budget.frames_left(),
            8 * MIB - reservations.iter().map(Reservation::bytes).sum::<usize>()
        );
        drop(reservations);
        assert_eq!(budget.frames_left(), 8 * MIB);
    }

    #[test]
    fn a_reservation_grows_in_steps_to_the_size_of_the_frame() {
        let (budget, account) = budget(512 * MIB);
        let mut reservation = account.reservation(5 * MIB);
        let mut steps = Vec::new();
        while reservation.bytes() < 5 * MIB {
            reservation.grow().now_or_never().unwrap();
            assert_eq!(budget.frames_left(), 512 * MIB - reservation.bytes());
            steps.push(reservation.bytes());
        }
        assert_eq!(steps, [64 << 10, 256 << 10, MIB, 2 * MIB, 4 * MIB, 5 * MIB]);
    }

    #[test]
    fn smaller_frames_fit_when_larger_ones_have_exhausted_their_lane() {
        let (_budget, account) = budget(8 * MIB);
        let mut all = Vec::new();
        for size in [100 * MIB, USUAL] {
            loop {
                let mut reservation = account.reservation(size);
                if reservation.grow().now_or_never().is_none() {
                    break;
                }
                all.push(reservation);
            }
        }
        whole(&account, SMALL);
        assert!(account.reservation(USUAL).grow().now_or_never().is_none());
        all.clear();
        whole(&account, USUAL);
    }

    #[test]
    fn a_usual_frame_fits_when_another_address_has_taken_all_that_it_can() {
        let (budget, greedy) = budget(512 * MIB);
        let mut all = Vec::new();
        loop {
            let mut reservation = greedy.reservation(USUAL);
            while reservation.bytes() < USUAL && reservation.grow().now_or_never().is_some() {}
            if reservation.bytes() == 0 {
                break;
            }
            all.push(reservation);
        }
        let modest = budget.open([10, 0, 0, 1].into()).unwrap();
        whole(&modest, USUAL);
    }

    #[tokio::test]
    async fn frames_that_all_need_more_than_there_is_get_it_one_after_another() {
        let (budget, account) = budget(8 * MIB);
        // Together they hold all steps there are, and none has reserved its whole frame.
        let mut halves = Vec::new();
        loop {
            let mut reservation = account.reservation(100 * MIB);
            reservation.grow().now_or_never().unwrap();
            if reservation.bytes() == 100 * MIB {
                break;
            }
            halves.push(reservation);
        }
        assert!(halves.len() > 10);
        let finishing = halves.into_iter().map(|mut reservation| async move {
            while reservation.bytes() < 100 * MIB {
                reservation.grow().await;
            }
            // The frame is dropped here, and its reservation goes to the next one.
        });
        tokio::time::timeout(std::time::Duration::from_secs(10), join_all(finishing)).await.unwrap();
        assert_eq!(budget.frames_left(), 8 * MIB);
    }

    #[test]
    fn a_connection_holds_no_more_than_its_part_and_gives_back_what_a_request_does_not_need() {
        let (budget, account) = budget(8 * MIB);
        let left = || (budget.frames_left(), budget.decoded_left());
        let elements = (MIB / ELEMENT_BYTES) as u32;
        let mut first = account.hold(whole(&account, SMALL), elements).now_or_never().unwrap();
        assert_eq!(left(), (8 * MIB - SMALL, 4 * MIB - elements as usize * ELEMENT_BYTES));
        let second = account.hold(whole(&account, SMALL), elements).now_or_never().unwrap();
        assert!(account.hold(whole(&account, SMALL), 1).now_or_never().is_none());
        drop(second);
        let neighbour = budget.open(HERE).unwrap();
        drop(neighbour.hold(whole(&neighbour, SMALL), 1).now_or_never().unwrap());
        first.keep_elements(2);
        assert_eq!(left(), (8 * MIB, 4 * MIB - 2 * ELEMENT_BYTES));
        let second = account.hold(whole(&account, SMALL), elements / 2).now_or_never().unwrap();
        drop((first, second));
        assert_eq!(left(), (8 * MIB, 4 * MIB));
    }

    #[test]
    fn an_address_leaves_places_for_the_connections_of_others_and_is_forgotten_with_its_last() {
        let (budget, first) = budget(0);
        let places: Vec<_> = std::iter::from_fn(|| budget.open(HERE)).collect();
        assert_eq!(places.len() + 1, 75);
        let one_of_them = |host| IpAddr::from([0x2001, 0xdb8, 0, 7, 0, 0, 0, host]);
        let other = budget.open(one_of_them(1)).unwrap();
        assert!(Arc::ptr_eq(&other.address, &budget.open(one_of_them(2)).unwrap().address));
        assert_eq!(budget.addresses.lock().len(), 2);
        drop((first, places, other));
        let _new = budget.open([10, 0, 0, 1].into()).unwrap();
        assert_eq!(budget.addresses.lock().len(), 1);
    }
}
