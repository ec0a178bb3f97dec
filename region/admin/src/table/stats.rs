//! Rows of what the node that is asked tells of itself.

use crate::broker_stats;
use crate::routes::Route;

pub(super) const BROKER_STATS: &[Route] = rows! { "admin/v2/broker-stats";
    Get "/metrics" (Broker ReadBroker) broker_stats::metrics;
    Get "/mbeans" (Broker ReadBroker) broker_stats::mbeans;
    Get "/topics" (Broker ReadBroker) broker_stats::topics;
    Get "/allocator-stats/:allocator" (Broker ReadBroker) broker_stats::allocator;
    Get "/bookieops" (Broker ReadBroker) broker_stats::ledger_work;
    Get "/load-report" (Broker ReadBroker) broker_stats::load_report;
    Get "/broker-resource-availability/:tenant/:namespace" (Broker ReadBroker) broker_stats::availability;
};
