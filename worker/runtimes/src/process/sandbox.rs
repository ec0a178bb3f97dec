//! `meridian-worker sandbox POLICY PROGRAM ARGS…`: restricts its own process, and then executes the program.
//!
//! It needs no privileges and no namespaces, so it also works in a container.

mod syscalls;

use landlock::{
    ABI, Access, AccessFs, AccessNet, CompatLevel, Compatible, NetPort, Ruleset, RulesetAttr, RulesetCreatedAttr,
    RulesetStatus, Scope, path_beneath_rules,
};
use rustix::process::{self, Pid, Resource, Rlimit, Signal};
use rustix::thread::{self, CapabilitySet, CapabilitySets};
use serde::{Deserialize, Serialize};
use std::convert::Infallible;
use std::error::Error;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

/// Not all of /usr or /etc, where an operator may keep data and keys.
const SYSTEM_PATHS: &str = "/lib /lib64 /usr/lib /usr/lib64 /usr/local/lib /usr/local/lib64 /usr/share \
    /etc/ld.so.cache /etc/localtime /etc/timezone /etc/os-release /etc/mime.types \
    /etc/hosts /etc/host.conf /etc/resolv.conf /etc/nsswitch.conf /etc/gai.conf /etc/services /etc/protocols \
    /etc/ssl/certs /etc/ssl/cert.pem /etc/ssl/openssl.cnf /etc/pki/ca-trust /etc/crypto-policies \
    /dev/random /dev/urandom /dev/zero /proc/self /proc/cpuinfo /proc/meminfo /sys/devices/system/cpu";
const OPEN_FILES_MAX: u64 = 1024;
/// Thread stacks and the like count for `RLIMIT_DATA` although they are not resident.
const RESERVED_BYTES: u64 = 1 << 30;

#[derive(Serialize, Deserialize)]
pub(crate) struct Policy {
    pub worker_pid: u32,
    pub readable: Vec<PathBuf>,
    pub writable: Vec<PathBuf>,
    /// `None` allows all outgoing TCP and UDP.
    pub tcp_ports: Option<Vec<u16>>,
    pub memory_bytes: u64,
    pub file_bytes: u64,
}

/// Takes the arguments after `sandbox`, and returns only after an error. The process must have one thread.
pub fn sandbox_main(args: Vec<OsString>) -> ExitCode {
    let Err(error) = execute(&args);
    eprintln!("cannot start the sandbox: {error}");
    ExitCode::FAILURE
}

pub(crate) fn check_kernel() -> Result<(), String> {
    let ruleset = Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    ruleset.handle_access(AccessFs::from_all(ABI::V1)).and_then(Ruleset::create).map(drop).map_err(|_| {
        "--process-functions needs Landlock; use Linux 5.13 or later with `landlock` in the boot parameter `lsm`, \
         and allow its system calls in the container or the systemd unit"
            .to_owned()
    })
}

fn execute(args: &[OsString]) -> Result<Infallible, Box<dyn Error>> {
    let [policy, program, args @ ..] = args else { return Err("only the worker itself runs this command".into()) };
    let policy: Policy = serde_json::from_slice(policy.as_encoded_bytes())?;
    // Detaches from the operator's terminal.
    process::setsid()?;
    // If the machine runs out of memory, the kernel kills functions before the server. Kubernetes kills the whole
    // container instead, which `crate::memory` prevents.
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    limit_resources(&policy)?;
    restrict_access(&policy)?;
    // Landlock has set `no_new_privs`, so not even root regains capabilities.
    if !thread::capabilities(None)?.permitted.is_empty() {
        let none = CapabilitySet::empty();
        thread::set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })?;
    }
    process::set_parent_process_death_signal(Some(Signal::KILL))?;
    if Pid::as_raw(process::getppid()).cast_unsigned() != policy.worker_pid {
        return Err("the worker has exited".into());
    }
    syscalls::restrict(policy.tcp_ports.as_deref())?;
    Err(format!("{}: {}", program.display(), Command::new(program).args(args).exec()).into())
}

fn limit_resources(policy: &Policy) -> rustix::io::Result<()> {
    let limits = [
        (Resource::Core, 0),
        (Resource::Nofile, OPEN_FILES_MAX),
        (Resource::Fsize, policy.file_bytes),
        // Bounds the growth between two of the monitor's samples.
        (Resource::Data, policy.memory_bytes.saturating_add(RESERVED_BYTES)),
    ];
    limits.into_iter().try_for_each(|(resource, limit)| {
        let limit = Some(limit.min(process::getrlimit(resource).maximum.unwrap_or(u64::MAX)));
        process::setrlimit(resource, Rlimit { current: limit, maximum: limit })
    })
}

fn restrict_access(policy: &Policy) -> Result<(), Box<dyn Error>> {
    let read = AccessFs::from_read(ABI::V6);
    let all = AccessFs::from_all(ABI::V6);
    let mut ruleset = Ruleset::default().handle_access(all)?.scope(Scope::from_all(ABI::V6))?;
    let ports = policy.tcp_ports.as_deref().unwrap_or_default();
    // With an empty list, seccomp refuses all sockets, on any kernel.
    if !ports.is_empty() {
        ruleset = ruleset
            .set_compatibility(CompatLevel::HardRequirement)
            .handle_access(AccessNet::from_all(ABI::V4))
            .map_err(|_| "network access for Python needs Linux 6.7 or later; remove the grant, or upgrade the kernel")?
            .set_compatibility(CompatLevel::BestEffort);
    }
    let mut ruleset = ruleset
        .create()?
        .add_rules(path_beneath_rules(SYSTEM_PATHS.split_whitespace(), read))?
        .add_rules(path_beneath_rules(&policy.readable, read))?
        .add_rules(path_beneath_rules(["/dev/null"], all))?
        .add_rules(path_beneath_rules(&policy.writable, all))?;
    for port in ports {
        ruleset = ruleset.add_rule(NetPort::new(*port, AccessNet::ConnectTcp))?;
    }
    if ruleset.restrict_self()?.ruleset == RulesetStatus::NotEnforced {
        return Err("the kernel does not enforce Landlock".into());
    }
    Ok(())
}
