//! Records whether nodes read messages in their own zones.

use super::World;
use crate::history::scale::Path;
use crate::host::ShardRef;

pub(super) fn record_reads(world: &mut World, by: ShardRef) {
    let Some((shard, _)) = world.hosts[by.host].running(by) else { return };
    let stats = shard.node.zone_read_stats();
    let paths = [(Path::ZoneRead, stats.read_bytes), (Path::ZoneReadFailed, stats.fallback_bytes)];
    world.history.scale.reached.extend(paths.into_iter().filter(|(_, bytes)| *bytes > 0).map(|(path, _)| path));
}
