//! Removes the slots and subscriptions of deleted sources, for which the other system would keep data without end.

use crate::environment::Environment;
use crate::region::unless_missing;
use crate::worker::Worker;
use base::NamespaceName;
use connectors::framework::Context;
use functions::catalog::Function;
use functions::spec::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const CLEAN_UP_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Removes what a source has created in the other system. The error is a warning.
pub(crate) async fn clean_up(worker: &Worker, source: &Function) -> Result<(), String> {
    let attempt = async {
        let environment = Environment::new(worker, source, 0, Arc::default()).await?;
        let connector = environment.source()?;
        connector
            .clean_up(Arc::clone(&environment) as Arc<dyn Context>)
            .await
            .map_err(|error| environment.redact(&error.text))
    };
    let result =
        tokio::time::timeout(CLEAN_UP_TIMEOUT, attempt).await.unwrap_or_else(|_| Err("no response".to_owned()));
    result.map_err(|reason| {
        format!("the other system may still keep data for this source (ID {}); remove its subscription, or its slot and publication, there: {reason}", source.record.id)
    })
}

/// A namespace is deleted together with its catalog, so only the workers' memory still has its sources.
pub(crate) async fn follow_namespaces(worker: Arc<Worker>) {
    let region = &worker.region;
    let mut known = BTreeMap::<NamespaceName, Vec<Arc<Function>>>::new();
    let mut changes = region.changes.subscribe();
    loop {
        let mut absent = std::mem::take(&mut known);
        let view = region.view();
        let regions: BTreeMap<_, _> = view.namespaces.iter().map(|own| (&own.name, own.clusters.len())).collect();
        absent.retain(|name, _| !regions.contains_key(name));
        for function in worker.catalogs.functions(region) {
            // The source of a replicated namespace may continue in another region.
            if function.spec.runtime == Runtime::Source
                && regions.get(&function.name.namespace).is_some_and(|count| *count <= 1)
            {
                known.entry(function.name.namespace.clone()).or_default().push(function);
            }
        }
        let is_settled = absent.is_empty();
        for (name, sources) in absent {
            // The view also omits a namespace that is being restored.
            let path = format!("/admin/v2/namespaces/{name}");
            if !matches!(unless_missing(region.call("GET", &path, None).await), Ok(None)) {
                known.insert(name, sources);
                continue;
            }
            for source in sources {
                if let Err(warning) = Box::pin(clean_up(&worker, &source)).await {
                    tracing::warn!(source = %source.name, "{warning}");
                }
            }
        }
        if !is_settled || changes.changed().await.is_err() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
