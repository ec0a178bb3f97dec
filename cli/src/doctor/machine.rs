//! Inspection of the local machine. Leaves nothing behind: it creates no directory and removes its one file.

use client::clock;
use rustix::process::{Resource, getrlimit};
use server::preflight::{Certificate, Port, StoreReport};
use server::{ServerConfig, preflight};
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};
use std::{fs, io};

/// Number of fsyncs to time, and the limit on their total duration.
const FSYNC_SAMPLES: usize = 5;
const FSYNC_TIME_MAX: Duration = Duration::from_millis(60);

/// The input of the checks in `start`.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) data: PathBuf,
    /// Settings that are allowed but probably unintended.
    pub(super) warnings: Vec<String>,
    /// Ignored keys of Pulsar's `broker.conf`.
    pub(super) ignored: Vec<String>,
    /// The effective thread counts and memory budgets.
    pub(super) resources: String,
    pub(super) keys: Result<(), String>,
    pub(super) directories: Result<(), String>,
    pub(super) is_running: bool,
    pub(super) volume: io::Result<Volume>,
    /// The directories in `[storage]`; an error if one cannot be written.
    pub(super) disks: Vec<(PathBuf, io::Result<Volume>)>,
    /// Median fsync latency.
    pub(super) fsync: io::Result<Duration>,
    /// `None`: no limit.
    pub(super) open_files_max: Option<u64>,
    pub(super) file_bytes_max: Option<u64>,
    pub(super) now_ms: u64,
    /// When the data directory was last written.
    pub(super) written_ms: Option<u64>,
    pub(super) clock_source: Option<String>,
    pub(super) ports: Vec<Port>,
    pub(super) certificates: Vec<Certificate>,
    /// `None`: tiered storage is not configured.
    pub(super) store: Result<Option<StoreReport>, String>,
}

/// The volume that holds, or will hold, the data directory.
#[derive(Clone, Copy, Debug)]
pub(super) struct Volume {
    pub(super) free_bytes: u64,
    pub(super) used_bytes: u64,
    /// The file system type, as in statfs(2).
    pub(super) kind: u32,
}

pub(super) fn inspect(config: &ServerConfig, ignored: Vec<String>, now_ms: u64) -> Machine {
    let data = std::path::absolute(&config.data).unwrap_or_else(|_| config.data.clone());
    let nearest = data.ancestors().find(|dir| dir.exists()).unwrap_or(&data);
    let is_running = preflight::is_running(config);
    let source = fs::read_to_string("/sys/devices/system/clocksource/clocksource0/current_clocksource");
    let mut warnings = config.warnings();
    Machine {
        store: preflight::check_store(config, &mut warnings),
        warnings,
        ignored,
        resources: config.resources().to_string(),
        keys: preflight::check_keys(config),
        directories: preflight::check_data_dir(config),
        is_running,
        volume: volume(nearest),
        disks: config.storage.log_dirs.iter().chain(&config.storage.metadata_dir).map(|dir| disk(dir)).collect(),
        fsync: time_fsyncs(nearest),
        // The server raises its limit to this.
        open_files_max: getrlimit(Resource::Nofile).maximum,
        file_bytes_max: getrlimit(Resource::Fsize).current,
        now_ms,
        written_ms: written_ms(&config.metadata_dir()).filter(|_| !is_running),
        clock_source: source.ok().map(|source| source.trim().to_owned()),
        ports: if is_running { Vec::new() } else { preflight::ports(config) },
        certificates: preflight::certificates(config),
        data,
    }
}

fn disk(dir: &Path) -> (PathBuf, io::Result<Volume>) {
    let nearest = dir.ancestors().find(|dir| dir.exists()).unwrap_or_else(|| Path::new("."));
    (dir.to_owned(), time_fsyncs(nearest).and_then(|_| volume(nearest)))
}

fn volume(dir: &Path) -> io::Result<Volume> {
    let space = rustix::fs::statvfs(dir)?;
    let kind = rustix::fs::statfs(dir)?.f_type;
    let bytes = |blocks: u64| blocks.saturating_mul(space.f_frsize);
    // `f_type` is word-sized, but its values have 32 bits.
    Ok(Volume {
        free_bytes: bytes(space.f_bavail),
        used_bytes: bytes(space.f_blocks.saturating_sub(space.f_bfree)),
        kind: kind as u32,
    })
}

/// Overwrites allocated space, as the log does.
fn time_fsyncs(dir: &Path) -> io::Result<Duration> {
    const BLOCK: [u8; 4096] = [1; 4096];
    // A write beyond that limit would kill the process (SIGXFSZ).
    if getrlimit(Resource::Fsize).current.is_some_and(|limit| limit < BLOCK.len() as u64) {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    let path = dir.join(format!(".meridian-doctor-{}", std::process::id()));
    let file = File::create_new(&path)?;
    fs::remove_file(&path)?;
    let sync = || {
        let began = clock::now();
        file.write_all_at(&BLOCK, 0).and_then(|()| file.sync_data()).map(|()| clock::now() - began)
    };
    sync()?;
    let mut times = Vec::new();
    while times.len() < FSYNC_SAMPLES && times.iter().sum::<Duration>() < FSYNC_TIME_MAX {
        times.push(sync()?);
    }
    times.sort_unstable();
    Ok(times[times.len() / 2])
}

fn written_ms(dir: &Path) -> Option<u64> {
    let times = fs::read_dir(dir).ok()?.filter_map(|file| file.ok()?.metadata().ok()?.modified().ok());
    u64::try_from(times.max()?.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()
}
