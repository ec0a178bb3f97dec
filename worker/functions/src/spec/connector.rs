//! The settings of sources and sinks: Pulsar's SourceConfig and SinkConfig. The connector validates `configs`.

use super::fields::Fields;
use super::json::{add_resources, collect_inputs, complete_topics, correct_choice, identify, prune, set_default};
use super::{Batching, Guarantee, Input, Order, Runtime, Spec, inputs, resources};
use crate::name::FunctionName;
use base::{SubscriptionName, TopicName};
use serde_json::Value;

const GUARANTEES: [&str; 2] = ["ATLEAST_ONCE", "EFFECTIVELY_ONCE"];
const POSITIONS: [&str; 2] = ["Latest", "Earliest"];

/// The stored form of the settings of a connector of this built-in type.
///
/// # Errors
/// The settings are too large, name another connector, or have an invalid topic.
pub fn normalize_connector(
    name: &FunctionName,
    runtime: Runtime,
    builtin: &str,
    mut config: Value,
) -> Result<Value, String> {
    identify(name, runtime.kind(), &mut config)?;
    config[format!("{}Type", runtime.kind())] = builtin.into();
    config["archive"] = format!("builtin://{builtin}").into();
    if runtime == Runtime::Sink {
        config["inputSpecs"] =
            collect_inputs(&mut config).map_err(|error| error.replace("a function", "a sink"))?.into();
        set_default(&mut config["sourceSubscriptionName"], name.to_string().into());
        set_default(&mut config["cleanupSubscription"], true.into());
        correct_choice(&mut config["sourceSubscriptionPosition"], &POSITIONS);
    }
    correct_choice(&mut config["processingGuarantees"], &GUARANTEES);
    set_default(&mut config["deadLetterTopic"], format!("{name}-DLQ").into());
    add_resources(runtime, &mut config);
    complete_topics(&mut config, &["/topicName", "/deadLetterTopic"])?;
    prune(&mut config);
    Ok(config)
}

pub(super) fn parse(config: &Value, runtime: Runtime) -> Result<Spec, String> {
    let mut fields = Fields::new(config, runtime);
    fields.skip(&["tenant", "namespace", "name", "archive"]);
    if !fields.skip(&["transformFunction", "transformFunctionClassName", "transformFunctionConfig"]).is_empty() {
        return Err(
            "transformFunction is not supported; put a function before the sink, as a step of a pipeline".to_owned()
        );
    }
    fields.only_for(&[], &["className", "serdeClassName", "topicToSerdeClassName", "batchSourceConfig"])?;
    fields.without_effect(&["timeoutMs", "maxMessageRetries", "negativeAckRedeliveryDelayMs", "logTopic", "clientApi"]);
    fields.without_effect(&[
        "schemaType",
        "topicToSchemaType",
        "topicToSchemaProperties",
        "runtimeFlags",
        "customRuntimeOptions",
    ]);
    let mut spec = Spec {
        runtime,
        file_name: String::new(),
        builtin: fields.text(&format!("{}Type", runtime.kind()))?.unwrap_or_default(),
        pipeline: fields.text("pipeline")?,
        inputs: Vec::new(),
        subscription: String::new(),
        starts_at_earliest: false,
        cleanup_subscription: true,
        skip_to_latest: false,
        output: None,
        output_schema: None,
        batching: Batching::default(),
        forwards_properties: false,
        forwards_schema: false,
        log_topic: None,
        guarantee: match fields.choice("processingGuarantees", &GUARANTEES)? {
            Some("EFFECTIVELY_ONCE") => Guarantee::EffectivelyOnce,
            _ => Guarantee::AtLeastOnce,
        },
        order: Order::Partition,
        has_pipeline_order: false,
        dead_letters: fields.topic("deadLetterTopic")?.map(|topic| (0, topic)),
        window: None,
        parallelism: fields.number("parallelism", 1..=super::PARALLELISM_MAX)?.unwrap_or(1) as u32,
        limits: resources::limits(&mut fields)?,
        user_config: fields.object("configs")?,
        secrets: resources::secrets(&mut fields)?,
        warnings: Vec::new(),
    };
    if runtime == Runtime::Source {
        spec.output = fields.topic("topicName")?;
        spec.batching = super::batching(&mut fields)?;
        // The worker's tables read `mirror`.
        if !fields.skip(&["mirror"]).is_empty() && spec.batching.by_key {
            return Err("a mirror needs the order of all its events; remove batchBuilder".to_owned());
        }
    } else {
        read_inputs(&mut spec, &mut fields)?;
    }
    spec.warnings.extend(fields.finish()?);
    if !(spec.inputs.iter().all(Input::is_persistent) && spec.destinations().all(TopicName::is_persistent)) {
        return Err(format!("a {} needs persistent topics", runtime.kind()));
    }
    if let Some((_, topic)) = &spec.dead_letters
        && (spec.consumes(topic) || spec.output.as_ref() == Some(topic))
    {
        return Err(format!(
            "the dead-letter topic {topic} is also an input or the output; set another deadLetterTopic"
        ));
    }
    Ok(spec)
}

fn read_inputs(spec: &mut Spec, fields: &mut Fields) -> Result<(), String> {
    // A sink always keeps the order, and acknowledges what it has written.
    fields.skip(&["retainOrdering", "retainKeyOrdering", "autoAck"]);
    spec.inputs = inputs::parse(fields)?;
    if spec.inputs.iter().any(|input| input.schema.is_some()) {
        spec.warnings.push("schemaType has no effect on sinks, which use the schema of each message".to_owned());
    }
    spec.starts_at_earliest = fields.choice("sourceSubscriptionPosition", &POSITIONS)? == Some("Earliest");
    spec.cleanup_subscription = fields.flag("cleanupSubscription")?.unwrap_or(true);
    spec.subscription = fields.text("sourceSubscriptionName")?.unwrap_or_default();
    SubscriptionName::parse(&spec.subscription).map(drop).map_err(|error| format!("sourceSubscriptionName: {error}"))
}
