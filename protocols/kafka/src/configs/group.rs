//! Reads and writes a share group's configs, which are properties of its namespace.

use crate::configs::settings::{Changes, Config};
use crate::errors::Error;
use crate::scope::{self, Fallible, Scope, path_segment};
use crate::task::AdminMethod::{Delete, Get, Put};
use crate::task::Task;
use api::admin_command::StartAt;
use api::group::GroupReply;
use api::share_group::{CONFIGS, ShareConfigs, ShareOp, ShareReply, check_config, config_property, group_of_property};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::protocol::StrBytes;
use serde_json::{Map, Value};
use std::collections::BTreeSet;

/// A group's configs, and where its new subscriptions start. The group need not exist.
pub(crate) fn load(scope: &Scope, group: &str) -> Fallible<(ShareConfigs, StartAt)> {
    scope.share_group(group, ShareOp::Configs).map(|outcome| match outcome? {
        GroupReply::Share(ShareReply::Configs(configs, start)) => Ok((configs, start)),
        _ => Err(scope::rejection(None)),
    })
}

/// The groups with configs of their own. A role that may not read the namespace's properties sees none.
pub(super) fn names(scope: &Scope) -> Fallible<BTreeSet<StrBytes>> {
    let target = format!("/admin/v2/namespaces/{}/properties", scope.namespace);
    scope.cluster_admin(Get, target, Value::Null).map(|properties| {
        let properties = match properties {
            Err(error) if error.kind == Code::ClusterAuthorizationFailed => Value::Null,
            other => other?,
        };
        let keys = properties.as_object().into_iter().flat_map(Map::keys);
        Ok(keys.filter_map(|key| group_of_property(key)).map(|name| StrBytes::from(name.to_owned())).collect())
    })
}

pub(super) fn describe(scope: &Scope, group: &str) -> Fallible<Vec<Config>> {
    load(scope, group).map(|loaded| {
        let (own, _) = loaded?;
        Ok(CONFIGS.map(|(name, _)| Config { name, value: own.text(name).to_owned(), is_own: own.is_set(name) }).into())
    })
}

pub(super) fn parse<'a>(pairs: impl Iterator<Item = (&'a str, Option<&'a str>)>) -> Result<Changes, Error> {
    let parse = |(name, value): (&str, Option<&str>)| {
        let known = CONFIGS.iter().find(|(known, _)| *known == name.trim());
        let (name, _) = known.ok_or_else(|| format!("'{name}' is not a group config that Meridian knows"))?;
        let value = value.map(str::trim);
        value.map_or(Ok(()), |value| check_config(name, value)).map_err(|rule| format!("{name} must be {rule}"))?;
        Ok((*name, value.map(str::to_owned)))
    };
    // Deleting an unknown config changes nothing.
    let pairs = pairs.filter(|(name, value)| value.is_some() || CONFIGS.iter().any(|(known, _)| *known == name.trim()));
    pairs.map(parse).collect::<Result<_, String>>().map(Changes).map_err(|text| Error::new(Code::InvalidConfig, text))
}

pub(super) fn apply(scope: &Scope, group: &str, changes: Changes) -> Fallible<()> {
    let mut calls = Vec::new();
    let mut added = Map::new();
    for (name, value) in changes.0 {
        let key = config_property(group, name);
        match value {
            Some(value) => _ = added.insert(key, value.into()),
            None => calls.push((Delete, format!("property/{}", path_segment(&key)), Value::Null)),
        }
    }
    calls.extend((!added.is_empty()).then(|| (Put, "properties".to_owned(), added.into())));
    // One at a time, because they change the same record.
    let applied = calls.into_iter().fold(Task::Done(Ok(Value::Null)), |before, (method, rest, body)| {
        let target = format!("/admin/v2/namespaces/{}/{rest}", scope.namespace);
        let next = scope.admin_at(method, &target, &body, Code::InvalidConfig);
        before.and_then(|_| next)
    });
    applied.map(|applied| match applied {
        Err(Error { kind: Code::TopicAuthorizationFailed, text, .. }) => {
            Err(Error::new(Code::GroupAuthorizationFailed, text))
        }
        other => other.map(drop),
    })
}
