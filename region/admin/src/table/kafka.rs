//! Routes for Kafka's groups and offsets.

use crate::kafka_groups::{self, reset};
use crate::table::Route;
use crate::topics::sizes;

pub(super) const KAFKA: &[Route] = rows! { "admin/v2/kafka/:tenant/:namespace";
    Get "/groups" (Namespace ListTopics) kafka_groups::list => "List the Kafka groups";
    Get "/groups/:group" (Group DescribeGroup) kafka_groups::describe => "Describe a Kafka group";
    Delete "/groups/:group" (Group DeleteGroup) kafka_groups::delete => "Delete a Kafka group";
    Post "/groups/:group/offsets" (Group Consume) reset::reset => "Reset a Kafka group's offsets";
    Get "/sizes" (Namespace ListVisibleTopics) sizes::of_namespace => "Get the stored bytes of a namespace's topics";
    Put "/topics/:topic/offsets" (Topic UpdateTopic) kafka_groups::import_bounds => "Raise a partition's first and next offset";
    Get "/topics/:topic/offsets/:offset" (Topic ReadMessages) kafka_groups::locate => "Find the message at an offset";
    Delete "/topics/:topic/offsets/:offset" (Topic TruncateTopic) kafka_groups::delete_records => "Delete the records before an offset";
};
