//! Starts a guest, calls it within its fuel and timeout, and explains its failures.

use crate::wasm::sandbox::{BLOCKING, RESOURCES_MAX, Sandbox};
use crate::wasm::ticker::Ticker;
use crate::wasm::{component, module};
use functions::guest::{Fault, Guest, Invocation, Limits, Usage};
use functions::host::{Host, Level, shortened};
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use wasmtime::{Error, InstancePre, Result, Store, Trap, format_err};
use wasmtime_wasi::{I32Exit, ResourceTableError};

/// How much of the standard error a crash quotes.
const STDERR_TAIL_BYTES: usize = 2000;

#[derive(Clone)]
pub(crate) enum Linked {
    Module(InstancePre<Sandbox>),
    Component(component::FunctionPre<Sandbox>),
}

enum Export {
    Module(module::Process),
    Component(component::Function),
}

/// A compiled function. Its instances share the code and the unmodified pages of its initial memory.
#[derive(Clone)]
pub struct Program {
    pub(crate) linked: Linked,
    pub(crate) may_use_state: bool,
    pub(crate) ticker: Arc<Ticker>,
}

impl Program {
    /// Creates an instance and runs its initializers, within the limits of one invocation.
    ///
    /// # Errors
    /// A granted directory cannot be opened, or the code traps or exceeds a limit.
    pub async fn start(&self, limits: &Limits, host: &mut Box<Host>) -> Result<Box<dyn Guest>, String> {
        let supervisor = Supervisor { program: self.clone(), limits: limits.clone() };
        Ok(Box::new(Box::pin(Instance::start(supervisor, host)).await?))
    }
}

struct Instance {
    store: Store<Sandbox>,
    export: Export,
    supervisor: Supervisor,
    /// The memory above which a component is replaced between invocations. Those of componentize-py and componentize-js grow with
    /// every invocation, so they would otherwise fail on a valid message sooner or later.
    recycle_bytes: Option<u64>,
}

impl Instance {
    async fn start(supervisor: Supervisor, host: &mut Box<Host>) -> Result<Self, String> {
        let Supervisor { program: Program { linked, ticker, .. }, limits } = &supervisor;
        let engine = match linked {
            Linked::Module(linked) => linked.module().engine(),
            Linked::Component(linked) => linked.engine(),
        };
        let mut store = Sandbox::store(engine, ticker.clone(), limits)?;
        supervisor.begin(&mut store, host);
        let result = match linked {
            Linked::Module(linked) => {
                supervisor.run(pin!(module::instantiate(linked, &mut store))).await.map(Export::Module)
            }
            Linked::Component(linked) => {
                supervisor.run(pin!(linked.instantiate_async(&mut store))).await.map(Export::Component)
            }
        };
        let export = supervisor.finish(store.data_mut(), host, result);
        let export = export.map_err(|(Fault::Error(text) | Fault::Crash(text))| text)?;
        Ok(Self { store, export, supervisor, recycle_bytes: None })
    }
}

impl Guest for Instance {
    fn invoke<'a>(&'a mut self, host: &'a mut Box<Host>) -> Invocation<'a> {
        Box::pin(async move {
            if self.recycle_bytes.is_some_and(|bytes| self.store.data().budget.used > bytes) {
                host.log(Level::Info, "the component was recycled to free its memory; its global variables are reset");
                *self = Box::pin(Self::start(self.supervisor.clone(), host)).await.map_err(Fault::Crash)?;
            }
            let Self { store, export, supervisor, recycle_bytes } = self;
            supervisor.begin(store, host);
            let result = match export {
                Export::Module(process) => supervisor.run(pin!(module::invoke(process, store))).await,
                Export::Component(function) => {
                    let result = supervisor.run(pin!(component::invoke(function, store))).await;
                    // Measured after the first invocation, so that a large but constant need causes no recycling.
                    let budget = &store.data().budget;
                    recycle_bytes.get_or_insert_with(|| budget.used.midpoint(budget.limit));
                    result
                }
            };
            supervisor.finish(store.data_mut(), host, result)
        })
    }

    fn may_use_state(&self) -> bool {
        self.supervisor.program.may_use_state
    }

    fn usage(&self) -> Usage {
        Usage { memory_bytes: self.store.data().budget.used, ..Usage::default() }
    }
}

/// The steps around each call into the guest.
#[derive(Clone)]
struct Supervisor {
    program: Program,
    limits: Limits,
}

impl Supervisor {
    fn begin(&self, store: &mut Store<Sandbox>, host: &mut Box<Host>) {
        store.set_fuel(self.limits.fuel).expect("the engine counts fuel");
        store.set_epoch_deadline(1);
        store.data_mut().start_slice();
        std::mem::swap(&mut store.data_mut().host, host);
    }

    /// Most calls finish in their first poll, and never read the clock.
    fn run<T>(&self, mut call: Pin<&mut impl Future<Output = Result<T>>>) -> impl Future<Output = Result<T>> {
        let mut timer = None;
        poll_fn(move |context| {
            let poll = self.program.ticker.during(|| call.as_mut().poll(context));
            if poll.is_ready() {
                return poll;
            }
            // Unconstrained, so that a guest cannot hold off the timer by using up the task's budget.
            let timer = timer
                .get_or_insert_with(|| Box::pin(tokio::task::unconstrained(tokio::time::sleep(self.limits.timeout))));
            let millis = self.limits.timeout.as_millis();
            timer.as_mut().poll(context).map(|()| {
                Err(format_err!("it exceeded its timeout of {millis} ms; look for an endless loop, or raise timeoutMs"))
            })
        })
    }

    fn finish<T>(&self, sandbox: &mut Sandbox, host: &mut Box<Host>, result: Result<T>) -> Result<T, Fault> {
        let stderr = sandbox.flush_stdio();
        std::mem::swap(&mut sandbox.host, host);
        let result = if sandbox.is_blocking() { Err(Error::msg(BLOCKING)) } else { result };
        match (result, sandbox.error.take()) {
            (Ok(value), None) => Ok(value),
            (Ok(_), Some(error)) => Err(Fault::Error(shortened(&error).to_owned())),
            (Err(error), panic) => {
                let tail = &stderr[stderr.floor_char_boundary(stderr.len().saturating_sub(STDERR_TAIL_BYTES))..];
                Err(Fault::Crash(shortened(&self.explain(&error, panic.as_deref().unwrap_or(tail).trim())).to_owned()))
            }
        }
    }

    /// `detail` is the guest's own account, such as a panic message.
    fn explain(&self, error: &Error, detail: &str) -> String {
        let separator = if detail.is_empty() { "" } else { ": " };
        match (error.downcast_ref::<Trap>(), error.downcast_ref::<I32Exit>()) {
            (Some(Trap::OutOfFuel), _) => format!(
                "the function was stopped: it used up its fuel of {} instructions; look for an endless loop, or raise `fuel` in \
                 customRuntimeOptions",
                self.limits.fuel
            ),
            (Some(Trap::StackOverflow), _) => {
                "the function had a stack overflow; look for an endless recursion".to_owned()
            }
            (Some(trap), _) => format!("the function crashed ({trap}){separator}{detail}"),
            (_, Some(I32Exit(code))) => format!("the function exited with code {code}{separator}{detail}"),
            _ if matches!(error.downcast_ref(), Some(ResourceTableError::Full)) => {
                format!("the function was stopped: it has {RESOURCES_MAX} open files, sockets and timers; close some")
            }
            _ => format!("the function was stopped: {error:#}"),
        }
    }
}
