//! Parsing and formatting of setting values.

use crate::config::auth::AuthProvider;
use base::{RegionId, RegionName};
use ipnet::IpNet;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;
use tenancy::SettingType;

pub(super) fn number<T: FromStr>(value: &str) -> Result<T, String> {
    value.parse().map_err(|_| format!("'{value}' is not a whole number of at most {} bits", size_of::<T>() * 8))
}

pub(super) fn count(value: &str, max: usize) -> Result<usize, String> {
    let count = value.parse().ok().filter(|count| (1..=max).contains(count));
    count.ok_or_else(|| format!("'{value}' is not a valid count: use 1 to {max}"))
}

/// Parses a number of bytes with an optional binary unit, such as `512M`, `4Gi` or `4 GiB`.
pub(super) fn size(value: &str) -> Result<Option<u64>, String> {
    let (digits, unit) = value.split_at(value.find(|c: char| !c.is_ascii_digit()).unwrap_or(value.len()));
    let unit = unit.trim_start().to_ascii_uppercase();
    let unit = unit.trim_end_matches('B').trim_end_matches('I');
    let power = ["", "K", "M", "G", "T"].iter().position(|known| *known == unit);
    let bytes = power.and_then(|power| digits.parse::<u64>().ok()?.checked_mul(1 << (10 * power)));
    bytes.map(Some).ok_or_else(|| format!("'{value}' is not a size: write a whole number of bytes, or 512M or 4G"))
}

/// Parses a port. An empty value disables it, as in Pulsar's files.
pub(super) fn port(value: &str) -> Result<Option<u16>, String> {
    let port = (!value.is_empty()).then(|| value.parse()).transpose();
    port.map_err(|_| format!("'{value}' is not a port: use 0 to 65535, or leave it empty to disable it"))
}

/// Parses a path or a `file://` URL.
pub(super) fn path(value: &str) -> Result<Option<PathBuf>, String> {
    Ok(text(value)?.map(|value| PathBuf::from(value.strip_prefix("file://").unwrap_or(&value))))
}

pub(super) fn plain_path(value: &str) -> Result<Option<PathBuf>, String> {
    Ok(text(value)?.map(PathBuf::from))
}

pub(super) fn flag(value: &str) -> Result<bool, String> {
    value.to_ascii_lowercase().parse().map_err(|_| format!("'{value}' is neither true nor false"))
}

pub(super) fn optional_flag(value: &str) -> Result<Option<bool>, String> {
    flag(value).map(Some)
}

pub(super) fn text(value: &str) -> Result<Option<String>, String> {
    Ok((!value.is_empty()).then(|| value.to_owned()))
}

pub(super) fn items(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|item| !item.is_empty())
}

pub(super) fn list<C: IntoIterator<Item: From<String>> + FromIterator<C::Item>>(value: &str) -> Result<C, String> {
    Ok(items(value).map(|item| C::Item::from(item.to_owned())).collect())
}

/// A field that holds the value of a setting.
pub(super) trait Value {
    const TYPE: SettingType;

    /// The value as it is written in a file; empty if it is not set.
    fn show(&self) -> String;
}

/// The type of the field that a function selects.
pub(super) const fn type_of<S, T: Value>(_field: fn(&S) -> &T) -> SettingType {
    T::TYPE
}

macro_rules! values {
    ($($type:ident $($rust:ty),+ => $show:expr;)*) => {
        $($(impl Value for $rust {
            const TYPE: SettingType = SettingType::$type;

            fn show(&self) -> String {
                let show: fn(&Self) -> String = $show;
                show(self)
            }
        })+)*
    };
}

values! {
    Boolean bool => ToString::to_string;
    Integer u16, u32, u64, usize => ToString::to_string;
    Integer RegionId => |id| id.0.to_string();
    Number f64 => ToString::to_string;
    String String, IpAddr, IpNet, RegionName => ToString::to_string;
    String AuthProvider => |provider| format!("{provider:?}").to_lowercase();
    Path PathBuf => |path| path.display().to_string();
    List Vec<String>, Vec<IpNet>, Vec<PathBuf>, BTreeSet<String>, BTreeSet<AuthProvider> =>
        |list| list.iter().map(Value::show).collect::<Vec<_>>().join(",");
}

impl<T: Value> Value for Option<T> {
    const TYPE: SettingType = T::TYPE;

    fn show(&self) -> String {
        self.as_ref().map(T::show).unwrap_or_default()
    }
}
