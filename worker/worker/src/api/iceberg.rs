//! A read-only Iceberg REST catalog. A caller sees the tables of the topics that it may consume.
//!
//! The node has authenticated the request, and converts plain errors to Iceberg's format.

use super::http::{Reply, Request, Response};
use crate::error::ApiError;
use crate::tables::lifecycle::no_table;
use crate::tables::record::Table;
use crate::tables::{locate, topic};
use crate::worker::Worker;
use base::{Domain, NamespaceName, TopicName};
use lake::tables::MetadataFile;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const SEPARATOR: char = '\u{1f}';
const ENDPOINTS: [&str; 6] = [
    "GET /v1/{prefix}/namespaces",
    "GET /v1/{prefix}/namespaces/{namespace}",
    "HEAD /v1/{prefix}/namespaces/{namespace}",
    "GET /v1/{prefix}/namespaces/{namespace}/tables",
    "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}",
    "HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}",
];

pub(super) async fn handle(worker: &Worker, request: &Request, path: &[&str]) -> Reply {
    let catalog = RestCatalog { worker, caller: &request.caller };
    let (reply, missing) = match (request.method.as_str(), path) {
        ("GET", ["v1", "config"]) => {
            return Ok(Response::json(&json!({"defaults": defaults(worker), "overrides": {}, "endpoints": ENDPOINTS})));
        }
        ("GET", ["v1", "namespaces"]) => {
            (catalog.list_namespaces(&request.parameter("parent").unwrap_or_default()).await, "Namespace")
        }
        ("GET", ["v1", "namespaces", name]) => (catalog.load_namespace(name).await, "Namespace"),
        ("GET", ["v1", "namespaces", name, "tables"]) => (Box::pin(catalog.list_tables(name)).await, "Namespace"),
        ("GET", ["v1", "namespaces", name, "tables", table]) => {
            (Box::pin(catalog.load_table(name, table)).await, "Table")
        }
        ("POST", ["v1", "namespaces", _, "tables", _, "metrics"]) => return Ok(Response::done()),
        ("GET", _) => {
            return Err(ApiError::new(
                404,
                format!("the Iceberg catalog has no route {}; its URI ends in /iceberg", request.path),
            ));
        }
        _ => {
            return Err(ApiError::new(
                403,
                "the Iceberg catalog is read-only: publish to the topic, or use `meridian admin topics enable-table` and `disable-table`",
            ));
        }
    };
    let Err(ApiError { status: 404, reason }) = reply else { return reply };
    let error = json!({"error": {"message": reason, "type": format!("NoSuch{missing}Exception"), "code": 404}});
    Ok(Response { status: 404, ..Response::json(&error) })
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Readable {
    namespaces: Vec<NamespaceName>,
    topics: Vec<Value>,
    has_more: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct LoadedTable<'a> {
    metadata_location: &'a str,
    metadata: &'a RawValue,
    config: Value,
}

struct RestCatalog<'a> {
    worker: &'a Worker,
    caller: &'a str,
}

impl RestCatalog<'_> {
    async fn readable(&self, mut query: Value) -> Result<Readable, ApiError> {
        query["caller"] = self.caller.into();
        let response = self.worker.region.call("POST", "/admin/v2/worker/readable", Some(&query)).await?;
        serde_json::from_slice(&response.body).map_err(ApiError::unavailable)
    }

    /// The levels of a name, and the caller's namespaces that start with them. A tenant is the first level.
    async fn find(&self, name: &str) -> Result<(Vec<String>, Vec<[String; 2]>), ApiError> {
        let all = self.readable(json!({"namespaces": true})).await?.namespaces;
        let mut all: Vec<_> = all.iter().map(|one| [one.tenant().to_string(), one.local().to_owned()]).collect();
        let levels = match parse_namespace(name) {
            _ if name.is_empty() => return Ok((Vec::new(), all)),
            Some(one) if all.iter().all(|[tenant, _]| tenant != name) => {
                vec![one.tenant().to_string(), one.local().to_owned()]
            }
            _ => vec![name.to_owned()],
        };
        all.retain(|one| one.starts_with(&levels));
        if all.is_empty() { Err(no_namespace(name)) } else { Ok((levels, all)) }
    }

    async fn list_namespaces(&self, parent: &str) -> Reply {
        let (levels, all) = self.find(&parent.replace("%1F", "\u{1f}")).await?;
        let children: BTreeSet<_> = all.iter().filter_map(|one| one.get(..=levels.len())).collect();
        Ok(Response::json(&json!({"namespaces": children})))
    }

    async fn load_namespace(&self, name: &str) -> Reply {
        Ok(Response::json(&json!({"namespace": self.find(name).await?.0, "properties": {}})))
    }

    async fn list_tables(&self, name: &str) -> Reply {
        let (levels, _) = self.find(name).await?;
        let mut identifiers = Vec::new();
        if let [tenant, local] = &levels[..]
            && let Ok(namespace) = NamespaceName::new(tenant, local)
            && let Some(catalog) = self.worker.catalogs.current(&self.worker.region, &namespace).await?
        {
            let mut page = Readable { has_more: true, ..Readable::default() };
            while page.has_more {
                let query = json!({"namespace": namespace, "after": page.topics.last().map(|last| &last["name"])});
                page = self.readable(query).await?;
                let topics = page.topics.iter().filter_map(|topic| TopicName::parse(topic["name"].as_str()?).ok());
                let with_table = topics.filter(|topic| Table::find(&catalog, topic).is_some());
                identifiers.extend(with_table.map(|topic| json!({"namespace": levels, "name": topic.local()})));
            }
        }
        Ok(Response::json(&json!({"identifiers": identifiers})))
    }

    async fn load_table(&self, namespace: &str, table: &str) -> Reply {
        let namespace = parse_namespace(namespace).ok_or_else(|| no_namespace(namespace))?;
        let name = TopicName::new(Domain::Persistent, namespace, table).map_err(|error| ApiError::new(404, error))?;
        topic::describe(&self.worker.region, &topic::of_table(&name), Some(self.caller)).await?;
        let location = locate(self.worker, &name).await?.ok_or_else(|| no_table(&topic::of_table(&name)))?;
        let file = MetadataFile::load(&location).await.map_err(ApiError::unavailable)?;
        let metadata = serde_json::from_slice(&file.json)
            .map_err(|error| ApiError::unavailable(format!("{} is not JSON: {error}", file.url)))?;
        Ok(Response::json(&LoadedTable { metadata_location: &file.url, metadata, config: json!({}) }))
    }
}

/// A client's own settings override these.
fn defaults(worker: &Worker) -> Value {
    let Some(warehouse) = worker.settings.warehouse().ok().filter(|one| one.url.starts_with("s3")) else {
        return json!({});
    };
    let path_style = warehouse.endpoint.as_ref().map(|_| "true".to_owned());
    let settings = [
        ("s3.endpoint", warehouse.endpoint),
        ("s3.path-style-access", path_style),
        ("client.region", warehouse.region),
    ];
    settings.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

/// Clients without nested namespaces send `TENANT.NAMESPACE` as one level.
fn parse_namespace(name: &str) -> Option<NamespaceName> {
    let (tenant, local) = name.split_once([SEPARATOR, '/']).or_else(|| name.split_once('.'))?;
    NamespaceName::new(tenant, local).ok()
}

fn no_namespace(name: &str) -> ApiError {
    let name = name.replace(SEPARATOR, ".");
    ApiError::new(
        404,
        format!(
            "namespace {name:.200} has no topic that this role may consume; a table's name is TENANT.NAMESPACE.TOPIC"
        ),
    )
}
