//! I/O for one host: runs its task in turns, and writes to the sockets of its local clients.

use crate::audit::AuditLog;
use crate::clock::{Clock, DeadlineTimer};
use crate::metrics::ServerMetrics;
use crate::node_handle::{NodeGone, NodeHandle, ShardInput};
use api::hosted::ServiceId;
use base::{Mono, Now, earliest};
use net::transport::Socket;
use node::tasks::service::{FromClient, HostOptions, HostReport, HostTask};
use service::{Metric, MetricKind};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// Inputs of each source that are handled before the host advances.
const INPUTS_PER_TURN: usize = 1024;
const METRICS_INTERVAL: Duration = Duration::from_secs(1);

pub(super) type ClientMessage = FromClient<Arc<Socket>>;

/// What all hosts of a node use.
#[derive(Debug)]
pub(super) struct HostContext {
    pub clock: Clock,
    pub metrics: ServerMetrics,
    pub audit: AuditLog,
    pub options: Arc<HostOptions>,
}

pub(super) struct HostDriver {
    pub task: HostTask<Arc<Socket>>,
    /// The shard that owns the service's state topic.
    pub node: NodeHandle,
    pub context: Arc<HostContext>,
    pub clients: mpsc::Receiver<ClientMessage>,
    pub is_stopping: watch::Receiver<bool>,
}

pub(super) fn metric_prefix(service: &ServiceId) -> String {
    format!("meridian_{}_", service.kind.name())
}

impl HostDriver {
    pub(super) async fn run(mut self) {
        let service = self.name();
        if self.task.was_evicted() {
            tracing::debug!("loaded {service} again");
        } else {
            tracing::info!("started {service}");
        }
        // The node is gone only when the process exits.
        let Ok(reason) = self.serve().await else { return };
        let prefix = metric_prefix(self.task.service());
        self.with_labels(|labels| self.context.metrics.remove(&prefix, labels));
        if self.task.is_evicted() {
            tracing::debug!("evicted {service}");
            self.export_metrics(|metric| metric.kind == MetricKind::Gauge && metric.value > 0);
        } else {
            tracing::info!("stopped {service}: {reason}");
        }
        let _ = self.node.call(self.task.close()).await;
    }

    /// Returns the reason why the host has stopped.
    async fn serve(&mut self) -> Result<String, NodeGone> {
        let clock = self.context.clock;
        let inbox = Arc::clone(self.task.inbox());
        let mut timer = DeadlineTimer::new(clock);
        // The gauges of an evicted service are still true while it loads.
        let mut metrics_due = if self.task.was_evicted() { clock.now().mono + METRICS_INTERVAL } else { Mono(0) };
        loop {
            let deadline = earliest(self.task.next_deadline(), Some(metrics_due));
            let mut item = None;
            let mut message = None;
            tokio::select! {
                biased;
                Ok(()) = self.is_stopping.changed() => self.task.begin_shutdown(clock.now()),
                () = std::future::ready(()), if deadline <= Some(clock.now().mono) => (),
                first = inbox.next() => item = Some(first),
                Some(first) = self.clients.recv() => message = Some(first),
                () = timer.wait(deadline) => (),
            }
            // Other tasks get the thread, and the connections among them add to this batch.
            tokio::task::yield_now().await;
            let now = clock.now();
            let items = item.into_iter().chain(std::iter::from_fn(|| inbox.take()));
            items.take(INPUTS_PER_TURN).for_each(|item| self.task.handle_item(now, item));
            let messages = message.into_iter().chain(std::iter::from_fn(|| self.clients.try_recv().ok()));
            messages.take(INPUTS_PER_TURN).for_each(|message| self.task.handle_client(now, message));
            if let Some(reason) = self.advance(now).await? {
                return Ok(reason);
            }
            if metrics_due <= now.mono {
                metrics_due = now.mono + METRICS_INTERVAL;
                self.export_metrics(|_| true);
            }
        }
    }

    /// Returns the reason if the host has stopped.
    async fn advance(&mut self, now: Now) -> Result<Option<String>, NodeGone> {
        let mut stopped = None;
        for report in self.task.advance(now) {
            match report {
                HostReport::Audit(event) => {
                    self.context.audit.write_for(Some(self.task.service().namespace.tenant().clone()), event)
                }
                HostReport::Warning(text) => tracing::warn!("{}: {text}", self.name()),
                HostReport::Stopped(reason) => stopped = Some(reason),
            }
        }
        self.send_calls().await?;
        while self.task.deliver_next(now, |socket, chunks| socket.write_now(chunks).unwrap_or(false)) {
            tokio::task::consume_budget().await;
        }
        self.send_calls().await.map(|()| stopped)
    }

    async fn send_calls(&mut self) -> Result<(), NodeGone> {
        for call in self.task.take_calls() {
            self.node.send(ShardInput::of_call(call, Some(&self.context.metrics))).await?;
        }
        Ok(())
    }

    fn name(&self) -> String {
        let service = self.task.service();
        let shard = self.task.shard();
        if shard.is_alone() { service.to_string() } else { format!("shard {} of {service}", shard.index) }
    }

    fn with_labels(&self, act: impl FnOnce(&[(&'static str, &str)])) {
        let namespace = self.task.service().namespace.to_string();
        let index = self.task.shard().index.to_string();
        let labels = [("namespace", namespace.as_str()), ("mqtt_shard", index.as_str())];
        act(if self.task.shard().is_alone() { &labels[..1] } else { &labels[..] });
    }

    fn export_metrics(&self, is_wanted: fn(&Metric) -> bool) {
        let metrics = &self.context.metrics;
        self.with_labels(|labels| {
            for metric in self.task.metrics().into_iter().filter(is_wanted) {
                match metric.kind {
                    MetricKind::Counter => metrics.counter(metric.name, metric.help, labels, metric.value as f64),
                    MetricKind::Gauge => metrics.gauge(metric.name, metric.help, labels, metric.value as f64),
                }
            }
        });
    }
}
