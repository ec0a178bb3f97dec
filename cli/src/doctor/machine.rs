//! What this machine is like, as far as a server cares. It leaves nothing behind: no folder is made, and its one file is removed.

use crate::clock;
use rustix::process::{Resource, getrlimit};
use server::ServerConfig;
use server::preflight::{self, Certificate, Port};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

/// Syncs that are timed, unless they take this long together.
const FSYNC_SAMPLES: usize = 5;
const FSYNC_TIME_MAX: Duration = Duration::from_millis(60);

/// Everything that `start` judges.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) data: PathBuf,
    /// Settings that are permitted and probably not meant.
    pub(super) warnings: Vec<String>,
    /// Keys of Pulsar's file that mean nothing here.
    pub(super) ignored: Vec<String>,
    pub(super) keys: Result<(), String>,
    pub(super) directories: Result<(), String>,
    pub(super) is_running: bool,
    pub(super) volume: io::Result<Volume>,
    /// The median of some.
    pub(super) fsync: io::Result<Duration>,
    /// `None`: no limit.
    pub(super) open_files_max: Option<u64>,
    pub(super) file_bytes_max: Option<u64>,
    pub(super) now_ms: u64,
    /// When the data folder was written last.
    pub(super) written_ms: Option<u64>,
    pub(super) clock_source: Option<String>,
    pub(super) ports: Vec<Port>,
    pub(super) certificates: Vec<Certificate>,
}

/// Where the data folder is, or will be.
#[derive(Clone, Copy, Debug)]
pub(super) struct Volume {
    pub(super) free_bytes: u64,
    pub(super) bytes: u64,
    /// The number of its file system, as statfs(2) lists them.
    pub(super) kind: u32,
}

pub(super) fn inspect(config: &ServerConfig, ignored: Vec<String>, now_ms: u64) -> Machine {
    let data = std::path::absolute(&config.data).unwrap_or_else(|_| config.data.clone());
    let nearest = data.ancestors().find(|dir| dir.exists()).unwrap_or(&data);
    let is_running = preflight::is_running(config);
    let source = fs::read_to_string("/sys/devices/system/clocksource/clocksource0/current_clocksource");
    Machine {
        warnings: config.warnings(),
        ignored,
        keys: preflight::check_keys(config),
        directories: preflight::check_data_dir(config),
        is_running,
        volume: volume(nearest),
        fsync: time_fsyncs(nearest),
        // The server raises its limit to this.
        open_files_max: getrlimit(Resource::Nofile).maximum,
        file_bytes_max: getrlimit(Resource::Fsize).current,
        now_ms,
        written_ms: written_ms(&data.join("meta")).filter(|_| !is_running),
        clock_source: source.ok().map(|source| source.trim().to_owned()),
        ports: if is_running { Vec::new() } else { preflight::ports(config) },
        certificates: preflight::certificates(config),
        data,
    }
}

fn volume(dir: &Path) -> io::Result<Volume> {
    let (space, kind) = (rustix::fs::statvfs(dir)?, rustix::fs::statfs(dir)?.f_type);
    let bytes = |blocks: u64| blocks.saturating_mul(space.f_frsize);
    // The type is as wide as the machine's words; the numbers have 32 bits.
    Ok(Volume { free_bytes: bytes(space.f_bavail), bytes: bytes(space.f_blocks), kind: kind as u32 })
}

/// As the log writes: into room that the file has already.
fn time_fsyncs(dir: &Path) -> io::Result<Duration> {
    const BLOCK: [u8; 4096] = [1; 4096];
    // Beyond that limit a write ends the process.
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
