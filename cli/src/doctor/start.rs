//! Preflight checks of a machine. A *problem* prevents the start or causes publishes to be rejected.

use super::machine::Machine;
use super::{certificate, offload_store};
use crate::finding::Level::{Note, Problem, Warning};
use crate::finding::{Finding, Level, short_list};
use crate::template::rfc3339;
use parity::format_bytes;
use server::preflight::{self, Port};
use std::io::ErrorKind;
use std::time::Duration;

/// Less free space than this is soon used up.
const SPACE_LOW: u64 = 1 << 30;
const SPACE_LOW_PERCENT: u64 = 5;
/// Every publish acknowledgement waits for an fsync.
const SYNC_SLOW: Duration = Duration::from_millis(20);
const OPEN_FILES_LOW: u64 = 8192;
/// 2026-01-01, which is before this binary was built.
const EARLIEST_MS: u64 = 1_767_225_600_000;
/// Allowed difference between file timestamps and the system clock.
const AHEAD_MAX_MS: u64 = 60_000;
const CLOCK_REMEDY: &str =
    "set the clock, and synchronize it with NTP: tokens, certificates, expiry and retention depend on it";

const MEMORY: &str = "it is in memory: all data is lost when the machine restarts";
const REMOTE: &str = "its fsyncs and locks depend on another process, or on the network";
const COPY_ON_WRITE: &str = "the file system is copy-on-write, so the server may not start on a full disk";
/// By the type numbers of statfs(2).
const FILE_SYSTEMS: [(u32, &str, Level, &str); 13] = [
    (0xef53, "ext4", Level::Ok, ""),
    (0x5846_5342, "XFS", Level::Ok, ""),
    (0x9123_683e, "Btrfs", Note, COPY_ON_WRITE),
    (0x2fc1_2fc1, "ZFS", Note, COPY_ON_WRITE),
    (0x0102_1994, "tmpfs", Warning, MEMORY),
    (0x8584_58f6, "ramfs", Warning, MEMORY),
    (0x794c_7630, "overlayfs", Warning, "in a container everything on it is lost with the container"),
    (0x6969, "NFS", Warning, REMOTE),
    (0xff53_4d42, "CIFS", Warning, REMOTE),
    (0xfe53_4d42, "SMB", Warning, REMOTE),
    (0x6573_5546, "FUSE", Warning, REMOTE),
    (0x0102_1997, "9p", Warning, REMOTE),
    (0x00c3_6400, "CephFS", Warning, REMOTE),
];

pub(super) fn evaluate(machine: &Machine) -> Vec<Finding> {
    let mut found = config(machine);
    found.push(data_dir(machine));
    match &machine.volume {
        Ok(volume) => found.extend([space("", volume.free_bytes, volume.used_bytes), file_system(volume.kind)]),
        Err(error) => found
            .push(Problem.of("disk", format!("its volume cannot be inspected: {error}")).remedy("name another --data")),
    }
    found.extend(machine.disks.iter().map(|(dir, volume)| {
        match volume {
            Ok(volume) => space(&format!(" at {}", dir.display()), volume.free_bytes, volume.used_bytes),
            Err(error) => Problem
                .of("disk", format!("{} cannot be written: {error}", dir.display()))
                .remedy("use a directory with free space, owned by the user who runs the server"),
        }
    }));
    found.extend(machine.fsync.as_ref().ok().map(|time| sync(*time)));
    found.extend([Level::Ok.of("resources", &machine.resources), limits(machine), clock(machine)]);
    found.extend(ports(&machine.ports));
    for one in &machine.certificates {
        found.push(match &one.validity {
            Ok(validity) => certificate(one.name, "", *validity, machine.now_ms / 1000),
            Err(reason) => Problem.of("certificate", reason),
        });
        found.extend(one.warnings.iter().map(|warning| Warning.of("certificate", warning)));
    }
    match &machine.store {
        Ok(store) => found.extend(store.iter().flat_map(|store| offload_store("", store))),
        Err(reason) => found.push(Problem.of("offload", reason)),
    }
    found
}

/// The server's messages already include remedies.
fn config(machine: &Machine) -> Vec<Finding> {
    let mut found = vec![match &machine.keys {
        Ok(()) => Level::Ok.of("config", "the settings are valid"),
        Err(reason) => Problem.of("config", reason),
    }];
    found.extend(machine.warnings.iter().map(|warning| Warning.of("config", warning)));
    if !machine.ignored.is_empty() {
        found.push(
            Note.of("config", format!("keys of --broker-conf that are ignored: {}", short_list(&machine.ignored))),
        );
    }
    found
}

fn data_dir(machine: &Machine) -> Finding {
    let data = machine.data.display();
    match (&machine.fsync, &machine.directories) {
        _ if machine.is_running => Problem
            .of("data-folder", format!("a server is running on {data}"))
            .remedy("stop it or name another --data; `meridian doctor --admin-url URL` checks the running server"),
        (Err(error), _) => Problem
            .of("data-folder", format!("{data} cannot be written: {error}"))
            .remedy("use a directory with free space, owned by the user who runs the server"),
        (_, Err(reason)) => Problem.of("data-folder", reason),
        (Ok(_), Ok(())) => Level::Ok.of("data-folder", format!("{data} can be used")),
    }
}

/// `location` says where the volume is. As in the console and in `df`'s percentage, the total excludes blocks reserved for root.
pub(super) fn space(location: &str, free_bytes: u64, used_bytes: u64) -> Finding {
    let bytes = free_bytes.saturating_add(used_bytes);
    let reserve = preflight::reserve_bytes();
    let [used, total, free] = [used_bytes, bytes, free_bytes].map(format_bytes);
    let cause = format!("{used} of {total} used, {free} free{location}");
    let level = match free_bytes {
        free if free < reserve + preflight::file_bytes() => Problem,
        free if free < SPACE_LOW || free < bytes / 100 * SPACE_LOW_PERCENT => Warning,
        _ => return Level::Ok.of("disk", cause),
    };
    level
        .of("disk", format!("{cause}; publishing is refused below {}", format_bytes(reserve)))
        .remedy("free space, or name a larger volume")
}

fn file_system(kind: u32) -> Finding {
    match FILE_SYSTEMS.iter().find(|(number, ..)| *number == kind) {
        Some((_, name, Level::Ok, _)) => Level::Ok.of("file-system", *name),
        Some((_, name, level, reason)) => {
            level.of("file-system", format!("{name}: {reason}")).remedy("put the data directory on ext4 or XFS")
        }
        None => Note.of("file-system", format!("unknown type {kind:#x}")),
    }
}

fn sync(time: Duration) -> Finding {
    let cause = format!("a write and fsync takes {:.1} ms", time.as_secs_f64() * 1000.0);
    match time < SYNC_SLOW {
        true => Level::Ok.of("sync", cause),
        false => Warning
            .of("sync", format!("{cause}, and every publish waits for one"))
            .remedy("use a disk that is faster, or less busy"),
    }
}

fn limits(machine: &Machine) -> Finding {
    let needed = preflight::file_bytes();
    match (machine.file_bytes_max.filter(|max| *max < needed), machine.open_files_max) {
        (Some(max), _) => Problem
            .of(
                "limits",
                format!("the file size limit is {}, but log files need {}", format_bytes(max), format_bytes(needed)),
            )
            .remedy("raise ulimit -f, or LimitFSIZE= of the systemd unit"),
        (None, Some(max)) if max < OPEN_FILES_LOW => {
            Warning.of("limits", format!("{max} files may be open, and each connection needs one")).remedy(
                "raise ulimit -Hn, LimitNOFILE= of the systemd unit, or --ulimit nofile= of the container to 65536",
            )
        }
        (None, Some(max)) => Level::Ok.of("limits", format!("{max} files may be open")),
        (None, None) => Level::Ok.of("limits", "any number of files may be open"),
    }
}

fn clock(machine: &Machine) -> Finding {
    let now = rfc3339(machine.now_ms);
    if machine.now_ms < EARLIEST_MS {
        return Warning
            .of("clock", format!("the clock reads {now}, which is before this binary was built"))
            .remedy(CLOCK_REMEDY);
    }
    if let Some(written_ms) = machine.written_ms.filter(|at| *at > machine.now_ms + AHEAD_MAX_MS) {
        let cause = format!(
            "the clock reads {now}, and the data directory was written at {}: the clock was set back",
            rfc3339(written_ms)
        );
        return Warning.of("clock", cause).remedy(CLOCK_REMEDY);
    }
    match machine.clock_source.as_deref() {
        Some(slow @ ("hpet" | "acpi_pm" | "jiffies")) => Warning
            .of("clock", format!("its source is {slow}, which is slow to read or coarse"))
            .remedy("see in the kernel's log why it does not use tsc or the hypervisor's clock"),
        _ => Level::Ok.of("clock", format!("the clock reads {now}")),
    }
}

fn ports(ports: &[Port]) -> Vec<Finding> {
    let refused = |Port { setting, address, bound }: &Port| {
        let error = bound.as_ref().err()?;
        let remedy = match error.kind() {
            ErrorKind::AddrInUse => format!(
                "if Meridian runs here, check it with `meridian doctor --running`; else stop what listens there (`ss -lntup`), or \
                 choose another with {setting}"
            ),
            ErrorKind::AddrNotAvailable => "name an address of this machine with --bind".to_owned(),
            _ => format!("choose a port above 1023 with {setting}"),
        };
        Some(Problem.of("ports", format!("{address} ({setting}) cannot be opened: {error}")).remedy(remedy))
    };
    let mut found: Vec<Finding> = ports.iter().filter_map(refused).collect();
    if found.is_empty() && !ports.is_empty() {
        let all: Vec<String> = ports.iter().map(|port| port.address.to_string()).collect();
        found.push(Level::Ok.of("ports", format!("free: {}", all.join(", "))));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::super::machine::Volume;
    use super::*;
    use server::preflight::Certificate;

    const NOW_MS: u64 = EARLIEST_MS + 1_000_000_000;

    fn ending_at(not_after_s: u64) -> net::tls::Validity {
        net::tls::Validity { not_before_s: 0, not_after_s }
    }

    fn healthy() -> Machine {
        Machine {
            data: "/d".into(),
            warnings: Vec::new(),
            ignored: Vec::new(),
            resources: String::new(),
            store: Ok(None),
            keys: Ok(()),
            directories: Ok(()),
            is_running: false,
            volume: Ok(Volume { free_bytes: 50 << 30, used_bytes: 96 << 30, kind: 0xef53 }),
            disks: Vec::new(),
            fsync: Ok(Duration::from_millis(1)),
            open_files_max: Some(65_536),
            file_bytes_max: None,
            now_ms: NOW_MS,
            written_ms: Some(NOW_MS - 1),
            clock_source: Some("tsc".to_owned()),
            ports: vec![Port { setting: "--http-port", address: ([127, 0, 0, 1], 80).into(), bound: Ok(()) }],
            certificates: vec![Certificate { name: "region", validity: Ok(ending_at(NOW_MS)), warnings: Vec::new() }],
        }
    }

    #[test]
    #[rustfmt::skip]
    fn each_fault_of_a_machine_is_the_one_finding_that_is_not_ok() {
        assert_eq!(Level::worst(&evaluate(&healthy())), Level::Ok);
        type Row = (fn(&mut Machine), Level, &'static str, &'static str);
        let rows: [Row; 23] = [
            (|m| m.store = Err("unknown driver".into()), Problem, "offload", "unknown driver"),
            (|m| m.store = Ok(Some(preflight::StoreReport { errors: vec!["cannot list".into()], ..Default::default() })), Problem, "offload", "cannot list"),
            (|m| m.keys = Err("no key".into()), Problem, "config", "no key"),
            (|m| m.warnings.push("plaintext".into()), Warning, "config", "plaintext"),
            (|m| m.is_running = true, Problem, "data-folder", "--admin-url"),
            (|m| m.fsync = Err(ErrorKind::PermissionDenied.into()), Problem, "data-folder", "/d cannot be written"),
            (|m| m.directories = Err("meta is empty".into()), Problem, "data-folder", "meta is empty"),
            (|m| m.volume.as_mut().unwrap().free_bytes = 150 << 20, Problem, "disk", "below 128.0 MiB"),
            (|m| m.volume.as_mut().unwrap().free_bytes = 4 << 30, Warning, "disk", "96.0 GiB of 100.0 GiB used, 4.0 GiB free"),
            (|m| m.volume.as_mut().unwrap().kind = 0x0102_1994, Warning, "file-system", "tmpfs"),
            (|m| m.volume.as_mut().unwrap().kind = 7, Note, "file-system", "0x7"),
            (|m| m.fsync = Ok(SYNC_SLOW), Warning, "sync", "20.0 ms"),
            (|m| m.open_files_max = Some(1024), Warning, "limits", "LimitNOFILE"),
            (|m| m.file_bytes_max = Some(1 << 20), Problem, "limits", "ulimit -f"),
            (|m| { m.now_ms = 0; m.written_ms = None; }, Warning, "clock", "1970"),
            (|m| m.written_ms = Some(NOW_MS + 3_600_000), Warning, "clock", "was set back"),
            (|m| m.clock_source = Some("hpet".into()), Warning, "clock", "hpet"),
            (|m| m.ports[0].bound = Err(ErrorKind::AddrInUse.into()), Problem, "ports", "another with --http-port"),
            (|m| m.ports[0].bound = Err(ErrorKind::AddrInUse.into()), Problem, "ports", "doctor --running"),
            (|m| m.ports[0].bound = Err(ErrorKind::AddrNotAvailable.into()), Problem, "ports", "--bind"),
            (|m| m.certificates[0].validity = Ok(ending_at(NOW_MS / 1000 - 1)), Problem, "certificate", "identity renew"),
            (|m| m.certificates[0].validity = Ok(ending_at(NOW_MS / 1000 + 90_000)), Warning, "certificate", "in 1 day"),
            (|m| m.certificates[0].validity = Err("no such file".into()), Problem, "certificate", "no such file"),
        ];
        for (inject, level, code, expected_text) in rows {
            let mut machine = healthy();
            inject(&mut machine);
            let failing: Vec<Finding> = evaluate(&machine).into_iter().filter(|found| found.level > Level::Ok).collect();
            assert_eq!(failing.iter().map(|found| (found.level, found.code)).collect::<Vec<_>>(), [(level, code)], "{expected_text}");
            assert!(failing[0].lines().join("\n").contains(expected_text), "{failing:?}");
        }
    }
}
