//! Fetches code from a package, or from a URL that the operator allows.

use super::http::{Reply, Response};
use crate::error::ApiError;
use crate::region::{CODE_BYTES_MAX, transfer_client};
use crate::worker::Worker;
use base::NamespaceName;
use bytes::Bytes;
use functions::catalog::{Code, PACKAGES, PackageRecord, Scope};
use std::time::Duration;
use url::Url;

const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn download(worker: &Worker, namespace: &NamespaceName, code: &Code) -> Reply {
    let slots = worker.slots.of(namespace.tenant());
    let _slot = slots.transferring.acquire().await;
    Ok(Response::new("application/octet-stream", crate::code::download(&worker.region, namespace, code).await?))
}

/// Fetches the code of a function in `namespace`, for a caller that administers `scope`.
pub(super) async fn fetch(
    worker: &Worker,
    namespace: &NamespaceName,
    scope: Scope,
    text: &str,
) -> Result<Bytes, ApiError> {
    if let Some(package) = text.strip_prefix("function://") {
        return from_package(worker, namespace, scope, package).await;
    }
    let refused = || {
        ApiError::invalid(
            "the URL of the code is not allowed: upload the file, or have the operator add the worker's --allow-url",
        )
    };
    let url = Url::parse(text).map_err(|_| refused())?;
    let allowed = worker.settings.allow_url.iter().find(|prefix| covers(prefix, &url)).ok_or_else(refused)?;
    let failed =
        |error: &dyn std::fmt::Display| ApiError::invalid(format!("cannot fetch the code from {url}: {error}"));
    if url.scheme() == "file" {
        let resolve =
            |url: &Url| url.to_file_path().map_err(|()| refused())?.canonicalize().map_err(|error| failed(&error));
        let path = resolve(&url)?;
        if !path.starts_with(resolve(allowed)?) {
            return Err(refused());
        }
        if !path.metadata().is_ok_and(|file| file.is_file() && file.len() <= CODE_BYTES_MAX as u64) {
            return Err(failed(&format!("it is not a file of at most {} MiB", CODE_BYTES_MAX >> 20)));
        }
        return Ok(tokio::fs::read(path).await.map_err(|error| failed(&error))?.into());
    }
    let request =
        net::http_client::http::Request::get(url.as_str()).body(Bytes::new()).map_err(|error| failed(&error))?;
    let client = transfer_client(client::access::Caller::anonymous(), DOWNLOAD_TIMEOUT);
    let response = Box::pin(client.send(request)).await.map_err(|error| failed(&error))?;
    match response.status() {
        status if status.is_success() => Ok(response.into_body()),
        status if status.is_redirection() => Err(failed(&"redirects are not followed; use the final URL")),
        status => Err(failed(&status)),
    }
}

/// Whether `url` is `prefix` or lies below it, however a server decodes its path.
fn covers(prefix: &Url, url: &Url) -> bool {
    let origin = |url: &Url| url[..url::Position::BeforePath].to_owned();
    let Some(rest) = url.path().strip_prefix(prefix.path().trim_end_matches('/')) else { return false };
    let decoded = percent_encoding::percent_decode_str(rest).decode_utf8_lossy();
    origin(prefix) == origin(url)
        && (rest.is_empty() || rest.starts_with('/'))
        && !decoded.contains("..")
        && !decoded.contains('%')
}

async fn from_package(
    worker: &Worker,
    namespace: &NamespaceName,
    scope: Scope,
    package: &str,
) -> Result<Bytes, ApiError> {
    let (name, version) = package.split_once('@').unwrap_or((package, "latest"));
    let parsed = name.rsplit_once('/').and_then(|(owner, name)| Some((NamespaceName::parse(owner).ok()?, name)));
    let (owner, name) =
        parsed.ok_or_else(|| ApiError::invalid("a package is function://TENANT/NAMESPACE/NAME@VERSION"))?;
    if owner != *namespace && (scope != Scope::Tenant || owner.tenant() != namespace.tenant()) {
        return Err(ApiError::new(
            403,
            format!("a function of {namespace} may not use a package of {owner}; upload it to {namespace}"),
        ));
    }
    let catalog = worker.catalogs.current(&worker.region, &owner).await?;
    let record =
        catalog.and_then(|catalog| catalog.record::<PackageRecord>(&format!("{PACKAGES}function/{name}/{version}")));
    let record = record
        .ok_or_else(|| ApiError::invalid(format!("package function://{package} does not exist; upload it first")))?;
    crate::code::download(&worker.region, &owner, &record.code).await
}

#[cfg(test)]
mod tests {
    use super::{Url, covers};

    #[test]
    fn only_urls_below_the_prefix_are_allowed() {
        let allows = |url| covers(&Url::parse("https://code.example/team").unwrap(), &Url::parse(url).unwrap());
        assert!(allows("https://CODE.example:443/team/a%20b.wasm?version=1"));
        let outside = [
            "https://code.example/team2/f",
            "https://code.example/team/../f",
            "https://code.example/team/%2e%2e%2ff",
            "https://code.example/team/%252e%252e/f",
            "https://code.example.other.example/team/f",
            "https://code.example@other.example/team/f",
            "http://code.example/team/f",
            "file:///team/f",
        ];
        assert_eq!(outside.into_iter().find(|url| allows(url)), None);
    }
}
