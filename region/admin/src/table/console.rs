//! Routes for the web console, and the groups of all protocols.

use crate::console::{history, key, lags, messages, names, seek, session, stats, subscriptions};
use crate::table::Route;

pub(super) const GROUPS: &[Route] = rows! { "admin/v2/meridian/groups";
    Get "/:tenant/:namespace" (Namespace ListVisibleTopics) crate::groups::list;
};

pub(super) const CONSOLE: &[Route] = rows! { "admin/v2/meridian/console";
    Get "/caller" any session::caller;
    Get "/nodes" any session::nodes;
    Get "/health" (Broker ReadBroker) session::health;
    Get "/topics" (Broker ReadBroker) names::page;
    Get "/topics/:tenant" (Tenant ListNamespaces) names::page;
    Get "/topics/:tenant/:namespace" (Namespace ListTopics) names::page;
    Get "/figures" (Broker ReadBroker) stats::get;
    Get "/figures/:tenant" (Tenant ListNamespaces) stats::get;
    Get "/figures/:tenant/:namespace" (Namespace ListTopics) stats::get;
    Get "/subscriptions" (Broker ReadBroker) subscriptions::get;
    Get "/subscriptions/:tenant" (Tenant ListNamespaces) subscriptions::get;
    Get "/subscriptions/:tenant/:namespace" (Namespace ListTopics) subscriptions::get;
    Get "/lags" (Broker ReadBroker) lags::get;
    Get "/lags/:tenant" (Tenant ListNamespaces) lags::get;
    Get "/history" (Broker ReadBroker) history::of_scope;
    Get "/history/:tenant" (Tenant ListNamespaces) history::of_scope;
    Get "/history/:tenant/:namespace" (Namespace ListTopics) history::of_scope;
    Get "/history/:domain/:tenant/:namespace/:topic" (Topic ReadStats) history::of_topic;
    Get "/position/:domain/:tenant/:namespace/:topic" (Topic ReadMessages) seek::position;
    Get "/key/:domain/:tenant/:namespace/:topic" (Topic ReadMessages) key::get;
    Get "/messages/:domain/:tenant/:namespace/:topic" (Topic ReadMessages) messages::of_topic;
    Get "/messages/:domain/:tenant/:namespace/:topic/:subscription" (Subscription Peek) messages::of_subscription;
};
