//! The dashboard of a demonstration, whose nodes may be killed.

use std::future::Future;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use chronik_common::admin::AdminClient;
use chronik_util::now_ms;
use futures::future::BoxFuture;
use tokio::sync::mpsc::{self, Sender};
use tokio::task::JoinHandle;

use super::record::Recorder;
use super::{QUEUE, SECOND, TopError, TopOptions, interactive, network};
use crate::event::Event;
use crate::state::State;

/// How often the demonstration is asked for its caption.
const SPEAKS: Duration = Duration::from_millis(250);

/// Controls the nodes of a demonstration.
pub trait Stage: Send + Sync {
    /// Returns the caption: what there is to say about the demonstration now, in one line.
    fn caption(&self) -> String;
    /// Kills a node, or starts it again if it is dead. Without an id, chooses a node. Returns what was done.
    fn strike(&self, node: Option<i32>) -> BoxFuture<'_, Result<String, String>>;
}

/// Runs the dashboard of a demonstration until the user leaves.
///
/// # Errors
/// If the terminal or the file of the recording cannot be used.
pub async fn run_demo(
    options: &TopOptions,
    client: AdminClient,
    stage: Arc<dyn Stage>,
) -> Result<(), TopError> {
    let mut state = State::of_demo(options.view);
    state.context.clone_from(&options.context);
    let (sender, receiver) = mpsc::channel(QUEUE);
    let mut tasks = network::start(&client, &sender);
    tasks.push(speak(&stage, &sender));
    let ended = interactive(options, state, Some(client), Some(stage), sender, receiver).await;
    tasks.iter().for_each(JoinHandle::abort);
    ended
}

/// Records what the dashboard of a demonstration would see, until `until` resolves. The file gets at most `limit`
/// bytes.
///
/// # Errors
/// If the file cannot be written.
pub async fn record(
    client: &AdminClient,
    stage: &Arc<dyn Stage>,
    file: &Path,
    limit: u64,
    until: impl Future<Output = ()>,
) -> Result<(), TopError> {
    let mut recorder = Recorder::open(Some(file), limit)?;
    let (sender, mut receiver) = mpsc::channel(QUEUE);
    let mut tasks = network::start(client, &sender);
    tasks.push(speak(stage, &sender));
    tasks.push(tokio::spawn(async move {
        let mut clock = tokio::time::interval(SECOND);
        while sender.send(Event::Tick(now_ms())).await.is_ok() {
            clock.tick().await;
        }
    }));
    let write = async {
        while let Some(event) = receiver.recv().await {
            recorder.write(&event)?;
        }
        Ok(())
    };
    let ended = tokio::select! { written = write => written, () = until => Ok(()) };
    tasks.iter().for_each(JoinHandle::abort);
    ended?;
    recorder.finish()
}

/// Passes on the caption whenever it has changed.
fn speak(stage: &Arc<dyn Stage>, sender: &Sender<Event>) -> JoinHandle<()> {
    let (stage, sender) = (stage.clone(), sender.clone());
    tokio::spawn(async move {
        let mut said = String::new();
        loop {
            let caption = stage.caption();
            if caption != said {
                said.clone_from(&caption);
                if sender.send(Event::Caption(caption)).await.is_err() {
                    return;
                }
            }
            tokio::time::sleep(SPEAKS).await;
        }
    })
}

/// Kills a node or starts it again. The outcome comes back as an event.
pub(super) fn strike(stage: &Arc<dyn Stage>, node: Option<i32>, sender: Sender<Event>) {
    let stage = stage.clone();
    tokio::spawn(async move {
        // This fails only if the dashboard has ended.
        let _ = sender.send(Event::Done(stage.strike(node).await)).await;
    });
}

/// Whether a person is there to watch a dashboard.
pub fn is_watched() -> bool {
    io::IsTerminal::is_terminal(&io::stdout()) && io::IsTerminal::is_terminal(&io::stdin())
}
