//! Routes for resource groups.

use crate::policies::resource_groups;
use crate::table::Route;

pub(super) const RESOURCE_GROUPS: &[Route] = rows! { "admin/v2/resourcegroups";
    Get "" (Broker ReadBroker) resource_groups::list;
    Get "/:name" (Broker ReadBroker) resource_groups::get;
    Put "/:name" (Broker WriteBroker) resource_groups::put;
    Delete "/:name" (Broker WriteBroker) resource_groups::delete;
};
