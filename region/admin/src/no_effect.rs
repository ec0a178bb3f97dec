//! Policies of Pulsar that nothing here would obey.
//!
//! **Invariants**
//! - I1  none of them is stored: a value that means "off" removes the policy, any other is refused with the reason.

use crate::answer::Refusal;
use crate::body::{field_mut, take_field};
use crate::call::whole;
use serde_json::Value;

/// A parameter of `isAllowAutoUpdateSchema`.
pub(crate) const WITH_REPLICATOR: &str = "allowAutoUpdateSchemaWithReplicator";
const OFFLOAD: &str = "there is no tiered storage, messages stay on the region's disks; bound them with retention";

/// `why` has the reason and the remedy.
pub(crate) fn refusal(what: &str, why: &str) -> Refusal {
    Refusal::bad_value(format!("{what} has no effect here: {why}"))
}

/// What is left to store of the value of the policy at `path` (I1).
pub(crate) fn sift(path: &str, mut value: Value) -> Result<Option<Value>, Refusal> {
    let (is_off, why) = match path {
        "offloadThreshold" | "offloadThresholdInSeconds" | "offloadDeletionLagMs" => (!is_threshold(&value), OFFLOAD),
        "offloadPolicies" => (!asks_to_offload(&value), OFFLOAD),
        "migration" => (value == false, "clients are moved to another region by `meridian geo switchover`"),
        "dispatcherPauseOnAckStatePersistent" => {
            (value == false, "every acknowledgement is stored, however many gaps there are; leave it off")
        }
        "allowedTopicPropertyKeysForMetrics" => (
            value.as_array().is_some_and(Vec::is_empty),
            "properties of topics do not become labels; relabel by topic in Prometheus",
        ),
        "scalableTopicAutoScalePolicy" => (
            field_mut(&mut value, "enabled").is_some_and(|enabled| *enabled == false),
            "there are no scalable topics; add partitions to a partitioned one",
        ),
        WITH_REPLICATOR => (
            value == true || value.as_str().is_some_and(|text| text.eq_ignore_ascii_case("true")),
            "schemas always follow their messages to other regions; leave it true",
        ),
        "persistence" => return sift_persistence(&mut value).map(|()| Some(value)),
        _ => return Ok(Some(value)),
    };
    if is_off { Ok(None) } else { Err(refusal(path, why)) }
}

fn is_threshold(value: &Value) -> bool {
    whole(value).is_some_and(|number| number >= 0)
}

/// Clients fill in sizes of buffers and the like by themselves; only where to and when is somebody's wish.
fn asks_to_offload(policies: &Value) -> bool {
    policies.as_object().into_iter().flatten().any(|(key, value)| {
        let key = key.to_ascii_lowercase();
        let is_place = ["driver", "bucket", "endpoint", "uri"].iter().any(|end| key.ends_with(end));
        (is_place && value.as_str().is_some_and(|text| !text.is_empty()))
            || (key.contains("threshold") && is_threshold(value))
    })
}

fn sift_persistence(value: &mut Value) -> Result<(), Refusal> {
    const CLASS: &str = "managedLedgerStorageClassName";
    const RATE: &str = "managedLedgerMaxMarkDeleteRate";
    if take_field(value, CLASS).is_some_and(|class| class != "" && class != "bookkeeper") {
        return Err(refusal(CLASS, "there is one kind of storage; leave it out"));
    }
    let Some(given) = field_mut(value, RATE) else { return Ok(()) };
    let rate = given.as_f64().or_else(|| given.as_str()?.trim().parse().ok());
    if rate.is_some_and(|rate| rate > 0.0) {
        return Err(refusal(RATE, "acknowledgements are stored in groups and never thinned out; give 0"));
    }
    // Pulsar's word for "as the broker does".
    if rate == Some(-1.0) {
        *given = Value::Null;
    }
    Ok(())
}
