//! Rows of what the node that is asked tells of itself, and of what the tools for finding faults ask.

use crate::routes::Route;
use crate::{broker_stats, busiest, insight, no_effect};

pub(super) const BROKER_STATS: &[Route] = rows! { "admin/v2/broker-stats";
    Get "/metrics" (Broker ReadBroker) broker_stats::metrics;
    Get "/mbeans" (Broker ReadBroker) broker_stats::mbeans;
    Get "/topics" (Broker ReadBroker) broker_stats::topics;
    Get "/allocator-stats/:allocator" (Broker ReadBroker) broker_stats::allocator;
    Get "/bookieops" (Broker ReadBroker) broker_stats::ledger_work;
    Get "/load-report" (Broker ReadBroker) broker_stats::load_report;
    Get "/broker-resource-availability/:tenant/:namespace" (Broker ReadBroker) broker_stats::availability;
};

pub(super) const INSIGHT: &[Route] = rows! { "admin/v2/meridian";
    Get "/top" (Broker ReadBroker) busiest::of_node;
    Get "/top/:tenant" (Tenant ListNamespaces) busiest::of_tenant;
    Get "/dispatch/:domain/:tenant/:namespace/:topic/:subscription" (Subscription Peek) insight::dispatch;
    Get "/consumers/:domain/:tenant/:namespace/:topic/:subscription" (Topic ReadTopicPermissions) insight::consumers;
    Get "/message/:domain/:tenant/:namespace/:topic/:ledger/:entry" (Topic ReadMessages) insight::message;
    Get "/ledger/:ledger" (Broker ReadBroker) insight::ledger;
    Get "/policies-without-effect" (Broker ReadBroker) no_effect::list;
};
