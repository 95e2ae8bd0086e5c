//! What this process takes of the machine, and what it may take.

use std::fs;
use std::path::{Path, PathBuf};

/// What this process takes of the machine.
#[derive(Debug, Clone, Copy)]
pub struct Usage {
    /// Resident memory, in bytes.
    pub memory: u64,
    /// Processor time since the process started, in microseconds.
    pub cpu_us: u64,
}

/// From `/proc`; `None` where there is none.
pub fn usage() -> Option<Usage> {
    let pages: u64 = fs::read_to_string("/proc/self/statm").ok()?.split(' ').nth(1)?.parse().ok()?;
    let cpu = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    let cpu_us = (cpu.tv_sec as u64).saturating_mul(1_000_000) + cpu.tv_nsec as u64 / 1000;
    Some(Usage { memory: pages * rustix::param::page_size() as u64, cpu_us })
}

/// Cores that this process may use, by its affinity and the quota of its control group.
pub fn cores() -> Option<u32> {
    std::thread::available_parallelism().ok()?.get().try_into().ok()
}

/// Bytes of memory that this process may use: those of the machine, or the lowest limit of the control groups around the process.
pub fn memory_total() -> Option<u64> {
    let machine = fs::read_to_string("/proc/meminfo").ok().and_then(|info| total(&info));
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    // Without a limit the file contains a word, or a number that is larger than any machine's memory.
    let limit = |file: PathBuf| fs::read_to_string(file).ok()?.trim().parse().ok();
    limits(&groups).into_iter().filter_map(limit).chain(machine).min()
}

/// The machine's memory in bytes, from `/proc/meminfo`.
fn total(info: &str) -> Option<u64> {
    let kib = info.lines().find_map(|line| line.strip_prefix("MemTotal:"))?.trim().strip_suffix(" kB")?;
    Some(kib.parse::<u64>().ok()? * 1024)
}

/// The files with the limits of a process's control groups and of those around them, from `/proc/PID/cgroup`.
fn limits(groups: &str) -> Vec<PathBuf> {
    let file = |line: &str| {
        let mut parts = line.splitn(3, ':').skip(1);
        let (controllers, group) = (parts.next()?, parts.next()?);
        let (root, names): (_, &[&str]) = match controllers {
            // Above `memory.high`, the kernel slows the process down until it seems dead.
            "" => ("/sys/fs/cgroup", &["memory.max", "memory.high"]),
            _ if controllers.split(',').any(|one| one == "memory") => {
                ("/sys/fs/cgroup/memory", &["memory.limit_in_bytes"])
            }
            _ => return None,
        };
        let within = move |group: &Path| Path::new(root).join(group.strip_prefix("/").unwrap_or(group));
        Some(
            Path::new(group)
                .ancestors()
                .flat_map(|group| names.iter().map(move |name| within(group).join(name)))
                .collect::<Vec<_>>(),
        )
    };
    groups.lines().filter_map(file).flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_limited_by_every_group_around_the_process() {
        let files = |groups| limits(groups).iter().map(|file| file.display().to_string()).collect::<Vec<_>>();
        assert_eq!(
            files("0::/system.slice/chronik.service\n"),
            [
                "/sys/fs/cgroup/system.slice/chronik.service/memory.max",
                "/sys/fs/cgroup/system.slice/chronik.service/memory.high",
                "/sys/fs/cgroup/system.slice/memory.max",
                "/sys/fs/cgroup/system.slice/memory.high",
                "/sys/fs/cgroup/memory.max",
                "/sys/fs/cgroup/memory.high"
            ]
        );
        assert_eq!(
            files("9:cpu,cpuacct:/a\n4:memory:/a\n"),
            ["/sys/fs/cgroup/memory/a/memory.limit_in_bytes", "/sys/fs/cgroup/memory/memory.limit_in_bytes"]
        );
        assert_eq!(files("what is this"), [""; 0]);
    }

    #[test]
    fn the_machine_has_memory_and_cores_for_this_process() {
        assert_eq!(total("MemTotal:       16 kB\nMemFree: 1 kB\n"), Some(16 << 10));
        assert!(cores() >= Some(1));
        assert!(memory_total() > usage().map(|usage| usage.memory));
    }
}
