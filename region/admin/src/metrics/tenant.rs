//! A tenant's own metrics page: each node's series with the label `node`, and the tenant's usage in the region.

use super::groups::{FEW_GROUPS_MAX, GroupMetrics};
use super::number;
use super::page::add_namespaces;
use super::text::{Families, Labels};
use super::usage::TenantsUsage;
use api::stats::{MetricsOptions, TopicMetrics};
use api::throttling::Throttling;
use base::{NodeId, RegionName, TenantName};
use std::collections::BTreeMap;

/// Beyond this many series on a node, the tenant's largest namespaces are folded.
const SERIES_MAX: usize = 15_000;
/// Keeps a node's part within the size of a peer response.
const BYTES_MAX: usize = 3 << 20;

/// The values of one tenant on one node.
pub(crate) struct NodeMetrics {
    pub region: RegionName,
    pub options: MetricsOptions,
    pub tenant: TenantName,
    pub groups: GroupMetrics,
    pub throttling: Option<Throttling>,
    pub batches: Vec<Vec<TopicMetrics>>,
}

impl NodeMetrics {
    /// `of_server` is the text of the tenant's series in the I/O layer.
    pub(crate) fn render(&self, of_server: &str) -> Result<String, String> {
        let within_limit = |topic_level| {
            self.families(topic_level).try_fold(of_server.to_owned(), |text, chunk| {
                (text.len() + chunk.len() <= BYTES_MAX).then(|| text + &chunk)
            })
        };
        let text = within_limit(self.options.topic_level).or_else(|| within_limit(false));
        text.ok_or_else(|| format!("the tenant's series exceed {} MiB even by namespace", BYTES_MAX >> 20))
    }

    fn families(&self, topic_level: bool) -> Families {
        let mut families = Families::default();
        let cluster = Labels::default().and("cluster", self.region.as_str());
        add_namespaces(&mut families, &cluster, &self.batches, MetricsOptions { topic_level, series_max: SERIES_MAX });
        self.groups.add(&mut families, &cluster, &self.batches, FEW_GROUPS_MAX);
        if let Some(throttling) = &self.throttling {
            let tenant = cluster.and("tenant", self.tenant.as_str());
            let active = throttling.throttles.iter().filter(|throttle| throttle.active).count();
            families.add("meridian_tenant_throttles", "Limits that are throttling the tenant.", &tenant, active as f64);
            for quota in &throttling.quotas {
                let labels = tenant.and("quota", quota.limit).and("unit", quota.unit);
                families.add("meridian_tenant_quota_limit", "A quota of the tenant.", &labels, number(quota.value));
                families.add(
                    "meridian_tenant_quota_used",
                    "Its usage, as this node knows it.",
                    &labels,
                    number(quota.used),
                );
            }
        }
        families
    }
}

/// One page from the parts of all nodes. Prometheus needs the lines of a family to be contiguous.
pub(crate) fn merge(
    region: &RegionName,
    usage: &TenantsUsage,
    parts: &BTreeMap<NodeId, Result<String, String>>,
) -> String {
    let mut of_region = Families::default();
    let cluster = Labels::default().and("cluster", region.as_str());
    usage.add(&mut of_region, &cluster);
    let mut page = String::new();
    let mut families = BTreeMap::<&str, String>::new();
    for (node, part) in parts {
        let node = node.0.to_string();
        let help = "0 if the series of this node are missing from the page.";
        of_region.add("meridian_tenant_node_up", help, &cluster.and("node", &node), number(part.is_ok().into()));
        page.extend(part.as_ref().err().map(|reason| format!("# Node {node} is missing: {reason}\n")));
        let mut comments = ["", ""];
        for line in part.iter().flat_map(|text| text.split_inclusive('\n')) {
            match line.split_once('{').filter(|_| !line.starts_with('#')) {
                Some((name, rest)) => {
                    let family = families.entry(name).or_insert_with(|| comments.concat());
                    family.extend([name, "{node=\"", &node, "\",", rest]);
                }
                None => comments = [comments[1], line],
            }
        }
    }
    page.extend(of_region.chain(families.into_values()));
    page
}
