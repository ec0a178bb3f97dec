//! A simulated operator that converts the namespace to exact copies, or ends its protection, while clients use it.

use super::{Event, Fault, World};
use crate::options::{NAMESPACE, ProtectionChange};
use crate::queue::{SECOND, Time};
use admin::{HttpId, Method};
use bytes::Bytes;
use serde_json::json;

impl World {
    pub(super) fn plan_protection_change(&mut self, from: Time, until: Time) {
        if self.options.geo.primary.protection_change.is_some() {
            let at = from + self.rng.nemesis.fork("protection").below(until - from);
            self.queue.schedule(at, Event::Fault(Fault::ChangeProtection));
        }
    }

    /// Whether every region has the record of the planned change, if there is one.
    pub(super) fn has_changed_protection(&self) -> bool {
        let Some(change) = self.options.geo.primary.protection_change else { return true };
        let wants_copies = change == ProtectionChange::Convert;
        self.regions.iter().all(|region| region.primary_record().copies.is_some() == wants_copies)
    }

    /// Sends the request to the primary, and again every second until the change has reached all regions.
    pub(super) fn change_protection(&mut self) {
        let Some(change) = self.options.geo.primary.protection_change else { return };
        if self.has_changed_protection() {
            return;
        }
        self.queue.schedule(self.now + SECOND, Event::Fault(Fault::ChangeProtection));

        let is_primary = |region: &crate::region::Region| region.primary_record().home.as_ref() == Some(&region.name);
        let Some(region) = self.regions.iter().position(is_primary) else { return };
        let Some(host) = self.hosts_of(region).into_iter().find(|host| self.hosts[*host].is_awake()) else { return };
        let record = self.regions[region].primary_record();
        if record.to.is_some() || record.copies.is_some() == (change == ProtectionChange::Convert) {
            return;
        }
        let mut body = json!({ "do": "settle", "home": record.home, "term": record.term, "step": record.step });
        match change {
            ProtectionChange::Convert => body["convert"] = json!("now"),
            ProtectionChange::Unprotect => body["protected"] = json!(false),
        }
        self.http_ids += 1;
        let path = format!("/admin/v2/meridian/geo/homes/{}/{}", NAMESPACE.0, NAMESPACE.1);
        let body = Bytes::from(body.to_string());
        self.send_http(host, HttpId(self.http_ids), Method::Post, path, "redirect=false".to_owned(), body);
    }
}
