//! A budget that all clients of a node share, and that no single address can exhaust.
//!
//! Three quarters are granted first come, first served, so that no client waits while capacity is free. The
//! rest is a reserve in which every address has a small allowance: a client that holds little is served,
//! however much others hold.

use std::sync::Arc;

use tokio::{
    select,
    sync::{OwnedSemaphorePermit, Semaphore},
};

/// How many addresses can hold their whole allowance at the same time.
const ALLOWANCES: usize = 8;

#[derive(Debug)]
pub(crate) struct BudgetPool {
    common: Arc<Semaphore>,
    /// The size of `common` when nothing is taken from it.
    size: usize,
    reserve: Arc<Semaphore>,
    /// What one address may hold of the reserve.
    allowance: usize,
    /// The size of both parts.
    pub(crate) capacity: usize,
}

/// What is left of an address's allowance in one pool.
#[derive(Debug, Clone)]
pub(crate) struct Allowance(Arc<Semaphore>);

/// A share taken from a pool. Dropping it releases it.
#[derive(Debug, Default)]
pub(crate) struct Share {
    common: Option<OwnedSemaphorePermit>,
    /// Permits from the reserve, and as many from the allowance of the address.
    reserved: Option<[OwnedSemaphorePermit; 2]>,
}

impl BudgetPool {
    pub(crate) fn new(amount: usize) -> Self {
        Self::with_reserve(amount, amount / 4)
    }

    /// Creates a pool without a reserve: everything is granted first come, first served.
    pub(crate) fn without_reserve(amount: usize) -> Self {
        Self::with_reserve(amount, 0)
    }

    fn with_reserve(amount: usize, reserve: usize) -> Self {
        let size = (amount - reserve).clamp(1, i32::MAX as usize);
        let capacity = size + reserve;
        let allowance = reserve.div_ceil(ALLOWANCES);
        let [common, reserve] = [size, reserve].map(|amount| Arc::new(Semaphore::new(amount)));
        Self { common, size, reserve, allowance, capacity }
    }

    /// Creates the allowance of one address.
    pub(crate) fn allowance(&self) -> Allowance {
        Allowance(Arc::new(Semaphore::new(self.allowance)))
    }

    /// Waits for `amount`. If that is more than the part without the reserve, waits for all of that part
    /// instead.
    pub(crate) async fn take(&self, amount: usize, allowance: &Allowance) -> Share {
        if amount == 0 {
            return Share::default();
        }
        select! {
            biased;
            share = self.take_common(amount) => share,
            reserved = self.take_reserved(amount, allowance), if amount <= self.allowance => {
                Share { common: None, reserved }
            }
        }
    }

    /// Waits for `amount` without using the reserve.
    pub(crate) async fn take_common(&self, amount: usize) -> Share {
        Share { common: all(&self.common, amount.min(self.size)).await, reserved: None }
    }

    async fn take_reserved(&self, amount: usize, allowance: &Allowance) -> Option<[OwnedSemaphorePermit; 2]> {
        let allowed = all(&allowance.0, amount).await?;
        Some([all(&self.reserve, amount).await?, allowed])
    }

    /// Takes up to `wanted` without waiting, possibly nothing.
    pub(crate) fn take_some(&self, wanted: usize, allowance: &Allowance) -> Share {
        let common = some(&self.common, wanted);
        let missing = wanted - common.as_ref().map_or(0, OwnedSemaphorePermit::num_permits);
        let reserved = some(&allowance.0, missing).and_then(|mut allowed| {
            let reserved = some(&self.reserve, allowed.num_permits())?;
            drop(allowed.split(allowed.num_permits() - reserved.num_permits()));
            Some([reserved, allowed])
        });
        Share { common, reserved }
    }

    /// Whether a client that has used its allowance would wait. Waiting clients take what becomes free at once.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.common.available_permits() == 0
    }

    pub(crate) fn left(&self) -> usize {
        self.common.available_permits() + self.reserve.available_permits()
    }
}

impl Share {
    /// The amount that this share holds.
    pub(crate) fn amount(&self) -> usize {
        let common = self.common.as_ref().map_or(0, OwnedSemaphorePermit::num_permits);
        common + self.reserved.as_ref().map_or(0, |[reserved, _]| reserved.num_permits())
    }

    /// Merges another share of the same pool and address.
    pub(crate) fn add(&mut self, other: Self) {
        merge(&mut self.common, other.common);
        match (&mut self.reserved, other.reserved) {
            (Some(mine), Some(others)) => {
                mine.iter_mut().zip(others).for_each(|(one, other)| one.merge(other));
            }
            (mine, others) => *mine = mine.take().or(others),
        }
    }

    /// Gives back all but `amount`, beginning with what came from the reserve.
    pub(crate) fn keep(&mut self, amount: usize) {
        let mut surplus = self.amount().saturating_sub(amount);
        if let Some(reserved) = &mut self.reserved {
            let back = reserved.iter().map(OwnedSemaphorePermit::num_permits).fold(surplus, usize::min);
            for permit in reserved {
                drop(permit.split(back));
            }
            surplus -= back;
        }
        if let Some(common) = &mut self.common {
            drop(common.split(surplus));
        }
    }
}

fn merge(one: &mut Option<OwnedSemaphorePermit>, other: Option<OwnedSemaphorePermit>) {
    match (one, other) {
        (Some(one), Some(other)) => one.merge(other),
        (one, other) => *one = one.take().or(other),
    }
}

/// Waits for permits. Returns `None` only if the semaphore is closed, and none ever is.
async fn all(semaphore: &Arc<Semaphore>, amount: usize) -> Option<OwnedSemaphorePermit> {
    let amount = u32::try_from(amount).unwrap_or(u32::MAX);
    Arc::clone(semaphore).acquire_many_owned(amount).await.ok()
}

fn some(semaphore: &Arc<Semaphore>, wanted: usize) -> Option<OwnedSemaphorePermit> {
    let mut amount = u32::try_from(wanted.min(semaphore.available_permits())).unwrap_or(u32::MAX);
    // Other tasks may have taken permits since they were counted, so this tries again with half as many.
    while amount > 0 {
        if let Ok(permit) = Arc::clone(semaphore).try_acquire_many_owned(amount) {
            return Some(permit);
        }
        amount /= 2;
    }
    None
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    fn take(pool: &BudgetPool, amount: usize, allowance: &Allowance) -> Option<Share> {
        pool.take(amount, allowance).now_or_never()
    }

    #[test]
    fn one_address_can_hold_nearly_all_and_leaves_something_for_the_others() {
        let pool = BudgetPool::new(320);
        let greedy = pool.allowance();
        let held: Vec<Share> = std::iter::from_fn(|| take(&pool, 10, &greedy)).collect();
        assert_eq!(held.iter().map(Share::amount).sum::<usize>(), 250);
        for _ in 1..ALLOWANCES {
            let modest = pool.allowance();
            let share = take(&pool, 10, &modest).expect("its allowance is there");
            assert!(take(&pool, 10, &modest).is_none(), "and no more");
            std::mem::forget(share);
        }
        assert!(take(&pool, 10, &pool.allowance()).is_none());
        drop(held);
        assert_eq!(pool.left(), 250);
    }

    #[tokio::test]
    async fn a_waiting_connection_continues_as_soon_as_its_own_requests_have_ended() {
        let pool = BudgetPool::new(320);
        let _others = take(&pool, 240, &pool.allowance()).unwrap();
        let mine = pool.allowance();
        let first = take(&pool, 10, &mine).unwrap();
        let mut second = std::pin::pin!(pool.take(10, &mine));
        assert!((&mut second).now_or_never().is_none());
        drop(first);
        assert_eq!(second.await.amount(), 10);
    }

    #[test]
    fn what_is_more_than_there_is_waits_for_all_that_is_common_and_no_longer() {
        let pool = BudgetPool::new(100);
        let unused = pool.allowance();
        assert_eq!(take(&pool, 1_000, &unused).unwrap().amount(), 75);
        let one = take(&pool, 1, &unused);
        assert!(take(&pool, 1_000, &unused).is_none());
        drop(one);
        assert_eq!(pool.left(), 100);
    }

    #[test]
    fn shares_grow_and_shrink_and_all_comes_back() {
        let pool = BudgetPool::new(320);
        let (mine, others) = (pool.allowance(), pool.allowance());
        let mut share = take(&pool, 200, &mine).unwrap();
        let rest = take(&pool, 40, &others).unwrap();
        share.add(take(&pool, 6, &mine).unwrap());
        share.add(take(&pool, 4, &mine).unwrap());
        assert_eq!((share.amount(), pool.left()), (210, 70));
        share.keep(203);
        assert_eq!((share.amount(), pool.left()), (203, 77));
        share.keep(50);
        assert_eq!((share.amount(), pool.left()), (50, 230));
        share.keep(1_000);
        assert_eq!(share.amount(), 50);
        drop((share, rest));
        assert_eq!((pool.left(), mine.0.available_permits()), (320, 10));
    }

    #[test]
    fn some_is_what_is_there_now() {
        let pool = BudgetPool::new(320);
        let (first, second) = (pool.allowance(), pool.allowance());
        let shares =
            [(200, &first), (200, &first), (200, &first), (5, &second), (200, &second), (1, &second)]
                .map(|(wanted, allowance)| pool.take_some(wanted, allowance));
        assert_eq!(shares.each_ref().map(Share::amount), [200, 50, 0, 5, 5, 0]);
        drop(shares);
        assert_eq!((pool.left(), first.0.available_permits(), second.0.available_permits()), (320, 10, 10));
    }
}
