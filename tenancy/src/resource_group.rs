//! Resource groups: rate limits shared by all attached namespaces in one region.

use crate::rates::Rate;
use serde::{Deserialize, Serialize};

/// The metadata record of a group, in Pulsar's JSON. Rates are per second; 0 and −1 are no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ResourceGroup {
    pub publish_rate_in_msgs: i64,
    pub publish_rate_in_bytes: i64,
    pub dispatch_rate_in_msgs: i64,
    pub dispatch_rate_in_bytes: i64,
}

impl Default for ResourceGroup {
    fn default() -> Self {
        Self {
            publish_rate_in_msgs: -1,
            publish_rate_in_bytes: -1,
            dispatch_rate_in_msgs: -1,
            dispatch_rate_in_bytes: -1,
        }
    }
}

impl ResourceGroup {
    pub fn publish(&self) -> Rate {
        per_second(self.publish_rate_in_msgs, self.publish_rate_in_bytes)
    }

    pub fn dispatch(&self) -> Rate {
        per_second(self.dispatch_rate_in_msgs, self.dispatch_rate_in_bytes)
    }
}

fn per_second(messages: i64, bytes: i64) -> Rate {
    let [messages, bytes] = [messages, bytes].map(|most| u64::try_from(most).ok().filter(|most| *most > 0));
    Rate { messages, bytes, period_s: 1 }
}
