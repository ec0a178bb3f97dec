//! Handover of all bundles of a namespace, whichever nodes own them.
//!
//! Owners are notified through their ownership records: each closes the bundle's topics and hands it over. The request continues
//! when no handover is in progress.
//!
//! **Out of scope**  Choosing the new owners (`membership::View`), closing topics (`broker`).

use crate::handler::step::{Context, Next, Step, Then};
use crate::http::response::ApiError;
use base::NamespaceName;
use context::BrokerContext;
use membership::View;
use meta_api::{MetaRequest, MetaResponse};

/// Maximum attempts when owners change concurrently.
const TRIES_MAX: u32 = 8;

/// Builds the metadata write; `None` if nothing has to move.
pub(crate) type Moves = fn(&View, &NamespaceName) -> Option<MetaRequest>;

/// Moves bundles, then continues.
pub(crate) fn hand_over(
    context: &Context<'_>,
    namespace: NamespaceName,
    moves: Moves,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    attempt(context, namespace, moves, 1, Box::new(move |context, ()| then(context)))
}

fn attempt(context: &Context<'_>, namespace: NamespaceName, moves: Moves, tries: u32, then: Then<()>) -> Next {
    let request = context.core.cluster.view().and_then(|view| moves(view, &namespace));
    let Some(request) = request else { return then(context, ()) };
    Step::meta(request, move |_, response| match response {
        MetaResponse::Committed { revision } => {
            let handed = move |core: &BrokerContext| {
                let view = core.cluster.view();
                core.revision() >= revision && !view.is_some_and(|view| view.is_unloading(&namespace))
            };
            Step::wait(handed, move |context| then(context, ()))
        }
        // Retry once the view shows the changed owner.
        MetaResponse::Conflict { actual, .. } if tries < TRIES_MAX => {
            let revision = actual.map_or(0, |found| found.version);
            Step::at_revision(revision, move |context| attempt(context, namespace, moves, tries + 1, then))
        }
        MetaResponse::Conflict { .. } => Err(ApiError::new(409, "the owners of its bundles keep changing: try again")),
        MetaResponse::Unavailable { reason } => {
            Err(ApiError::new(503, format!("the metadata store did not respond ({reason}): try again")))
        }
        other => Err(ApiError::new(500, format!("unexpected response from the metadata store: {other:?}"))),
    })
}
