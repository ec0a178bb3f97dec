//! What every task of the workload works with: its region, the history, and the features that the seed has chosen.

use super::content::PAYLOAD_BYTES_MIN;
use crate::apps::Layout;
use crate::apps::rest::Admin;
use crate::apps::runtime::App;
use crate::history::apps::mqtt::{Confirmation, Message, Moment, MqttHistory, Request};
use crate::options::NAMESPACE;
use std::cell::RefMut;

const TOPICS: [&str; 9] =
    ["home", "home/a", "home/b", "home/a/temp", "home/b/temp", "home//temp", "$state/a", "jobs/a", "jobs/b"];
/// Those of the shared group.
const JOB_TOPICS: [&str; 2] = ["jobs/a", "jobs/b"];
/// Few, so that publishers often replace each other's messages.
const RETAINED_TOPICS: [&str; 4] = ["home", "home/a/temp", "home/b/temp", "$state/a"];
pub(super) const FILTERS: [&str; 9] =
    ["#", "home/#", "home/+", "home/+/temp", "+/a/#", "+/+", "home/b/temp", "$state/#", "+"];

#[derive(Clone, Copy, Debug)]
pub(super) struct Features {
    /// Of the topic `mqtt`; 0 if it is not partitioned.
    pub(super) partitions: u64,
    pub(super) retained_percent: u64,
    pub(super) qos_2_percent: u64,
    pub(super) large_percent: u64,
    /// The successive numbers of shards.
    pub(super) shards: &'static [u8],
}

impl Features {
    pub(super) fn shards_max(self) -> u8 {
        self.shards[self.shards.len() - 1]
    }

    pub(super) fn is_sharded(self) -> bool {
        self.shards_max() > 1
    }
}

#[derive(Clone)]
pub(super) struct Site {
    pub(super) app: App,
    pub(super) layout: Layout,
    pub(super) features: Features,
    /// The region to use if the namespace has no primary.
    pub(super) local_region: usize,
}

pub(super) fn namespace() -> String {
    format!("{}/{}", NAMESPACE.0, NAMESPACE.1)
}

pub(super) fn state_topic(shard: usize) -> String {
    if shard == 0 { "__transaction_mqtt".to_owned() } else { format!("__transaction_mqtt_shard_{shard}") }
}

pub(super) fn pick<T: Copy>(app: &App, choices: &[T]) -> T {
    choices[app.index(choices.len())]
}

impl Site {
    pub(super) fn region(&self) -> usize {
        self.app.region_or(self.local_region)
    }

    pub(super) fn admin(&self) -> Admin {
        self.layout.admin(&self.app, self.region())
    }

    /// The local names of the topic `mqtt` or its partitions.
    pub(super) fn logs(&self) -> Vec<String> {
        match self.features.partitions {
            0 => vec!["mqtt".to_owned()],
            count => (0..count).map(|index| format!("mqtt-partition-{index}")).collect(),
        }
    }

    pub(super) fn history(&self) -> RefMut<'_, MqttHistory> {
        RefMut::map(self.app.history(), |history| &mut history.mqtt)
    }

    /// Fails the run for a response that is wrong whatever else has happened.
    pub(super) fn report(&self, text: String) {
        let step = self.app.step();
        self.app.history().invalid.push(format!("MQTT, step {step}: {text}"));
    }

    pub(super) fn now(&self) -> Moment {
        Moment { step: self.app.step(), time: self.app.now() }
    }

    pub(super) fn new_request(&self) -> Request {
        Request { sent: self.now(), ..Request::default() }
    }

    pub(super) fn confirmation(&self, region: usize, opened_step: u64) -> Confirmation {
        Confirmation { at: self.now(), region, opened_step }
    }

    /// Records a message that is about to be sent, and returns its number.
    pub(super) fn add_message(&self, message: Message) -> usize {
        let mut history = self.history();
        history.messages.push(Message { publish: self.new_request(), ..message });
        history.messages.len() - 1
    }

    pub(super) fn random_qos(&self) -> u8 {
        if self.app.percent(self.features.qos_2_percent) { 2 } else { pick(&self.app, &[0, 1, 1, 1]) }
    }

    pub(super) fn random_message(&self) -> Message {
        let app = &self.app;
        let retain = app.percent(self.features.retained_percent);
        let payload_bytes = if retain && app.percent(15) {
            0
        } else {
            PAYLOAD_BYTES_MIN + app.index(if app.percent(self.features.large_percent) { 60_000 } else { 150 })
        };
        let others = if self.features.is_sharded() && app.percent(30) { &JOB_TOPICS[..] } else { &TOPICS };
        let topic = pick(app, if retain { &RETAINED_TOPICS[..] } else { others }).to_owned();
        Message { topic, qos: self.random_qos(), retain, payload_bytes, ..Message::default() }
    }
}
