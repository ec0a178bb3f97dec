//! Tells a service manager how the server stands, as systemd's `Type=notify` wants it.
//!
//! **What**  One datagram for each change, to the socket that `NOTIFY_SOCKET` names: a path, or `@` and an abstract name. Without the
//! variable nothing is sent. A manager that cannot be told is a warning, and holds the server up for [`SEND_TIMEOUT`] at most.

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

const SEND_TIMEOUT: Duration = Duration::from_secs(1);
/// Of a status: systemd drops a datagram of more than 4096 bytes.
const STATUS_CHARS_MAX: usize = 1000;

/// The server answers.
pub fn ready(status: &str) {
    notify(&message("READY=1\n", status));
}

/// The server has begun to stop in order.
pub fn stopping() {
    notify(&message("STOPPING=1\n", "closing topics"));
}

/// What a start waits for, for `systemctl status`.
pub(crate) fn waiting(status: &str) {
    notify(&message("", status));
}

/// A status may quote other nodes: it stays one line, so that it says nothing else to the manager.
fn message(state: &str, status: &str) -> String {
    let line = status.chars().take(STATUS_CHARS_MAX).map(|c| if c.is_control() { ' ' } else { c });
    format!("{state}STATUS={}\n", line.collect::<String>())
}

fn notify(message: &str) {
    let Some(name) = std::env::var_os("NOTIFY_SOCKET").filter(|name| !name.is_empty()) else { return };
    if let Err(error) = send(&name, message) {
        let name = name.display();
        tracing::warn!("the service manager cannot be told how the server stands (NOTIFY_SOCKET={name}): {error}");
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
