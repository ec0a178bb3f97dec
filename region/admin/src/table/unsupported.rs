//! Routes of Pulsar features that Meridian does not implement.

use crate::table::Route;
use crate::unsupported;

/// Open to any authenticated role.
pub(super) const UNSUPPORTED: &[Route] = rows! { "";
    Get "admin/v2/worker/*" any unsupported::functions;
    Put "admin/v2/worker/*" any unsupported::functions;
    Get "admin/v2/worker-stats/*" any unsupported::functions;
    Get "admin/v2/functions/*" any unsupported::functions;
    Put "admin/v2/functions/*" any unsupported::functions;
    Post "admin/v2/functions/*" any unsupported::functions;
    Delete "admin/v2/functions/*" any unsupported::functions;
    Get "admin/v3/functions/*" any unsupported::functions;
    Put "admin/v3/functions/*" any unsupported::functions;
    Post "admin/v3/functions/*" any unsupported::functions;
    Delete "admin/v3/functions/*" any unsupported::functions;
    Get "admin/v2/scalable/*" any unsupported::scalable_topics;
    Put "admin/v2/scalable/*" any unsupported::scalable_topics;
    Post "admin/v2/scalable/*" any unsupported::scalable_topics;
    Delete "admin/v2/scalable/*" any unsupported::scalable_topics;
    Get "admin/v2/segments/*" any unsupported::scalable_topics;
    Put "admin/v2/segments/*" any unsupported::scalable_topics;
    Post "admin/v2/segments/*" any unsupported::scalable_topics;
    Delete "admin/v2/segments/*" any unsupported::scalable_topics;
    Get "admin/v2/metadata/migration/status" any unsupported::metadata_migration_status;
    Post "admin/v2/metadata/migration/start" any unsupported::metadata_migration;
    Get "proxy-stats/*" any unsupported::proxy;
    Post "proxy-stats/*" any unsupported::proxy;
};
