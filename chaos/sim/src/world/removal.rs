//! An operator removes a lost region with the requests of `geo remove-region`, once the others have passed its messages on.
//!
//! The later phases restart every node, and read the lost region's messages without its name and number.

use super::World;
use crate::options::NAMESPACE;
use crate::queue::{SECOND, Time};
use admin::Method;
use base::{RegionName, Rng};
use bytes::Bytes;
use tenancy::keys;

/// Of the runs that lose a region.
const REMOVAL_PERCENT: u64 = 50;
const RETRY_INTERVAL: Time = SECOND;

impl World {
    /// Whether no surviving region knows the lost one, or the seed keeps it. Otherwise sends the next requests.
    pub(super) fn has_removed_lost_region(&mut self) -> bool {
        let removes =
            self.options.geo.loses_region && Rng::new(self.options.seed).fork("removal").percent(REMOVAL_PERCENT);
        let Some(lost) = self.lost.first().filter(|_| removes && !self.options.geo.primary.has_wipes) else {
            return true;
        };
        let name = self.regions[*lost].name.clone();
        let survivors = (0..self.regions.len()).filter(|region| !self.lost.contains(region));
        let knowing: Vec<_> =
            survivors.filter(|region| self.regions[*region].has_key(&keys::cluster_key(&name))).collect();
        if knowing.is_empty() {
            return true;
        }

        if self.now >= self.retry_replication_at {
            self.retry_replication_at = self.now + RETRY_INTERVAL;
            self.trace.record(self.now, format_args!("region {name} is being removed"));
            for region in knowing {
                self.request_removal(region, &name);
            }
        }
        false
    }

    /// A request is refused until the one before it has taken effect, so all are repeated.
    fn request_removal(&mut self, region: usize, lost: &RegionName) {
        if self.regions[region].primary_record().running_failover().is_some() {
            let path = format!("/admin/v2/meridian/geo/failover/{}/{}", NAMESPACE.0, NAMESPACE.1);
            self.admin_request(region, Method::Post, path, String::new(), Bytes::from_static(br#"{"do":"pause"}"#));
        }
        for path in [format!("/admin/v2/meridian/geo/regions/{lost}"), format!("/admin/v2/clusters/{lost}")] {
            self.admin_request(region, Method::Delete, path, String::new(), Bytes::new());
        }
    }
}
