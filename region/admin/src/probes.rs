//! Health probes for load balancers and orchestrators. They are unauthenticated, so they reveal no names.

use crate::call::Call;
use crate::response::text;
use crate::step::{Context, Next, Step};

pub(crate) fn ok(_context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(text("ok")))
}

pub(crate) fn status(_context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(text("OK")))
}
