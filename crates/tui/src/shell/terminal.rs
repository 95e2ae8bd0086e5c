//! The terminal. It is restored on every way out and before Ctrl-Z stops the process, with the title that it had.
//!
//! Must never: take the terminal, or change its modes, from the background.

use std::io::{self, BufWriter, Stdout, Write};
use std::mem::ManuallyDrop;
use std::panic;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

use chronik_common::process::job::{JobControl, JobSignal, is_in_foreground};
use chronik_common::process::signals;
use crossterm::clipboard::CopyToClipboard;
use crossterm::cursor::Show;
use crossterm::event::{
    DisableMouseCapture, EnableMouseCapture, Event as Input, EventStream, KeyCode, KeyEvent, KeyEventKind,
    KeyModifiers, MouseButton, MouseEventKind,
};
use crossterm::terminal::{
    BeginSynchronizedUpdate, EndSynchronizedUpdate, EnterAlternateScreen, LeaveAlternateScreen, SetTitle,
    disable_raw_mode, enable_raw_mode,
};
use crossterm::{execute, queue};
use futures::StreamExt;
use ratatui::backend::CrosstermBackend;
use ratatui::layout::Rect;
use ratatui::{TerminalOptions, Viewport};
use tokio::runtime::Handle;
use tokio::sync::mpsc::Sender;
use tokio::sync::{Notify, oneshot};

use crate::draw::Theme;
use crate::event::{Event, Key};
use crate::panels::head;
use crate::screen;
use crate::state::State;

/// These sequences save the title of the window, and restore it (XTWINOPS). Terminals that do not know them leave the
/// title alone.
const KEEP_TITLE: &str = "\x1b[22;2t";
const GIVE_TITLE_BACK: &str = "\x1b[23;2t";
/// The columns and rows of a terminal that reports none, as a serial console does.
const DEFAULT_SIZE: (u16, u16) = (80, 24);
/// A frame of up to this size is written at once, for terminals that lack synchronized updates.
const FRAME_BYTES: usize = 64 << 10;

/// Whether the terminal is in the dashboard's modes. A panic or a signal may restore it from another thread.
static IS_TAKEN: AtomicBool = AtomicBool::new(false);

/// A request of job control.
#[derive(Debug, Clone, Copy)]
pub(super) enum JobRequest {
    /// Ctrl-Z, which is only a key in raw mode.
    Key,
    Signal(JobSignal),
}

/// The terminal while the dashboard uses it.
pub(super) struct Screen {
    /// Never dropped: if the terminal has hung up, its destructor tries to write an error there, which ends the process
    /// halfway.
    terminal: ManuallyDrop<ratatui::Terminal<CrosstermBackend<BufWriter<Stdout>>>>,
    /// The area of the last frame; `None` if the terminal no longer shows that frame.
    area: Option<Rect>,
    /// The title that the window has now.
    title: String,
    mouse: bool,
    events: Sender<Event>,
    input: Option<InputThread>,
    ctrl_z: Arc<Notify>,
    job: JobControl,
}

impl Screen {
    /// Prepares to [take](Self::resume) the terminal and, if wanted, the mouse, with which text can then not be selected.
    /// Keys and sizes go to `events`.
    pub(super) fn open(mouse: bool, events: Sender<Event>) -> io::Result<Self> {
        panic::set_hook(Box::new(|panic| {
            restore();
            let _ = writeln!(io::stderr(), "{panic}");
        }));
        signals::before_forced_exit(restore);
        // Any other viewport would follow the size that the terminal reports, even if that is 0.
        let options = TerminalOptions { viewport: Viewport::Fixed(Rect::ZERO) };
        let out = BufWriter::with_capacity(FRAME_BYTES, io::stdout());
        let terminal = ratatui::Terminal::with_options(CrosstermBackend::new(out), options)?;
        Ok(Self {
            terminal: ManuallyDrop::new(terminal),
            area: None,
            title: String::new(),
            mouse,
            events,
            input: None,
            ctrl_z: Arc::default(),
            job: JobControl::take()?,
        })
    }

    fn take(&mut self) -> io::Result<()> {
        let mut out = io::stdout().lock();
        IS_TAKEN.store(true, SeqCst);
        set_raw_mode()?;
        write!(out, "{KEEP_TITLE}")?;
        execute!(out, EnterAlternateScreen)?;
        if self.mouse {
            execute!(out, EnableMouseCapture)?;
        }
        (self.area, self.title) = (None, String::new());
        self.input = Some(InputThread::start(self.events.clone(), self.ctrl_z.clone())?);
        Ok(())
    }

    /// Takes the terminal at the start and after a stop, once the job is in the foreground. Returns whether a frame is missing.
    pub(super) fn resume(&mut self) -> io::Result<bool> {
        if !IS_TAKEN.load(SeqCst) && signals::received().is_none() && is_in_foreground() {
            self.take()?;
        }
        Ok(self.area.is_none())
    }

    /// Waits for a request of job control. It is safe to cancel.
    pub(super) async fn job_request(&mut self) -> JobRequest {
        tokio::select! {
            () = self.ctrl_z.notified() => JobRequest::Key,
            signal = self.job.next() => JobRequest::Signal(signal),
        }
    }

    /// Stops the process until it is continued, or repairs the screen after a stop that could not be caught.
    pub(super) fn handle(&mut self, request: JobRequest) -> io::Result<()> {
        let stop = match request {
            JobRequest::Key => JobControl::stop_job,
            JobRequest::Signal(JobSignal::Stop) => JobControl::stop,
            JobRequest::Signal(JobSignal::Continue) => {
                if IS_TAKEN.load(SeqCst) && is_in_foreground() {
                    self.area = None;
                    set_raw_mode()?;
                }
                return Ok(());
            }
        };
        if let Some(input) = self.input.take() {
            input.end();
        }
        restore();
        stop(&self.job);
        Ok(())
    }

    /// Draws a frame. The terminal shows it all at once, so that nothing tears over a slow line.
    pub(super) fn draw(&mut self, state: &State, theme: Theme) -> io::Result<()> {
        // The lock keeps another thread from restoring the terminal in the middle of a frame.
        let mut out = io::stdout().lock();
        if !IS_TAKEN.load(SeqCst) {
            return Ok(());
        }
        queue!(out, BeginSynchronizedUpdate)?;
        let title = head::window_title(state);
        if title != self.title {
            queue!(out, SetTitle(&title))?;
            self.title = title;
        }
        let (columns, rows) = size();
        let area = Rect::new(0, 0, columns, rows);
        if self.area.replace(area) != Some(area) {
            self.terminal.resize(area)?;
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

/// Sets raw mode, even if the library considers it set: a shell resets the modes when a job stops.
fn set_raw_mode() -> io::Result<()> {
    disable_raw_mode().and_then(|()| enable_raw_mode())
}

/// Restores the terminal, unless that has been done. The steps fail only if the terminal is gone.
fn restore() {
    // A second caller waits for the first, because it may end the process.
    static RESTORING: Mutex<()> = Mutex::new(());
    let _restoring = RESTORING.lock();
    if IS_TAKEN.swap(false, SeqCst) {
        // This comes first, because it works even if the terminal takes no more output. In the background, it would stop
        // the process, and the modes are the shell's.
        if is_in_foreground() {
            let _ = disable_raw_mode();
        }
        let mut out = io::stdout().lock();
        let _ = write!(out, "{GIVE_TITLE_BACK}");
        let _ = execute!(out, EndSynchronizedUpdate, DisableMouseCapture, LeaveAlternateScreen, Show);
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        self.input = None;
        restore();
    }
}

fn size() -> (u16, u16) {
    or_default_size(crossterm::terminal::size().unwrap_or_default())
}

fn or_default_size((columns, rows): (u16, u16)) -> (u16, u16) {
    (if columns == 0 { DEFAULT_SIZE.0 } else { columns }, if rows == 0 { DEFAULT_SIZE.1 } else { rows })
}

/// Reads the input until it is dropped. crossterm never returns from reading a terminal that has hung up, so the thread
/// that draws must not do this. That thread notices the hangup at its next frame.
struct InputThread {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl InputThread {
    fn start(events: Sender<Event>, ctrl_z: Arc<Notify>) -> io::Result<Self> {
        let ((stop, stopped), runtime) = (oneshot::channel(), Handle::current());
        let read = async {
            tokio::select! {
                _ = stopped => {}
                () = read_input(events, ctrl_z) => {}
            }
        };
        Ok(Self { stop, thread: thread::Builder::new().spawn(move || runtime.block_on(read))? })
    }

    /// Returns once the thread has ended.
    fn end(self) {
        drop(self.stop);
        // The panic hook has reported any panic.
        let _ = self.thread.join();
    }
}

/// Passes on the size, and then keys and new sizes.
async fn read_input(events: Sender<Event>, ctrl_z: Arc<Notify>) {
    let (columns, rows) = size();
    let (mut event, mut input) = (Some(Event::Resize(columns, rows)), EventStream::new());
    loop {
        if let Some(event) = event
            && events.send(event).await.is_err()
        {
            return;
        }
        event = match input.next().await {
            Some(Ok(Input::Key(key))) if is_ctrl_z(key) => {
                ctrl_z.notify_one();
                None
            }
            Some(Ok(input)) => translate(&input),
            // Without a keyboard the user could not quit.
            Some(Err(_)) | None => Some(Event::Key(Key::Interrupt)),
        };
    }
}

fn is_ctrl_z(key: KeyEvent) -> bool {
    key.code == KeyCode::Char('z')
        && key.modifiers.contains(KeyModifiers::CONTROL)
        && key.kind != KeyEventKind::Release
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
        Input::Resize(columns, rows) => {
            let (columns, rows) = or_default_size((*columns, *rows));
            Some(Event::Resize(columns, rows))
        }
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
