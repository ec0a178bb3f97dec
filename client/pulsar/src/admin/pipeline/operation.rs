//! The requests that deploy a pipeline. Each operation can be repeated.

use crate::admin::api::Api;
use crate::admin::request::argument;
use crate::clock;
use crate::exit::Failure;
use crate::http::{Form, HttpResponse};
use crate::node::topic_path;
use crate::notice::Notice;
use base::TopicName;
use serde_json::{Value, json};
use std::time::Duration;

/// How long a wait may last without progress.
const STALL_MAX: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub(crate) struct Subscription {
    pub(super) topic: TopicName,
    pub(super) name: String,
}

#[derive(Clone, Debug)]
pub(crate) enum Operation {
    CreateTopic(TopicName),
    /// Creates the subscription at `earliest` or `latest`.
    Subscribe(Subscription, &'static str),
    /// Waits until the topic has no producer and the subscription has no backlog.
    Drain(Subscription),
    /// Creates or replaces the function at this path.
    Deploy(String, Form),
    Delete(String),
    /// Deletes the subscription unless it is in use or has a backlog.
    Unsubscribe(Subscription),
}

impl Operation {
    /// Fails with exit code 69 if the outcome is unknown.
    pub(crate) async fn execute(&self, api: &Api) -> Result<(), Failure> {
        match self {
            Self::CreateTopic(topic) => create(api, &format!("/admin/v2/{}", topic_path(topic)), &json!({})).await,
            Self::Subscribe(subscription, start) => create(api, &subscription.path()?, &json!(start)).await,
            Self::Drain(subscription) => subscription.drain(api).await,
            Self::Deploy(path, form) => check(&api.transfer("PUT", path, Some(form)).await?, None),
            Self::Delete(path) => check(&api.request("DELETE", path, None).await?, Some(404)),
            Self::Unsubscribe(subscription) => subscription.delete_if_empty(api).await,
        }
    }
}

/// `already_done` is an error status that counts as success.
fn check(response: &HttpResponse, already_done: Option<u16>) -> Result<(), Failure> {
    match response.status {
        status if response.is_success() || Some(status) == already_done => Ok(()),
        status if status < 500 || status == 501 => Err(response.failure()),
        _ => Err(Failure::unreachable(response.reason())),
    }
}

/// Retries on 404, since a node may not yet see a namespace or topic that another node just created.
async fn create(api: &Api, path: &str, body: &Value) -> Result<(), Failure> {
    let deadline = clock::now() + STALL_MAX;
    loop {
        let response = api.request("PUT", path, Some(body)).await?;
        if response.status != 404 || clock::now() >= deadline {
            return check(&response, Some(409)).map_err(|failure| failure.map_reason(|text| format!("{path}: {text}")));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

struct Activity {
    backlog: u64,
    has_producers: bool,
    has_consumers: bool,
}

impl Subscription {
    fn path(&self) -> Result<String, Failure> {
        let name = argument("sub", &self.name).map_err(Failure::config)?;
        Ok(format!("/admin/v2/{}/subscription/{name}", topic_path(&self.topic)))
    }

    /// Polls until `is_done`, or until the backlog stops shrinking.
    async fn wait(&self, api: &Api, is_done: impl Fn(&Activity) -> bool) -> Result<Activity, Failure> {
        let topic = format!("/admin/v2/{}", topic_path(&self.topic));
        let is_partitioned = api.find(&format!("{topic}/partitions")).await?["partitions"].as_u64() > Some(0);
        let path = format!("{topic}/{}", if is_partitioned { "partitioned-stats" } else { "stats" });
        let mut lowest = u64::MAX;
        let mut deadline = clock::now();
        loop {
            let stats = api.find(&path).await?;
            let own = &stats["subscriptions"][&self.name];
            let activity = Activity {
                backlog: own["msgBacklog"].as_u64().unwrap_or(0),
                has_producers: !stats["publishers"][0].is_null(),
                has_consumers: !own["consumers"][0].is_null(),
            };
            if activity.backlog < lowest {
                lowest = activity.backlog;
                deadline = clock::now() + STALL_MAX;
            }
            if is_done(&activity) || clock::now() >= deadline {
                return Ok(activity);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn drain(&self, api: &Api) -> Result<(), Failure> {
        let Self { topic, name } = self;
        match self.wait(api, |now| now.backlog == 0 && !now.has_producers).await? {
            Activity { has_producers: true, .. } => {
                Err(Failure::refused(format!("its input {topic} still has a producer: wait for it or stop it")))
            }
            Activity { backlog: 0, .. } => Ok(()),
            Activity { backlog, .. } => Err(Failure::refused(format!(
                "its input has a backlog of {backlog} that is not shrinking: start or repair the step, or discard the \
                 backlog with `meridian admin topics clear-backlog {topic} -s {name}`"
            ))),
        }
    }

    async fn delete_if_empty(&self, api: &Api) -> Result<(), Failure> {
        let reason = match self.wait(api, |now| !now.has_consumers).await? {
            Activity { has_consumers: true, .. } => "a consumer".to_owned(),
            Activity { backlog: 0, .. } => return check(&api.request("DELETE", &self.path()?, None).await?, Some(404)),
            Activity { backlog, .. } => format!("a backlog of {backlog}"),
        };
        let Self { topic, name } = self;
        Notice::Note(&format!(
            "the pipeline's previous subscription has {reason}, so it is kept and retains messages until you run \
             `meridian admin topics unsubscribe {topic} -s {name}`"
        ))
        .emit();
        Ok(())
    }
}
