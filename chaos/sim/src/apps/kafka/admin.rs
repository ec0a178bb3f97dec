//! An administrator, who takes topics, groups and transactions through their life cycles, and reads back each change.

mod groups;
mod quotas;
mod script;
pub(super) mod topics;
mod transactions;

use super::context::Context;
use crate::queue::SECOND;
use script::Script;

/// Runs scripts until one has completed after the faults.
pub(super) async fn administer(context: Context, name: String) {
    let app = &context.app;
    for number in 0.. {
        let mut script = Script::new(&context, format!("{name}-{number}"));
        let outcome = match app.index(9) {
            0..2 => Box::pin(topics::life_cycle(&mut script)).await,
            2 => Box::pin(groups::share_group_life_cycle(&mut script)).await,
            3 => Box::pin(transactions::life_cycle(&mut script)).await,
            4 if context.layout.regions == 1 => Box::pin(quotas::look_up_over_quota(&mut script)).await,
            _ => Box::pin(groups::life_cycle(&mut script)).await,
        };
        match outcome {
            Ok(()) if app.is_healed() => return,
            Ok(()) => (),
            Err(failure) => app.set_status(format!("{} is abandoned: {failure}", script.name)),
        }
        app.pause(2 * SECOND).await;
    }
}
