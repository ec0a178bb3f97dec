//! Key lookup as JSON, in the form in which the console gets other messages.

use super::decode::SHOWN_BYTES_MAX;
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::topics::key_lookup;
use crate::topics::message_id::id_text;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{json, to_vec};

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    key_lookup::find(context, call, |_, _, found| {
        Step::report(move |_| {
            let Some((found, payload)) = found.as_ref().and_then(|found| Some((found, found.payload.as_ref()?))) else {
                return to_vec(&json!({ "isDeleted": found.is_some() }));
            };
            to_vec(&json!({
                "id": id_text(found.id),
                "partition": (found.id.partition >= 0).then_some(found.id.partition),
                "publishTime": found.publish_time_ms,
                "schemaVersion": found.schema_version,
                "message": {
                    "properties": found.properties,
                    "eventTime": found.event_time_ms,
                    "size": payload.len(),
                    "payload": STANDARD.encode(payload.get(..SHOWN_BYTES_MAX).unwrap_or(payload)),
                },
            }))
        })
    })
}
