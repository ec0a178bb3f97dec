//! Publishes one message to a function's input, and waits for the output that it causes.

use super::form::Form;
use super::http::{Reply, Request, Response};
use crate::error::ApiError;
use crate::region::Access;
use crate::worker::Worker;
use base::TopicName;
use client::pulsar::{Consumer, ConsumerOptions, Publisher, Receipt, input_position};
use functions::catalog::Function;
use functions::message::Output;
use functions::spec::{Batching, Input, Source};
use std::time::Duration;
use wire::pulsar::command_subscribe::InitialPosition;

const OUTPUT_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn trigger(worker: &Worker, request: &Request, Function { name, record, spec }: &Function) -> Reply {
    let form = Form::parse(request).await?;
    let value = form
        .bytes("dataStream")
        .or_else(|| form.bytes("data"))
        .ok_or_else(|| ApiError::invalid("the form needs `data` or `dataStream`"))?;
    let topic = match (form.text("topic"), &spec.inputs[..]) {
        (Some(topic), _) => TopicName::parse(topic).ok().filter(|topic| spec.consumes(topic) && !topic.is_system()),
        (None, [Input { source: Source::Topic(only), .. }]) => Some(only.clone()),
        (None, _) => None,
    };
    let topic =
        topic.ok_or_else(|| ApiError::invalid(format!("name one of the input topics of {name} with --topic")))?;
    // The caller reaches no topic that a function of its own could not.
    let access =
        Access { scope: record.scope.min(request.scope), owner: request.owner.as_ref(), kind: Some("function") };
    let client = worker.region.log_in(name, &record.id, access).await?.client;
    let mut reader = Consumer::new(client.clone(), ConsumerOptions::reader(InitialPosition::Latest)?);
    if let Some(output) = &spec.output {
        for partition in client.partitions(output).await? {
            reader.subscribe(&partition, 1000).await?;
        }
    }
    let mut publisher =
        Publisher::open(&client, &topic, client.schema(&topic.to_string(), None).await?.as_ref()).await?;
    let message = Output { value: Some(value), ..Output::default() };
    publisher.check(&message).map_err(ApiError::invalid)?;
    publisher.queue(message);
    let output = async {
        let input = Receipt::all(publisher.flush(&Batching::default(), None)).await?;
        while spec.output.is_some() {
            reader.wait(true).await?;
            if let Some(found) = reader.try_next().filter(|received| input_position(&received.message) == input) {
                return Ok(Response::new("text/plain; charset=utf-8", found.message.value.unwrap_or_default()));
            }
            tokio::task::consume_budget().await;
        }
        Ok(Response::done())
    };
    let late =
        |_| ApiError::new(408, format!("{name} published no output for the message within 10 s; see its status"));
    tokio::time::timeout(OUTPUT_TIMEOUT, output).await.map_err(late)?
}
