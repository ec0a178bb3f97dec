//! Case-insensitive parsing and formatting of setting values.

use crate::values::SubType;
use base::NamespaceName;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::str::FromStr;

pub(super) fn flag(value: &str) -> Result<bool, String> {
    value.to_ascii_lowercase().parse().map_err(|_| format!("'{value}' is neither true nor false"))
}

pub(super) fn number<T: FromStr>(value: &str) -> Result<T, String> {
    value.parse().map_err(|_| format!("'{value}' is not a whole number of at most {} bits", size_of::<T>() * 8))
}

pub(super) fn positive<T: FromStr + Default + Ord>(value: &str) -> Result<T, String> {
    let read = value.parse().ok().filter(|read| *read > T::default());
    read.ok_or_else(|| format!("'{value}' is not a whole number from 1 on, of at most {} bits", size_of::<T>() * 8))
}

/// A number where 0 and −1 mean "none", which is read as 0.
pub(super) fn limit<T: FromStr + Default + Ord>(value: &str) -> Result<T, String> {
    match value.parse::<i64>() {
        Ok(0 | -1) => Ok(T::default()),
        _ => positive(value).map_err(|rule| format!("{rule}; 0 is none")),
    }
}

/// Like `limit`, with `None` for no limit.
pub(super) fn optional(value: &str) -> Result<Option<i32>, String> {
    limit(value).map(|read: i32| (read > 0).then_some(read))
}

pub(super) fn quota(value: &str) -> Result<Option<u64>, String> {
    number(value).map(|read: i64| u64::try_from(read).ok().filter(|most| *most > 0))
}

/// A quota in GiB, which may be a fraction, as bytes.
pub(super) fn gigabytes(value: &str) -> Result<Option<u64>, String> {
    let read = value.parse().ok().filter(|read: &f64| read.is_finite());
    let read = read.ok_or_else(|| format!("'{value}' is not a number of gigabytes, such as 10 or 1.5"))?;
    Ok(Some((read * f64::from(1 << 30)) as u64).filter(|bytes| *bytes > 0))
}

pub(super) fn show_quota(most: Option<u64>) -> String {
    most.map_or_else(|| "-1".to_owned(), |most| most.to_string())
}

/// A value by the name that policies have for it.
pub(super) fn choice<T: DeserializeOwned>(value: &str) -> Result<T, String> {
    let read = |name: String| serde_json::from_value::<T>(name.into());
    let other_case = read(value.to_lowercase()).or_else(|_| read(value.to_uppercase()));
    other_case.or_else(|_| read(value.to_owned())).map_err(|error| error.to_string())
}

pub(super) fn show_choice(value: &impl Serialize) -> String {
    serde_json::to_value(value).ok().and_then(|name| name.as_str().map(str::to_owned)).unwrap_or_default()
}

fn items(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|item| !item.is_empty())
}

pub(super) fn kinds(value: &str) -> Result<BTreeSet<SubType>, String> {
    use SubType::{Exclusive, Failover, KeyShared, Shared};
    let kind = |item: &str| {
        let mut all = [Exclusive, Shared, Failover, KeyShared].into_iter();
        all.find(|kind| kind.name().eq_ignore_ascii_case(item))
            .ok_or_else(|| format!("'{item}' is none of Exclusive, Shared, Failover and Key_Shared"))
    };
    items(value).map(kind).collect()
}

pub(super) fn namespaces(value: &str) -> Result<BTreeSet<NamespaceName>, String> {
    items(value).map(|item| NamespaceName::parse(item).map_err(|error| error.to_string())).collect()
}

pub(super) fn show_list(values: &BTreeSet<impl Serialize>) -> String {
    values.iter().map(show_choice).collect::<Vec<_>>().join(",")
}
