//! Reads and sets one key of a function's state.
//!
//! A worker with a running instance has the state in memory. Otherwise the query reads the compacted topic.

use super::form::Form;
use super::http::{Reply, Request, Response};
use super::reports::placement;
use crate::error::ApiError;
use crate::follower::{Follower, RowWriter};
use crate::worker::Worker;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::pulsar::Client;
use functions::catalog::Function;
use functions::name::{FunctionName, SystemTopic};
use functions::placement::Assignment;
use functions::state::{State, value_row};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use wire::pulsar::ServerError;

#[derive(Serialize, Deserialize)]
pub(super) struct Query {
    name: FunctionName,
    id: String,
    key: String,
    /// Sets the key instead of reading it.
    value: Option<NewValue>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct NewValue {
    key: Option<String>,
    string_value: Option<String>,
    byte_value: Option<String>,
    number_value: Option<i64>,
}

pub(super) async fn query(worker: &Worker, function: &Function, key: String) -> Reply {
    route(worker, Query { name: function.name.clone(), id: function.record.id.clone(), key, value: None }).await
}

pub(super) async fn put(worker: &Worker, request: &Request, function: &Function, key: String) -> Reply {
    crate::catalog::check_primary(&worker.region, &function.name.namespace)?;
    let value = Form::parse(request)
        .await?
        .json::<NewValue>("state")?
        .filter(|value| value.key.as_ref().is_none_or(|named| *named == key));
    if value.is_none() {
        return Err(ApiError::invalid("the form needs the field `state`, with the same key as the URL"));
    }
    worker.region.create_topic(&SystemTopic::state(&function.name.namespace, &function.record.id)).await?;
    route(worker, Query { name: function.name.clone(), id: function.record.id.clone(), key, value }).await
}

async fn route(worker: &Worker, query: Query) -> Reply {
    let mut assignments =
        placement(worker).into_iter().filter(|(function, _)| function.name == query.name).flat_map(|(_, all)| all);
    if let Some(Assignment::Worker(peer)) = assignments.find(|assignment| matches!(assignment, Assignment::Worker(_)))
        && peer != worker.identity.id
    {
        match worker.region.call("POST", &format!("/admin/v2/worker/peers/{peer}/state"), Some(&json!(query))).await {
            Ok(response) => {
                return Ok(Response { status: response.status, ..Response::new("application/json", response.body) });
            }
            Err(error) if error.status < 500 => return Err(error),
            Err(_) => (),
        }
    }
    query_here(worker, query).await
}

pub(super) async fn query_here(worker: &Worker, Query { name, id, key, value }: Query) -> Reply {
    let config = &worker.region.config;
    let topic = SystemTopic::state(&name.namespace, &id);
    let client = Client::for_worker(config.service.clone(), config.caller.clone());
    let missing = || ApiError::new(404, format!("key '{key}' doesn't exist in the state of {name}"));
    let follower = match worker.instances.state(&name, &id).filter(|follower| follower.is_open()) {
        Some(follower) => follower,
        None => match Follower::open(&client, &topic, value_row(&key), 64 << 20).await {
            Err(error) if error.is(ServerError::TopicNotFound) => return Err(missing()),
            opened => Arc::new(opened?),
        },
    };
    follower.catch_up().await?;
    let mut state = State::new(follower.rows.clone(), "admin".to_owned(), u64::MAX);
    if let Some(value) = value {
        set(&mut state, &key, value).map_err(ApiError::invalid)?;
        state.accept();
        RowWriter::open(&client, &topic, None).await?.write(state.take_changes(), &follower).await?;
        return Ok(Response::done());
    }
    Ok(Response::json(&match (state.counter(&key), String::from_utf8(state.get(&key).ok_or_else(missing)?)) {
        (Ok(number), _) if state.is_counter(&key) => json!({"key": key, "numberValue": number}),
        (_, Ok(text)) => json!({"key": key, "stringValue": text}),
        (_, Err(binary)) => json!({"key": key, "byteValue": STANDARD.encode(binary.as_bytes())}),
    }))
}

fn set(state: &mut State, key: &str, value: NewValue) -> Result<(), String> {
    match (value.byte_value, value.string_value, value.number_value) {
        (Some(encoded), ..) => state.put(key, &STANDARD.decode(encoded).map_err(|_| "byteValue must be Base64")?),
        (None, Some(text), _) => state.put(key, text.as_bytes()),
        (None, None, Some(number)) => {
            state.delete(key);
            state.increment(key, number).map(drop)
        }
        (None, None, None) => Err("the state needs stringValue, byteValue or numberValue".to_owned()),
    }
}
