//! The terminal. It is restored on every way out, with the title that it had.

use std::io::{self, Write};
use std::mem::ManuallyDrop;
use std::panic;
use std::time::Duration;

use chronik_util::now_ms;
use crossterm::clipboard::CopyToClipboard;
use crossterm::event::{
    DisableMouseCapture, EnableMouseCapture, Event as Input, EventStream, KeyCode, KeyEvent, KeyEventKind,
    KeyModifiers, MouseButton, MouseEventKind,
};
use crossterm::terminal::{BeginSynchronizedUpdate, EndSynchronizedUpdate, SetTitle};
use crossterm::{execute, queue};
use futures::StreamExt;
use ratatui::DefaultTerminal;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc::Sender;
use tokio::task::JoinHandle;
use tokio::time::MissedTickBehavior;

use crate::draw::Theme;
use crate::event::{Event, Key};
use crate::panels::head;
use crate::screen;
use crate::state::State;

/// These sequences save the title of the window, and restore it (XTWINOPS). Terminals that do not know them leave the
/// title alone.
const KEEP_TITLE: &str = "\x1b[22;2t";
const GIVE_TITLE_BACK: &str = "\x1b[23;2t";

/// The terminal while the dashboard uses it.
pub(super) struct Screen {
    /// Never dropped: if the terminal has hung up, its destructor tries to write an error there, which ends the process
    /// halfway.
    terminal: ManuallyDrop<DefaultTerminal>,
    /// The title that the window has now.
    title: String,
}

impl Screen {
    /// Takes over the terminal and, if wanted, the mouse, with which text can then not be selected. A panic restores
    /// the terminal first.
    pub(super) fn open(mouse: bool) -> io::Result<Self> {
        let terminal = ManuallyDrop::new(ratatui::try_init()?);
        // The hook that ratatui sets panics itself if the terminal has hung up, which ends the process halfway.
        panic::set_hook(Box::new(|panic| {
            let _ = restore();
            let _ = writeln!(io::stderr(), "{panic}");
        }));
        write!(io::stdout(), "{KEEP_TITLE}")?;
        if mouse {
            execute!(io::stdout(), EnableMouseCapture)?;
        }
        Ok(Self { terminal, title: String::new() })
    }

    /// Draws a frame. The terminal shows it all at once, so that nothing tears over a slow line.
    pub(super) fn draw(&mut self, state: &State, theme: Theme) -> io::Result<()> {
        let mut out = io::stdout();
        queue!(out, BeginSynchronizedUpdate)?;
        let title = head::window_title(state);
        if title != self.title {
            queue!(out, SetTitle(&title))?;
            self.title = title;
        }
        self.terminal.draw(|frame| screen::draw(state, theme, frame))?;
        execute!(out, EndSynchronizedUpdate)
    }

    /// Copies a text to the clipboard through the terminal, which works over SSH too (OSC 52).
    pub(super) fn copy(text: String) {
        // A terminal that does not know this sequence ignores it. The text is on the screen too.
        let _ = execute!(io::stdout(), CopyToClipboard::to_clipboard_from(text));
    }
}

fn restore() -> io::Result<()> {
    write!(io::stdout(), "{GIVE_TITLE_BACK}")?;
    // This does nothing if the mouse was not taken over.
    execute!(io::stdout(), DisableMouseCapture)?;
    ratatui::try_restore()
}

impl Drop for Screen {
    fn drop(&mut self) {
        // Both fail only if the terminal is gone.
        let _ = self.terminal.show_cursor();
        let _ = restore();
    }
}

/// Passes on keys, sizes, signals and, every `tick`, the time, until aborted.
pub(super) fn start(sender: Sender<Event>, tick: Duration) -> JoinHandle<()> {
    tokio::spawn(async move {
        if let Ok((columns, rows)) = crossterm::terminal::size() {
            let _ = sender.send(Event::Resize(columns, rows)).await;
        }
        let mut input = EventStream::new();
        let mut clock = tokio::time::interval(tick);
        // A computer that slept must not make up for the ticks that it missed.
        clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (Ok(mut terminated), Ok(mut hung_up)) =
            (signal(SignalKind::terminate()), signal(SignalKind::hangup()))
        else {
            let _ = sender.send(Event::Key(Key::Interrupt)).await;
            return;
        };
        loop {
            let event = tokio::select! {
                read = input.next() => match read {
                    Some(Ok(input)) => translate(&input),
                    // Without a keyboard the user could not quit.
                    Some(Err(_)) | None => Some(Event::Key(Key::Interrupt)),
                },
                _ = clock.tick() => Some(Event::Tick(now_ms())),
                _ = terminated.recv() => Some(Event::Key(Key::Interrupt)),
                _ = hung_up.recv() => Some(Event::Key(Key::Interrupt)),
            };
            if let Some(event) = event
                && sender.send(event).await.is_err()
            {
                return;
            }
        }
    })
}

fn translate(input: &Input) -> Option<Event> {
    match input {
        Input::Key(key) if key.kind != KeyEventKind::Release => translate_key(*key).map(Event::Key),
        Input::Mouse(mouse) => match mouse.kind {
            MouseEventKind::Down(MouseButton::Left) => Some(Event::Click(mouse.column, mouse.row)),
            MouseEventKind::ScrollDown => Some(Event::Key(Key::Down)),
            MouseEventKind::ScrollUp => Some(Event::Key(Key::Up)),
            _ => None,
        },
        Input::Resize(columns, rows) => Some(Event::Resize(*columns, *rows)),
        _ => None,
    }
}

fn translate_key(key: KeyEvent) -> Option<Key> {
    Some(match key.code {
        KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => Key::Interrupt,
        KeyCode::Char(_) if key.modifiers.intersects(KeyModifiers::CONTROL | KeyModifiers::ALT) => {
            return None;
        }
        KeyCode::Char(letter) => Key::Char(letter),
        KeyCode::Up => Key::Up,
        KeyCode::Down => Key::Down,
        KeyCode::Left => Key::Left,
        KeyCode::Right => Key::Right,
        KeyCode::PageUp => Key::PageUp,
        KeyCode::PageDown => Key::PageDown,
        KeyCode::Home => Key::Home,
        KeyCode::End => Key::End,
        KeyCode::Enter => Key::Enter,
        KeyCode::Esc => Key::Esc,
        KeyCode::Tab => Key::Tab,
        KeyCode::BackTab => Key::BackTab,
        KeyCode::Backspace => Key::Backspace,
        _ => return None,
    })
}
