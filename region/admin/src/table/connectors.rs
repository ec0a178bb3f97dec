//! Routes of sources and sinks, which workers serve. Pulsar's Java client uses the prefixes in the singular.

use crate::table::Route;
use crate::workers::{relay, relay_webhook};

macro_rules! connectors {
    ($($prefix:literal),*; $operation:ident, $builtins:literal, $definition:literal, $reload:literal) => {
        [$(rows! { $prefix;
            Get $builtins any relay;
            Get $definition any relay;
            Post $reload (Broker WriteBroker) relay;
            Get "/:tenant/:namespace" (Namespace $operation) relay;
            Get "/:tenant/:namespace/:name" (Namespace $operation) relay;
            Put "/:tenant/:namespace/:name" (Namespace $operation) relay;
            Post "/:tenant/:namespace/:name" (Namespace $operation) relay;
            Delete "/:tenant/:namespace/:name" (Namespace $operation) relay;
            Get "/:tenant/:namespace/:name/:action" (Namespace $operation) relay;
            Post "/:tenant/:namespace/:name/:action" (Namespace $operation) relay;
            Put "/:tenant/:namespace/:name/:action" (Namespace $operation) relay;
            Delete "/:tenant/:namespace/:name/:action" (Namespace $operation) relay;
            Get "/:tenant/:namespace/:name/:instance/:action" (Namespace $operation) relay;
            Post "/:tenant/:namespace/:name/:instance/:action" (Namespace $operation) relay;
        }),*]
    };
}

pub(super) const SOURCES: [&[Route]; 2] = connectors! { "admin/v3/sources", "admin/v3/source";
    ManageSources, "/builtinsources", "/builtinsources/:name/configdefinition", "/reloadBuiltInSources"
};

pub(super) const SINKS: [&[Route]; 2] = connectors! { "admin/v3/sinks", "admin/v3/sink";
    ManageSinks, "/builtinsinks", "/builtinsinks/:name/configdefinition", "/reloadBuiltInSinks"
};

/// The source authenticates the sender.
pub(super) const WEBHOOKS: &[Route] = rows! { "webhooks";
    Post "/:tenant/:namespace/:name" open relay_webhook;
};
