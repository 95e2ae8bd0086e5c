//! Requests pages from the disk before readers need them, for all groups together.
//!
//! The kernel's own read-ahead would load the neighbours of an entry, which belong to other groups. So only the
//! pages of the wanted entries are requested, each once. Where readers want many small pieces of one region of a
//! file, the whole region is requested, which also serves the groups that are read next.
//!
//! The pages go to the page cache. A request is only advice: no result of a read depends on it.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::Clock;
use super::file::{PAGE, WalFile};

/// The pages of a region.
const PAGES: u64 = u128::BITS as u64;
/// A piece of at most this many bytes is small: its request costs more than its bytes.
const SMALL: u64 = 12 << 10;
/// The number of small requests in a region at which all of it is requested.
const MANY: u8 = 8;
/// The bytes that a reader requests at once. The writer's flushes wait for the same disk.
const BUDGET: u64 = 4 << 20;
/// Requests are forgotten at this interval, since the kernel may have dropped their pages, and at this number of regions.
const LIFETIME: Duration = Duration::from_secs(2);
const MAX_REGIONS: usize = 8192;

/// The read-ahead of a WAL.
pub struct ReadAhead {
    clock: Arc<dyn Clock>,
    requests: Mutex<Requests>,
}

impl ReadAhead {
    /// Has requested nothing yet.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, requests: Mutex::default() }
    }

    /// Begins to load the first of these pieces, and returns their number: at least one, if there is one.
    pub fn request<'a>(&self, pieces: impl Iterator<Item = (&'a WalFile, Range<u64>)>) -> usize {
        let (now, mut bytes, mut count) = (self.clock.now(), 0, 0);
        for (file, piece) in pieces {
            let missing = self.requests.lock().add(file.seq, piece.start..piece.end.min(file.len()), now);
            for range in missing {
                bytes += range.end - range.start;
                file.prefetch(range);
            }
            count += 1;
            if bytes >= BUDGET {
                break;
            }
        }
        count
    }
}

/// What was requested lately. Pure.
#[derive(Default)]
struct Requests {
    /// By the numbers of the file and of the region.
    regions: HashMap<(u64, u64), Region>,
    expires: Option<Instant>,
}

#[derive(Default)]
struct Region {
    /// One bit for each requested page.
    pages: u128,
    small_requests: u8,
}

impl Requests {
    /// Returns the ranges of `file` to request for a reader that wants `piece`.
    fn add(&mut self, file: u64, piece: Range<u64>, now: Instant) -> Vec<Range<u64>> {
        if self.expires.is_none_or(|expires| expires <= now) || self.regions.len() >= MAX_REGIONS {
            self.regions.clear();
            self.expires = Some(now + LIFETIME);
        }
        let is_small = piece.end <= piece.start + SMALL;
        let (mut page, end, mut missing) = (piece.start / PAGE, piece.end.div_ceil(PAGE), Vec::new());
        while page < end {
            let first = page - page % PAGES;
            let upto = end.min(first + PAGES);
            let wanted = u128::MAX >> (PAGES - (upto - page)) << (page - first);
            let region = self.regions.entry((file, first / PAGES)).or_default();
            if wanted & !region.pages != 0 {
                region.small_requests += u8::from(is_small);
                let (bits, pages) = if region.small_requests < MANY {
                    (wanted, page..upto)
                } else {
                    (u128::MAX, first..first + PAGES)
                };
                region.pages |= bits;
                missing.push(pages.start * PAGE..pages.end * PAGE);
            }
            page = upto;
        }
        missing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pages(ranges: Vec<Range<u64>>) -> Vec<(u64, u64)> {
        ranges.iter().map(|range| (range.start / PAGE, range.end / PAGE)).collect()
    }

    #[test]
    fn a_piece_is_requested_once_until_the_request_is_forgotten() {
        let (mut requests, now) = (Requests::default(), Instant::now());
        let mut add = |file, now| pages(requests.add(file, 100 * PAGE + 8..300 * PAGE + 8, now));
        let all = [(100, 128), (128, 256), (256, 301)];
        assert_eq!(add(1, now), all);
        assert_eq!(add(1, now), []);
        assert_eq!(add(2, now), all);
        assert_eq!(add(1, now + LIFETIME), all);
    }

    #[test]
    fn many_small_pieces_load_their_region_and_large_ones_only_themselves() {
        let requested = |len| {
            let (mut requests, now) = (Requests::default(), Instant::now());
            pages((0..16).flat_map(|at| requests.add(1, at * 8 * PAGE..at * 8 * PAGE + len, now)).collect())
        };
        assert_eq!(requested(1000)[6..], [(48, 49), (0, 128)]);
        assert!(requested(16_000).into_iter().eq((0..16).map(|at| (at * 8, at * 8 + 4))));
    }

    #[test]
    fn the_number_of_regions_is_bounded() {
        let (mut requests, now) = (Requests::default(), Instant::now());
        for file in 0..=MAX_REGIONS as u64 {
            requests.add(file, 0..1, now);
        }
        assert!(requests.regions.len() <= MAX_REGIONS);
    }
}
