//! Runs each SQL query in a `child` process (ADR 0034).
//!
//! The worker never parses SQL. The child sends the names that it finds through a `channel`, and `access` checks them for the
//! caller. `process` holds the child to the limits in `accounts`.

mod access;
mod accounts;
mod channel;
pub(crate) mod child;
mod metrics;
mod process;

pub(crate) use accounts::{Accounts, Settings};
pub(crate) use metrics::render as metrics;

use crate::region::Region;
use crate::usage::UsageLog;
use access::Access;
use accounts::Ticket;
use base::TopicName;
use channel::{Call, Job};
use futures_util::future::BoxFuture;
use futures_util::stream::{self, StreamExt};
use lake::sql::{Error, Request};
use lake::tables::Location;
use process::Process;
use std::ops::ControlFlow;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{ChildStdin, ChildStdout};

const CONCURRENT_CALLS: usize = 16;

/// A body and its warnings.
type Output = (Vec<u8>, Vec<String>);
type MirrorWarning<'a> = dyn Fn(TopicName) -> BoxFuture<'a, Option<String>> + Sync + 'a;
type Locate<'a> = dyn Fn(TopicName) -> BoxFuture<'a, Result<Option<Location>, crate::error::ApiError>> + Sync + 'a;

/// A relayed request, and the parts of the worker that it needs.
pub(crate) struct Query<'a> {
    pub region: &'a Region,
    pub usage: &'a UsageLog,
    pub accounts: &'a Accounts,
    pub locate: &'a Locate<'a>,
    pub mirror_warning: &'a MirrorWarning<'a>,
    /// The worker's own `--auth-token`.
    pub auth_token: Option<&'a str>,
    pub caller: &'a str,
    pub role: &'a str,
    pub body: &'a [u8],
}

impl Query<'_> {
    /// Also returns the content type. Dropping the future kills the query.
    pub(crate) async fn run(&self) -> Result<(&'static str, Output), Error> {
        // Only the child keeps the parsed request, which can be many times the size of the body.
        let (namespace, timeout_ms, is_json) = {
            let request = Request::parse(self.body)?;
            (request.namespace()?, request.timeout_ms, request.postgres.is_none())
        };
        let access = Access { region: self.region, caller: self.caller, namespace };
        let ticket = self.accounts.enter(self.role, timeout_ms).await?;
        let (mut process, input, output) = Process::spawn(&ticket, self.usage).map_err(|error| {
            Error::unavailable(format!(
                "the worker cannot start a process: {error}; ask the operator to check its limits"
            ))
        })?;
        let outcome = tokio::select! {
            outcome = Box::pin(self.serve(&access, &ticket, input, BufReader::new(output))) => outcome,
            exceeded = process.enforce_limits() => Some(Err(exceeded)),
        };
        let outcome = match outcome {
            Some(outcome) => outcome,
            None => Err(process.cause_of_exit().await),
        };
        ticket.set_outcome(outcome.as_ref().err());
        Ok((if is_json { "application/json" } else { "application/octet-stream" }, outcome?))
    }

    /// `None` if the child has exited without a result.
    async fn serve(
        &self,
        access: &Access<'_>,
        ticket: &Ticket<'_>,
        mut input: ChildStdin,
        mut output: BufReader<ChildStdout>,
    ) -> Option<Result<Output, Error>> {
        let job = Job {
            auth_token: self.auth_token.map(str::to_owned),
            role: self.role.to_owned(),
            body: String::from_utf8_lossy(self.body).into_owned(),
        };
        channel::send(&mut input, &job).await?;
        // A body follows `Finish`, so no line is read after it.
        let calls = stream::unfold(Some(&mut output), |pipe| async move {
            let pipe = pipe?;
            let call: Call = channel::receive(&mut *pipe).await?;
            let rest = (!matches!(call, Call::Finish { .. })).then_some(pipe);
            Some((call, rest))
        });
        let mut responses = calls.map(|call| self.respond(access, ticket, call)).buffered(CONCURRENT_CALLS).boxed();
        let (bytes, warnings) = loop {
            match responses.next().await? {
                ControlFlow::Continue(line) => input.write_all(&line).await.ok()?,
                ControlFlow::Break(Ok(end)) => break end,
                ControlFlow::Break(Err(error)) => return Some(Err(error)),
            }
        };
        drop(responses);
        let mut body = vec![0; bytes];
        output.read_exact(&mut body).await.ok().map(|_| Ok((body, warnings)))
    }

    /// Continues with a line for the child, or ends with the size and the warnings of its result.
    async fn respond(
        &self,
        access: &Access<'_>,
        ticket: &Ticket<'_>,
        call: Call,
    ) -> ControlFlow<Result<(usize, Vec<String>), Error>, Vec<u8>> {
        ControlFlow::Continue(match call {
            Call::Admit(topic) => channel::line(&access.admit(ticket, topic).await),
            Call::Authorize(topic) => channel::line(&access.describe(&topic).await.map(|found| found.partitions)),
            Call::Locate(table) => channel::line(&(self.locate)(table).await.map_err(access::converted)),
            Call::MirrorWarning(mirror) => channel::line(&Ok::<_, Error>((self.mirror_warning)(mirror).await)),
            Call::List(tenant) => channel::line(&access.list(tenant).await),
            Call::Fail(error) => return ControlFlow::Break(Err(error)),
            Call::Finish { bytes, warnings } => return ControlFlow::Break(Ok((bytes, warnings))),
        })
    }
}
