//! The ACLs of namespaces.

use crate::region::{REQUESTS_MAX, Region};
use base::NamespaceName;
use client::admin::acls;
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::BTreeMap;
use tenancy::acl::{Acl, AclFilter};

pub(super) type Acls = BTreeMap<NamespaceName, Vec<Acl>>;

/// Leaves out the namespaces that have none.
pub(super) async fn read(region: &Region, namespaces: impl Iterator<Item = &NamespaceName>) -> Result<Acls, Failure> {
    let reads = stream::iter(namespaces).map(async |name| {
        Ok::<_, Failure>((
            name.clone(),
            acls::list(&region.api, name, &AclFilter::default()).await?.unwrap_or_default(),
        ))
    });
    let mut all: Acls = reads.buffer_unordered(REQUESTS_MAX).try_collect().await?;
    all.retain(|_, acls| !acls.is_empty());
    Ok(all)
}

/// Adds the ACLs that the region lacks, unless it is a dry run, and describes them.
pub(super) async fn restore(region: &Region, all: &Acls, is_dry_run: bool) -> Result<Vec<String>, Failure> {
    let mut differences = Vec::new();
    for (namespace, own) in all {
        let path = format!("{}?restore=true&dryRun={is_dry_run}", acls::path(namespace));
        let mut missing = 0;
        for request in acls::requests(&path, "create", own) {
            let response = region.change("POST", &path, request.body.as_ref()).await?;
            missing += response.and_then(|response| response["created"].as_u64()).unwrap_or(0);
        }
        differences.extend(
            (missing > 0).then(|| format!("namespace {namespace} lacks {}", parity::pluralize(missing, "ACL"))),
        );
    }
    Ok(differences)
}
