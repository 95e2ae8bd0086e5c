//! The shell around the pure core: terminal, network, files and clock.

mod commands;
mod network;
mod record;
mod records;
mod replay;
mod stage;
mod terminal;

use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{LIST_OPERATIONS, MEMBERS};
use chronik_common::admin::command::{Report, Suggestions};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_common::process::signals;
use chronik_schema::Decoder;
use chronik_util::now_ms;
use tokio::sync::mpsc;
use tokio::time::MissedTickBehavior;

use crate::act::{Act, Commands};
use crate::draw::Theme;
use crate::event::{Event, Link, Question};
use crate::plain;
use crate::query::query;
use crate::state::{Action, Context, Mode, State};
use crate::views::View;
use commands::PendingCommand;
use record::Recorder;
pub use stage::{Stage, is_watched, record, run_demo};

/// How many events may wait to be reduced.
const QUEUE: usize = 256;
/// How long `--once` waits for a snapshot.
const ONCE: Duration = Duration::from_secs(10);
/// The time between two ticks while a cluster is shown.
const SECOND: Duration = Duration::from_secs(1);
/// The time from the last key to the next tick, which sends the queries for the new selection.
const AFTER_KEY: Duration = Duration::from_millis(100);
/// The time between two ticks while a recording is shown.
const FRAME: Duration = Duration::from_millis(250);

/// The options with which the dashboard is started.
#[derive(Debug, Clone)]
pub struct TopOptions {
    /// The view to start with.
    pub view: View,
    /// Whether changes may be made.
    pub armed: bool,
    /// Print one snapshot as text and leave. The same happens if the output is no terminal.
    pub once: bool,
    /// Write all events to this file.
    pub record: Option<PathBuf>,
    /// How large that file may become, in bytes.
    pub record_limit: u64,
    /// Show the events of this file instead of a cluster.
    pub replay: Option<PathBuf>,
    /// What the terminal can show.
    pub theme: Theme,
    /// Whether the mouse moves the cursor.
    pub mouse: bool,
    /// The context that names the cluster. It is not used for a recording, which may be of another cluster.
    pub context: Option<Context>,
    /// How another command addresses the same cluster.
    pub suggestions: Suggestions,
    /// Decodes the records that have a schema.
    pub decoder: Option<Arc<Decoder>>,
    /// Makes the changes of groups, topics and quotas.
    pub commands: Arc<dyn Commands>,
}

/// Why the dashboard ended early.
#[derive(Debug, thiserror::Error)]
pub enum TopError {
    /// The terminal cannot be used.
    #[error("the terminal cannot be used: {0}; use --once for plain text")]
    Terminal(#[source] io::Error),
    /// A recording cannot be written or read.
    #[error("{file}: {reason}; check the path given with --record or --replay")]
    File {
        /// The file of the recording.
        file: PathBuf,
        /// What is wrong with the file.
        reason: String,
    },
    /// No node gave a snapshot, the nodes reject the key, or a signal has arrived.
    #[error("{0}")]
    Admin(#[source] AdminError),
    /// No node gave a snapshot in time.
    #[error("no snapshot within {} s; check with chronikctl status whether a node responds", ONCE.as_secs())]
    NoSnapshot,
}

impl TopError {
    /// Returns the exit code of a command that ends because of this error.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Terminal(_) | Self::File { .. } => 1,
            Self::Admin(error) => error.exit_code(),
            Self::NoSnapshot => 3,
        }
    }
}

/// Runs the dashboard until the user leaves. The report is empty, unless it is one snapshot. Its exit code is then
/// 10 if the cluster is not healthy.
pub async fn run(options: TopOptions, client: AdminClient) -> Result<Report, TopError> {
    let empty = |()| Report::empty(0);
    if options.once || !io::stdout().is_terminal() {
        return once(&options, &client).await;
    }
    let mut state = match &options.replay {
        Some(file) => State::of_recording(options.view, replay::read(file).await?),
        None => State::new(options.view, options.armed),
    };
    let (sender, receiver) = mpsc::channel(QUEUE);
    if options.replay.is_some() {
        // There is no cluster, and so nothing that could be changed.
        return interactive(&options, state, None, None, sender, receiver).await.map(empty);
    }
    state.context.clone_from(&options.context);
    state.suggestions.clone_from(&options.suggestions);
    let tasks = network::start(&client, &sender);
    let ended = interactive(&options, state, Some(client), None, sender, receiver).await;
    for task in tasks {
        task.abort();
    }
    ended.map(empty)
}

async fn interactive(
    options: &TopOptions,
    mut state: State,
    client: Option<AdminClient>,
    stage: Option<Arc<dyn Stage>>,
    sender: mpsc::Sender<Event>,
    mut receiver: mpsc::Receiver<Event>,
) -> Result<(), TopError> {
    let mut reader =
        client.clone().map(|client| records::Reader::new(client, options.decoder.clone(), sender.clone()));
    let mut recorder = Recorder::open(options.record.as_deref(), options.record_limit)?;
    let mut interrupted = pin!(signals::interrupted());
    let mut terminal = terminal::Screen::open(options.mouse, sender.clone()).map_err(TopError::Terminal)?;
    let mut clock = tokio::time::interval(if client.is_some() { SECOND } else { FRAME });
    // A computer that slept must not make up for the ticks that it missed.
    clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut dirty, mut pending) = (true, None);
    loop {
        dirty |= terminal.resume().map_err(TopError::Terminal)?;
        if dirty && receiver.is_empty() {
            if let Err(error) = terminal.draw(&state, options.theme) {
                break Err(TopError::Terminal(error));
            }
            dirty = false;
        }
        let event = tokio::select! {
            biased;
            () = &mut interrupted => break Err(TopError::Admin(AdminError::Interrupted)),
            request = terminal.job_request() => {
                terminal.handle(request).map_err(TopError::Terminal)?;
                continue;
            }
            _ = clock.tick() => Event::Tick(now_ms()),
            Some(event) = receiver.recv() => event,
        };
        if let Event::Rejected(error) = event {
            break Err(TopError::Admin(error));
        }
        if let Err(error) = recorder.write(&event) {
            break Err(error);
        }
        // A tick alone changes the screen only if something on it counts time.
        dirty |= !matches!(event, Event::Tick(_)) || state.counts();
        if matches!(event, Event::Key(_)) && client.is_some() {
            clock.reset_after(AFTER_KEY);
        }
        let actions = state.on(event);
        if actions.contains(&Action::Quit) {
            break Ok(());
        }
        for action in actions {
            match (action, &client, &stage) {
                (Action::Copy(text), ..) => terminal::Screen::copy(text),
                (Action::Read(request, seek), ..) => {
                    if let Some(reader) = &mut reader {
                        reader.start(request, seek);
                    }
                }
                (Action::Strike(node), _, Some(stage)) => stage::strike(stage, node, sender.clone()),
                (Action::Plan(ref act @ Act::Command { ref arguments, .. }), Some(client), _) => {
                    let (commands, client) = (options.commands.clone(), client.clone());
                    pending = Some(PendingCommand::start(
                        commands,
                        client,
                        act.clone(),
                        arguments.clone(),
                        sender.clone(),
                    ));
                }
                (Action::Perform(Act::Command { .. }), ..) => {
                    pending.take().into_iter().for_each(PendingCommand::confirm);
                }
                (action, Some(client), _) => network::act(client, action, sender.clone()),
                (_, None, _) => {}
            }
        }
        pending.take_if(|_| !matches!(state.mode, Mode::Dialog(_)));
    }
}

/// Renders one snapshot as text.
async fn once(options: &TopOptions, client: &AdminClient) -> Result<Report, TopError> {
    let mut state = State::new(options.view, false);
    match &options.replay {
        Some(file) => replay::first_snapshot(file, &mut state).await?,
        None => first_snapshot(client, &mut state).await?,
    }
    // The stream omits the operations that a bound caller may not list.
    if options.view == View::Operations
        && options.replay.is_none()
        && let Err(denial @ AdminError::Unauthorized { .. }) =
            client.fetch_current(&LIST_OPERATIONS, [], &[]).await
    {
        return Err(TopError::Admin(denial));
    }
    let question = match options.view {
        View::Clients => Some(Question::Clients),
        View::Users => Some(Question::Users),
        View::Traffic => Some(Question::Usage(state.period())),
        _ => None,
    };
    if let Some(question) = question.filter(|_| options.replay.is_none())
        && let Some(result) = query(client, question).await
    {
        state.on(Event::QueryFinished(result));
    }
    Ok(Report { text: plain::render(&state), exit_code: if plain::healthy(state.data()) { 0 } else { 10 } })
}

/// Takes events from a cluster up to the first snapshot.
async fn first_snapshot(client: &AdminClient, state: &mut State) -> Result<(), TopError> {
    let (sender, mut receiver) = mpsc::channel(QUEUE);
    let tasks = network::start(client, &sender);
    let first = tokio::time::timeout(ONCE, async {
        while let Some(event) = receiver.recv().await {
            if let Event::Rejected(error) = event {
                return Err(error);
            }
            let snapshot = matches!(event, Event::Snapshot(_));
            state.on(event);
            if snapshot {
                return Ok(true);
            }
        }
        Ok(false)
    })
    .await;
    for task in tasks {
        task.abort();
    }
    match (first, &state.link) {
        (Ok(Ok(true)), _) => Ok(()),
        (Ok(Err(rejection)), _) => Err(TopError::Admin(rejection)),
        (_, Some(Link::Lost { .. })) => match client.fetch_current(&MEMBERS, [], &[]).await {
            Err(error) => Err(TopError::Admin(error)),
            Ok(_) => Err(TopError::NoSnapshot),
        },
        _ => Err(TopError::NoSnapshot),
    }
}
