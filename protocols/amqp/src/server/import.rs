//! Applies checked definitions, one file at a time. If a declaration fails after all, as at a quota, it undoes the others.

use crate::queues::{ChannelId, Error, Notice, QueueKind, Request, VirtualHost};
use crate::server::declarations::{flag, open_admin_channel, status};
use crate::server::definitions::{Plan, plan};
use serde_json::{Value, json};
use service::{AdminRequest, AdminResponse, ClientId, Env, Growth};
use std::collections::VecDeque;
use std::mem::discriminant;

pub(crate) const CLIENT: ClientId = ClientId::of_admin(1);
const BATCH_MAX: usize = 64;
const OUTCOMES_MAX: usize = 4;
/// Roughly the memory of a plan for each byte of its file.
const MEMORY_FACTOR: usize = 8;

#[derive(Default)]
pub(crate) struct Imports {
    running: Option<Import>,
    outcomes: VecDeque<(String, AdminResponse)>,
}

struct Import {
    id: String,
    /// A repeated request joins the import of the same file.
    file: String,
    channel: ChannelId,
    plan: Plan,
    /// The declarations that were sent and not undone.
    sent: usize,
    outstanding: usize,
    error: Option<Error>,
}

impl Imports {
    pub(crate) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub(crate) fn start(&mut self, request: &AdminRequest, host: &mut VirtualHost, env: &mut dyn Env) -> AdminResponse {
        let body: &Value = request.body.as_ref().unwrap_or_default();
        if flag(request, "dryRun")? {
            let plan = plan(body, host, env.namespace(), QueueKind::default_of(env))?;
            if plan.memory_bytes > 0 {
                let bytes = plan.memory_bytes + MEMORY_FACTOR * body.to_string().len();
                env.account().check_room(Growth::Durable, bytes as u64, env.now().mono).map_err(|text| (412, text))?;
            }
            return Ok(plan.into_dry_run());
        }
        let file = body.to_string();
        if let Some(running) = &self.running {
            let other = || (503, "another import into this virtual host is running; retry".to_owned());
            return (running.file == file).then(|| json!({ "pending": running.id })).ok_or_else(other);
        }
        let plan = plan(body, host, env.namespace(), QueueKind::default_of(env))?;
        let id = env.random().to_string();
        let channel = open_admin_channel(CLIENT, request, host);
        let response = json!({ "pending": id });
        self.running = Some(Import { id, file, channel, plan, sent: 0, outstanding: 0, error: None });
        self.proceed(host, env);
        Ok(response)
    }

    pub(crate) fn outcome(&self, id: &str) -> Option<AdminResponse> {
        if self.running.as_ref().is_some_and(|running| running.id == id) {
            return Some(Ok(json!({ "pending": id })));
        }
        self.outcomes.iter().find(|(own, _)| own == id).map(|(_, outcome)| outcome.clone())
    }

    /// Takes the notices for [`CLIENT`].
    pub(crate) fn notify(&mut self, notice: Notice, host: &mut VirtualHost, env: &mut dyn Env) {
        let (Notice::Reply { result, .. }, Some(import)) = (notice, &mut self.running) else { return };
        import.outstanding -= 1;
        import.error = import.error.take().or_else(|| result.err());
        self.proceed(host, env);
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.running.as_ref().map_or(0, |import| {
            MEMORY_FACTOR * import.file.len()
                + import.plan.policies.iter().map(|policy| policy.memory_bytes).sum::<usize>()
        })
    }

    fn proceed(&mut self, host: &mut VirtualHost, env: &mut dyn Env) {
        let Some(import) = self.running.take_if(|import| import.outstanding == 0 && !import.send_batch(host, env))
        else {
            return;
        };
        host.detach(CLIENT, env);
        let failure = import.error.map(|error| (status(error.kind), error.text));
        self.outcomes.truncate(OUTCOMES_MAX - 1);
        self.outcomes.push_front((import.id, failure.map_or(Ok(import.plan.report), Err)));
    }
}

impl Import {
    /// Returns false at the end. A batch has one kind of request, since each kind depends on those before it.
    fn send_batch(&mut self, host: &mut VirtualHost, env: &mut dyn Env) -> bool {
        let (done, rest) = self.plan.declarations.split_at(self.sent);
        if rest.is_empty() && self.error.is_none() {
            self.error = host.put_policies(std::mem::take(&mut self.plan.policies), env).err();
        }
        let next: Vec<&Request> = match self.error {
            None => rest.iter().map(|pair| &pair.0).take(BATCH_MAX).collect(),
            Some(_) => done.iter().rev().map(|pair| &pair.1).take(BATCH_MAX).collect(),
        };
        for request in next.iter().copied().take_while(|request| discriminant(*request) == discriminant(next[0])) {
            host.request(self.channel, 0, request.clone(), env);
            self.outstanding += 1;
        }
        self.sent = if self.error.is_none() { self.sent + self.outstanding } else { self.sent - self.outstanding };
        self.outstanding > 0
    }
}
