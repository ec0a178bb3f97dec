//! `meridian-worker query`: the process of one query. It exits when the worker closes its standard input.

use super::channel::{self, Call, Job};
use async_trait::async_trait;
use base::{TenantName, TopicName};
use client::access::ClientConfig;
use client::exit::Failure;
use client::task::lock;
use lake::sql::{Directory, Error, Request, Source, sql_state};
use lake::tables::Location;
use serde::de::DeserializeOwned;
use std::collections::VecDeque;
use std::io::Write;
use std::sync::Mutex;
use tokio::sync::oneshot;

/// DataFusion recurses over expressions and plans.
pub(super) const STACK_BYTES: usize = 16 << 20;
pub(super) const BLOCKING_THREADS_MAX: usize = 8;

/// The calls that wait for the worker's lines, in order.
static PENDING: Mutex<VecDeque<oneshot::Sender<String>>> = Mutex::new(VecDeque::new());

/// `connect` takes the worker's token.
pub(crate) fn main(connect: impl FnOnce(Option<String>) -> Result<ClientConfig, Failure>) -> Result<(), Failure> {
    // Functions, tables and a server on this machine come first, also when its memory runs out.
    _ = rustix::process::nice(5);
    _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    std::panic::set_hook(Box::new(|panic| {
        let cause = panic.payload_as_str().unwrap_or_default();
        finish(Err(Error::new(
            sql_state::INTERNAL_ERROR,
            format!("the query engine failed: {cause}; rewrite the query"),
        )))
    }));
    let job = std::io::stdin().lines().next().and_then(|line| serde_json::from_str::<Job>(&line.ok()?).ok());
    let Job { auth_token, role, body } =
        job.ok_or_else(|| Failure::usage("only the worker itself runs this command"))?;
    let config = connect(auth_token)?;
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime =
        builder.thread_stack_size(STACK_BYTES).max_blocking_threads(BLOCKING_THREADS_MAX).enable_all().build();
    let runtime = runtime.map_err(|error| Failure::io("threads", error))?;
    runtime.spawn(async move {
        let request = Request::parse(body.as_bytes()).unwrap_or_else(|error| finish(Err(error)));
        let outcome = lake::sql::run(&request, &role, Source::new(Box::new(Parent), config, &role)).await;
        finish(outcome.map(|body| (body, if request.only_describes() { Vec::new() } else { lake::sql::warnings() })));
    });
    for line in std::io::stdin().lines().map_while(Result::ok) {
        _ = lock(&PENDING).pop_front().map(|call| call.send(line));
    }
    // Dropping the runtime would wait for a query that does not yield.
    std::process::exit(1)
}

fn finish(outcome: Result<(Vec<u8>, Vec<String>), Error>) -> ! {
    let (call, body) = match outcome {
        Ok((body, warnings)) => (Call::Finish { bytes: body.len(), warnings }, body),
        Err(error) => (Call::Fail(error), Vec::new()),
    };
    let mut output = std::io::stdout().lock();
    _ = output.write_all(&channel::line(&call)).and_then(|()| output.write_all(&body)).and_then(|()| output.flush());
    // The worker may still be responding to a call, so it ends the process.
    loop {
        std::thread::park();
    }
}

async fn call<T: DeserializeOwned>(call: Call) -> Result<T, Error> {
    let (sender, response) = oneshot::channel();
    {
        let mut output = std::io::stdout().lock();
        lock(&PENDING).push_back(sender);
        output.write_all(&channel::line(&call)).and_then(|()| output.flush()).map_err(Error::unavailable)?;
    }
    serde_json::from_str(&response.await.map_err(Error::unavailable)?).map_err(Error::unavailable)?
}

struct Parent;

#[async_trait]
impl Directory for Parent {
    async fn admit(&self, topic: Option<&TopicName>) -> Result<(), Error> {
        call(Call::Admit(topic.cloned())).await
    }

    async fn authorize(&self, topic: &TopicName) -> Result<u32, Error> {
        call(Call::Authorize(topic.clone())).await
    }

    async fn locate(&self, table: &TopicName) -> Result<Option<Location>, Error> {
        call(Call::Locate(table.clone())).await
    }

    async fn mirror_warning(&self, mirror: &TopicName) -> Result<Option<String>, Error> {
        call(Call::MirrorWarning(mirror.clone())).await
    }

    async fn list(&self, tenant: Option<&TenantName>) -> Result<Vec<TopicName>, Error> {
        call(Call::List(tenant.cloned())).await
    }
}
