//! Operator-requested stop: releases bundles at the requested rate, then exits as after SIGTERM.
//!
//! **Out of scope**  Releasing a bundle (`release`), process shutdown (`server`).

use crate::ownership::{BundleEnv, Bundles};
use api::io::BrokerEffect;
use base::Mono;
use membership::BundleId;
use std::num::NonZeroU32;
use std::time::Duration;

/// Time for the reply to reach the operator.
const REPLY_GRACE: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Stopping {
    /// When the next bundle is released or the process exits; `None` once the exit was requested.
    pub(super) due: Option<Mono>,
    interval: Duration,
    remaining: Vec<BundleId>,
}

impl Bundles {
    /// Without a rate, all bundles are released at once. A repeated request replaces the rate.
    pub(crate) fn stop(&mut self, bundles_per_s: Option<NonZeroU32>, env: &mut BundleEnv<'_>) {
        self.announce_draining(bundles_per_s.is_some(), env);
        // All shards step through the same list, and each releases its own bundles.
        let view = env.core.cluster.view().filter(|_| env.core.options.shared);
        let of_node = view.into_iter().flat_map(|view| view.bundles_on(view.me().node()));
        let (interval, remaining) = match bundles_per_s {
            Some(pace) => (Duration::from_secs(1) / pace.get(), of_node.map(|(bundle, _)| bundle.clone()).collect()),
            None => (Duration::ZERO, Vec::new()),
        };
        self.stopping = Some(Stopping { due: Some(env.now.mono + REPLY_GRACE), interval, remaining });
    }

    /// Whether the node is shutting down, for any reason.
    pub(crate) fn is_stopping(&self) -> bool {
        self.draining || self.stopping.is_some()
    }

    pub(super) fn continue_stop(&mut self, env: &mut BundleEnv<'_>) {
        let now = env.now.mono;
        let Some(stopping) = self.stopping.as_mut().filter(|it| it.due.is_some_and(|due| due <= now)) else { return };
        let next = stopping.remaining.pop();
        stopping.due = next.is_some().then(|| now + stopping.interval);
        match next {
            Some(bundle) => self.unload(bundle, env),
            None if env.core.options.node.shard_index() > 0 => (),
            None => env.out.effect(BrokerEffect::Stop),
        }
    }
}
