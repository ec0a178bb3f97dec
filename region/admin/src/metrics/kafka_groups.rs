//! The series of Kafka's groups: by group and topic, never by partition or member.

use super::number;
use super::text::{Families, Labels};
use api::group_admin::GroupReport;
use base::NamespaceName;

/// The groups whose coordinator is on this node.
#[derive(Clone, Debug, Default)]
pub(crate) struct KafkaMetrics {
    pub groups: Vec<(NamespaceName, GroupReport)>,
    pub left_out: usize,
    /// Coordinators that did not respond.
    pub unavailable: usize,
}

impl KafkaMetrics {
    pub(super) fn add(&self, families: &mut Families, cluster: &Labels) {
        let mut unavailable = self.unavailable;
        for (namespace, group) in &self.groups {
            let labels = cluster.and("namespace", &namespace.to_string()).and("group", &group.name);
            families.add("meridian_kafka_group_members", "Members of the group.", &labels, group.member_count as f64);
            let is_rebalancing = f64::from(u8::from(group.is_rebalancing()));
            families.add("meridian_kafka_group_rebalancing", "1 while the group rebalances.", &labels, is_rebalancing);
            for rows in group.partitions.chunk_by(|one, next| one.topic == next.topic) {
                let labels = labels.and("topic", &format!("persistent://{namespace}/{}", rows[0].topic));
                if let Some(sum) = rows.iter().filter_map(|row| row.offset).reduce(i64::saturating_add) {
                    let help = "Sum of the group's committed offsets in the topic.";
                    families.add("meridian_kafka_group_committed_offset", help, &labels, sum as f64);
                }
                // A sum without one of the partitions would look like progress.
                match rows.iter().filter(|row| row.error.is_some()).count() {
                    0 => {
                        let lag = rows.iter().filter_map(|row| row.lag).map(number).fold(0.0, |sum, lag| sum + lag);
                        families.add(
                            "meridian_kafka_group_lag",
                            "Offsets that the group has yet to commit.",
                            &labels,
                            lag,
                        );
                    }
                    failed => unavailable += failed,
                }
            }
        }
        let help = "Groups without series on this page, because of its size limit.";
        families.add("meridian_metrics_kafka_groups_left_out", help, cluster, self.left_out as f64);
        let help = "Coordinators and partitions of groups that did not respond for this page.";
        families.add("meridian_metrics_kafka_unavailable", help, cluster, unavailable as f64);
    }
}
