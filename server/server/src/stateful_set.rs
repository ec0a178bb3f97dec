//! Asks Kubernetes whether this pod's StatefulSet was scaled down (ADR 0066).
//!
//! A pod gets the same SIGTERM for a restart and for a scale-down. Only the StatefulSet's replica count tells them apart.
//!
//! **Tests**  Below, and `chaos/live/python/operations/scale_down.py`.

use crate::config::{ConfigError, NodeConfig};
use admin::StopKind;
use axum::http::header::{ACCEPT, AUTHORIZATION};
use axum::http::{Request, StatusCode};
use bytes::Bytes;
use membership::Pod;
use net::http_client::{Client, Config, Proxies, Tls};
use net::tls::{ClientTlsOptions, client_config, explain_server};
use std::path::Path;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(2);
const RESPONSE_BYTES_MAX: usize = 1 << 20;

/// This node's pod. `dir` is `[node] kubernetes_dir`.
///
/// # Errors
/// A message for the log.
pub(crate) fn own_pod(dir: &Path) -> Result<Pod, String> {
    let name = read(dir, "name")?;
    let (stateful_set, ordinal) =
        split_pod_name(&name).ok_or_else(|| format!("the pod {name} belongs to no StatefulSet"))?;
    Ok(Pod { namespace: read(dir, "namespace")?, stateful_set: stateful_set.to_owned(), ordinal })
}

/// Refuses a further pod of a StatefulSet whose configuration is that of a single node.
///
/// # Errors
/// [`ConfigError`] with the remedy.
pub(crate) fn check_single_pod(config: &NodeConfig) -> Result<(), ConfigError> {
    let pod = config.kubernetes_dir.as_deref().and_then(|dir| own_pod(dir).ok());
    if config.is_multi_node() || pod.is_none_or(|pod| pod.ordinal == 0) {
        return Ok(());
    }
    let rule = "the first pod of this StatefulSet is a standalone node, so this pod would be a separate region behind the same \
                Service: scale up with `helm upgrade --set broker.replicaCount=3`, and then delete the first pod";
    Err(ConfigError::new("[node] founders", rule))
}

/// # Errors
/// A message for the log.
pub(crate) async fn stop_kind(dir: &Path) -> Result<StopKind, String> {
    let pod = own_pod(dir)?;
    let replicas = replica_count(dir, &pod).await?;
    Ok(if pod.is_scaled_away(replicas) { StopKind::Leave } else { StopKind::Restart })
}

/// The number of pods that the pod's StatefulSet asks for.
///
/// # Errors
/// A message for the log.
pub(crate) async fn replica_count(dir: &Path, pod: &Pod) -> Result<u64, String> {
    let Pod { namespace, stateful_set: name, .. } = pod;
    // Read each time, because Kubernetes renews it.
    let token = read(dir, "token")?;
    let url = format!("https://{}/apis/apps/v1/namespaces/{namespace}/statefulsets/{name}/scale", api_address()?);

    let request = Request::get(url).header(AUTHORIZATION, format!("Bearer {token}")).header(ACCEPT, "application/json");
    let request = request.body(Bytes::new()).map_err(|error| format!("invalid request: {error}"))?;
    let response = client(dir)?.send(request).await.map_err(|error| error.to_string())?;
    match response.status() {
        StatusCode::OK => parse_scale(response.body()),
        // The release is being uninstalled, and keeps its volumes.
        StatusCode::NOT_FOUND => Ok(0),
        status => Err(format!("the API responds with {status}; the pod needs `get` on statefulsets/scale of {name}")),
    }
}

fn read(dir: &Path, name: &str) -> Result<String, String> {
    let path = dir.join(name);
    let text = std::fs::read_to_string(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    Ok(text.trim().to_owned())
}

/// The name of the StatefulSet, and the pod's ordinal.
fn split_pod_name(pod: &str) -> Option<(&str, u64)> {
    let (name, ordinal) = pod.rsplit_once('-')?;
    Some((name, ordinal.parse().ok()?))
}

fn api_address() -> Result<String, String> {
    let variable = |name: &str| std::env::var(name).map_err(|_| format!("the variable {name} is not set"));
    let host = variable("KUBERNETES_SERVICE_HOST")?;
    let port = variable("KUBERNETES_SERVICE_PORT")?;
    Ok(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

fn client(dir: &Path) -> Result<Client, String> {
    let options = ClientTlsOptions { trust: Some(dir.join("ca.crt")), ..ClientTlsOptions::default() };
    let tls = client_config(&options, &mut Vec::new()).map_err(|error| error.to_string())?;
    Ok(Client::new(Config {
        tls: Tls::loaded(Ok(tls), explain_server),
        // The API is inside the cluster, whatever proxy the pod uses for the object store.
        proxies: Proxies::from_variables(|_| None, &mut Vec::new()),
        connect_timeout: TIMEOUT,
        response_timeout: TIMEOUT,
        idle_timeout: None,
        response_bytes_max: RESPONSE_BYTES_MAX,
    }))
}

/// Kubernetes omits a count of 0.
fn parse_scale(scale: &[u8]) -> Result<u64, String> {
    let scale: serde_json::Value = serde_json::from_slice(scale).map_err(|error| format!("invalid JSON: {error}"))?;
    Ok(scale["spec"]["replicas"].as_u64().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_pod_beyond_a_positive_replica_count_leaves() {
        let (name, ordinal) = split_pod_name("east-1-meridian-broker-3").unwrap();
        assert_eq!(name, "east-1-meridian-broker");
        let pod = Pod { ordinal, ..Pod::default() };
        let leaves = |spec: &str| {
            let scale = format!(r#"{{"kind": "Scale", "spec": {spec}}}"#);
            pod.is_scaled_away(parse_scale(scale.as_bytes()).unwrap())
        };
        assert!(leaves(r#"{"replicas": 3}"#));
        assert!(!leaves(r#"{"replicas": 4}"#));
        assert!(!leaves("{}"));
    }
}
