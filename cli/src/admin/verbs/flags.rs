//! Flags and choices shared by several tables.

use crate::admin::field::{Field, body, local, path, query};
use client::admin::value::Kind::{Choices, Is, List, Text};
use client::admin::value::{ACTION_WORDS, Kind};

pub(super) const ON: Kind = Is(true);
pub(super) const FORCE: Field = query("--force -f", "force", ON, "Even if it is in use, including its contents");
pub(super) const YES: Field = local("--yes -y", "yes", ON, "Do not ask for confirmation");
pub(super) const ROLE: Field = path("--role -r", "role", Text, "The role");
pub(super) const ACTIONS: Field = body("--actions -a", Choices(ACTION_WORDS), "All actions that the role may perform");
pub(super) const BUNDLE: Field = path("--bundle -b", "bundle", Text, "A range, like 0x00000000_0x40000000");
pub(super) const SUB: Field = path("--subscription -s", "sub", Text, "The subscription");
pub(super) const CLUSTERS: Field = body("--clusters -c", List, "Names of regions");
pub(super) const ENABLE: Field = body("--enable -e", ON, "Enable it").either();
pub(super) const DISABLE: Field = body("--disable -d", Is(false), "Disable it").either();
pub(super) const SYSTEM: Field =
    query("--include-system-topic -ist", "includeSystemTopic", ON, "Include system topics");
pub(super) const APPLIED: Field =
    query("--applied -ap -a", "applied", ON, "The effective value, at whichever level it is set");
pub(super) const GLOBAL: Field = query("--global -g", "isGlobal", ON, "The policy that all regions share");
