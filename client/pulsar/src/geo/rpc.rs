//! HTTP transport for the requests of a switchover or failover.

use super::scope::namespace_path;
use super::topology::Topology;
use super::verify;
use crate::http::{HttpClient, HttpResponse};
use base::NamespaceName;
use parity::{MoveQuery, MoveRequest, MoveResponse};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::Instant;

/// After this timeout, the request is retried or the region counts as unreachable.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// Sends one request.
pub(super) async fn send(topology: &Topology, namespace: &NamespaceName, query: &MoveQuery) -> MoveResponse {
    if query.request == MoveRequest::Verify {
        return verify_namespace(topology, namespace).await;
    }
    let http = match topology.http(&query.region) {
        Ok(http) => http,
        Err(reason) => return MoveResponse::Unreachable(reason),
    };
    let (what, body) = request(&query.request);
    let options = if query.request == MoveRequest::GetInventory { "?topics=false" } else { "" };
    let path = format!("/admin/v2/meridian/geo/{what}/{}{options}", namespace_path(namespace));
    let method = if body.is_some() { "POST" } else { "GET" };
    let is_scan = matches!(query.request, MoveRequest::GetDrain | MoveRequest::GetReceived | MoveRequest::GetReadiness);
    tokio::select! {
        biased;
        result = http.send(method, &path, body.as_ref()) => match result {
            Ok(response) => parse_response(&query.request, &response),
            Err(failure) => MoveResponse::Unreachable(failure.reason().to_owned()),
        },
        () = await_silence(http, namespace, is_scan) => {
            MoveResponse::Unreachable(format!("no response within {} s", REQUEST_TIMEOUT.as_secs()))
        }
    }
}

/// Returns after [`REQUEST_TIMEOUT`]. A scan of all topics can take longer, so for one, each response to a probe restarts that time.
async fn await_silence(http: &HttpClient, namespace: &NamespaceName, is_scan: bool) {
    let mut deadline = Instant::now() + REQUEST_TIMEOUT;
    if is_scan {
        let path = format!("/admin/v2/meridian/geo/homes/{}", namespace_path(namespace));
        loop {
            tokio::time::sleep(PROBE_INTERVAL).await;
            let Ok(Ok(_)) = tokio::time::timeout_at(deadline, http.send("GET", &path, None)).await else { break };
            deadline = Instant::now() + REQUEST_TIMEOUT;
        }
    }
    tokio::time::sleep_until(deadline).await;
}

/// The path and the POST body.
fn request(operation: &MoveRequest) -> (&'static str, Option<Value>) {
    let update = |mut update: Value, (term, step): (u64, u64)| {
        update["term"] = json!(term);
        update["step"] = json!(step);
        ("homes", Some(update))
    };
    match operation {
        MoveRequest::GetRecord | MoveRequest::Verify => ("homes", None),
        MoveRequest::GetDrain => ("drain", None),
        MoveRequest::GetReceived => ("heard", None),
        MoveRequest::GetReadiness | MoveRequest::GetInventory => ("check", None),
        MoveRequest::Leave { to, seconds, seen } => {
            update(json!({ "do": "leave", "to": to, "seconds": seconds }), *seen)
        }
        MoveRequest::SetPrimary { primary, seen } => update(json!({ "do": "settle", "home": primary }), *seen),
        MoveRequest::TakeOver { primary, seen } => update(json!({ "do": "take", "home": primary }), *seen),
        MoveRequest::PutRecord(record) => ("homes", Some(json!({ "do": "learn", "record": record }))),
    }
}

fn parse_response(operation: &MoveRequest, response: &HttpResponse) -> MoveResponse {
    let is_check = matches!(operation, MoveRequest::GetReadiness | MoveRequest::GetInventory);
    match parse_status(operation, response) {
        // A move goes on without the check only for an older version, which lacks the route.
        MoveResponse::Rejected(reason) if is_check && response.status != 404 => MoveResponse::Unreachable(reason),
        parsed => parsed,
    }
}

fn parse_status(operation: &MoveRequest, response: &HttpResponse) -> MoveResponse {
    match response.status {
        200..300 => match operation {
            MoveRequest::GetDrain => read(response, MoveResponse::Drain),
            MoveRequest::GetReceived => read(response, MoveResponse::Received),
            MoveRequest::GetReadiness | MoveRequest::GetInventory => read(response, MoveResponse::Readiness),
            _ => read(response, MoveResponse::Record),
        },
        409 => read(response, MoveResponse::Conflict),
        // 503 means that the request may be retried.
        503 => MoveResponse::Unreachable(response.reason()),
        _ => MoveResponse::Rejected(response.reason()),
    }
}

fn read<T: DeserializeOwned>(response: &HttpResponse, make: fn(T) -> MoveResponse) -> MoveResponse {
    match serde_json::from_slice(&response.body) {
        Ok(value) => make(value),
        Err(error) => MoveResponse::Rejected(format!("cannot parse its response: {error}")),
    }
}

/// Compares all topics of the namespace in all regions that answer.
async fn verify_namespace(topology: &Topology, namespace: &NamespaceName) -> MoveResponse {
    let regions = match topology.namespace_regions(namespace).await {
        Ok(regions) => regions,
        Err(failure) => return MoveResponse::Unreachable(failure.reason().to_owned()),
    };
    let http = |name: &base::RegionName| topology.http(name).ok().cloned();
    let regions = regions.iter().filter_map(|place| Some((place.name.clone(), http(&place.name)?))).collect();
    match verify::verify_namespace(&regions, namespace).await {
        Ok(proof) => MoveResponse::Verified(proof),
        Err(failure) if failure.is_unreachable() => MoveResponse::Unreachable(failure.reason().to_owned()),
        Err(failure) => MoveResponse::Rejected(failure.reason().to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::RegionName;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn a_scan_may_take_as_long_as_its_region_responds_to_probes() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let http = HttpClient::anonymous(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
        let namespace = NamespaceName::parse("a/b").unwrap();
        let mut silence = std::pin::pin!(await_silence(&http, &namespace, true));
        let respond_beyond_the_timeout = async {
            for _ in 0..=REQUEST_TIMEOUT.as_secs() / PROBE_INTERVAL.as_secs() {
                let (mut stream, _) = listener.accept().await.unwrap();
                assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
                stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await.unwrap();
            }
        };
        tokio::select! {
            () = &mut silence => panic!("the region has responded to every probe"),
            () = respond_beyond_the_timeout => (),
        }
        // Further probes get no response.
        silence.await;
    }

    #[test]
    fn updates_carry_the_version_that_was_seen() {
        let west = RegionName::parse("west").unwrap();
        let (path, body) = request(&MoveRequest::Leave { to: west.clone(), seconds: 5, seen: (3, 1) });
        assert_eq!((path, body), ("homes", Some(json!({"do":"leave","to":"west","seconds":5,"term":3,"step":1}))));
        let (_, body) = request(&MoveRequest::TakeOver { primary: west, seen: (3, 1) });
        assert_eq!(body, Some(json!({"do":"take","home":"west","term":3,"step":1})));
        assert_eq!(request(&MoveRequest::GetDrain), ("drain", None));
    }
}
