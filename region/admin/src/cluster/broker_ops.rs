//! Operations on one broker: health check, backlog quota check, shutdown.

use crate::cluster::brokers::find_by_name;
use crate::handler::call::Call;
use crate::handler::commands::unexpected;
use crate::handler::forwarding::{redirect, unreachable};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, no_content, text};
use api::admin_command::{AdminCommand, AdminReply};
use base::OwnerId;
use std::num::NonZeroU32;

pub(crate) fn health(context: &Context<'_>, call: Call) -> Next {
    let wanted = call.query_param("brokerId").filter(|name| !name.trim().is_empty());
    if let Some((node, _)) = wanted.map(|name| find_by_name(context, name)).transpose()?
        && node != context.core.options.node
    {
        let there = redirect(context.core, node, call.scheme, "/admin/v2/brokers/health");
        return there.map(Step::Reply).ok_or_else(|| unreachable(node));
    }
    Step::command(AdminCommand::CheckHealth, |_, _| Ok(Step::Reply(text("ok"))))
}

pub(crate) fn check_backlogs(_context: &Context<'_>, _call: Call) -> Next {
    check_after(None)
}

fn check_after(after: Option<OwnerId>) -> Next {
    Step::command(AdminCommand::CheckBacklogs { after }, |_, reply| match reply {
        AdminReply::Checked { last: None } => Ok(Step::Reply(no_content())),
        AdminReply::Checked { last } => Ok(Step::Yield { then: Box::new(move |_, ()| check_after(last)) }),
        _ => Err(unexpected()),
    })
}

/// `forcedTerminateTopic` has no effect: a closing topic persists accepted messages and waits for no client.
pub(crate) fn shut_down(_context: &Context<'_>, call: Call) -> Next {
    let pace = call.query_param("maxConcurrentUnloadPerSec").map_or(Ok(0), str::parse::<i32>);
    let pace =
        pace.map_err(|_| ApiError::new(400, "maxConcurrentUnloadPerSec must be a whole number; 0 sets no limit"))?;
    let bundles_per_s = u32::try_from(pace).ok().and_then(NonZeroU32::new);
    Step::command(AdminCommand::Stop { bundles_per_s }, |_, _| Ok(Step::Reply(no_content())))
}
