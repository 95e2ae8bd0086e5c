//! Runs a command on a thread of its own, where it can wait for the user's decision in the dialog.
//!
//! Must never: let a command continue whose preview the user has not confirmed.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{self, TryRecvError};
use std::sync::{Arc, Mutex};

use chronik_common::admin::AdminClient;
use tokio::runtime::Handle;
use tokio::sync::mpsc::Sender;

use crate::act::{Act, Commands};
use crate::event::Event;

/// A command that has not been confirmed. Dropping this cancels it.
pub(super) struct PendingCommand(mpsc::Sender<()>);

impl PendingCommand {
    pub(super) fn start(
        commands: Arc<dyn Commands>,
        client: AdminClient,
        act: Act,
        arguments: Vec<String>,
        events: Sender<Event>,
    ) -> Self {
        let ((confirmation, decision), runtime) = (mpsc::channel(), Handle::current());
        std::thread::spawn(move || {
            let (decision, is_cancelled) = (Mutex::new(decision), AtomicBool::new(false));
            let confirm = |preview: String| {
                let plan = Event::Planned(act.clone(), Ok(preview.lines().map(str::to_owned).collect()));
                // The preview of a closed dialog must not appear in the next one.
                let is_confirmed = decision.lock().is_ok_and(|decision| {
                    if decision.try_recv() != Err(TryRecvError::Empty) {
                        return false;
                    }
                    let events = events.clone();
                    runtime.spawn(async move { events.send(plan).await.is_ok() });
                    decision.recv().is_ok()
                });
                is_cancelled.store(!is_confirmed, Relaxed);
                is_confirmed
            };
            let result = runtime.block_on(commands.run(&client, arguments, &confirm));
            if !is_cancelled.load(Relaxed) {
                // This fails only if the dashboard has ended.
                let _ = events.blocking_send(Event::CommandFinished(act, result));
            }
        });
        Self(confirmation)
    }

    pub(super) fn confirm(self) {
        // This fails only if the command has ended, and its result is on its way.
        let _ = self.0.send(());
    }
}
