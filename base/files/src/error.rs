//! Classification of I/O errors that are resource limits rather than disk failures.

use rustix::io::Errno;
use std::io;

/// Whether there is no space: the volume is full, the user's quota is exhausted, or the process's file size limit is reached.
/// Previously written data is unaffected.
pub fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge)
}

/// Whether the process or the system is out of file descriptors. The failed call had no effect.
pub fn is_out_of_files(error: &io::Error) -> bool {
    [Errno::MFILE, Errno::NFILE].iter().any(|limit| error.raw_os_error() == Some(limit.raw_os_error()))
}

/// The error message, extended with the limit and its remedy where the system's message names neither.
pub fn explain(error: &io::Error) -> String {
    let remedy = match error.raw_os_error().map(Errno::from_raw_os_error) {
        Some(Errno::MFILE) => {
            "this process has as many files open as it may: raise ulimit -n, or LimitNOFILE= of its unit"
        }
        Some(Errno::NFILE) => "the whole system has as many files open as it may: raise the sysctl fs.file-max",
        Some(Errno::DQUOT) => {
            "the disk quota of the user that runs this process is used up: raise it, or delete something"
        }
        Some(Errno::FBIG) => "this process may not make files as large: raise ulimit -f, or LimitFSIZE= of its unit",
        _ => return error.to_string(),
    };
    format!("{error}; {remedy}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(errno: Errno) -> io::Error {
        errno.into()
    }

    #[test]
    fn a_full_volume_a_users_quota_and_a_limit_of_sizes_are_full() {
        for errno in [Errno::NOSPC, Errno::DQUOT, Errno::FBIG] {
            assert!(is_full(&of(errno)) && !is_out_of_files(&of(errno)), "{errno}");
        }
        assert!(is_full(&io::ErrorKind::StorageFull.into()), "without an errno");
    }

    #[test]
    fn a_failed_disk_is_neither_full_nor_short_of_files() {
        for errno in [Errno::IO, Errno::ROFS, Errno::NOENT, Errno::ACCESS] {
            assert!(!is_full(&of(errno)) && !is_out_of_files(&of(errno)), "{errno}");
        }
    }

    #[test]
    fn each_limit_is_named_with_its_remedy() {
        for (errno, remedy) in [
            (Errno::MFILE, "ulimit -n"),
            (Errno::NFILE, "fs.file-max"),
            (Errno::DQUOT, "quota of the user"),
            (Errno::FBIG, "ulimit -f"),
        ] {
            assert!(explain(&of(errno)).contains(remedy), "{}", explain(&of(errno)));
        }
        assert_eq!(explain(&of(Errno::IO)), of(Errno::IO).to_string());
    }
}
