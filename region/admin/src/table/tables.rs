//! Routes of Iceberg tables and SQL, which workers serve.

use crate::table::Route;
use crate::workers::{relay_new_table, relay_query, relay_table, role};

pub(super) const TABLES: &[Route] = rows! { "admin/v2/:domain/:tenant/:namespace/:topic/table";
    Get "" (Topic ReadMessages) relay_table;
    Put "" (Topic WriteTopicPolicies) relay_new_table;
    Post "" (Topic WriteTopicPolicies) relay_new_table;
    Delete "" (Topic WriteTopicPolicies) relay_table;
};

/// The worker has each topic authorized by `workers::readable`.
pub(super) const QUERIES: &[Route] = rows! { "";
    Get "admin/v2/sql" any role;
    Post "admin/v2/sql" any relay_query;
    Post "iceberg/v1/oauth/tokens" any role;
    Get "iceberg/*" any relay_query;
    Put "iceberg/*" any relay_query;
    Post "iceberg/*" any relay_query;
    Delete "iceberg/*" any relay_query;
};
