//! Routes for encryption at rest.

use crate::table::Route;
use crate::tenants::encryption;

pub(super) const ENCRYPTION: &[Route] = rows! { "admin/v2";
    Get "/tenants/:tenant/encryption" (Tenant ReadTenant) encryption::get => "Get a tenant's encryption state";
    Put "/tenants/:tenant/encryption" (Tenant WriteTenant) encryption::enable => "Enable encryption for a tenant";
    Post "/tenants/:tenant/encryption/rotate" (Tenant WriteTenant) encryption::rotate => "Rotate a tenant's key";
    Post "/tenants/:tenant/encryption/export" (Tenant WriteTenant) encryption::export => "Export a tenant's wrapped key";
    Post "/tenants/:tenant/encryption/import" (Tenant WriteTenant) encryption::import => "Import a tenant's wrapped key";
    Delete "/tenants/:tenant/encryption" (Tenant WriteTenant) encryption::delete => "Delete a tenant's key, which makes its data unreadable";
    Get "/meridian/master-keys" (Broker ReadBroker) encryption::master_keys => "List the master keys";
    Post "/meridian/master-keys/rewrap" (Broker WriteBroker) encryption::rewrap => "Wrap all tenants' keys with the newest master key";
};
