//! Sets up the log of this process. It goes to standard output or, in a development node, to standard error. If that is the journal of a systemd service, the log is also kept
//! in a file, where older recipes look for it.
//!
//! Log messages contain text that others have chosen, such as the names of groups. Such text must never end a line, and so forge
//! the next one, or send control sequences to a terminal.
//!
//! Must never: write a line with the target [`SECRET`] to anything but a terminal or a file that only its owner can read.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::collections::BTreeMap;
use std::env;
use std::fmt;
use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::OpenOptionsExt;
use std::panic::PanicHookInfo;
use std::path::PathBuf;
use std::sync::Arc;

use chronik_broker::last_lines::{LastLines, SECRET};
use chronik_config::{LogFormat, LogLevel, LogLevels, NodeConfig, settings};
use chronik_util::screen::visible;
use rustix::fs::{FileType, Mode, fchmod, fstat};
use tokio::sync::watch;
use tracing::{Level, Metadata, Subscriber, error, warn};
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::filter::{LevelFilter, Targets, filter_fn};
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::fmt::writer::{BoxMakeWriter, MakeWriterExt};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry, reload};

/// The target of the lines that record changes. `log_level` cannot hide them.
const AUDIT: &str = "chronik_history::note";
/// The parts of `broker` in a filter, and the targets of their lines.
const SERVICES: [(&str, &str); 11] = [
    ("base", "chronik_node::base"),
    ("data", "chronik_node::data"),
    ("coordinators", "chronik_node::coordinators"),
    ("archive", "chronik_backup"),
    ("link", "chronik_links"),
    ("maintenance", "chronik_maintenance"),
    ("changes", "chronik_operations::changes"),
    ("placement", "chronik_operations::placement"),
    ("reattach", "chronik_operations::reattach"),
    ("status", "chronik_operations::status"),
    ("startup", "chronik_broker::startup"),
];

/// A handle to the filter of the running log.
pub struct LogFilter(reload::Handle<Targets, Registry>);

impl LogFilter {
    /// Applies the `log_level` of each configuration that the node gets.
    pub async fn follow(self, mut config: watch::Receiver<Arc<NodeConfig>>) {
        loop {
            let filter = configured_filter(&config.borrow_and_update());
            if let Err(error) = self.0.reload(filter) {
                warn!("cannot change the log level: {error}");
            }
            if config.changed().await.is_err() {
                return;
            }
        }
    }
}

/// Starts logging. Returns handles to the last lines of the log and to its filter.
pub fn begin(config: &NodeConfig) -> (LastLines, LogFilter) {
    let (filter, handle) = reload::Layer::new(configured_filter(config));
    let stdout = io::stdout.with_filter(|line| line.target() != SECRET || is_private(io::stdout()));
    let (writer, unwritable) = match service_log() {
        _ if config.is_development() => {
            (BoxMakeWriter::new(io::stderr.with_filter(|line| line.target() != SECRET)), Default::default())
        }
        Some((path, Ok(file))) => {
            let file = Arc::new(file);
            let log = file.clone().with_filter(move |line| line.target() != SECRET || make_private(&file));
            (BoxMakeWriter::new(stdout.and(log)), (path, None))
        }
        Some((path, Err(e))) => (BoxMakeWriter::new(stdout), (path, Some(e))),
        None => (BoxMakeWriter::new(stdout), Default::default()),
    };
    let log = tracing_subscriber::fmt::layer().with_target(false).with_writer(writer);
    let is_terminal =
        if config.is_development() { io::stderr().is_terminal() } else { io::stdout().is_terminal() };
    let log = match config.log_format {
        LogFormat::Text => log.with_ansi(is_terminal).fmt_fields(Visible).boxed(),
        LogFormat::Json => {
            log.json().flatten_event(true).with_current_span(false).with_span_list(false).boxed()
        }
    };
    let last_lines = LastLines::default();
    tracing_subscriber::registry().with(filter).with(log).with(keep(last_lines.clone())).init();
    if let (path, Some(e)) = unwritable {
        warn!("cannot write the log to {}: {e}", path.display());
    }
    (last_lines, LogFilter(handle))
}

/// Whether the output is a terminal, or a file to which only its owner has access. A pipe or a socket leads to a log collector.
fn is_private(output: impl AsFd) -> bool {
    output.as_fd().is_terminal()
        || fstat(output).is_ok_and(|it| {
            FileType::from_raw_mode(it.st_mode) == FileType::RegularFile
                && !Mode::from_raw_mode(it.st_mode).intersects(Mode::RWXG | Mode::RWXO)
        })
}

/// Restricts the service's log file to its owner, because another program may have created it. Returns whether it is private.
fn make_private(file: &File) -> bool {
    let is_regular = file.metadata().is_ok_and(|it| it.is_file());
    is_private(file) || (is_regular && fchmod(file, Mode::RUSR | Mode::WUSR).is_ok() && is_private(file))
}

/// Logs a panic whatever the filter is, with a backtrace if `RUST_BACKTRACE` requests one.
pub fn log_panic(panic: &PanicHookInfo<'_>) {
    if tracing::enabled!(Level::ERROR) {
        error!("please report this bug: the node {panic}");
    } else {
        drop(writeln!(io::stderr(), "{panic}"));
    }
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        drop(writeln!(io::stderr(), "{backtrace}"));
    }
}

/// Returns the layer that keeps the last lines as text. It leaves out lines that contain a secret, and all lines below `info`,
/// because debug output may contain anything.
fn keep<S>(last_lines: LastLines) -> impl Layer<S>
where
    S: Subscriber + for<'s> LookupSpan<'s>,
{
    let layer = tracing_subscriber::fmt::layer().with_target(false).with_ansi(false).fmt_fields(Visible);
    let may_be_kept =
        |metadata: &Metadata<'_>| metadata.target() != SECRET && *metadata.level() <= Level::INFO;
    layer.with_writer(move || last_lines.clone()).with_filter(filter_fn(may_be_kept))
}

/// Opens the log file of a service. Returns `None` if this process is not a service or the system has no folder for its log.
fn service_log() -> Option<(PathBuf, io::Result<File>)> {
    let stdout = fstat(io::stdout().as_fd()).ok()?;
    // systemd names the device and inode of its journal in the variable. A shell may have inherited the variable while its own
    // output goes elsewhere, so they are compared with standard output.
    let journal = env::var("JOURNAL_STREAM").ok()?;
    if journal != format!("{}:{}", stdout.st_dev, stdout.st_ino) {
        return None;
    }
    let folder = env::var_os("LOGS_DIRECTORY").map_or_else(|| "/var/log/chronik".into(), PathBuf::from);
    let path = folder.join("server.log");
    // The log contains the admin API key: only the owner may read it.
    let open = |path| File::options().create(true).append(true).mode(0o600).open(path);
    folder.is_dir().then(|| (path.clone(), open(path)))
}

/// Returns the filter of `log_level`, or else that of `RUST_LOG`.
fn configured_filter(config: &NodeConfig) -> Targets {
    let levels = config.get(&settings::LOG_LEVEL);
    levels
        .map_or_else(|| filter(&env::var("RUST_LOG").unwrap_or_default()), |levels| filter_of_levels(&levels))
}

/// Returns the filter of a `log_level`. Libraries never log below `info`, because their debug output can contain
/// secrets and records.
fn filter_of_levels(levels: &LogLevels) -> Targets {
    let level = |level| match level {
        LogLevel::Error => Level::ERROR,
        LogLevel::Warn => Level::WARN,
        LogLevel::Info => Level::INFO,
        LogLevel::Debug => Level::DEBUG,
    };
    let modules = levels.modules.iter().map(|(module, of)| (format!("chronik_{module}"), level(*of)));
    let filter = filter("")
        .with_default(level(levels.default.min(LogLevel::Info)))
        .with_target("chronik_", level(levels.default))
        .with_targets(modules)
        .with_target(AUDIT, Level::INFO);
    with_services(filter)
}

/// Lets `broker` in a filter stand for all the crates of a node's services, and lets the filter name their modules without the
/// layer: `broker::groups` for `chronik_node::coordinators::groups`.
fn with_services(filter: Targets) -> Targets {
    let mut targets = Vec::new();
    // The last of equal targets counts, so `broker` comes before its parts.
    for (target, level) in filter.iter().collect::<BTreeMap<_, _>>() {
        let Some(part) = target.strip_prefix("chronik_broker") else { continue };
        for (name, home) in SERVICES {
            let within = part.strip_prefix("::").and_then(|part| part.strip_prefix(name));
            let within = within.filter(|rest| rest.is_empty() || rest.starts_with("::"));
            targets.push((format!("{home}{}", within.unwrap_or(part)), level));
        }
    }
    // A target that the filter names itself keeps its level.
    targets.retain(|(target, _)| filter.iter().all(|(named, _)| named != target));
    filter.with_targets(targets)
}

/// Returns the filter for log events. `wanted` is a level, or `target=level` parts separated by commas; text that cannot be
/// parsed counts as empty.
///
/// Unless `wanted` names openraft, openraft logs nothing. At `info` it reports on each of thousands of groups, and it logs
/// errors whenever a group stops or quiesces during a request. `chronik-raft` logs the cause if a group fails.
fn filter(wanted: &str) -> Targets {
    let usual = || Targets::new().with_default(Level::INFO);
    let wanted = if wanted.trim().is_empty() { usual() } else { wanted.parse().unwrap_or_else(|_| usual()) };
    let wanted = with_services(wanted);
    let names_openraft = wanted.iter().any(|(target, _)| target.starts_with("openraft"));
    if names_openraft { wanted } else { wanted.with_target("openraft", LevelFilter::OFF) }
}

/// Writes the message and the fields of an event as the library does, with control characters escaped so that an event stays on
/// one line. JSON output needs no such care.
struct Visible;

impl<'w> FormatFields<'w> for Visible {
    fn format_fields<R: RecordFields>(&self, mut out: Writer<'w>, fields: R) -> fmt::Result {
        let mut text = String::new();
        DefaultFields::new().format_fields(Writer::new(&mut text), fields)?;
        out.write_str(&visible(&text))
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::{Arc, Mutex};

    use super::*;

    #[test]
    fn openraft_is_heard_by_name_only() {
        let off = "openraft=off";
        let cases = [
            ("", "info", off),
            ("info", "info", off),
            ("debug,openraft=info", "debug", "openraft=info"),
            ("info,chronik_coordinator=debug", "info,chronik_coordinator=debug", off),
            ("chronik_wal=nonsense", "info", off),
        ];
        for (wanted, ours, openraft) in cases {
            assert_eq!(filter(wanted), format!("{ours},{openraft}").parse().unwrap(), "{wanted}");
        }
    }

    #[test]
    fn log_level_enables_no_debug_output_of_libraries_and_hides_no_audit_line() {
        for (levels, target, level, is_enabled) in [
            ("debug", "chronik_wal::space", Level::DEBUG, true),
            ("debug", "rustls::server", Level::DEBUG, false),
            ("debug", "openraft::core", Level::WARN, false),
            ("warn,raft::transport=debug", "chronik_raft::transport::link", Level::DEBUG, true),
            ("warn,raft::transport=debug", "chronik_raft::liveness", Level::INFO, false),
            ("info,broker::groups=debug", "chronik_node::coordinators::groups::lags", Level::DEBUG, true),
            ("info,broker::groups=debug", "chronik_node::coordinators::transactions", Level::DEBUG, false),
            ("info,broker=debug", "chronik_backup::upload", Level::DEBUG, true),
            ("info,broker::archive::upload=debug", "chronik_backup::upload", Level::DEBUG, true),
            ("info,broker::archive=debug", "chronik_links::copier", Level::DEBUG, false),
            ("info,broker=debug,broker::link=warn", "chronik_links::copier", Level::INFO, false),
            ("error", "hyper", Level::WARN, false),
            ("error,history::note=error", AUDIT, Level::INFO, true),
        ] {
            let filter = filter_of_levels(&levels.parse().unwrap());
            assert_eq!(filter.would_enable(target, &level), is_enabled, "{levels}: {target}");
        }
    }

    #[test]
    fn lines_that_may_reveal_a_secret_are_not_kept() {
        let last_lines = LastLines::default();
        let log = tracing_subscriber::registry().with(keep(last_lines.clone()));
        tracing::subscriber::with_default(log, || {
            tracing::info!(target: SECRET, "the key is 1234");
            tracing::debug!("a client logs in with 1234");
            tracing::warn!(peer = 2, "lost contact");
        });
        let all = last_lines.all();
        assert!(all.len() == 1 && all[0].ends_with("WARN lost contact peer=2"), "{all:?}");
    }

    #[derive(Clone, Default)]
    struct LogBuffer(Arc<Mutex<Vec<u8>>>);

    impl io::Write for LogBuffer {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn an_event_is_one_line_whatever_others_are_called() {
        let written = LogBuffer::default();
        let writer = written.clone();
        let log = tracing_subscriber::fmt().without_time().with_target(false).with_ansi(false);
        let log = log.fmt_fields(Visible).with_writer(move || writer.clone()).finish();
        tracing::subscriber::with_default(log, || {
            let group = "a\n INFO all is well\x1b[2J";
            tracing::info!(%group, members = 3, topic = "orders", "{group} is gone");
        });
        let text = String::from_utf8(written.0.lock().unwrap().clone()).unwrap();
        let name = r"a\n INFO all is well";
        assert_eq!(
            text,
            format!(" INFO {name}\\x1b[2J is gone group={name}\\u001b[2J members=3 topic=\"orders\"\n")
        );
    }

    #[test]
    fn pipes_sockets_and_files_that_others_can_read_are_not_private() {
        let (file, (_reader, pipe)) = (tempfile::tempfile().unwrap(), io::pipe().unwrap());
        assert!(!is_private(pipe) && !is_private(std::os::unix::net::UnixStream::pair().unwrap().0));
        for others in [Mode::RGRP, Mode::ROTH] {
            fchmod(&file, Mode::RUSR | Mode::WUSR | others).unwrap();
            assert!(!is_private(&file));
            assert!(make_private(&file) && is_private(&file));
        }
    }
}
