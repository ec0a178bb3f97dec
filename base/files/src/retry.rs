//! Retries on file descriptor exhaustion.

use crate::error::{explain, is_out_of_files};
use std::io;
use std::time::Duration;

/// Maximum number of retries.
const TRIES_MAX: u32 = 100;
/// Pause before each retry except the first.
const PAUSE: Duration = Duration::from_millis(100);

/// Calls `open`, retrying for several seconds while the process or the system is out of descriptors. Blocks.
///
/// # Errors
/// Those of `open`; descriptor exhaustion only after the retries.
#[expect(clippy::disallowed_methods, reason = "there is no notification when a descriptor is freed")]
pub fn retry_open<T>(mut open: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    for tried in 0..TRIES_MAX {
        match open() {
            Err(error) if is_out_of_files(&error) => {
                if tried == 1 {
                    tracing::warn!("storage waits for a descriptor: {}", explain(&error));
                }
                std::thread::sleep(if tried == 0 { Duration::ZERO } else { PAUSE });
            }
            done => return done,
        }
    }
    open()
}

#[cfg(test)]
mod tests {
    use super::retry_open;
    use rustix::io::Errno;
    use std::io;

    #[test]
    fn only_descriptor_exhaustion_is_retried() {
        let mut results = [Errno::MFILE, Errno::NFILE, Errno::IO].into_iter();
        let opened: io::Result<()> = retry_open(|| Err(results.next().unwrap().into()));
        assert_eq!(opened.unwrap_err().raw_os_error(), Some(Errno::IO.raw_os_error()));
        let mut results = [Err(Errno::MFILE.into()), Ok(7)].into_iter();
        assert_eq!(retry_open(|| results.next().unwrap()).unwrap(), 7);
    }
}
