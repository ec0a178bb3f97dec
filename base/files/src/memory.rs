//! The memory that a process may use, from the files of `/proc` and of cgroups (v1 or v2).

use std::fs::read_to_string;
use std::path::Path;

/// The host's memory, or the lowest limit of the process's cgroup and its ancestors. `root` holds `proc` and `sys`.
pub fn memory_bytes(root: &Path) -> Option<u64> {
    let groups = read_to_string(root.join("proc/self/cgroup")).unwrap_or_default();
    let mut lowest = proc_bytes(&root.join("proc/meminfo"), "MemTotal:")?;
    for (controllers, group) in groups.lines().filter_map(|line| line.split_once(':')?.1.split_once(":/")) {
        let files: &[&str] = match controllers {
            "" => &["memory.max", "memory.high"],
            _ if controllers.split(',').any(|name| name == "memory") => &["memory.limit_in_bytes"],
            _ => continue,
        };
        // A container without a cgroup namespace sees its own group at the mount point, which is the last ancestor.
        for ancestor in Path::new(group).ancestors() {
            let dir = root.join("sys/fs/cgroup").join(controllers).join(ancestor);
            let limits = files.iter().filter_map(|file| read_to_string(dir.join(file)).ok()?.trim().parse().ok());
            lowest = limits.fold(lowest, u64::min);
        }
    }
    Some(lowest)
}

/// A value that a file of `/proc` gives in KiB.
pub fn proc_bytes(file: &Path, key: &str) -> Option<u64> {
    let text = read_to_string(file).ok()?;
    text.split_once(key)?.1.split_whitespace().next()?.parse::<u64>().ok()?.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_the_lowest_limit_of_the_host_and_its_cgroups() {
        let rows = [
            ("0::/a/b", "a/b/memory.max", "max", 65_536),
            ("0::/a/b", "a/memory.max", "4096", 4096),
            ("0::/a/b", "a/c/memory.max", "4096", 65_536),
            ("0::/system.slice/worker.service", "system.slice/worker.service/memory.max", "4096", 4096),
            ("0::/", "memory.high", "8192", 8192),
            ("4:memory:/a/b\n0::/", "memory/a/b/memory.limit_in_bytes", "4096", 4096),
            ("4:cpu,memory:/docker/id", "cpu,memory/memory.limit_in_bytes", "4096", 4096),
            ("4:memory:/", "memory/memory.limit_in_bytes", "9223372036854771712", 65_536),
        ];
        for (groups, file, limit, expected) in rows {
            let root = tempfile::tempdir().unwrap();
            assert_eq!(memory_bytes(root.path()), None);
            let file = format!("sys/fs/cgroup/{file}");
            for (name, text) in [("proc/meminfo", "MemTotal: 64 kB"), ("proc/self/cgroup", groups), (&file, limit)] {
                let path = root.path().join(name);
                std::fs::create_dir_all(path.parent().unwrap()).unwrap();
                std::fs::write(path, format!("{text}\n")).unwrap();
            }
            assert_eq!(memory_bytes(root.path()), Some(expected), "{file}");
        }
    }
}
