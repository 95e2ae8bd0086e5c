//! Separates the nodes' heap from the simulated disks and the object store, which are in the same process.
//!
//! Must never: change what a node can observe.

use std::time::Duration;

use bytes::Bytes;
use chronik_archive::{Store, StoreError};
use futures::FutureExt;

use super::allocator::Heap;
use crate::cluster::Cluster;
use crate::machine::Machine;
use crate::system;

/// The live heap without the disks and the store. A deleted file that a node keeps open counts as its memory.
pub fn heap_of_nodes(cluster: &Cluster, store: &Store) -> Heap {
    // A copy of a disk is as large as the disk.
    let (_, disks) = measure(|| cluster.machines.values().map(Machine::disk).collect::<Vec<_>>());
    // An object may share its buffer with a node, or fill only a part of it. So the store is emptied for the count.
    let (objects, copies) = measure(|| {
        let copy = |name: &str| Bytes::copy_from_slice(&at_once(store.read_all(name)));
        at_once(store.list("")).into_iter().map(|object| (copy(&object.name), object)).collect::<Vec<_>>()
    });
    at_once(store.delete(objects.iter().map(|(_, object)| object.name.clone()).collect()));
    let heap = Heap::live() - &copies - &disks;
    let now_ms = system::date_ms();
    for (content, object) in objects {
        // The store dates each object, and garbage collection depends on that date.
        let age = Duration::from_millis((now_ms - object.written_ms) as u64);
        system::set_time(cluster.now.saturating_sub(age));
        at_once(store.write(&object.name, vec![content]));
    }
    system::set_time(cluster.now);
    heap
}

/// Returns a value, and the heap that it occupies.
fn measure<T>(create: impl FnOnce() -> T) -> (T, Heap) {
    let before = Heap::live();
    let value = create();
    (value, Heap::live() - &before)
}

fn at_once<T>(request: impl Future<Output = Result<T, StoreError>>) -> T {
    request.now_or_never().and_then(Result::ok).expect("a store in memory responds at once")
}
