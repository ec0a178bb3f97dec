//! Health probes for load balancers and orchestrators. They are unauthenticated, so they reveal no names.

use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, text};

pub(crate) fn ok(_context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(text("ok")))
}

pub(crate) fn ready(context: &Context<'_>, _call: Call) -> Next {
    match context.core.readiness(context.core.options.node) {
        Ok(()) => Ok(Step::Reply(text("ok"))),
        Err(reason) => Err(ApiError::new(503, format!("this node is not ready, because {reason}"))),
    }
}

pub(crate) fn status(_context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(text("OK")))
}
