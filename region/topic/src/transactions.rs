//! The topic as a participant in transactions.

use crate::TopicEnv;
use crate::call::reply::fail;
use crate::data_path::DataPath;
use crate::log::completion::Completion;
use api::admin_command::FailureKind;
use api::io::AdminId;
use base::Mono;

#[derive(Debug, Default)]
pub struct Transactions {}

impl Transactions {
    /// Called once, when the topic has become ready and before any waiting call is handled.
    pub(crate) fn open(&mut self, _path: &mut DataPath<'_>, _env: &mut TopicEnv<'_>) {}

    /// Called whenever the log has no effects left.
    pub(crate) fn settle(&mut self, _path: &mut DataPath<'_>, _env: &mut TopicEnv<'_>) {}

    /// Handles a completion if it is this component's, and then takes it.
    pub(crate) fn complete(
        &mut self,
        _done: &mut Option<Completion>,
        _path: &mut DataPath<'_>,
        _env: &mut TopicEnv<'_>,
    ) {
    }

    /// The topic is gone: fails the requests that wait.
    pub(crate) fn end(&mut self, _reason: &str, _env: &mut TopicEnv<'_>) {}

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        None
    }

    pub(crate) fn on_deadline(&mut self, _path: &mut DataPath<'_>, _env: &mut TopicEnv<'_>) {}

    pub(crate) fn handle_message(
        &mut self,
        _message: api::txn::TxnMessage,
        _path: &mut DataPath<'_>,
        _env: &mut TopicEnv<'_>,
    ) {
    }

    pub(crate) fn admin_stats(&mut self, id: AdminId, path: &mut DataPath<'_>, env: &mut TopicEnv<'_>) {
        fail(env.out, id, FailureKind::NotAllowed, format!("topic {} does not support this", path.log.name));
    }
}
