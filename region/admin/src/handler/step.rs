//! Handler continuations: respond, query the metadata, run broker commands, or wait for a change to become visible.
//!
//! A request that cannot complete at once runs as a chain of steps. Each step carries the continuation for its outcome.
//!
//! **Out of scope**  Storing steps and matching outcomes to them (`state_machine`).

use crate::http::report::{Measure, Report};
use crate::http::response::{ApiError, ok};
use crate::metrics::console::Snapshot;
use crate::metrics::history::History;
use crate::registry::Registry;
use crate::{HttpBody, HttpRequest, HttpResponse, Scheme};
use api::admin_command::{AdminCommand, AdminReply};
use api::tenant_view::TenantData;
use base::{Mono, Now};
use context::BrokerContext;
use meta_api::{MetaRequest, MetaResponse};
use offload::{StoreRequest, StoreResult};
use std::sync::Arc;
use std::time::Duration;
use tenancy::Directory;

/// How long a write waits for its commit to become visible before it responds anyway.
pub(crate) const VISIBLE_TIME_MAX: Duration = Duration::from_secs(5);

/// Read-only state for handlers.
pub(crate) struct Context<'a> {
    pub now: Now,
    pub core: &'a BrokerContext,
}

impl Context<'_> {
    pub(crate) fn directory(&self) -> &Directory {
        &self.core.directory
    }

    /// The admin URLs of the region's other live nodes.
    pub(crate) fn other_node_urls(&self, scheme: Scheme) -> Vec<String> {
        let Some(view) = self.core.cluster.view() else { return Vec::new() };
        let others = view.live_nodes().filter(|node| *node != self.core.options.node);
        others.filter_map(|node| scheme.url_of(view.node(node)?).cloned()).collect()
    }
}

/// The next step, or an error that ends the request.
pub(crate) type Next = Result<Step, ApiError>;

/// A continuation.
pub(crate) type Then<T> = Box<dyn FnOnce(&Context<'_>, T) -> Next + Send>;

/// Collects the input of a job on the node thread.
pub(crate) type Prepare = Box<dyn FnOnce(&Context<'_>, &Registry) -> Work + Send>;

/// Runs in the thread pool with the schema registry of its namespace, and returns the continuation.
pub(crate) type Work = Box<dyn FnOnce(&mut Registry) -> Then<()> + Send>;

/// Runs in the thread pool, and returns the continuation.
pub(crate) type ReadWork = Box<dyn FnOnce(&dyn TenantData) -> Then<()> + Send>;

/// A predicate on the metadata view.
pub(crate) type Until = Box<dyn Fn(&BrokerContext) -> bool + Send>;

/// Progress in resolving the owners of the commands' topics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct OwnerSearch {
    /// The owner lookup has run.
    pub resolved: bool,
    /// Earlier rounds, in which topics had moved.
    pub rounds: u32,
}

pub(crate) enum Step {
    Reply(HttpResponse),
    /// Has the broker fetch the keys of the token's issuer, or check the password, and then dispatches the request again.
    AwaitAuthentication {
        command: Box<AdminCommand>,
        request: Box<HttpRequest>,
    },
    /// Dispatches a rewritten request.
    Redispatch(Box<HttpRequest>),
    Meta {
        request: MetaRequest,
        then: Then<MetaResponse>,
    },
    /// A request to this node's object store.
    Store {
        request: StoreRequest,
        then: Then<StoreResult>,
    },
    /// The replies come in the order of the commands.
    Broker {
        commands: Vec<AdminCommand>,
        then: Then<Vec<AdminReply>>,
        search: OwnerSearch,
    },
    /// Work that is too long for the node thread.
    Job {
        namespace: base::NamespaceName,
        prepare: Prepare,
    },
    /// Work on the data that the I/O layer holds of a tenant.
    Read(ReadWork),
    /// Sends the commands to the owners that are known now, once. Those without a reply after `time` count as failed.
    BestEffort {
        commands: Vec<AdminCommand>,
        time: Duration,
        then: Then<Vec<AdminReply>>,
    },
    /// Disables redirects from this step on.
    NoRedirect(Box<Self>),
    /// Yields to other work, then continues.
    Yield {
        then: Then<()>,
    },
    /// Like `Yield`, for any number of requests: the oldest runs to completion first, so the others hold little memory.
    Queue {
        then: Then<()>,
    },
    /// Continues with the cached console snapshot; `new`, if given, replaces it in the cache.
    Snapshot {
        new: Option<Arc<Snapshot>>,
        then: Then<Option<Arc<Snapshot>>>,
    },
    /// Continues with the history of the console's charts, after `new`, if given, has replaced it.
    History {
        new: Option<Arc<History>>,
        then: Then<Arc<History>>,
    },
    /// Continues when the condition holds, or after a timeout: the awaited change is already durable.
    Wait {
        until: Until,
        /// By default [`VISIBLE_TIME_MAX`] from now.
        deadline: Option<Mono>,
        then: Then<()>,
    },
}

impl Step {
    /// Responds 200 with the output of `write`, which runs off the node thread.
    pub(crate) fn report(write: impl Fn(Measure<'_>) -> serde_json::Result<Vec<u8>> + Send + Sync + 'static) -> Next {
        let body = HttpBody::Report(Report::new(write));
        Ok(Self::Reply(ok("application/json", body)))
    }

    /// Forwards the commands of this step and of later ones to their owners, instead of redirecting the client.
    pub(crate) fn without_redirect(self) -> Self {
        Self::NoRedirect(Box::new(self))
    }

    /// Runs `work` in the thread pool, and continues with its result.
    pub(crate) fn compute<T: Send + 'static>(
        namespace: base::NamespaceName,
        work: impl FnOnce() -> T + Send + 'static,
        then: impl FnOnce(&Context<'_>, T) -> Next + Send + 'static,
    ) -> Next {
        let work: Work = Box::new(move |_| {
            let result = work();
            Box::new(move |context, ()| then(context, result))
        });
        Ok(Self::Job { namespace, prepare: Box::new(move |_, _| work) })
    }

    /// Like [`Self::compute`], with the data of the I/O layer. The caller bounds how many run.
    pub(crate) fn read<T: Send + 'static>(
        work: impl FnOnce(&dyn TenantData) -> T + Send + 'static,
        then: impl FnOnce(&Context<'_>, T) -> Next + Send + 'static,
    ) -> Next {
        Ok(Self::Read(Box::new(move |data| {
            let result = work(data);
            Box::new(move |context, ()| then(context, result))
        })))
    }

    /// Sends a metadata request.
    pub(crate) fn meta(
        request: MetaRequest,
        then: impl FnOnce(&Context<'_>, MetaResponse) -> Next + Send + 'static,
    ) -> Next {
        Ok(Self::Meta { request, then: Box::new(then) })
    }

    /// Runs one broker command; a failure ends the request.
    pub(crate) fn command(
        command: AdminCommand,
        then: impl FnOnce(&Context<'_>, AdminReply) -> Next + Send + 'static,
    ) -> Next {
        Self::commands(vec![command], move |context, mut replies| match replies.pop() {
            Some(AdminReply::Failed(failure)) => Err(failure.into()),
            Some(reply) => then(context, reply),
            None => Err(ApiError::new(500, "the broker did not reply")),
        })
    }

    /// Runs broker commands; `then` also receives failures.
    pub(crate) fn commands(
        commands: Vec<AdminCommand>,
        then: impl FnOnce(&Context<'_>, Vec<AdminReply>) -> Next + Send + 'static,
    ) -> Next {
        Ok(Self::Broker { commands, then: Box::new(then), search: OwnerSearch::default() })
    }

    /// Sends `response` once the condition holds.
    pub(crate) fn reply_when(until: impl Fn(&BrokerContext) -> bool + Send + 'static, response: HttpResponse) -> Next {
        Self::wait(until, move |_| Ok(Self::Reply(response)))
    }

    pub(crate) fn wait(
        until: impl Fn(&BrokerContext) -> bool + Send + 'static,
        then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
    ) -> Next {
        Ok(Self::Wait { until: Box::new(until), deadline: None, then: Box::new(move |context, ()| then(context)) })
    }

    /// Continues once this node has applied the metadata up to `revision`.
    pub(crate) fn at_revision(revision: u64, then: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Next {
        Self::wait(move |core| core.revision() >= revision, then)
    }

    pub(crate) fn queue(then: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Next {
        Ok(Self::Queue { then: Box::new(move |context, ()| then(context)) })
    }
}
