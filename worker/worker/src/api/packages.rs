//! Pulsar's package management: named and versioned files.

use super::form::Form;
use super::http::{Reply, Request, Response, no_route};
use crate::catalog::put;
use crate::error::ApiError;
use crate::worker::Worker;
use base::NamespaceName;
use client::clock::wall_ms;
use functions::catalog::{PACKAGES, PackageRecord};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const METADATA_BYTES_MAX: usize = 64 << 10;

#[derive(Default, Deserialize)]
struct Metadata {
    description: Option<String>,
    contact: Option<String>,
    properties: Option<BTreeMap<String, String>>,
}

impl Metadata {
    fn stored(self, created: Value) -> Result<Value, ApiError> {
        let stored = json!({"description": self.description, "contact": self.contact, "createTime": created,
            "modificationTime": wall_ms(), "properties": self.properties.unwrap_or_default()});
        if stored.to_string().len() > METADATA_BYTES_MAX {
            return Err(ApiError::invalid(format!(
                "the metadata of a package has at most {} KiB",
                METADATA_BYTES_MAX >> 10
            )));
        }
        Ok(stored)
    }
}

pub(super) async fn handle(
    worker: &Worker,
    request: &Request,
    namespace: &NamespaceName,
    kind: &str,
    path: &[&str],
) -> Reply {
    let kind = kind.to_ascii_lowercase();
    if !["function", "sink", "source"].contains(&kind.as_str()) {
        return Err(ApiError::new(412, "the type of a package is function, sink or source"));
    }
    let (names, action) = path.split_at(path.len().min(2));
    names
        .iter()
        .try_for_each(|part| functions::name::check("package name or version", part))
        .map_err(ApiError::invalid)?;
    let key = names.iter().fold(format!("{PACKAGES}{kind}"), |key, part| format!("{key}/{part}"));
    let region = &worker.region;
    let title = format!("{kind}://{namespace}/{}", names.join("@"));
    let catalog = worker.catalogs.current(region, namespace).await?;
    let missing = || ApiError::new(404, format!("package {title} does not exist"));
    let record = || catalog.as_ref().and_then(|catalog| catalog.record::<PackageRecord>(&key)).ok_or_else(missing);
    match (request.method.as_str(), names.len(), action) {
        ("GET", 0 | 1, _) => {
            let below =
                catalog.iter().flat_map(|catalog| catalog.records::<PackageRecord>(&format!("{key}/")).into_keys());
            Ok(Response::json(
                &below.filter_map(|rest| rest.split('/').next().map(str::to_owned)).collect::<BTreeSet<_>>(),
            ))
        }
        ("GET", _, []) => super::source::download(worker, namespace, &record()?.code).await,
        ("GET", _, ["metadata"]) => Ok(Response::json(&record()?.metadata)),
        ("POST", 2, []) => upload(worker, request, namespace, &key, &title).await,
        ("PUT", _, ["metadata"]) => {
            let mut lock = catalog.as_ref().ok_or_else(missing)?.lock(region).await?;
            let old = record()?;
            lock.check_room()?;
            let metadata = request.json::<Metadata>()?.stored(old.metadata["createTime"].clone())?;
            lock.write(vec![put(key.clone(), &PackageRecord { metadata, ..old })]).await.map(|()| Response::done())
        }
        ("DELETE", 2, []) => {
            let mut lock = catalog.as_ref().ok_or_else(missing)?.lock(region).await?;
            let old = record()?;
            lock.write(vec![(key.clone(), None)]).await?;
            lock.release_code(&old.code).await;
            Ok(Response::done())
        }
        _ => Err(no_route(request)),
    }
}

async fn upload(worker: &Worker, request: &Request, namespace: &NamespaceName, key: &str, title: &str) -> Reply {
    let form = Form::parse(request).await?;
    let content = form.bytes("file").ok_or_else(|| ApiError::invalid("the form needs the package as `file`"))?;
    let metadata = form.json::<Metadata>("metadata")?.unwrap_or_default().stored(wall_ms().into())?;
    let code = crate::code::identify(&content);
    let catalog = worker.catalogs.create(&worker.region, namespace).await?;
    let mut lock = catalog.lock(&worker.region).await?;
    if catalog.record::<Value>(key).is_some() {
        return Err(ApiError::new(
            409,
            format!("package {title} already exists; use another version, or delete it first"),
        ));
    }
    lock.check_room()?;
    lock.add_code(&worker.region, &code, &content).await?;
    lock.write(vec![put(key.to_owned(), &PackageRecord { metadata, code })]).await.map(|()| Response::done())
}
