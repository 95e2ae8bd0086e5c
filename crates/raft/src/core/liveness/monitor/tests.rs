use super::*;

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn monitor() -> Monitor {
    Monitor::new(ms(2000))
}

/// A sample of an idle node with two healthy peers, changed by `change`.
fn sample(change: impl FnOnce(&mut Sample)) -> Sample {
    let condition = Some(Condition { flush_latency: ms(1), ..Condition::default() });
    let peer = PeerSample { is_reachable: true, is_alive: true, condition, ..PeerSample::default() };
    let peers = [2, 3].map(|id| PeerSample { id, ..peer.clone() }).into();
    let mut sample = Sample { elapsed: ms(100), peers, ..Sample::default() };
    change(&mut sample);
    sample
}

fn flushing(millis: u64) -> Sample {
    sample(|s| s.disk = FlushProgress { is_waiting: true, fastest: Some(ms(millis)) })
}

fn first_peer(sample: &mut Sample) -> &mut Condition {
    sample.peers[0].condition.as_mut().unwrap()
}

impl Monitor {
    fn after(&mut self, millis: u64, sample: &Sample) -> Condition {
        (1..millis / 100).for_each(|_| drop(self.observe(sample)));
        self.observe(sample).0
    }
}

#[test]
fn a_disk_is_stalled_from_the_timeout_until_a_quicker_flush() {
    let (mut monitor, waiting) = (monitor(), sample(|s| s.disk.is_waiting = true));
    assert_eq!(monitor.after(60_000, &flushing(1)).impairment, None, "its queue is never empty");
    assert_eq!(monitor.after(1900, &waiting).impairment, None);
    assert_eq!(monitor.after(100, &waiting).impairment, Some(Impairment::DiskStalled));
    assert_eq!(monitor.after(100, &flushing(2000)).impairment, Some(Impairment::DiskStalled));
    let recovered = monitor.after(100, &flushing(1));
    // A node that recovers from the same stall a moment later must not yield to this one.
    assert_eq!((recovered.impairment, recovered.flush_wait), (None, ms(2000)));
    assert_eq!(monitor.after(2000, &flushing(1)).flush_wait, ms(0));
}

#[test]
fn an_idle_disk_is_probed_rarely_unless_a_node_suspects_its_own() {
    let samples_until_probe = |sample: Sample| {
        let mut monitor = monitor();
        (1..100).find(|_| monitor.observe(&sample).1.disk)
    };
    assert_eq!(samples_until_probe(sample(|_| {})), Some(50));
    assert_eq!(samples_until_probe(sample(|s| first_peer(s).suspects_disk = true)), Some(3));
    assert_eq!(samples_until_probe(flushing(1)), None);
}

#[test]
fn a_disk_is_slow_while_all_its_flushes_are_much_slower_than_the_peers() {
    let mut monitor = monitor();
    assert_eq!(monitor.after(9000, &flushing(15)).impairment, None);
    assert_eq!(monitor.after(2000, &flushing(100)).impairment, None);
    assert_eq!(monitor.after(1000, &flushing(100)).impairment, Some(Impairment::DiskSlow));
    assert_eq!(monitor.after(9000, &flushing(15)).impairment, Some(Impairment::DiskSlow));
    assert_eq!(monitor.after(300, &flushing(1)).impairment, None);
    let mut slow_elsewhere = flushing(100);
    first_peer(&mut slow_elsewhere).flush_latency = ms(50);
    assert_eq!(monitor.after(9000, &slow_elsewhere).impairment, None);
}

#[test]
fn a_control_stream_loses_responses_until_one_arrives() {
    let (mut monitor, waiting) = (monitor(), sample(|s| s.peers[0].awaits_control = true));
    for (millis, sample, is_lost) in
        [(500, &waiting, false), (100, &waiting, true), (100, &sample(|_| {}), false)]
    {
        monitor.after(millis, sample);
        assert_eq!([2, 3].map(|peer| monitor.loses_responses(peer)), [is_lost, false]);
    }
}

#[test]
fn a_bulk_stream_is_cut_when_nothing_arrives_and_later_if_a_node_is_busy() {
    let samples_until_cut = |change: fn(&mut Sample)| {
        let (mut monitor, mut silent) = (monitor(), sample(change));
        silent.peers[0].awaits_ping = true;
        (1..1000).find(|_| monitor.observe(&silent).0.bulk_cuts == [2])
    };
    assert_eq!(samples_until_cut(|_| {}), Some(20));
    assert_eq!(samples_until_cut(|s| first_peer(s).is_busy = true), Some(100));
    assert_eq!(samples_until_cut(|s| s.awaits_thread = true), Some(92));
    assert_eq!(samples_until_cut(|s| s.peers[0].has_responded = true), None, "its queue is merely long");
    assert_eq!(samples_until_cut(|s| first_peer(s).impairment = Some(Impairment::DiskStalled)), None);
    assert_eq!(samples_until_cut(|s| s.peers[0].is_reachable = false), None);
}

#[test]
fn a_control_stream_is_cut_only_if_the_peer_is_known_to_run() {
    let is_cut = |is_alive, awaits_ping| {
        let unreachable = sample(|s| {
            s.peers[0] = PeerSample { is_reachable: false, is_alive, awaits_ping, ..s.peers[0].clone() };
        });
        monitor().after(2000, &unreachable).control_cuts == [2]
    };
    assert!(is_cut(true, true) && is_cut(false, false) && !is_cut(false, true));
}

#[test]
fn a_late_thread_is_busy_long_before_it_is_blocked() {
    let (mut monitor, late) = (monitor(), sample(|s| s.awaits_thread = true));
    let busy = monitor.after(9900, &late);
    assert_eq!((busy.is_busy, busy.impairment), (true, None));
    assert_eq!(monitor.after(100, &late).impairment, Some(Impairment::ThreadBlocked));
}

#[test]
fn a_disk_that_is_nearly_stalled_is_slow_before_its_second_flush_ends() {
    let (mut monitor, waiting) = (monitor(), sample(|s| s.disk.is_waiting = true));
    monitor.after(1800, &waiting);
    monitor.after(100, &flushing(1900));
    let condition = monitor.after(900, &waiting);
    assert_eq!((condition.impairment, condition.is_busy), (Some(Impairment::DiskSlow), true));
}
