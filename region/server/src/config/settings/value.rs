//! Parsers for setting values.

use base::RegionId;
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;

pub(super) fn put<T, E: std::fmt::Display>(target: &mut T, value: Result<T, E>) -> Result<(), String> {
    *target = value.map_err(|error| error.to_string())?;
    Ok(())
}

pub(super) fn ip_address(value: &str) -> Result<IpAddr, String> {
    value.parse().map_err(|_| format!("'{value}' is not an IP address: write one, such as 127.0.0.1, 0.0.0.0 or ::1"))
}

pub(super) fn number<T: FromStr>(target: &mut T, value: &str) -> Result<(), String> {
    let limit = std::mem::size_of::<T>() * 8;
    *target = value.parse().map_err(|_| format!("'{value}' is not a whole number of at most {limit} bits"))?;
    Ok(())
}

/// Parses a port. An empty value disables it, as in Pulsar's files.
pub(super) fn port(target: &mut Option<u16>, value: &str) -> Result<(), String> {
    if value.is_empty() {
        *target = None;
        return Ok(());
    }
    let port = value
        .parse()
        .map_err(|_| format!("'{value}' is not a port: use 0 to 65535, or leave it empty to disable it"))?;
    *target = Some(port);
    Ok(())
}

pub(super) fn path(target: &mut Option<PathBuf>, value: &str) -> Result<(), String> {
    *target = text(value).map(|value| PathBuf::from(value.strip_prefix("file://").unwrap_or(&value)));
    Ok(())
}

pub(super) fn flag(target: &mut bool, value: &str) -> Result<(), String> {
    *target = match value.to_ascii_lowercase().as_str() {
        "true" => true,
        "false" => false,
        _ => return Err(format!("'{value}' is neither true nor false")),
    };
    Ok(())
}

pub(super) fn text(value: &str) -> Option<String> {
    (!value.is_empty()).then(|| value.to_owned())
}

pub(super) fn list(value: &str) -> impl Iterator<Item = String> {
    value.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned)
}

pub(super) fn region_number(value: &str) -> Result<RegionId, String> {
    match value.parse::<u8>() {
        Ok(number @ 1..) => Ok(RegionId(number)),
        _ => Err(format!("'{value}' is not a region number: use 1 to 255")),
    }
}
