use std::sync::atomic::{AtomicU32, Ordering};

use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn count(passes: &AtomicU32) -> u32 {
    passes.fetch_add(1, Ordering::Relaxed) + 1
}

fn only(tasks: &Tasks) -> TaskStatus {
    let [status] = tasks.statuses().try_into().unwrap();
    status
}

#[tokio::test(start_paused = true)]
async fn a_task_that_panics_once_continues() {
    let (tasks, passes) = (Tasks::default(), Arc::new(AtomicU32::new(0)));
    tasks.every("retention", SECOND, &passes, |passes| async move { assert_ne!(count(&passes), 2) });
    sleep(SECOND * 5 / 2).await;
    assert_eq!(only(&tasks).last_success.unwrap().elapsed(), SECOND * 3 / 2);
    sleep(SECOND * 3).await;
    let status = only(&tasks);
    assert_eq!((passes.load(Ordering::Relaxed), status.failures, status.keeps_failing), (4, 1, false));
    assert_eq!(status.last_success.unwrap().elapsed(), SECOND / 2);
    assert!(status.last_error.unwrap().contains("panicked"));
}

#[tokio::test(start_paused = true)]
async fn a_task_that_always_panics_is_restarted_ever_more_slowly_and_keeps_failing() {
    let (tasks, starts) = (Tasks::default(), Arc::new(AtomicU32::new(0)));
    tasks.spawn("controller", &starts, |starts, _| async move { assert_eq!(count(&starts), 0) });
    sleep(SECOND * 200).await;
    // At 0, 1, 3, 7, 15, 31, 63, 123 and 183 seconds.
    assert_eq!(starts.load(Ordering::Relaxed), 9);
    assert!(only(&tasks).keeps_failing);
}

#[tokio::test(start_paused = true)]
async fn failures_are_retried_soon_and_are_a_finding_only_while_they_last() {
    let (tasks, passes) = (Tasks::default(), Arc::new(AtomicU32::new(0)));
    let pass =
        |passes: Arc<AtomicU32>| async move { if count(&passes) <= 3 { Err("no space") } else { Ok(()) } };
    tasks.every("purge", Duration::from_hours(1), &passes, pass);
    sleep(Duration::from_hours(1) + SECOND).await;
    for keeps_failing in [false, false, true, false] {
        assert_eq!(only(&tasks).keeps_failing, keeps_failing);
        sleep(RETRY_INTERVAL).await;
    }
    let status = only(&tasks);
    assert_eq!((passes.load(Ordering::Relaxed), status.failures), (4, 3));
    assert_eq!(status.last_error.as_deref(), Some("no space"));
}

#[tokio::test(start_paused = true)]
async fn a_part_stops_alone_and_an_essential_task_finishes_its_work() {
    let (tasks, passes) = (Tasks::default(), Arc::new(AtomicU32::new(0)));
    let (part, guard) = tasks.part();
    part.spawn("link", &(), |(), _| std::future::pending());
    tasks.spawn("audit", &(), |(), _| std::future::pending());
    let counted = passes.clone();
    tasks.essential("listener", &Handle::current(), |_, stop| async move {
        stop.cancelled().await;
        sleep(SECOND).await;
        count(&counted);
    });
    assert_eq!(tasks.statuses().len(), 3);
    drop(guard);
    sleep(SECOND).await;
    assert!(tasks.statuses().iter().map(|status| &status.name).eq(["audit", "listener"]));
    tasks.stop().await;
    assert_eq!((passes.load(Ordering::Relaxed), tasks.statuses().len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_pass_hangs_if_a_step_never_ends_or_it_retries_without_end() {
    async fn steps() {
        loop {
            sleep(MAX_STEP_DURATION.saturating_sub(SECOND)).await;
        }
    }
    let tasks = Tasks::default();
    tasks.every("blocked", Period::with_long_passes(SECOND), &(), |()| std::future::pending::<()>());
    tasks.every("retrying", SECOND, &(), |()| steps());
    tasks.every("working", Period::with_long_passes(SECOND), &(), |()| steps());
    tasks.every("daily", Duration::from_hours(24), &(), async |()| {});
    tasks.spawn("waiting", &(), |(), task| async move {
        drop(tokio::time::timeout(SECOND, task.pass(steps())).await);
        std::future::pending::<()>().await;
    });
    let (began, hung) = (Instant::now(), || {
        let hung = tasks.statuses().into_iter().filter(|it| it.hangs_for().is_some());
        hung.map(|it| it.name).collect::<Vec<_>>()
    });
    for (time, expected) in [
        (MAX_STEP_DURATION, &[][..]),
        (MAX_STEP_DURATION + 2 * SECOND, &["blocked"]),
        (MAX_PASS_DURATION, &["blocked"]),
        (MAX_PASS_DURATION + 2 * SECOND, &["blocked", "retrying"]),
        (Duration::from_hours(47), &["blocked", "retrying"]),
    ] {
        tokio::time::sleep_until(began + time).await;
        assert_eq!(hung(), expected, "after {time:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn passes_that_complete_do_not_hide_a_hung_one_of_the_same_task() {
    let tasks = Tasks::default();
    tasks.spawn("fetchers", &(), |(), task| async move {
        let working = async {
            loop {
                task.pass(sleep(SECOND)).await;
            }
        };
        let blocked = tokio::time::timeout(2 * MAX_STEP_DURATION, task.pass(std::future::pending::<()>()));
        let mut both: futures::stream::FuturesUnordered<_> =
            [working.boxed(), blocked.map(drop).boxed()].into_iter().collect();
        while futures::StreamExt::next(&mut both).await.is_some() {}
    });
    for hangs in [true, false] {
        sleep(MAX_STEP_DURATION + SECOND).await;
        assert_eq!(tasks.statuses()[0].hangs_for().is_some(), hangs);
    }
}
