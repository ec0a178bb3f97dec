//! The admin routes that publish and get messages. Each request is a client of its own, whose response is deferred.

use crate::queues::{ChannelId, Error, Notice, Outcome, Published, Reply, Request, Target, VirtualHost};
use crate::server::declarations::{open_admin_channel, status};
use crate::server::message_json;
use base::Mono;
use serde_json::{Value, json};
use service::{Action, AdminRequest, AdminResponse, ClientId, Env, Growth, Ticket};
use std::collections::BTreeMap;
use std::time::Duration;

/// Of each kind, so that publishes at a backlog quota leave room for the gets that free them.
const REQUESTS_MAX: usize = 64;
/// A response must fit a frame between nodes, and precede the time-out of a forwarded request.
const GET_BYTES_MAX: usize = 3 << 20;
const GET_TIME: Duration = Duration::from_secs(2);
/// A request does not wait for the quota of its role, so it may be this far ahead of it.
const ROLE_BURST: Duration = Duration::from_secs(1);
/// The clients of declarations and imports have lower numbers.
const FIRST_CLIENT: u32 = 2;

#[derive(Default)]
pub(crate) struct Messages {
    publishes: BTreeMap<ClientId, Ticket>,
    gets: BTreeMap<ClientId, Get>,
    last_client: u32,
}

struct Get {
    ticket: Ticket,
    request: Request,
    count: usize,
    outcome: Outcome,
    is_base64: bool,
    truncate: usize,
    deadline: Mono,
    /// The delivery tags count them from 1.
    taken: Vec<Value>,
    bytes: usize,
    is_settled: bool,
}

fn refusal(error: Error) -> (u16, String) {
    (status(error.kind), error.text)
}

fn is_over_quota(client: ClientId, action: Action, env: &dyn Env) -> bool {
    env.throttled_until(client, action).is_some_and(|until| until > env.now().mono + ROLE_BURST)
}

fn close(client: ClientId, host: &mut VirtualHost, env: &mut dyn Env) {
    host.detach(client, env);
    env.set_admin_role(client, None);
}

impl Messages {
    fn open(
        &mut self,
        request: &AdminRequest,
        action: Action,
        host: &mut VirtualHost,
        env: &mut dyn Env,
    ) -> Result<ChannelId, (u16, String)> {
        let (in_progress, quota) = match action {
            Action::Produce => (self.publishes.len(), "publish"),
            Action::Consume => (self.gets.len(), "dispatch"),
        };
        if in_progress >= REQUESTS_MAX {
            return Err((429, format!("{REQUESTS_MAX} such requests are in progress in this virtual host; retry")));
        }
        self.last_client = self.last_client.wrapping_add(1).max(FIRST_CLIENT);
        let client = ClientId::of_admin(self.last_client);
        let role = request.query.get(AdminRequest::ROLE).map_or("", String::as_str);
        env.set_admin_role(client, Some(role));
        if is_over_quota(client, action, env) {
            env.set_admin_role(client, None);
            let tenant = env.namespace().tenant();
            return Err((
                429,
                format!(
                    "role '{role}' has reached its {quota} quota, or one that it shares in tenant {tenant}; retry, or raise the quota"
                ),
            ));
        }
        Ok(open_admin_channel(client, request, host))
    }

    pub(crate) fn publish(
        &mut self,
        request: &AdminRequest,
        host: &mut VirtualHost,
        env: &mut dyn Env,
    ) -> AdminResponse {
        let (exchange, message) = message_json::read(request.body.as_ref().unwrap_or_default())?;
        env.check_growth(Growth::Traffic).map_err(|error| refusal(error.into()))?;
        let channel = self.open(request, Action::Produce, host, env)?;
        let result = host.publish(channel, Target::Exchange(&exchange), message, Some(0), env);
        if let Ok(Published::Routed) = result {
            self.publishes.insert(channel.client, env.defer_admin());
            return Ok(Value::Null);
        }
        close(channel.client, host, env);
        result.map(|_| json!({ "routed": false })).map_err(refusal)
    }

    pub(crate) fn get(
        &mut self,
        queue: &str,
        request: &AdminRequest,
        host: &mut VirtualHost,
        env: &mut dyn Env,
    ) -> AdminResponse {
        let body: &Value = request.body.as_ref().unwrap_or_default();
        let invalid = |name: &str, rule: &str| (400_u16, format!("'{name}' must be {rule}"));
        // rabbitmqadmin sends numbers as text.
        let number = |name: &str, default: usize| match &body[name] {
            Value::Null => Ok(default),
            given => given.to_string().trim_matches('"').parse().map_err(|_| invalid(name, "a whole number")),
        };
        let outcome = match body["ackmode"].as_str() {
            Some("ack_requeue_true") => Outcome::Release,
            Some("reject_requeue_true") => Outcome::Requeue,
            Some("ack_requeue_false") => Outcome::Ack,
            Some("reject_requeue_false") => Outcome::Reject,
            _ => {
                return Err(invalid(
                    "ackmode",
                    "ack_requeue_true, ack_requeue_false, reject_requeue_true or reject_requeue_false",
                ));
            }
        };
        let is_base64 = match body["encoding"].as_str() {
            None | Some("auto") => false,
            Some("base64") => true,
            Some(_) => return Err(invalid("encoding", "auto or base64")),
        };
        let count = number("count", 1)?;
        let truncate = number("truncate", usize::MAX)?;
        if count == 0 {
            return Ok(json!([]));
        }
        let channel = self.open(request, Action::Consume, host, env)?;
        let request = Request::Get { queue: queue.to_owned(), is_auto_ack: false };
        host.request(channel, 0, request.clone(), env);
        let ticket = env.defer_admin();
        let deadline = env.now().mono + GET_TIME;
        let get = Get {
            ticket,
            request,
            count,
            outcome,
            is_base64,
            truncate,
            deadline,
            taken: Vec::new(),
            bytes: 0,
            is_settled: false,
        };
        self.gets.insert(channel.client, get);
        Ok(Value::Null)
    }

    pub(crate) fn notify(&mut self, notice: Notice, host: &mut VirtualHost, env: &mut dyn Env) {
        let client = notice.client();
        let (ticket, response) = match notice {
            Notice::Confirm { result, .. } => {
                (self.publishes.remove(&client), result.map(|()| json!({ "routed": true })).map_err(refusal))
            }
            Notice::Reply { channel, result, .. } => {
                let Some(response) =
                    self.gets.get_mut(&client).and_then(|get| get.on_reply(channel, result, host, env))
                else {
                    return;
                };
                (self.gets.remove(&client).map(|get| get.ticket), response)
            }
            _ => return,
        };
        // A message that is not in the response returns without a failed delivery.
        host.interrupt(client);
        close(client, host, env);
        if let Some(ticket) = ticket {
            env.respond_admin(ticket, response);
        }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.gets.values().map(|get| get.bytes).sum()
    }
}

impl Get {
    /// Returns the response once there is one.
    fn on_reply(
        &mut self,
        channel: ChannelId,
        result: Result<Reply, Error>,
        host: &mut VirtualHost,
        env: &mut dyn Env,
    ) -> Option<AdminResponse> {
        match result {
            // Even if the acknowledgements have failed: the messages may be gone.
            _ if self.is_settled => return Some(Ok(std::mem::take(&mut self.taken).into())),
            _ if self.deadline + 3 * GET_TIME < env.now().mono => {
                return Some(Err((503, "the queue has not delivered in time; retry".to_owned())));
            }
            Err(error) if self.taken.is_empty() => return Some(Err(refusal(error))),
            Ok(Reply::Got { delivery: Some(delivery), messages }) => {
                let shown = message_json::write(&delivery, messages, self.is_base64, self.truncate);
                self.bytes += shown.to_string().len();
                let fits = self.bytes <= GET_BYTES_MAX;
                self.taken.extend(fits.then_some(shown));
                if self.taken.is_empty() {
                    return Some(Err((
                        413,
                        "the next message exceeds 3 MiB as JSON; give 'truncate', or use AMQP".to_owned(),
                    )));
                }
                let may_go_on = env.now().mono < self.deadline && !is_over_quota(channel.client, Action::Consume, env);
                if fits && may_go_on && self.taken.len() < self.count {
                    host.request(channel, 0, self.request.clone(), env);
                    return None;
                }
            }
            _ => (),
        }
        for tag in 1..=self.taken.len() as u64 {
            host.settle(channel, tag, self.outcome, env);
        }
        self.is_settled = true;
        host.request(channel, 0, Request::FlushAcks, env);
        None
    }
}
