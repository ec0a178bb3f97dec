//! Passes the CPU time of steps, tasks and jobs to the broker, and the tenants' shares to the thread pools.

use crate::clock::Clock;
use crate::node_handle::{NodeHandle, ShardInput};
use api::io::ConnId;
use api::job::Job;
use base::Now;
use broker::CpuCharge;
use node::Node;
use node::tasks::{Inboxes, TaskCpu};
use tokio::runtime::Handle;

/// Called after each input of a connection, and before it closes.
pub(super) fn settle_task(now: Now, conn: ConnId, node: &mut Node, inboxes: &Inboxes, shard: &NodeHandle) {
    let Some(tenant) = node.broker().tenant_of_connection(conn) else { return };
    let share = Some(shard.cpu.activate(now.mono, tenant, &node.broker().core().directory));
    let Some(inbox) = inboxes.get(conn) else { return };
    let taken = inbox.with_cpu(|cpu| std::mem::replace(cpu, TaskCpu { share, ..TaskCpu::default() }));
    node.charge_cpu(now, CpuCharge::Task { conn, used: taken.used, waited: taken.longest_wait });
}

/// Runs a job in its tenant's turn, and sends the result to the shard.
pub(super) fn spawn_job(job: Job, node: &Node, shard: &NodeHandle, clock: Clock, pool: &Handle) {
    let namespace = job.namespace.clone();
    let shard = shard.clone();
    let directory = &node.broker().core().directory;
    let share = namespace.as_ref().map(|own| shard.cpu.activate(clock.now().mono, own.tenant(), directory));
    crate::task::spawn(pool, "job", async move {
        if let Some((done, used)) = shard.cpu.run_job(clock, share, move || job.run()).await {
            // An error means that the process is exiting.
            let _ = shard.send(ShardInput::JobDone(done, namespace.map(|own| CpuCharge::Job(own, used)))).await;
        }
    });
}
