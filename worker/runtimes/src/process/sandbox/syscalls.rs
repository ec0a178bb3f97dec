//! Seccomp filters for what Landlock does not cover, or covers only in recent kernels.

use libc::{c_int, c_long};
use seccompiler::SeccompCmpOp::{self, Eq, MaskedEq, Ne};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompFilter, SeccompRule,
    sock_filter,
};
use std::collections::BTreeMap;
use std::error::Error;

#[rustfmt::skip]
const REFUSED: &[c_long] = &[
    // The monitor measures one process.
    #[cfg(target_arch = "x86_64")] libc::SYS_fork,
    #[cfg(target_arch = "x86_64")] libc::SYS_vfork,
    // Other processes of the same user.
    libc::SYS_ptrace, libc::SYS_tkill, libc::SYS_pidfd_open, libc::SYS_pidfd_send_signal, libc::SYS_setpriority,
    libc::SYS_ioprio_set, libc::SYS_keyctl, libc::SYS_add_key, libc::SYS_request_key,
    // Memory that is shared with them, or outside the resident set.
    libc::SYS_memfd_create, libc::SYS_shmget, libc::SYS_shmat, libc::SYS_shmctl, libc::SYS_msgget, libc::SYS_msgsnd,
    libc::SYS_msgrcv, libc::SYS_msgctl, libc::SYS_semget, libc::SYS_semop, libc::SYS_semtimedop, libc::SYS_semctl,
    libc::SYS_mq_open, libc::SYS_mq_unlink,
    // Files outside the sandbox.
    #[cfg(target_arch = "x86_64")] libc::SYS_chown,
    #[cfg(target_arch = "x86_64")] libc::SYS_lchown,
    libc::SYS_fchown, libc::SYS_fchownat, libc::SYS_truncate, libc::SYS_setxattr, libc::SYS_lsetxattr, libc::SYS_fsetxattr,
    libc::SYS_removexattr, libc::SYS_lremovexattr, libc::SYS_fremovexattr, libc::SYS_inotify_add_watch, libc::SYS_fanotify_init,
    // Ways around these filters and the disk limit, and interfaces that no function needs.
    libc::SYS_io_uring_setup, libc::SYS_unshare, libc::SYS_setns, libc::SYS_fallocate, libc::SYS_bpf,
    libc::SYS_perf_event_open, libc::SYS_userfaultfd, libc::SYS_syslog, libc::SYS_listen,
];

/// Landlock cannot confine these to a directory. They succeed without effect, because library code that copies a file calls them.
#[rustfmt::skip]
const IGNORED: &[c_long] = &[
    #[cfg(target_arch = "x86_64")] libc::SYS_chmod,
    #[cfg(target_arch = "x86_64")] libc::SYS_utime,
    #[cfg(target_arch = "x86_64")] libc::SYS_utimes,
    #[cfg(target_arch = "x86_64")] libc::SYS_futimesat,
    libc::SYS_fchmod, libc::SYS_fchmodat, libc::SYS_utimensat,
];

/// `fchmodat2`, on all architectures.
const FIRST_UNKNOWN_SYSCALL: u32 = 452;
const SOCKET_TYPE_MASK: u64 = 0xf;
const F_SETOWN_EX: c_int = 15;
const FIOSETOWN: c_int = 0x8901;
const SIOCSPGRP: c_int = 0x8902;

struct Rules(BTreeMap<i64, Vec<SeccompRule>>);

impl Rules {
    fn always(syscalls: &[c_long]) -> Self {
        Self(syscalls.iter().map(|syscall| (*syscall, Vec::new())).collect())
    }

    /// Also matches a call whose arguments, given by index, meet all conditions.
    fn add(&mut self, syscall: c_long, conditions: &[(u8, SeccompCmpOp, c_int)]) -> Result<(), BackendError> {
        let conditions = conditions.iter().cloned().map(|(index, operator, value)| {
            SeccompCondition::new(index, SeccompCmpArgLen::Dword, operator, value.cast_unsigned().into())
        });
        self.0.entry(syscall).or_default().push(SeccompRule::new(conditions.collect::<Result<_, _>>()?)?);
        Ok(())
    }

    fn apply(self, errno: c_int) -> Result<(), Box<dyn Error>> {
        let action = SeccompAction::Errno(errno.cast_unsigned());
        let filter = SeccompFilter::new(self.0, SeccompAction::Allow, action, std::env::consts::ARCH.try_into()?)?;
        Ok(seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?)
    }
}

pub(super) fn restrict(tcp_ports: Option<&[u16]>) -> Result<(), Box<dyn Error>> {
    let mut refused = Rules::always(REFUSED);
    refuse_other_processes(&mut refused)?;
    refuse_sockets(&mut refused, tcp_ports)?;
    // Before Linux 6.2, Landlock allows this for every readable file.
    for (syscall, flags) in [
        (libc::SYS_openat, 2),
        #[cfg(target_arch = "x86_64")]
        (libc::SYS_open, 1),
    ] {
        for mode in [libc::O_RDONLY, libc::O_WRONLY | libc::O_RDWR] {
            let mask = libc::O_TRUNC | libc::O_WRONLY | libc::O_RDWR;
            refused.add(syscall, &[(flags, MaskedEq(mask as u64), libc::O_TRUNC | mode)])?;
        }
    }
    refused.apply(libc::EPERM)?;
    Rules::always(IGNORED).apply(0)?;
    // A filter cannot read the flags of these two. Libraries fall back to the older calls.
    Rules::always(&[libc::SYS_clone3, libc::SYS_openat2]).apply(libc::ENOSYS)?;
    Ok(hide_unknown_syscalls()?)
}

fn refuse_other_processes(refused: &mut Rules) -> Result<(), BackendError> {
    let pid = std::process::id().cast_signed();
    refused.add(libc::SYS_clone, &[(0, MaskedEq(libc::CLONE_THREAD as u64), 0)])?;
    refused.add(libc::SYS_prctl, &[(0, Eq, libc::PR_SET_PDEATHSIG)])?;
    for syscall in [
        libc::SYS_kill,
        libc::SYS_tgkill,
        libc::SYS_rt_sigqueueinfo,
        libc::SYS_rt_tgsigqueueinfo,
        libc::SYS_prlimit64,
        libc::SYS_sched_setaffinity,
        libc::SYS_sched_setattr,
        libc::SYS_sched_setparam,
        libc::SYS_sched_setscheduler,
    ] {
        refused.add(syscall, &[(0, Ne, 0), (0, Ne, pid)])?;
    }
    // These choose the receiver of SIGIO.
    refused.add(libc::SYS_fcntl, &[(1, Eq, libc::F_SETOWN)])?;
    refused.add(libc::SYS_fcntl, &[(1, Eq, F_SETOWN_EX)])?;
    refused.add(libc::SYS_ioctl, &[(1, Eq, FIOSETOWN)])?;
    refused.add(libc::SYS_ioctl, &[(1, Eq, SIOCSPGRP)])
}

fn refuse_sockets(refused: &mut Rules, tcp_ports: Option<&[u16]>) -> Result<(), BackendError> {
    refused.add(libc::SYS_socket, &[(0, Ne, libc::AF_INET), (0, Ne, libc::AF_INET6)])?;
    let other_than_stream = (0..=libc::SOCK_SEQPACKET + 1).filter(|kind| *kind != libc::SOCK_STREAM);
    for condition in other_than_stream.map(|kind| [(1, MaskedEq(SOCKET_TYPE_MASK), kind)]) {
        // A pair of datagram sockets could send to any Unix socket.
        refused.add(libc::SYS_socketpair, &condition)?;
        if tcp_ports.is_some() {
            refused.add(libc::SYS_socket, &condition)?;
        }
    }
    let Some(ports) = tcp_ports else { return Ok(()) };
    // Landlock checks neither other stream protocols nor TCP Fast Open.
    refused.add(libc::SYS_socket, &[(2, Ne, 0), (2, Ne, libc::IPPROTO_TCP)])?;
    for (syscall, flags) in [(libc::SYS_sendto, 3), (libc::SYS_sendmsg, 2), (libc::SYS_sendmmsg, 3)] {
        refused.add(syscall, &[(flags, MaskedEq(libc::MSG_FASTOPEN as u64), libc::MSG_FASTOPEN)])?;
    }
    if ports.is_empty() {
        refused.0.insert(libc::SYS_socket, Vec::new());
    }
    Ok(())
}

/// Covers the x32 ABI, and calls that are newer than the lists above. `SeccompFilter` cannot express a range.
fn hide_unknown_syscalls() -> seccompiler::Result<()> {
    let instruction = |code: u32, k, jf| sock_filter { code: code as u16, jt: 0, jf, k };
    seccompiler::apply_filter(&[
        instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 0),
        instruction(libc::BPF_JMP | libc::BPF_JGE | libc::BPF_K, FIRST_UNKNOWN_SYSCALL, 1),
        instruction(libc::BPF_RET, libc::SECCOMP_RET_ERRNO | libc::ENOSYS.cast_unsigned(), 0),
        instruction(libc::BPF_RET, libc::SECCOMP_RET_ALLOW, 0),
    ])
}
