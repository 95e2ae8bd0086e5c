//! Ends a WAL file and begins the next one. Writes pause meanwhile.
//!
//! | Step | What is on disk |
//! |---|---|
//! | 1. The old file gets its footer, is synced, and is cut to its length. Another thread encodes the checkpoint meanwhile | The sealed old file, and a prepared one whose header page is durable |
//! | 2. The prepared file gets its final name, and the directory is synced | A new file without a checkpoint, which recovery deletes; the old file is then the tail |
//! | 3. The checkpoint is written and synced, and `TAIL` names the file | The new tail |
//!
//! On a full disk the prepared file, which is already allocated, gives up some of its space for step 1.
//!
//! Must never: write anything else before step 3 has ended.

use std::io;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;

use bytes::Bytes;
use chronik_util::invariant;

use super::Writer;
use crate::batch::Batch;
use crate::disk_pressure::is_out_of_space;
use crate::file::{OPEN_FILES, PAGE, WalFile};
use crate::full_disk::{borrowing, retry_until_space};
use crate::group::Group;
use crate::head::add_checkpoint;
use crate::manifest::Position;
use crate::mark::Changes;
use crate::preallocator::adopt;
use crate::states::StateRef;
use crate::states::schedule::Contained;
use crate::{Shared, Threads, sealing};

/// The first flush of a file, before it is written.
pub struct Checkpoint {
    batch: Batch,
    /// The states that it contains, and their places.
    states: Vec<(Arc<Group>, Bytes, StateRef)>,
    contained: Contained,
}

impl Checkpoint {
    /// Encodes the durable state of all groups. No flush may come between this call and the checkpoint's own.
    pub fn new(shared: &Shared, file: u64, contained: Contained) -> Self {
        let mut batch = Batch::new(PAGE, PAGE);
        let states = add_checkpoint(shared, &mut batch, file, contained);
        Self { batch, states, contained }
    }

    /// The offset at which it ends in its file.
    pub fn end(&self) -> u64 {
        self.batch.end()
    }
}

impl Writer {
    /// Seals the file and begins the next one, with space for a frame of `frame_len` bytes.
    pub(super) fn rotate(&mut self, frame_len: u64) -> io::Result<()> {
        let began = self.shared.options.clock.now();
        let next = self.preallocator.take(&self.shared)?.ok_or(io::ErrorKind::StorageFull)?;
        invariant!(next.seq == self.file.seq + 1, "WAL file {} follows file {}", next.seq, self.file.seq);
        let checkpoint = self.seal_before(&next)?;
        self.file = adopt(&*self.shared.options.disk, &self.shared.dir, next)?;
        self.begin_file(checkpoint)?;
        let pause_us = self.shared.options.clock.now().duration_since(began).as_micros() as u64;
        tracing::debug!(
            file = self.file.seq,
            checkpoint_bytes = self.end - PAGE,
            pause_us,
            "WAL: began a file"
        );
        self.shared.reclaim.want();
        if self.end + frame_len > self.capacity {
            self.capacity = self.end + frame_len;
            retry_until_space(&self.shared, || self.file.reserve(self.capacity))?;
        }
        self.batch = Batch::new(self.flush_start, self.end);
        Ok(())
    }

    /// Does step 1, and returns the checkpoint of `next`.
    fn seal_before(&mut self, next: &WalFile) -> io::Result<Checkpoint> {
        let shared = self.shared.clone();
        let encode = || Checkpoint::new(&shared, next.seq, Contained::at_rotation(next));
        thread::scope(|scope| {
            let spawn =
                || thread::Builder::new().name("wal-checkpoint".into()).spawn_scoped(scope, encode).ok();
            let encoder = (shared.options.threads != Threads::None).then(spawn).flatten();
            let size = shared.options.clamped_file_size();
            retry_until_space(&shared, || borrowing(Some(next), size, || self.seal()))?;
            Ok(encoder.map_or_else(encode, |it| it.join().unwrap_or_else(|panic| resume_unwind(panic))))
        })
    }

    /// Writes and syncs the footer of the file, then frees the unused space after it.
    pub(super) fn seal(&mut self) -> io::Result<()> {
        self.appender.finish(&self.file)?;
        let frames = self.shared.counters.frames.load(Relaxed) - self.earlier_frames;
        sealing::seal(&self.file, self.flush_start, self.end, &self.shared.live_groups(), frames as usize)
    }

    /// Does step 3. From then on the file is part of the WAL.
    pub(super) fn begin_file(
        &mut self,
        Checkpoint { batch, states, contained }: Checkpoint,
    ) -> io::Result<()> {
        self.appender.begin(&self.file);
        (self.flush_start, self.end, self.batch) = (PAGE, PAGE, batch);
        let size = self.shared.options.clamped_file_size();
        self.capacity = size.max(self.batch.end() + size / 2);
        match self.file.reserve(self.capacity) {
            // The disk was too full for a file of the regular size: use the size that the file has.
            Err(error) if is_out_of_space(&error) => {
                self.capacity = self.file.len().max(self.batch.end());
                retry_until_space(&self.shared, || self.file.reserve(self.capacity))?;
            }
            reserved => reserved?,
        }
        self.write_batch()?;
        self.tail_file.store(self.position(), false);
        for (group, state, at) in states {
            group.lock().durable.set_app(state, at);
        }
        self.schedule.begin(&self.shared, self.file.seq, contained);
        self.changes = Changes::begin(self.end);
        self.earlier_frames = self.shared.counters.frames.load(Relaxed);
        self.shared.gauge.next_taken(self.capacity - self.end);
        self.batch = Batch::new(self.flush_start, self.end);
        self.shared.files.write().insert(self.file.seq, self.file.clone());
        self.shared.files.read().values().rev().skip(OPEN_FILES).for_each(|older| older.close());
        let before = std::mem::replace(&mut *self.shared.position.lock(), self.position());
        if before != Position::default() {
            self.shared.sealed.lock().insert(before.file, before);
        }
        self.preallocator.prepare(self.file.seq + 1);
        Ok(())
    }
}
