//! Routes for the web console, and the groups of all protocols.

use crate::console::{history, key, lags, messages, names, seek, session, stats, subscriptions};
use crate::table::Route;

pub(super) const GROUPS: &[Route] = rows! { "admin/v2/meridian/groups";
    Get "/:tenant/:namespace" (Namespace ListVisibleTopics) crate::groups::list => "List the groups of every protocol, with their lag";
};

pub(super) const CONSOLE: &[Route] = rows! { "admin/v2/meridian/console";
    Get "/caller" any session::caller => "Get the caller's role, tenants and namespaces";
    Get "/nodes" any session::nodes => "List the nodes and their addresses";
    Get "/health" (Broker ReadBroker) session::health => "Get the node's health";
    Get "/topics" (Broker ReadBroker) names::page => "List the topics of the region";
    Get "/topics/:tenant" (Tenant ListNamespaces) names::page => "List the topics of a tenant";
    Get "/topics/:tenant/:namespace" (Namespace ListTopics) names::page => "List the topics of a namespace";
    Get "/figures" (Broker ReadBroker) stats::get => "Get the statistics of the region";
    Get "/figures/:tenant" (Tenant ListNamespaces) stats::get => "Get the statistics of a tenant";
    Get "/figures/:tenant/:namespace" (Namespace ListTopics) stats::get => "Get the statistics of a namespace";
    Get "/subscriptions" (Broker ReadBroker) subscriptions::get => "List the subscriptions of the region";
    Get "/subscriptions/:tenant" (Tenant ListNamespaces) subscriptions::get => "List the subscriptions of a tenant";
    Get "/subscriptions/:tenant/:namespace" (Namespace ListTopics) subscriptions::get => "List the subscriptions of a namespace";
    Get "/lags" (Broker ReadBroker) lags::get => "Get the replication lag of the region";
    Get "/lags/:tenant" (Tenant ListNamespaces) lags::get => "Get the replication lag of a tenant";
    Get "/history" (Broker ReadBroker) history::of_scope => "Get the recent statistics of the region";
    Get "/history/:tenant" (Tenant ListNamespaces) history::of_scope => "Get the recent statistics of a tenant";
    Get "/history/:tenant/:namespace" (Namespace ListTopics) history::of_scope => "Get the recent statistics of a namespace";
    Get "/history/:domain/:tenant/:namespace/:topic" (Topic ReadStats) history::of_topic => "Get the recent statistics of a topic";
    Get "/position/:domain/:tenant/:namespace/:topic" (Topic ReadMessages) seek::position => "Find the position of an offset or a time";
    Get "/key/:domain/:tenant/:namespace/:topic" (Topic ReadMessages) key::get => "Get the latest message of a key as JSON";
    Get "/messages/:domain/:tenant/:namespace/:topic" (Topic ReadMessages) messages::of_topic => "Browse a topic's messages";
    Get "/messages/:domain/:tenant/:namespace/:topic/:subscription" (Subscription Peek) messages::of_subscription => "Browse a subscription's backlog";
};
