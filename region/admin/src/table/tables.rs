//! Routes of Iceberg tables and SQL, which workers serve.

use crate::table::Route;
use crate::workers::{relay_new_table, relay_query, relay_table, role};

pub(super) const TABLES: &[Route] = rows! { "admin/v2/:domain/:tenant/:namespace/:topic/table";
    Get "" (Topic ReadMessages) relay_table => "Get the status of a topic's table";
    Put "" (Topic WriteTopicPolicies) relay_new_table => "Enable or change a topic's table";
    Post "" (Topic WriteTopicPolicies) relay_new_table => "Enable or change a topic's table";
    Delete "" (Topic WriteTopicPolicies) relay_table => "Disable a topic's table";
};

/// The worker has each topic authorized by `workers::readable`.
pub(super) const QUERIES: &[Route] = rows! { "";
    Get "admin/v2/sql" any role => "Check a SQL client's login";
    Post "admin/v2/sql" any relay_query => "Run a SQL query";
    Post "iceberg/v1/oauth/tokens" any role => "Exchange credentials for a bearer token";
    Get "iceberg/*" any relay_query;
    Put "iceberg/*" any relay_query;
    Post "iceberg/*" any relay_query;
    Delete "iceberg/*" any relay_query;
};
