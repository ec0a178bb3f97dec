//! `/admin/v3/transactions`, with Pulsar's routes and JSON fields: `coordinators` for transactions and their coordinators,
//! `participants` for their state in topics and subscriptions.
//!
//! **Out of scope**  The transactions themselves (`txn`).
//!
//! **Tests**  `tests/transactions.rs`; with the Java admin client, `chaos/live/routes`.

pub(crate) mod coordinators;
pub(crate) mod participants;

use crate::handler::call::Call;
use crate::http::response::ApiError;
use base::TxnId;

/// The state of every coordinator and participant that responds: a request waits until recovery is complete.
const READY: &str = "Ready";

fn txn_id(call: &Call) -> Result<TxnId, ApiError> {
    Ok(TxnId { coordinator: call.number("most")?, sequence: call.number("least")? })
}
