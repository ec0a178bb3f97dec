//! Translates the offsets that groups have committed in other regions, so that reports, resets and backups use this region's.

use super::log_of;
use crate::handler::call::Call;
use crate::handler::commands::{command, failure_of};
use crate::handler::step::{Context, Next, Step};
use api::admin_command::{AdminReply, TopicOp};
use api::group_admin::GroupPage;

pub(super) fn offsets(
    context: &Context<'_>,
    call: Call,
    mut page: GroupPage,
    then: impl FnOnce(&Context<'_>, Call, GroupPage) -> Next + Send + 'static,
) -> Next {
    let (namespace, mut commands) = (call.namespace()?, Vec::new());
    for one in page.groups.iter_mut().flat_map(|group| &mut group.offsets) {
        let log = one.region.and_then(|_| log_of(context, &namespace, &one.topic, one.partition));
        match (log, one.region, u64::try_from(one.offset)) {
            (Some(log), Some(region), Ok(offset)) => {
                commands.push(command(log, TopicOp::TranslateOffset(region, offset)))
            }
            _ => one.region = None,
        }
    }
    if commands.is_empty() {
        return then(context, call, page);
    }
    Step::commands(commands, move |context, replies| {
        let remote = page.groups.iter_mut().flat_map(|group| &mut group.offsets).filter(|one| one.region.is_some());
        for (one, reply) in remote.zip(replies) {
            match reply {
                AdminReply::Translated { offset, .. } => (one.offset, one.region) = (offset.cast_signed(), None),
                other => return Err(failure_of(other)),
            }
        }
        then(context, call, page)
    })
    .map(Step::without_redirect)
}
