//! Routes of functions and packages, which workers serve, and the routes that workers call.

use crate::table::Route;
use crate::tenants::function_usage;
use crate::workers::{self, relay};

pub(super) const FUNCTIONS: &[Route] = rows! { "admin/v3/functions";
    Get "/builtins" any relay => "List the built-in functions, of which there are none";
    Get "/connectors" any relay => "Get an empty list, for compatibility with Pulsar";
    Get "/:tenant/:namespace" (Namespace ManageFunctions) relay => "List a namespace's functions";
    Get "/:tenant/:namespace/:function" (Namespace ManageFunctions) relay => "Get a function's settings";
    Put "/:tenant/:namespace/:function" (Namespace ManageFunctions) relay => "Update a function";
    Post "/:tenant/:namespace/:function" (Namespace ManageFunctions) relay => "Create a function";
    Delete "/:tenant/:namespace/:function" (Namespace ManageFunctions) relay => "Delete a function and its state";
    Get "/:tenant/:namespace/:function/state/*" (Namespace ManageFunctions) relay => "Get a key of a function's state";
    Post "/:tenant/:namespace/:function/state/*" (Namespace ManageFunctions) relay => "Set a key of a function's state";
    Get "/:tenant/:namespace/:function/:action" (Namespace ManageFunctions) relay => "Get a function's `status`, `stats` or `logs`, or `download` it";
    Post "/:tenant/:namespace/:function/:action" (Namespace ManageFunctions) relay => "`start`, `stop`, `restart` or `trigger` a function";
    Get "/:tenant/:namespace/:function/:instance/:action" (Namespace ManageFunctions) relay => "Get the `status`, `stats` or `logs` of an instance";
    Post "/:tenant/:namespace/:function/:instance/:action" (Namespace ManageFunctions) relay => "`start`, `stop` or `restart` an instance";
};

pub(super) const PACKAGES: &[Route] = rows! { "admin/v3/packages/:type/:tenant/:namespace";
    Get "" (Namespace ManagePackages) relay => "List a namespace's packages";
    Get "/:package" (Namespace ManagePackages) relay => "List a package's versions";
    Get "/:package/:version" (Namespace ManagePackages) relay => "Download a package";
    Post "/:package/:version" (Namespace ManagePackages) relay => "Upload a package";
    Delete "/:package/:version" (Namespace ManagePackages) relay => "Delete a version of a package";
    Get "/:package/:version/metadata" (Namespace ManagePackages) relay => "Get a package's metadata";
    Put "/:package/:version/metadata" (Namespace ManagePackages) relay => "Set a package's metadata";
};

pub(super) const WORKERS: &[Route] = rows! { "";
    Get "metrics/functions" metrics relay => "Get the metrics of functions";
    Get "admin/v2/worker-stats/functionsmetrics" (Broker ReadBroker) relay => "Get the statistics of function instances";
    Get "admin/v2/worker/cluster" (Broker ReadBroker) relay => "List the workers";
    Get "admin/v2/worker/cluster/leader" (Broker ReadBroker) relay => "Get the leading worker";
    Get "admin/v2/worker/assignments" (Broker ReadBroker) relay => "List each worker's instances";
    Get "admin/v2/worker/peers/:worker/*" (Broker RunWorker) relay => "Query another worker";
    Post "admin/v2/worker/peers/:worker/*" (Broker RunWorker) relay => "Send a request to another worker";
    Get "admin/v2/worker/view" (Broker RunWorker) workers::view => "Get a worker's view of the region";
    Put "admin/v2/worker/topics/:tenant/:namespace/:topic" (Broker WriteBroker) workers::create_topic => "Create a topic for a worker";
    Post "admin/v2/worker/token" (Broker WriteBroker) workers::token => "Get a token for a function";
    Post "admin/v2/worker/lease" (Broker RunWorker) workers::lease => "Renew a worker's lease";
    Post "admin/v2/worker/readable" (Broker RunWorker) workers::readable::check => "Check which topics a caller may read";
    Post "admin/v2/worker/owners" (Broker RunWorker) workers::owners::check => "Check the owners of functions and connectors";
    Get "admin/v2/worker/table-files" (Broker RunWorker) workers::table_files::list => "List the directories of tables";
    Put "admin/v2/worker/table-files/:tenant/:namespace/:name" (Broker RunWorker) workers::table_files::put => "Register a table's directory";
    Delete "admin/v2/worker/table-files/:tenant/:namespace/:name" (Broker RunWorker) workers::table_files::remove => "Unregister a table's directory";
    Post "admin/v2/worker/usage" (Broker RunWorker) function_usage::add => "Report the usage of functions";
    Post "admin/v2/worker/spans" (Broker RunWorker) workers::spans => "Report trace spans";
    Post "admin/v2/worker/poll" (Broker RunWorker) workers::poll => "Wait for relayed requests";
    Post "admin/v2/worker/reply" (Broker RunWorker) workers::reply => "Respond to a relayed request";
};
