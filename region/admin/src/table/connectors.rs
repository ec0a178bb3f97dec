//! Routes of sources and sinks, which workers serve. Pulsar's Java client uses the prefixes in the singular.

use crate::table::Route;
use crate::workers::{relay, relay_webhook};

macro_rules! connectors {
    ($($prefix:literal),*; $operation:ident, $builtins:literal, $definition:literal, $reload:literal) => {
        [$(rows! { $prefix;
            Get $builtins any relay => "List the built-in connectors";
            Get $definition any relay => "Get the settings of a built-in connector";
            Post $reload (Broker WriteBroker) relay => "Do nothing, for compatibility with Pulsar";
            Get "/:tenant/:namespace" (Namespace $operation) relay => "List a namespace's connectors";
            Get "/:tenant/:namespace/:name" (Namespace $operation) relay => "Get a connector's settings";
            Put "/:tenant/:namespace/:name" (Namespace $operation) relay => "Update a connector";
            Post "/:tenant/:namespace/:name" (Namespace $operation) relay => "Create a connector";
            Delete "/:tenant/:namespace/:name" (Namespace $operation) relay => "Delete a connector";
            Get "/:tenant/:namespace/:name/:action" (Namespace $operation) relay => "Get a connector's `status`, or a source's `positions`";
            Post "/:tenant/:namespace/:name/:action" (Namespace $operation) relay => "`start`, `stop` or `restart` a connector";
            Put "/:tenant/:namespace/:name/:action" (Namespace $operation) relay => "Set a source's `positions`";
            Delete "/:tenant/:namespace/:name/:action" (Namespace $operation) relay => "Reset a source's `positions`";
            Get "/:tenant/:namespace/:name/:instance/:action" (Namespace $operation) relay => "Get the `status` of a connector's instance";
            Post "/:tenant/:namespace/:name/:instance/:action" (Namespace $operation) relay => "`start`, `stop` or `restart` a connector's instance";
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
    Post "/:tenant/:namespace/:name" open relay_webhook => "Send an event to a webhook source, which authenticates it";
};
