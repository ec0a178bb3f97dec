//! Runs an instance's WebAssembly or Python code, and starts it anew after a crash. It outlives sessions.

use super::Instance;
use super::retries::Work;
use super::span::Span;
use crate::code::CodeFile;
use client::error::ClientError;
use functions::guest::{Fault, Guest};
use functions::host::Host;
use functions::message::{FromInput, Output, Schema};
use functions::spec::Runtime;
use std::sync::Arc;
use std::time::Duration;

pub(super) struct Runner<'a> {
    instance: &'a Instance,
    file: Arc<CodeFile>,
    program: Option<Arc<runtimes::wasm::Program>>,
    guest: Option<Box<dyn Guest>>,
    /// The part of the guest's CPU time that the stats have.
    counted_cpu: Duration,
    pub host: Box<Host>,
    pub may_use_state: bool,
    pub output_schema: Option<Schema>,
}

impl<'a> Runner<'a> {
    pub(super) async fn start(instance: &'a Instance) -> Result<Self, ClientError> {
        let file = instance.code().await?;
        let host = Host::new(instance.info().await?);
        let program = match instance.spec().runtime {
            Runtime::Wasm => Some(instance.worker.code.program(&file, &instance.slots.compiling).await?),
            _ => None,
        };
        let mut runner = Self {
            instance,
            file,
            program,
            guest: None,
            counted_cpu: Duration::ZERO,
            host,
            may_use_state: false,
            output_schema: None,
        };
        let guest = runner.start_guest().await?;
        runner.may_use_state = guest.may_use_state();
        runner.output_schema = guest.output_schema();
        runner.guest = Some(guest);
        Ok(runner)
    }

    async fn start_guest(&mut self) -> Result<Box<dyn Guest>, String> {
        let _slot = self.instance.slots.starting.acquire().await;
        let started = match &self.program {
            Some(program) => program.start(&self.instance.spec().limits, &mut self.host).await,
            None => {
                let (runtime, launch) = self.instance.process(&self.file)?;
                runtime.start_python(&launch, &mut self.host).await
            }
        };
        self.host.roll_back();
        self.counted_cpu = Duration::ZERO;
        started.inspect_err(|_| self.take_logs(&mut Vec::new()))
    }

    /// Invokes the function, and appends what it publishes to `outputs`. The inner error is the function's.
    pub(super) async fn invoke(
        &mut self,
        work: &mut Work,
        outputs: &mut Vec<Output>,
    ) -> Result<Result<(), String>, ClientError> {
        let guest = match &mut self.guest {
            Some(guest) => guest,
            None => {
                let started = Box::pin(self.start_guest()).await?;
                self.guest.insert(started)
            }
        };
        let span = work.messages.last().and_then(|input| Span::start(self.instance, input));
        self.host.messages = std::mem::take(&mut work.messages);
        self.host.window = work.window;
        let outcome = guest.invoke(&mut self.host).await;
        work.messages = std::mem::take(&mut self.host.messages);
        let result = match outcome {
            Ok(()) => self.complete_outputs(work, span.as_ref(), outputs),
            Err(Fault::Error(reason)) => Err(reason),
            Err(Fault::Crash(reason)) => {
                self.record_usage(0);
                self.guest = None;
                self.instance.stats.report().restarts += 1;
                Err(reason)
            }
        };
        if let Some(span) = span {
            span.end(self.instance, result.as_ref().err());
        }
        Ok(result)
    }

    /// Adds what the outputs take from their input, which for a window is its last message.
    fn complete_outputs(&mut self, work: &Work, span: Option<&Span>, outputs: &mut Vec<Output>) -> Result<(), String> {
        self.host.take_outputs(outputs);
        let Some(input) = work.messages.last() else { return Ok(()) };
        let mut bytes = 0;
        for output in outputs {
            if output.topic.is_none() && work.window.is_none() {
                output.inherit_key(input);
                // Python sees a tombstone as an empty value.
                if input.value.is_none() && self.instance.spec().runtime == Runtime::Python {
                    output.value.take_if(|value| value.is_empty());
                }
                if self.instance.spec().forwards_properties {
                    output.inherit_properties(input);
                }
            }
            span.into_iter().for_each(|span| span.adopt(output, input));
            output.derive_from(input)?;
            bytes += output.bytes();
            functions::host::check_output_bytes(bytes)?;
        }
        Ok(())
    }

    /// Moves the function's log lines to the stats, and appends them as messages for the log topic.
    pub(super) fn take_logs(&mut self, outputs: &mut Vec<Output>) {
        let Instance { function, index, stats, .. } = self.instance;
        for (level, text) in self.host.logs.drain(..) {
            stats.report().record_log(level, &text);
            let Some(topic) = &function.spec.log_topic else { continue };
            let properties = [
                ("loglevel", level.as_str().to_owned()),
                ("instance", index.to_string()),
                ("fqn", function.name.to_string()),
            ];
            let properties = properties.map(|(name, value)| (name.to_owned(), value)).into();
            outputs.push(Output {
                topic: Some(topic.to_string()),
                value: Some(text.into()),
                properties,
                ..Output::default()
            });
        }
    }

    pub(super) fn record_usage(&mut self, buffered_bytes: usize) {
        let usage = self.guest.as_ref().map(|guest| guest.usage()).unwrap_or_default();
        let state_bytes = self.host.state.bytes();
        let mut report = self.instance.stats.report();
        report.cpu_ns += usage.cpu.saturating_sub(self.counted_cpu).as_nanos() as u64;
        self.counted_cpu = self.counted_cpu.max(usage.cpu);
        report.state_bytes = state_bytes;
        report.memory_bytes = usage.memory_bytes + state_bytes + buffered_bytes as u64;
        report.metrics.clone_from(&self.host.metrics);
    }
}
