//! Scope, search filter and row limit of a console request.

use crate::handler::call::Call;
use crate::handler::step::Context;
use crate::http::response::ApiError;
use base::{NamespaceName, TenantName};

/// The object that the path names.
#[derive(Clone, Debug)]
pub(super) enum Scope {
    Region,
    Tenant(TenantName),
    Namespace(NamespaceName),
}

impl Scope {
    /// # Errors
    /// 404 if the tenant or namespace does not exist.
    pub(super) fn of(context: &Context<'_>, call: &Call) -> Result<Self, ApiError> {
        if call.params.contains_key("namespace") {
            let namespace = call.known_namespace(context)?;
            return Ok(Self::Namespace(namespace));
        }
        if !call.params.contains_key("tenant") {
            return Ok(Self::Region);
        }
        Ok(Self::Tenant(call.known_tenant(context)?))
    }

    pub(super) fn covers(&self, namespace: &NamespaceName) -> bool {
        match self {
            Self::Region => true,
            // `pulsar/system` is for super users only, even if the tenant has admins.
            Self::Tenant(tenant) => {
                namespace.tenant() == tenant && (tenant.as_str(), namespace.local()) != ("pulsar", "system")
            }
            Self::Namespace(own) => own == namespace,
        }
    }

    pub(super) fn covers_tenant(&self, tenant: &TenantName) -> bool {
        match self {
            Self::Region => true,
            Self::Tenant(own) => own == tenant,
            Self::Namespace(_) => false,
        }
    }
}

/// A case-insensitive substring of `tenant/namespace/topic`.
#[derive(Clone, Debug)]
pub(super) struct Search(String);

impl Search {
    pub(super) fn of(call: &Call) -> Self {
        let text = call.query_param("search").unwrap_or_default().trim();
        Self(text.split_once("://").map_or(text, |(_, rest)| rest).to_lowercase())
    }

    pub(super) fn matches(&self, namespace: &NamespaceName, local: &str) -> bool {
        let parts = [namespace.tenant().as_str(), namespace.local(), local];
        self.0.is_empty() || self.matches_text(&parts.join("/"))
    }

    pub(super) fn matches_text(&self, text: &str) -> bool {
        text.to_lowercase().contains(&self.0)
    }
}
