//! Detection of clients whose host is down or unreachable.
//!
//! The kernel sends keepalive probes (`sessions::enable_keepalive`) and retransmissions, but its timeout is long so that slow
//! readers are not disconnected. A slow reader's kernel still responds, so the count of unanswered probes in `/proc/net/tcp`
//! distinguishes the two.
//!
//! **Invariants**
//! - I1  a peer whose kernel responds is never considered dead, however slow its application is.
//! - I2  the table is read at most once per [`POLL_INTERVAL`], and only while there are long-lived sessions.

use crate::clock::Clock;
use base::Mono;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;

const POLL_INTERVAL: Duration = Duration::from_secs(15);
const TABLES: [&str; 2] = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];

/// Limit on unanswered keepalive probes, which are sent at a fixed interval.
const PROBES_MAX: u32 = 3;
/// Limit on retransmissions, which back off exponentially: about a minute in total.
const RETRANSMITS_MAX: u32 = 8;

/// A connection's local and peer addresses.
pub(super) type AddressPair = (SocketAddr, SocketAddr);

/// The result of the last table scan.
#[derive(Debug, Default)]
struct Snapshot {
    read_at: Option<Mono>,
    dead: BTreeSet<AddressPair>,
}

/// Shared by all sessions.
#[derive(Debug, Default)]
pub(super) struct DeadPeerDetector(Mutex<Snapshot>);

impl DeadPeerDetector {
    /// Waits until the peer is dead.
    pub(super) async fn wait(&self, clock: Clock, (local, peer): AddressPair) {
        let ends = (canonical(local), canonical(peer));
        loop {
            clock.sleep_until(Some(clock.now().mono + POLL_INTERVAL)).await;
            let mut snapshot = self.0.lock().await;
            let now = clock.now().mono;
            if snapshot.read_at.is_none_or(|at| at + POLL_INTERVAL <= now) {
                // Without the table, the kernel's own timeout applies.
                snapshot.dead = spawn_blocking(read_tables).await.unwrap_or_default();
                snapshot.read_at = Some(now); // I2
            }
            if snapshot.dead.contains(&ends) {
                return;
            }
        }
    }
}

fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

fn read_tables() -> BTreeSet<AddressPair> {
    let tables = TABLES.iter().filter_map(|path| File::open(path).ok());
    let lines = tables.flat_map(|file| BufReader::new(file).lines().map_while(Result::ok));
    lines.filter_map(|line| parse_dead_peer(&line)).collect()
}

/// The connection of a table line, if its peer is unresponsive.
fn parse_dead_peer(line: &str) -> Option<AddressPair> {
    let mut fields = line.split_ascii_whitespace().skip(1);
    let local = fields.next()?;
    let peer = fields.next()?;
    let _state = fields.next()?;
    let _queues = fields.next()?;
    let timer = fields.next()?;
    let retransmits = fields.next()?;
    let _user = fields.next()?;
    let probes = fields.next()?;
    let retransmits = u32::from_str_radix(retransmits, 16).ok()?;
    let probes: u32 = probes.parse().ok()?;
    let is_gone = match timer.split(':').next()? {
        "01" => retransmits >= RETRANSMITS_MAX,
        "02" => probes >= PROBES_MAX,
        // Zero-window probes: any response resets the count (I1).
        "04" => probes >= RETRANSMITS_MAX,
        _ => false,
    };
    if is_gone { Some((address(local)?, address(peer)?)) } else { None }
}

/// Parses an address in the table's format: native-endian 32-bit words in hexadecimal.
fn address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let port = u16::from_str_radix(port, 16).ok()?;
    let word = |at: usize| Some(u32::from_str_radix(ip.get(at * 8..at * 8 + 8)?, 16).ok()?.to_ne_bytes());
    let ip: IpAddr = match ip.len() {
        8 => Ipv4Addr::from(word(0)?).into(),
        32 => {
            let words = [word(0)?, word(1)?, word(2)?, word(3)?];
            let bytes: [u8; 16] = words.concat().try_into().ok()?;
            Ipv6Addr::from(bytes).to_canonical()
        }
        _ => return None,
    };
    Some(SocketAddr::new(ip, port))
}

#[cfg(test)]
#[cfg(target_endian = "little")]
mod tests {
    use super::*;

    fn line(timer: &str, retransmits: u32, probes: u32) -> String {
        format!(
            "  12: 0100007F:1F90 0200000A:C350 01 00000000:00000000 {timer}:000003E8 {retransmits:08X}  0  {probes} 99 2 0"
        )
    }

    #[test]
    fn only_an_unresponsive_peer_is_dead() {
        let ends: AddressPair = ("127.0.0.1:8080".parse().unwrap(), "10.0.0.2:50000".parse().unwrap());
        for (timer, retransmits, probes) in [("02", 0, 3), ("01", 8, 0), ("04", 0, 8)] {
            assert_eq!(parse_dead_peer(&line(timer, retransmits, probes)), Some(ends), "{timer}");
        }
        for (timer, retransmits, probes) in [("00", 9, 9), ("02", 9, 2), ("01", 7, 9), ("04", 9, 7)] {
            assert_eq!(parse_dead_peer(&line(timer, retransmits, probes)), None, "DeadPeerDetector I1: {timer}");
        }
        assert_eq!(
            parse_dead_peer("  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt"),
            None
        );
    }

    #[test]
    fn addresses_are_read_in_both_families() {
        let found = |text| address(text).map(|found| found.to_string());
        assert_eq!(found("0000000000000000FFFF00000100007F:0050").as_deref(), Some("127.0.0.1:80"));
        assert_eq!(found("B80D0120000000000000000001000000:0051").as_deref(), Some("[2001:db8::1]:81"));
        assert_eq!(found("0100007F"), None);
    }

    #[tokio::test]
    async fn the_systems_table_is_understood() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let table = BufReader::new(File::open(TABLES[0]).unwrap()).lines();
        let mut local = table.filter_map(|line| address(line.unwrap().split_ascii_whitespace().nth(1)?));
        assert!(local.any(|address| address == SocketAddr::new(Ipv4Addr::LOCALHOST.into(), port)));
    }
}
