//! ListConfigResources, DescribeConfigs, AlterConfigs and IncrementalAlterConfigs. Topics and share groups have configs.

pub(crate) mod group;
pub(crate) mod settings;
pub(crate) mod store;

use crate::errors::{self, Error};
use crate::metadata;
use crate::scope::{Fallible, Scope};
use crate::task::Task;
use base::TopicName;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult};
use kafka_protocol::messages::incremental_alter_configs_request::AlterableConfig;
use kafka_protocol::messages::list_config_resources_response::ConfigResource;
use kafka_protocol::messages::{
    AlterConfigsRequest, AlterConfigsResponse, DescribeConfigsRequest, DescribeConfigsResponse,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, ListConfigResourcesRequest,
    ListConfigResourcesResponse, alter_configs_response, incremental_alter_configs_response,
};
use kafka_protocol::protocol::StrBytes;
use settings::{CLEANUP_POLICY, Changes, Config};
use std::collections::{BTreeMap, BTreeSet};

/// Resource types.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const BROKER_LOGGER: i8 = 8;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;
/// Kafka's config source `DYNAMIC_GROUP_CONFIG`.
const GROUP_SOURCE: i8 = 8;

/// The operations of IncrementalAlterConfigs.
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

fn load(scope: &Scope, name: &str) -> Fallible<(TopicName, Vec<Config>)> {
    let scope = scope.clone();
    scope.existing(name).and_then(move |(topic, _)| store::load(&scope, &topic).map(|configs| Ok((topic, configs?))))
}

/// Version 0 lists only the subscriptions to client metrics.
pub(crate) fn list(
    scope: &Scope,
    request: ListConfigResourcesRequest,
    version: i16,
) -> Task<ListConfigResourcesResponse> {
    let mut kinds = BTreeSet::from_iter(request.resource_types);
    if kinds.is_empty() && version > 0 {
        kinds.extend([TOPIC, BROKER, GROUP]);
    }
    Task::all(kinds.into_iter().map(|kind| names(scope, kind).map(move |names| (kind, names)))).map(|lists| {
        let response = ListConfigResourcesResponse::default();
        let mut resources = Vec::new();
        for (kind, names) in lists {
            let resource = |name| ConfigResource::default().with_resource_type(kind).with_resource_name(name);
            match names {
                Ok(names) => resources.extend(names.into_iter().map(resource)),
                Err(error) => return response.with_error_code(error.code()),
            }
        }
        response.with_config_resources(resources)
    })
}

fn names(scope: &Scope, kind: i8) -> Fallible<BTreeSet<StrBytes>> {
    let scope = scope.clone();
    match kind {
        TOPIC => metadata::topic_names(&scope),
        BROKER => metadata::describe_cluster(&scope, &Default::default())
            .map(|cluster| Ok(cluster.brokers.iter().map(|one| StrBytes::from(one.broker_id.0.to_string())).collect())),
        GROUP => group::names(&scope),
        BROKER_LOGGER | CLIENT_METRICS => Task::Done(Ok(BTreeSet::new())),
        _ => Task::Done(Err(Error::new(Code::UnsupportedVersion, format!("resource type {kind} is unknown")))),
    }
}

pub(crate) fn describe(scope: &Scope, request: DescribeConfigsRequest) -> Task<DescribeConfigsResponse> {
    // Without duplicates, the response grows no faster than the namespace.
    let resources = request.resources.into_iter().map(|one| ((one.resource_type, one.resource_name.clone()), one));
    let results = BTreeMap::from_iter(resources).into_values().map(|resource| {
        let configs = match resource.resource_type {
            TOPIC => load(scope, &resource.resource_name).map(|loaded| Ok(loaded?.1)),
            GROUP => group::describe(scope, &resource.resource_name),
            BROKER => Task::Done(Ok(settings::of_broker())),
            _ => Task::Done(Ok(Vec::new())),
        };
        configs.map(move |configs| {
            let (code, message) = errors::fields(&configs);
            let keys = resource.configuration_keys.unwrap_or_default();
            let is_wanted = |one: &Config| keys.is_empty() || keys.iter().any(|key| key == one.name);
            let configs = configs.into_iter().flatten().filter(is_wanted).map(|one| {
                let source = if one.is_own && resource.resource_type == GROUP { GROUP_SOURCE } else { one.source() };
                let config = DescribeConfigsResourceResult::default()
                    .with_config_source(source)
                    .with_config_type(one.type_code());
                config.with_name(one.name.into()).with_value(Some(one.value.into())).with_documentation(None)
            });
            DescribeConfigsResult::default()
                .with_error_code(code)
                .with_error_message(message)
                .with_resource_type(resource.resource_type)
                .with_resource_name(resource.resource_name)
                .with_configs(configs.collect())
        })
    });
    Task::all(results).map(|results| DescribeConfigsResponse::default().with_results(results))
}

fn parse<'a>(resource_type: i8, pairs: impl Iterator<Item = (&'a str, Option<&'a str>)>) -> Result<Changes, Error> {
    if resource_type == GROUP { group::parse(pairs) } else { Changes::parse(pairs) }
}

/// Applies the changes that `plan` makes from the resource's present configs.
fn change(
    scope: &Scope,
    (resource_type, name): (i8, &str),
    validate_only: bool,
    plan: impl FnOnce(&[Config]) -> Result<Changes, Error> + Send + 'static,
) -> Fallible<()> {
    if resource_type == GROUP {
        let scope = scope.clone();
        let name = name.to_owned();
        return group::describe(&scope, &name).and_then(move |configs| match plan(&configs) {
            Ok(changes) if !validate_only => group::apply(&scope, &name, changes),
            checked => Task::Done(checked.map(drop)),
        });
    }
    if resource_type != TOPIC {
        let text =
            "only the configs of topics and groups can be changed; a node's settings are in its configuration file";
        return Task::Done(Err(Error::new(Code::InvalidRequest, text)));
    }
    let scope = scope.clone();
    load(&scope, name).and_then(move |(topic, configs)| match plan(&configs) {
        Ok(changes) if !validate_only => store::apply(&scope, &topic, changes),
        checked => Task::Done(checked.and_then(|changes| changes.check_message_size(scope.message_bytes_max))),
    })
}

/// Replaces all of a resource's own configs.
pub(crate) fn alter(scope: &Scope, request: AlterConfigsRequest) -> Task<AlterConfigsResponse> {
    let results = request.resources.into_iter().map(|resource| {
        let kind = resource.resource_type;
        let name = resource.resource_name;
        let changed = change(scope, (kind, &name), request.validate_only, move |configs| {
            let removed = configs.iter().filter(|one| one.is_own).map(|one| (one.name, None));
            parse(kind, removed.chain(resource.configs.iter().map(|one| (one.name.as_str(), one.value.as_deref()))))
        });
        changed.map(move |changed| {
            let (code, message) = errors::fields(&changed);
            let result = alter_configs_response::AlterConfigsResourceResponse::default().with_error_code(code);
            result.with_error_message(message).with_resource_type(kind).with_resource_name(name)
        })
    });
    Task::all(results).map(|results| AlterConfigsResponse::default().with_responses(results))
}

pub(crate) fn alter_incrementally(
    scope: &Scope,
    request: IncrementalAlterConfigsRequest,
) -> Task<IncrementalAlterConfigsResponse> {
    let results = request.resources.into_iter().map(|resource| {
        let kind = resource.resource_type;
        let name = resource.resource_name;
        // A broker has no dynamic configs. `kafka-reassign-partitions --verify` deletes its throttles.
        let is_noop = kind == BROKER && resource.configs.iter().all(|one| one.config_operation == DELETE);
        let changed = change(scope, (kind, &name), request.validate_only, move |configs| {
            let values: Vec<_> =
                resource.configs.iter().map(|one| new_value(one, configs)).collect::<Result<_, _>>()?;
            parse(kind, resource.configs.iter().zip(&values).map(|(one, value)| (one.name.as_str(), value.as_deref())))
        });
        let changed = if is_noop { Task::Done(Ok(())) } else { changed };
        changed.map(move |changed| {
            let (code, message) = errors::fields(&changed);
            let result = incremental_alter_configs_response::AlterConfigsResourceResponse::default();
            result.with_error_code(code).with_error_message(message).with_resource_type(kind).with_resource_name(name)
        })
    });
    Task::all(results).map(|results| IncrementalAlterConfigsResponse::default().with_responses(results))
}

fn new_value(change: &AlterableConfig, configs: &[Config]) -> Result<Option<String>, Error> {
    let name = change.name.as_str();
    let given = change.value.as_deref().unwrap_or("");
    match change.config_operation {
        SET => Ok(Some(given.to_owned())),
        DELETE => Ok(None),
        operation @ (APPEND | SUBTRACT) if name == CLEANUP_POLICY => {
            let present = configs.iter().filter(|one| one.name == name).flat_map(|one| one.value.split(','));
            let mut words: Vec<_> = present.filter(|word| !given.contains(word)).collect();
            words.extend((operation == APPEND).then_some(given));
            Ok(Some(words.join(",")))
        }
        operation => Err(Error::new(Code::InvalidConfig, format!("operation {operation} does not apply to {name}"))),
    }
}
