//! Service manager notifications (`sd_notify`) for systemd's `Type=notify`.
//!
//! Sends one datagram per change to the socket in `NOTIFY_SOCKET`: a path, or `@` and an abstract name. Without the variable
//! nothing is sent. A failure is logged as a warning and delays the server by at most [`SEND_TIMEOUT`].

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

const SEND_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum status length: systemd drops datagrams above 4096 bytes.
const STATUS_CHARS_MAX: usize = 1000;

/// Reports that the server is ready.
pub fn ready(status: &str) {
    notify(&message("READY=1\n", status));
}

/// Reports that a graceful shutdown has begun.
pub fn stopping() {
    notify(&message("STOPPING=1\n", "closing topics"));
}

/// Reports that a shutdown waits for the region, and asks for a further minute before the process is killed.
pub(crate) fn delaying_stop() {
    notify(&message("EXTEND_TIMEOUT_USEC=60000000\n", "waiting until the region can do without this node"));
}

/// Reports what startup is waiting for, for `systemctl status`.
pub(crate) fn waiting(status: &str) {
    notify(&message("", status));
}

/// A status may quote other nodes, so it is kept to one line and cannot inject other directives.
fn message(state: &str, status: &str) -> String {
    let line = status.chars().take(STATUS_CHARS_MAX).map(|c| if c.is_control() { ' ' } else { c });
    format!("{state}STATUS={}\n", line.collect::<String>())
}

fn notify(message: &str) {
    let Some(name) = std::env::var_os("NOTIFY_SOCKET").filter(|name| !name.is_empty()) else { return };
    if let Err(error) = send(&name, message) {
        let name = name.display();
        tracing::warn!("cannot notify the service manager (NOTIFY_SOCKET={name}): {error}");
    }
}

fn send(name: &OsStr, message: &str) -> io::Result<()> {
    let address = match name.as_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(name)?,
    };
    let socket = UnixDatagram::unbound()?;
    socket.set_write_timeout(Some(SEND_TIMEOUT))?;
    socket.send_to_addr(message.as_bytes(), &address).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_is_one_line_that_fits_a_datagram() {
        assert_eq!(message("", "b:1 says\nREADY=1"), "STATUS=b:1 says READY=1\n");
        assert!(message("STOPPING=1\n", &"\u{1f980}".repeat(5000)).len() <= 4096);
    }
}
