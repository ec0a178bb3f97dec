//! Translates the offsets that groups have committed in other regions, so that reports, resets and backups use this region's.

use super::log_of;
use crate::handler::call::Call;
use crate::handler::commands::{command, failure_of};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use api::group_admin::GroupPage;
use base::NamespaceName;

pub(super) fn offsets(
    context: &Context<'_>,
    call: Call,
    mut page: GroupPage,
    then: impl FnOnce(&Context<'_>, Call, GroupPage) -> Next + Send + 'static,
) -> Next {
    let commands = commands(context, &call.namespace()?, &mut page);
    if commands.is_empty() {
        return then(context, call, page);
    }
    Step::commands(commands, move |context, replies| {
        apply(&mut page, &mut replies.into_iter())?;
        then(context, call, page)
    })
    .map(Step::without_redirect)
}

/// One command for each offset of the page that keeps its region.
pub(crate) fn commands(context: &Context<'_>, namespace: &NamespaceName, page: &mut GroupPage) -> Vec<AdminCommand> {
    let mut commands = Vec::new();
    for one in page.groups.iter_mut().flat_map(|group| &mut group.offsets) {
        let log = one.region.and_then(|_| log_of(context, namespace, &one.topic, one.partition));
        match (log, one.region, u64::try_from(one.offset)) {
            (Some(log), Some(region), Ok(offset)) => {
                commands.push(command(log, TopicOp::TranslateOffset(region, offset)))
            }
            _ => one.region = None,
        }
    }
    commands
}

/// Takes the replies to all [`commands`] of the page, also if one has failed.
pub(crate) fn apply(page: &mut GroupPage, replies: &mut impl Iterator<Item = AdminReply>) -> Result<(), ApiError> {
    let remote = page.groups.iter_mut().flat_map(|group| &mut group.offsets).filter(|one| one.region.is_some());
    let mut outcome = Ok(());
    for (one, reply) in remote.zip(replies) {
        match reply {
            AdminReply::Translated { offset, .. } => {
                one.offset = offset.cast_signed();
                one.region = None;
            }
            other => outcome = outcome.and_then(|()| Err(failure_of(other))),
        }
    }
    outcome
}
