//! `[server]`: addresses, ports and the region's name.

use super::value::{flag, ip_address, number, port, put, region_number, text};
use super::{Setting, settings};
use base::RegionName;
use std::path::PathBuf;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    "server" "data" "" |s, v| { s.config.data = PathBuf::from(v); Ok(()) };
    "server" "region" "clusterName" |s, v| put(&mut s.config.region, RegionName::parse(v));
    "server" "region_number" "" |s, v| { s.config.region_number = Some(region_number(v)?); Ok(()) };
    "server" "bind" "bindAddress" |s, v| put(&mut s.config.bind, ip_address(v));
    "server" "advertised" "advertisedAddress" |s, v| { s.config.advertised = text(v); Ok(()) };
    "server" "pulsar_port" "brokerServicePort" |s, v| port(&mut s.config.pulsar_port, v);
    "server" "http_port" "webServicePort" |s, v| port(&mut s.config.http_port, v);
    "server" "quic_port" "" |s, v| number(&mut s.config.quic_port, v);
    "server" "insecure" "" |s, v| flag(&mut s.config.insecure, v);
    "server" "create_defaults" "" |s, v| flag(&mut s.config.create_defaults, v);
    "server" "max_message_size" "maxMessageSize" |s, v| number(&mut s.config.message_bytes_max, v);
    "server" "ordered_negative_ack" "keySharedNegativeAckOrderingEnabled" |s, v| flag(&mut s.config.ordered_negative_ack, v);
    "server" "data_format" "" |s, v| put(&mut s.config.data_format, data_format(v));
    "server" "load_backlogs" "" |s, v| flag(&mut s.config.load_backlogs, v);
    "server" "keep_alive_interval_seconds" "keepAliveIntervalSeconds" |s, v| number(&mut s.config.keep_alive_s, v);
};

fn data_format(value: &str) -> Result<u32, String> {
    let (oldest, newest) = (entry::DATA_FORMAT_DEFAULT, entry::DATA_FORMAT_MAX);
    let known = value.parse().ok().filter(|format| (oldest..=newest).contains(format));
    known.ok_or_else(|| format!("'{value}' is not a data format that this version writes: give {oldest} to {newest}"))
}
