//! Handles the items of one request together, so that they share their round trips and flushes.

use std::collections::HashSet;
use std::hash::Hash;
use std::task::Poll;

use futures::StreamExt;
use futures::stream::FuturesUnordered;

/// The most items of one request that wait at a time.
const MAX_CONCURRENT_ITEMS: usize = 256;

/// Begins the work on the items in their order, and returns the results in that order. An item that needs no wait
/// allocates nothing, and other tasks can run between two items.
pub async fn concurrently<T, F: Future>(items: Vec<T>, work: impl FnMut(T) -> F) -> Vec<F::Output> {
    concurrently_by(items, |_| None::<()>, work).await
}

/// Like [`concurrently`], but an item waits for all earlier ones if one of them has its key.
pub async fn concurrently_by<T, K: Eq + Hash, F: Future>(
    items: Vec<T>,
    key: impl Fn(&T) -> Option<K>,
    mut work: impl FnMut(T) -> F,
) -> Vec<F::Output> {
    let mut results: Vec<_> = items.iter().map(|_| None).collect();
    let (mut waiting, mut keys) = (FuturesUnordered::new(), HashSet::new());
    let mut spare: Option<std::pin::Pin<Box<F>>> = None;
    for (index, item) in items.into_iter().enumerate() {
        let is_repeated = key(&item).is_some_and(|key| !keys.insert(key));
        while (is_repeated || waiting.len() >= MAX_CONCURRENT_ITEMS)
            && let Some((index, result)) = waiting.next().await
        {
            results[index] = Some(result);
        }
        let mut future = match spare.take() {
            Some(mut spare) => {
                spare.set(work(item));
                spare
            }
            None => Box::pin(work(item)),
        };
        match futures::poll!(&mut future) {
            Poll::Ready(result) => (results[index], spare) = (Some(result), Some(future)),
            Poll::Pending => waiting.push(async move { (index, future.await) }),
        }
        tokio::task::consume_budget().await;
    }
    while let Some((index, result)) = waiting.next().await {
        results[index] = Some(result);
    }
    results.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn items_overlap_unless_their_key_is_repeated() {
        let began = Instant::now();
        let items = vec![('a', 2), ('b', 1), ('c', 0), ('a', 1), ('d', 1)];
        let ends = concurrently_by(
            items,
            |(key, _)| Some(*key),
            async |(_, seconds)| {
                sleep(Duration::from_secs(seconds)).await;
                began.elapsed().as_secs()
            },
        );
        assert_eq!(ends.await, [2, 1, 0, 3, 3]);
    }
}
