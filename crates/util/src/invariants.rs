//! Conditions that hold unless Chronik has a bug.
//!
//! A violation panics, so that tests and simulations fail. The server calls [`report_to`] and continues instead: it logs the
//! violation, and health reports it. A check of committed entries fails on all replicas at once, so stopping there would turn a
//! bug into an outage.

use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::panic::Location;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

static LOG: OnceLock<fn(Arguments<'_>)> = OnceLock::new();
static VIOLATIONS: Mutex<BTreeMap<&Location<'_>, Violations>> = Mutex::new(BTreeMap::new());

/// Checks an [invariant](crate::invariants), and returns whether it holds.
///
/// The message describes the violation, and must not contain the keys or values of records. The condition must be cheap, and
/// neither a client's input nor a failure of a disk, a clock or the network may be able to make it false.
///
/// ```
/// let (log_start, high_watermark) = (3, 7);
/// chronik_util::invariant!(log_start <= high_watermark, "the log starts at {log_start}, after its end");
/// ```
#[macro_export]
macro_rules! invariant {
    ($condition:expr, $($message:tt)+) => {{
        let holds: bool = $condition;
        if !holds {
            $crate::invariants::violated(format_args!($($message)+));
        }
        holds
    }};
}

/// The violations of one invariant.
struct Violations {
    count: u64,
    last_at: Instant,
}

/// Makes this process continue after a violation. Of each invariant, the first violation goes to `log`, then the tenth, the
/// hundredth and so on.
pub fn report_to(log: fn(Arguments<'_>)) {
    LOG.get_or_init(|| log);
}

/// The places in the source code of the invariants that were violated within `max_age`. The messages are left out, because
/// they may name a client's topics and groups.
pub fn recently_violated(max_age: Duration) -> Vec<String> {
    let all = VIOLATIONS.lock().unwrap_or_else(PoisonError::into_inner);
    all.iter().filter(|(_, it)| it.last_at.elapsed() < max_age).map(|(place, _)| place.to_string()).collect()
}

#[doc(hidden)]
#[cold]
#[inline(never)]
#[track_caller]
#[allow(clippy::panic, reason = "it fails a test or a simulation")]
pub fn violated(message: Arguments<'_>) {
    let Some(log) = LOG.get() else { panic!("an invariant is violated: {message}") };
    let (place, now) = (Location::caller(), Instant::now());
    let count = {
        let mut all = VIOLATIONS.lock().unwrap_or_else(PoisonError::into_inner);
        let violations = all.entry(place).or_insert(Violations { count: 0, last_at: now });
        *violations = Violations { count: violations.count + 1, last_at: now };
        violations.count
    };
    if 10_u64.pow(count.ilog10()) == count {
        log(format_args!("an invariant at {place} is violated (occurrence {count}): {message}"));
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    #[should_panic(expected = "an invariant is violated: offset 3 repeats")]
    fn a_violation_fails_a_test() {
        let offsets = [3, 3];
        assert!(invariant!(offsets[0] <= offsets[1], "the offsets fall"));
        invariant!(offsets[0] < offsets[1], "offset {} repeats", offsets[0]);
    }

    #[test]
    fn a_server_continues_and_logs_few_of_the_violations() {
        const IS_CHILD: &str = "CHRONIK_TEST_INVARIANTS";
        // The choice applies to the whole process.
        if std::env::var_os(IS_CHILD).is_none() {
            let mut child = Command::new(std::env::current_exe().unwrap());
            let arguments = ["invariants::tests::a_server_continues", "--nocapture"];
            let output = child.args(arguments).env(IS_CHILD, "1").output().unwrap();
            let log = String::from_utf8(output.stderr).unwrap();
            assert!(output.status.success(), "{log}");
            let logged: Vec<_> = log.lines().filter_map(|line| Some(line.split_once("): ")?.1)).collect();
            assert_eq!(logged, ["1 is too large", "10 is too large", "100 is too large"]);
            return;
        }
        report_to(|line| eprintln!("{line}"));
        assert!(recently_violated(Duration::MAX).is_empty());
        let held = (0..200).filter(|number| invariant!(*number < 1, "{number} is too large"));
        assert_eq!(held.count(), 1);
        let places = recently_violated(Duration::MAX);
        assert!(places.len() == 1 && places[0].starts_with(file!()), "{places:?}");
        assert!(recently_violated(Duration::ZERO).is_empty());
    }
}
