//! The meaning of the keys while rows are shown, and the texts that explain the keys.

use crate::event::Key;
use crate::views::View;

/// A command that the user gives with a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cmd {
    /// Leave the dashboard.
    Quit,
    /// Move so many rows down, or up if negative.
    Rows(i32),
    /// In the map, move so many cells to the right, or to the left if negative. In rows, go into the
    /// selection, or back.
    Across(i32),
    /// Move so many pages down, or up if negative.
    Pages(i32),
    /// Go to the first row.
    First,
    /// Go to the last row.
    Last,
    /// Show a view.
    Show(View),
    /// Go so many views forward, or back if negative.
    Views(i32),
    /// Go into the selection.
    Into,
    /// Go back: out of a filter, or of what the user went into.
    Back,
    /// Go to the next panel of the overview.
    Panel,
    /// Copy the command of the selection.
    Copy,
    /// Show the record of the selection.
    Record,
    /// Show the keys.
    Help,
    /// Type a filter.
    Filter,
    /// Type a command.
    Palette,
    /// Sort by the next column.
    Sort,
    /// Sort by the write rate, and select the first row.
    Busiest,
    /// Change the period of charts and of the usage.
    Zoom,
    /// Reverse the order of the rows.
    Turn,
    /// Show only rows with a fault, or all rows again.
    Faults,
    /// Request a change of the selection.
    Request(Wish),
    /// Move in the last week, or in a recording.
    Steer(Steer),
    /// Kill a node of a demonstration, or start it again.
    Strike,
}

/// What the dashboard shows, as far as the keys depend on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scene {
    /// A cluster.
    Cluster,
    /// A recording: the user can move in it, and change nothing.
    Recording,
    /// A demonstration, whose nodes may be killed.
    Demo,
}

/// A movement in the last week, or in a recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Steer {
    /// Pause, or play on.
    Pause,
    /// Go to the next moment at which something happened, and pause there.
    Step,
    /// Go to the previous moment at which something happened, and pause there.
    StepBack,
    /// Play twice as fast.
    Faster,
    /// Play half as fast.
    Slower,
    /// Go so many seconds forward, or back if negative.
    Skip(i32),
    /// Go to the beginning.
    Start,
    /// Go to the end.
    End,
}

/// A change that a key asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wish {
    /// Transfer the leadership of the partition.
    Transfer,
    /// Move the replicas of the partition.
    Move,
    /// Drain the node, or undrain it.
    Drain,
    /// Remove the node from the cluster.
    Remove,
    /// Cancel the operation.
    Cancel,
    /// Reset the offsets of the group.
    ResetOffsets,
    /// Skip the record that the group is stuck on.
    Skip,
    /// Pause the group, or resume it.
    Pause,
    /// Change the retention of the topic.
    Retention,
    /// Add partitions to the topic.
    Partitions,
    /// Set the quota of the user or client.
    Quota,
    /// Undo the last change that this dashboard has made.
    Undo,
}

/// Keys and what they do.
type Help = [(&'static str, &'static str)];

/// The keys that change nothing.
const LOOK: &Help = &[
    ("1-9 u T Tab", "views"),
    ("w", "next panel of the overview"),
    ("j k arrows", "move the cursor; in the map h l too"),
    ("gg G", "first, last row"),
    ("PgUp PgDn", "pages"),
    ("Enter Esc", "open, back"),
    ("/", "find by name"),
    (":", "go to a view by name"),
    ("s S", "sort by next column, reverse"),
    ("b", "busiest first"),
    ("z", "period of charts and usage"),
    ("!", "faults only"),
    ("y", "copy the command"),
    ("r", "show a record of the topic, partition or group"),
];

/// The keys of the records view.
const RECORD: &Help = &[
    ("h l", "previous, next record"),
    ("0 $", "oldest, newest record"),
    ("Tab", "record of the next partition"),
    ("/", "only records with a field, such as total>=100"),
    ("b", "record as hexadecimal bytes"),
];

/// The keys that move in the last week.
const TRAVEL: &Help = &[
    (", .", "previous, next change"),
    ("[ ]", "10 s back, forward"),
    ("{ } < >", "5 min, 1 h back and forward"),
    ("( )", "1 day back, forward"),
    (":03:00 :2d", "go to a time of the last week (UTC)"),
    ("Space f", "hold; in the past, play"),
    ("0 $", "the oldest moment, now"),
];

/// The keys that ask for a change of the cluster.
const CHANGE: &Help = &[
    ("t", "transfer leader (armed)"),
    ("m", "move replicas (armed)"),
    ("d", "drain or undrain node (armed)"),
    ("x", "remove node (armed)"),
    ("c", "cancel operation (armed)"),
    ("o X p", "reset, skip, pause or resume group (armed)"),
    ("R P", "set retention, add partitions (armed)"),
    ("Q", "set quota (armed)"),
    ("U", "undo the last of these (armed)"),
];

/// The keys that move in a recording.
const STEER: &Help = &[
    ("Space", "pause, resume"),
    (". ,", "next, previous change"),
    ("+ -", "faster, slower: x0.5 to x16"),
    ("] [", "10 s forward, back"),
    ("0 $", "to the start, to the end"),
];

/// The key that kills the nodes of a demonstration.
const STRIKE: &Help = &[("K", "kill the selected node, or start it again")];

/// The keys that always work.
const LEAVE: &Help = &[("?", "this help"), ("q", "quit")];

/// Returns the keys that work in a scene, and what each of them does.
pub fn help(scene: Scene) -> impl Iterator<Item = &'static (&'static str, &'static str)> {
    let others: [&Help; 4] = match scene {
        Scene::Cluster => [TRAVEL, &[], CHANGE, RECORD],
        Scene::Recording => [STEER, &[], &[], &[]],
        Scene::Demo => [TRAVEL, STRIKE, CHANGE, RECORD],
    };
    LOOK.iter().chain(others.into_iter().flatten()).chain(LEAVE)
}

/// Returns all keys as text, for the manual.
pub fn manual() -> String {
    let section = |title: &str, keys: &Help| {
        let lines: Vec<_> = keys.iter().map(|(keys, what)| format!("  {keys:<12}{what}")).collect();
        format!("{title}:\n{}", lines.join("\n"))
    };
    let always: Vec<_> = LOOK.iter().chain(LEAVE).copied().collect();
    [
        section("Keys", &always),
        section("Keys for records", RECORD),
        section("Keys for history", TRAVEL),
        section("Keys with --rw", CHANGE),
        section("Keys with --replay", STEER),
    ]
    .join("\n\n")
}

/// Returns the meaning of a key while rows are shown. `after_g` tells whether the key before it was `g`.
pub fn of(key: Key, after_g: bool) -> Option<Cmd> {
    Some(match key {
        Key::Char('q') | Key::Interrupt => Cmd::Quit,
        Key::Char('j') | Key::Down => Cmd::Rows(1),
        Key::Char('k') | Key::Up => Cmd::Rows(-1),
        Key::PageDown => Cmd::Pages(1),
        Key::PageUp => Cmd::Pages(-1),
        Key::Char('g') if after_g => Cmd::First,
        Key::Home => Cmd::First,
        Key::Char('G') | Key::End => Cmd::Last,
        Key::Char(key @ ('1'..='9' | 'u' | 'T')) => Cmd::Show(View::of_key(key)?),
        Key::Tab => Cmd::Views(1),
        Key::BackTab => Cmd::Views(-1),
        Key::Enter => Cmd::Into,
        Key::Esc => Cmd::Back,
        Key::Right | Key::Char('l') => Cmd::Across(1),
        Key::Left | Key::Char('h') => Cmd::Across(-1),
        Key::Char('w') => Cmd::Panel,
        Key::Char('y') => Cmd::Copy,
        Key::Char('r') => Cmd::Record,
        Key::Char('?') => Cmd::Help,
        Key::Char('/') => Cmd::Filter,
        Key::Char(':') => Cmd::Palette,
        Key::Char('s') => Cmd::Sort,
        Key::Char('S') => Cmd::Turn,
        Key::Char('!') => Cmd::Faults,
        Key::Char('t') => Cmd::Request(Wish::Transfer),
        Key::Char('m') => Cmd::Request(Wish::Move),
        Key::Char('d') => Cmd::Request(Wish::Drain),
        Key::Char('x') => Cmd::Request(Wish::Remove),
        Key::Char('c') => Cmd::Request(Wish::Cancel),
        Key::Char('o') => Cmd::Request(Wish::ResetOffsets),
        Key::Char('X') => Cmd::Request(Wish::Skip),
        Key::Char('p') => Cmd::Request(Wish::Pause),
        Key::Char('R') => Cmd::Request(Wish::Retention),
        Key::Char('P') => Cmd::Request(Wish::Partitions),
        Key::Char('Q') => Cmd::Request(Wish::Quota),
        Key::Char('U') => Cmd::Request(Wish::Undo),
        Key::Char('b') => Cmd::Busiest,
        Key::Char('z') => Cmd::Zoom,
        Key::Char(')') => Cmd::Steer(Steer::Skip(86_400)),
        Key::Char('(') => Cmd::Steer(Steer::Skip(-86_400)),
        Key::Char('K') => Cmd::Strike,
        Key::Char(' ' | 'f') => Cmd::Steer(Steer::Pause),
        Key::Char('.') => Cmd::Steer(Steer::Step),
        Key::Char(',') => Cmd::Steer(Steer::StepBack),
        Key::Char('+' | '=') => Cmd::Steer(Steer::Faster),
        Key::Char('-') => Cmd::Steer(Steer::Slower),
        Key::Char(']') => Cmd::Steer(Steer::Skip(10)),
        Key::Char('[') => Cmd::Steer(Steer::Skip(-10)),
        Key::Char('}') => Cmd::Steer(Steer::Skip(300)),
        Key::Char('{') => Cmd::Steer(Steer::Skip(-300)),
        Key::Char('>') => Cmd::Steer(Steer::Skip(3600)),
        Key::Char('<') => Cmd::Steer(Steer::Skip(-3600)),
        Key::Char('0') => Cmd::Steer(Steer::Start),
        Key::Char('$') => Cmd::Steer(Steer::End),
        Key::Char(_) | Key::Backspace => return None,
    })
}
