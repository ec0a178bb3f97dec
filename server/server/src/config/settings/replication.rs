//! `[replication]`: the links to other regions.

use super::value::{count, flag};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// For traffic that this region sends. `bbr` follows the measured bandwidth even with packet loss; `cubic` backs
    /// off at every loss ([ADR 0018](docs/adr/0018-congestion-control-between-regions.md)).
    "replication" "congestion_control" "" {
        String,
        |s, v| v.parse().map(|congestion| s.config.replication.congestion = congestion),
        |s| format!("{:?}", s.config.replication.congestion).to_lowercase()
    }
    /// Compress entries in transit with LZ4 if the producer did not compress them and it saves space. They are stored
    /// unchanged.
    "replication" "compression" "" (flag config.replication.compression)
    /// Nodes that carry this region's traffic to other regions, 1 to 8. The smallest value among the live nodes applies.
    "replication" "gateways" "" (gateways config.replication.gateways)
    /// A protected namespace that stores at most this much is [converted to exact copies](docs/guides/upgrade.md#convert-protected-namespaces)
    /// without an operator. With 0, none is.
    "replication" "convert_up_to_bytes" "" (bytes config.replication.convert_up_to_bytes)
};

fn gateways(value: &str) -> Result<usize, String> {
    count(value, 8)
}

fn bytes(value: &str) -> Result<u64, String> {
    Ok(super::value::size(value)?.unwrap_or(0))
}
