//! Tests of the billing of CPU time, and of the pauses of subscriptions that decode entries.

use super::shares::{acme, two_tenants};
use crate::CpuCharge;
use crate::fixture::TOPIC;
use crate::fixture::clients::earliest;
use api::io::ConnId;
use api::usage::{Amount, Meter};
use base::{TenantName, TopicName};
use serde_json::json;
use std::time::Duration;
use tenancy::keys;
use wire::pulsar::command_subscribe::SubType;

const MS: Duration = Duration::from_millis(1);

#[test]
fn time_on_any_thread_is_billed_to_the_tenant_of_its_connection() {
    let mut fixture = two_tenants();
    let task = CpuCharge::Task { conn: ConnId(1), used: 20 * MS, waited: 50 * MS };
    for charge in [CpuCharge::Step(Some(ConnId(1)), 3 * MS), CpuCharge::Step(None, 500 * MS), task] {
        fixture.broker.charge_cpu(fixture.now, charge);
    }
    fixture.advance(3_000 * MS);
    let used = [acme(), TenantName::parse("globex").unwrap()].map(|tenant| fixture.broker.core.usage.of(&tenant));
    assert_eq!(used.map(|usage| usage.unwrap()[Meter::Cpu]), [Amount(23_000, 20_000), Amount(0, 0)]);
    assert_eq!(fixture.broker.throttling(fixture.now, &acme()).unwrap().throttles[0].limit, "cpuShare");
}

#[test]
fn a_long_conversion_pauses_its_subscription_for_the_other_tenants_share() {
    for (weight, pause_ms) in [(1, 40), (4, 10)] {
        let mut fixture = two_tenants();
        let topic = TopicName::parse(TOPIC).unwrap();
        fixture.put(keys::tenant_key(&acme()), &json!({ "shareWeight": weight }));
        fixture.subscribe(1, earliest(9, SubType::Exclusive));
        fixture.take_commands(1);
        let key = (fixture.broker.topics.slot_of(&topic).unwrap(), 1);
        fixture.broker.limits.cpu.record_decoding(key, &topic, 10_000);
        fixture.broker.charge_cpu(fixture.now, CpuCharge::Step(None, 40 * MS));
        fixture.flow(1, 10);
        fixture.advance((pause_ms - 1) * MS);
        assert_eq!(fixture.take_commands(1).len(), 0);
        fixture.advance(2 * MS);
        assert_eq!(fixture.take_commands(1).len(), 1);
    }
}
