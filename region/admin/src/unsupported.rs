//! 501 responses for Pulsar features that Meridian does not implement, each with an alternative.

use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};

fn unsupported(what: &str, instead: &str) -> Next {
    Err(ApiError::new(501, format!("Meridian has no {what}: {instead}")))
}

pub(crate) fn functions(_context: &Context<'_>, _call: Call) -> Next {
    unsupported("functions route with this method and path", "use those in docs/reference/functions-api.md")
}

pub(crate) fn scalable_topics(_context: &Context<'_>, _call: Call) -> Next {
    unsupported(
        "scalable topics and no segments of them",
        "use a partitioned topic, which can be given more partitions",
    )
}

pub(crate) fn proxy(_context: &Context<'_>, _call: Call) -> Next {
    unsupported("proxy", "query the proxy itself if you run one; the stats of a topic list its connections")
}

pub(crate) fn metadata_migration(_context: &Context<'_>, _call: Call) -> Next {
    unsupported(
        "other metadata store to migrate to",
        "the nodes keep the metadata; to move it, add nodes and remove the old ones",
    )
}

pub(crate) fn metadata_migration_status(_context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(json(&serde_json::json!({ "phase": "NOT_STARTED" }))))
}
