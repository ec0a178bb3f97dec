//! Routes for resource groups.

use crate::policies::resource_groups;
use crate::table::Route;

pub(super) const RESOURCE_GROUPS: &[Route] = rows! { "admin/v2/resourcegroups";
    Get "" (Broker ReadBroker) resource_groups::list => "List the resource groups";
    Get "/:name" (Broker ReadBroker) resource_groups::get => "Get a resource group";
    Put "/:name" (Broker WriteBroker) resource_groups::put => "Create or change a resource group";
    Delete "/:name" (Broker WriteBroker) resource_groups::delete => "Delete a resource group";
};
