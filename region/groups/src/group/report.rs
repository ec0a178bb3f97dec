//! Descriptions of a group and of the topics that it reads.

use super::Group;
use crate::consumer::report;
use api::group::{GroupDescription, GroupKind, GroupState, Member, MemberDescription};
use bytes::Bytes;
use std::collections::BTreeSet;

impl Group {
    /// The topics that the members read; `None` if their metadata does not tell.
    pub(crate) fn subscribed_topics(&self) -> Option<BTreeSet<&[u8]>> {
        let mut topics = self.consumer.as_ref().map(|own| own.subscribed_topics()).unwrap_or_default();
        for member in self.members.values() {
            // A client may name a topic with its namespace.
            let names = member.subscribed_topics()?.into_iter();
            topics.extend(names.filter_map(|name| name.rsplit(|byte| *byte == b'/').next()));
        }
        Some(topics)
    }

    /// Without members.
    pub(crate) fn summary(&self, name: &str) -> GroupDescription {
        GroupDescription {
            name: name.to_owned(),
            state: self.state,
            protocol_type: self.protocol_type.clone(),
            kind: if self.consumer.is_some() { GroupKind::Consumer } else { GroupKind::Classic },
            protocol: match &self.consumer {
                Some(own) => own.assignor().name().to_owned(),
                None if self.state == GroupState::Stable => self.protocol.clone(),
                None => String::new(),
            },
            members: Vec::new(),
        }
    }

    pub(crate) fn describe(&self, name: &str) -> GroupDescription {
        let if_stable = |bytes: Option<&Bytes>| bytes.filter(|_| self.state == GroupState::Stable).cloned();
        let members = self.members.iter().map(|(id, member)| MemberDescription {
            member: Member { id: id.clone(), instance_id: member.instance_id.clone() },
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            metadata: if_stable(member.metadata(&self.protocol)).unwrap_or_default(),
            assignment: if_stable(Some(&member.assignment)).unwrap_or_default(),
        });
        let members = members.chain(self.consumer.iter().flat_map(|own| report::classic_members(own)));
        GroupDescription { members: members.collect(), ..self.summary(name) }
    }
}
