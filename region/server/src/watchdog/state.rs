//! What the system says of the watched process: whether a signal has stopped it.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;

/// The status line of a process's first thread, kept open: it never becomes that of another process.
#[derive(Debug)]
pub(super) struct State(File);

impl State {
    /// `None` without a `/proc` that numbers processes as this one does.
    pub(super) fn open(process: i32) -> Option<Self> {
        let own = std::fs::read_link("/proc/self").ok()?;
        if own != Path::new(&std::process::id().to_string()) {
            return None;
        }
        File::open(format!("/proc/{process}/task/{process}/stat")).ok().map(Self)
    }

    pub(super) fn is_stopped(&self) -> bool {
        let mut line = [0; 64];
        self.0.read_at(&mut line, 0).is_ok() && says_stopped(&line)
    }
}

/// The state follows the name, which may hold brackets itself. `t` is no stop: a tracer holds a process so at each system call.
fn says_stopped(line: &[u8]) -> bool {
    line.rsplit(|byte| *byte == b')').next().is_some_and(|rest| rest.starts_with(b" T"))
}

#[cfg(test)]
mod tests {
    use super::says_stopped;

    #[test]
    fn only_a_stop_by_a_signal_counts() {
        assert!(says_stopped(b"71 (meridian) T 1 71"));
        for line in ["71 (meridian) t 1", "71 (meridian) D 1", "71 (meridian) R 1", "71 (a) T b) S 1", ""] {
            assert!(!says_stopped(line.as_bytes()), "{line}");
        }
    }
}
