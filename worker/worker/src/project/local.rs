//! Runs a function in this process, in the worker's sandbox and with its state in memory.

use crate::project::cases::{Case, INPUT_TOPIC, Suite, bytes};
use crate::project::expect::Outcome;
use client::exit::Failure;
use functions::guest::Fault;
use functions::host::{Host, InstanceInfo};
use functions::message::{FromInput, MessageId};
use functions::state::State;
use runtimes::wasm::{Program, Runtime};
use serde_json::Value;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

/// `cache` keeps the native code of the last file, because an interpreter takes seconds to compile.
pub(crate) fn load(file: &Path, cache: &Path) -> Result<Program, Failure> {
    let runtime = Runtime::new().map_err(Failure::config)?;
    let mut hasher = DefaultHasher::new();
    fs::read(file)
        .map_err(|error| Failure::usage(format!("cannot read {}: {error}", file.display())))?
        .hash(&mut hasher);
    let compiled = cache.join(format!("{}-{:016x}", runtime.cache_tag(), hasher.finish()));
    runtime.load(&compiled).or_else(|_| {
        // The first run has nothing to remove.
        let _ = fs::remove_dir_all(cache);
        fs::create_dir_all(cache).map_err(|error| Failure::io(format!("cannot create {}", cache.display()), error))?;
        let program = runtimes::wasm::compile_without_limits(file, &compiled).and_then(|()| runtime.load(&compiled));
        program.map_err(|error| Failure::refused(format!("{}: {error}", file.display())))
    })
}

/// Each case has a new instance. A failed input is not retried.
pub(crate) async fn run(program: &Program, suite: &Suite, case: &Case) -> Result<Outcome, Failure> {
    let mut host = host(suite, case).map_err(Failure::usage)?;
    let limits = suite.limits();
    let mut outcome = Outcome::default();
    let mut guest = None;
    let mut inputs = case.inputs.clone();
    for (entry, input) in (0..).zip(&mut inputs) {
        input.id = MessageId { ledger: 1, entry, partition: -1, batch_index: -1 };
    }
    for messages in inputs.chunks(if case.window.is_some() { usize::MAX } else { 1 }) {
        let running = match &mut guest {
            Some(running) => running,
            None => guest.insert(program.start(&limits, &mut host).await.map_err(Failure::refused)?),
        };
        host.messages = messages.to_vec();
        host.window = case.window.map(|window| (window.start, window.end));
        let result = running.invoke(&mut host).await;
        if matches!(result, Err(Fault::Crash(_))) {
            guest = None;
        }
        if let Err(Fault::Error(error) | Fault::Crash(error)) = result {
            host.roll_back();
            outcome.errors.push(error);
        }
        let first = outcome.outputs.len();
        host.take_outputs(&mut outcome.outputs);
        for output in
            outcome.outputs[first..].iter_mut().filter(|output| output.topic.is_none() && case.window.is_none())
        {
            output.inherit_key(&messages[0]);
            output.inherit_properties(&messages[0]);
        }
        outcome.acks.extend(host.accept().iter().map(|(_, id)| id.entry));
        outcome.logs.extend(host.logs.drain(..).map(|(level, line)| format!("{} {line}", level.as_str())));
    }
    outcome.state = host.state.keys().iter().map(|key| (key.clone(), state_value(&host.state, key))).collect();
    Ok(Outcome { metrics: host.metrics, ..outcome })
}

fn host(suite: &Suite, case: &Case) -> Result<Box<Host>, String> {
    let mut host = Host::new(InstanceInfo {
        tenant: "public".to_owned(),
        namespace: "default".to_owned(),
        name: "test".to_owned(),
        parallelism: 1,
        inputs: vec![INPUT_TOPIC.to_owned()],
        output: Some("persistent://public/default/output".to_owned()),
        user_config: suite.user_config.clone().into_iter().chain(case.user_config.clone()).collect(),
        secrets: suite.secrets.clone(),
        ..InstanceInfo::default()
    });
    for (key, value) in case.state.iter().filter(|(_, value)| !value.is_null()) {
        match value.as_i64() {
            Some(count) => host.state.increment(key, count).map(drop)?,
            None => host.state.put(key, &bytes(value))?,
        }
    }
    host.accept();
    Ok(host)
}

fn state_value(state: &State, key: &str) -> Value {
    match state.counter(key) {
        Ok(count) if state.is_counter(key) => count.into(),
        _ => String::from_utf8_lossy(&state.get(key).unwrap_or_default()).into(),
    }
}
