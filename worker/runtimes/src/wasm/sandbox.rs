//! The data of a guest's store: everything that its host calls can reach.

use crate::wasm::memory::MemoryBudget;
use crate::wasm::stdio::Capture;
use crate::wasm::ticker::Ticker;
use functions::guest::Limits;
use functions::host::{Host, Level, OUTPUT_BYTES_MAX};
use std::net::SocketAddr;
use std::sync::Arc;
use wasmtime::{Engine, Memory, Store, UpdateDeadline, ensure};
use wasmtime_wasi::p1::WasiP1Ctx;
use wasmtime_wasi::sockets::SocketAddrUse;
use wasmtime_wasi::{FsPerms, WasiCtxBuilder, WasiCtxView, WasiView};

/// The arguments of one host call.
pub(crate) const CALL_BYTES_MAX: usize = OUTPUT_BYTES_MAX;
/// Open files, sockets, streams and timers.
pub(crate) const RESOURCES_MAX: usize = 256;
const HANDLES_MAX: usize = 10_000;
const RANDOM_BYTES_MAX: u64 = 1 << 20;
/// A guest yields only in loops and at the start of functions, so a long sequence of host calls without either would block the
/// thread. It is stopped after this many ticks and further calls. Ticks alone would also stop a guest whose thread was preempted.
const BLOCKING_TICKS: u64 = 100;
const BLOCKING_CALLS: u32 = 16;
pub(crate) const BLOCKING: &str =
    "it made too many host calls without a loop or a function call between them; use a loop";

pub(crate) struct Sandbox {
    /// The worker's host during a call, and a placeholder between calls.
    pub(crate) host: Box<Host>,
    pub(crate) budget: MemoryBudget,
    /// The error that the function has reported in this invocation.
    pub(crate) error: Option<String>,
    /// A core module's memory, and what its next `read` copies there.
    pub(crate) memory: Option<Memory>,
    pub(crate) response: Vec<u8>,
    wasi: WasiP1Ctx,
    stdout: Capture,
    stderr: Capture,
    ticker: Arc<Ticker>,
    /// Since the last yield: the tick of the first host call, and the number of calls after [`BLOCKING_TICKS`].
    first_call: Option<u64>,
    late_calls: u32,
}

impl Sandbox {
    pub(crate) fn store(engine: &Engine, ticker: Arc<Ticker>, limits: &Limits) -> Result<Store<Self>, String> {
        let stdout = Capture::default();
        let stderr = Capture::default();
        let mut wasi = grants(limits)?.stdout(stdout.clone()).stderr(stderr.clone()).build_p1();
        wasi.ctx().table.set_max_capacity(RESOURCES_MAX);
        let sandbox = Self {
            host: Box::default(),
            budget: MemoryBudget::new(limits.memory_bytes),
            error: None,
            memory: None,
            response: Vec::new(),
            wasi,
            stdout,
            stderr,
            ticker,
            first_call: None,
            late_calls: 0,
        };
        let mut store = Store::new(engine, sandbox);
        store.limiter(|sandbox| &mut sandbox.budget);
        store.set_hostcall_fuel(CALL_BYTES_MAX);
        store.set_max_component_handles(HANDLES_MAX);
        store.epoch_deadline_callback(|mut store| {
            ensure!(!store.data().is_blocking(), "{BLOCKING}");
            store.data_mut().start_slice();
            // Unlike wasmtime's own yield, tokio's lets the thread poll its sockets and timers.
            Ok(UpdateDeadline::YieldCustom(1, Box::pin(tokio::task::yield_now())))
        });
        Ok(store)
    }

    pub(crate) fn start_slice(&mut self) {
        self.first_call = None;
        self.late_calls = 0;
    }

    pub(crate) fn is_blocking(&self) -> bool {
        self.late_calls >= BLOCKING_CALLS
    }

    fn count_call(&mut self) {
        let now = self.ticker.ticks();
        if now - *self.first_call.get_or_insert(now) > BLOCKING_TICKS {
            self.late_calls = self.late_calls.saturating_add(1);
        }
    }

    /// Every host call other than WASI's starts here.
    pub(crate) fn enter_host(&mut self) -> wasmtime::Result<&mut Host> {
        self.count_call();
        ensure!(!self.is_blocking(), "{BLOCKING}");
        Ok(&mut self.host)
    }

    /// Every WASI call starts here. This cannot trap, so a blocking guest gets a context in which the expensive calls fail.
    pub(crate) fn enter_wasi(&mut self) -> &mut WasiP1Ctx {
        self.count_call();
        if self.late_calls == BLOCKING_CALLS {
            self.wasi = WasiCtxBuilder::new().max_random_size(0).allow_tcp(false).allow_udp(false).build_p1();
            self.wasi.ctx().table.set_max_capacity(0);
        }
        &mut self.wasi
    }

    /// Moves what the guest has printed to the log, and returns its standard error.
    pub(crate) fn flush_stdio(&mut self) -> String {
        let stderr = self.stderr.take();
        self.stdout.take().lines().for_each(|line| self.host.log(Level::Info, line));
        stderr.lines().for_each(|line| self.host.log(Level::Warn, line));
        stderr
    }
}

impl WasiView for Sandbox {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        self.enter_wasi().ctx()
    }
}

fn grants(limits: &Limits) -> Result<WasiCtxBuilder, String> {
    let mut wasi = WasiCtxBuilder::new();
    wasi.arg("function").max_random_size(RANDOM_BYTES_MAX);
    for path in &limits.directories {
        wasi.preopened_dir(path, path.to_string_lossy(), FsPerms::ReadWrite).map_err(|error| {
            format!("cannot open the granted directory {}: {error}; create it on every worker", path.display())
        })?;
    }
    let granted = limits.network.clone();
    wasi.allow_udp(false).allow_ip_name_lookup(false).allow_tcp(!granted.is_empty());
    wasi.socket_addr_check(move |address, purpose| {
        Box::pin(std::future::ready(is_allowed(&granted, address, purpose)))
    });
    Ok(wasi)
}

fn is_allowed(granted: &[SocketAddr], address: SocketAddr, purpose: SocketAddrUse) -> bool {
    match purpose {
        SocketAddrUse::TcpConnect => granted.contains(&address),
        // The implicit bind of an outgoing connection.
        SocketAddrUse::TcpBind => address.ip().is_unspecified() && address.port() == 0,
        _ => false,
    }
}
