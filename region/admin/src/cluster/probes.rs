//! Health probes for load balancers and orchestrators. They are unauthenticated, so they reveal no names.

use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::text;

pub(crate) fn ok(_context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(text("ok")))
}

pub(crate) fn status(_context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(text("OK")))
}
