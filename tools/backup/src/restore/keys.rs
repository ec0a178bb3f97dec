//! Encryption keys on restore: an encrypted tenant is never restored unencrypted unless the user asks for it.

use super::claim::Claim;
use crate::region::{Region, encryption_of, with_retry};
use base::TenantName;
use client::exit::Failure;
use std::collections::BTreeSet;

const OTHERWISE: &str = "or add --allow-unencrypted";

/// Tenants that the restore does not own must already have keys.
pub(super) async fn check(region: &Region, claim: &Claim, encrypted: &BTreeSet<TenantName>) -> Result<(), Failure> {
    for tenant in encrypted.iter().filter(|tenant| !claim.owns(tenant)) {
        if !region.is_encrypted(tenant).await? {
            return Err(Failure::refused(format!(
                "the backup is of a tenant that was encrypted at rest, and {tenant} is not: run `meridian admin tenants encrypt \
                 {tenant}`, {OTHERWISE}. Nothing was changed"
            )));
        }
    }
    Ok(())
}

/// Creates keys for the tenants that the restore owns, before their first message.
pub(super) async fn create(region: &Region, claim: &Claim, encrypted: &BTreeSet<TenantName>) -> Result<(), Failure> {
    for tenant in encrypted.iter().filter(|tenant| claim.owns(tenant)) {
        with_retry(async || {
            let response = region.api.request("PUT", &encryption_of(tenant), None).await?;
            let message = format!("{tenant} was encrypted at rest, and gets no key here: {}", response.reason());
            match response.status {
                200..300 => Ok(()),
                503 => Err(Failure::unreachable(message)),
                _ => Err(Failure::refused(message).hint(&format!("fix that, {OTHERWISE}"))),
            }
        })
        .await?;
    }
    Ok(())
}
