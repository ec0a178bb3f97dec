//! Locks against a model with one state for each record.

use super::locks::{AckBatch, Lock, Locks, RELEASE, RENEW};
use base::{Mono, Position, Rng};
use kafka_protocol::ResponseError as Code;
use std::collections::BTreeSet;

const ENTRY: Position = Position::EARLIEST;

#[test]
fn only_accepted_and_rejected_records_reach_the_cursor() {
    for seed in 0..20 {
        let mut rng = Rng::new(seed);
        let mut locks = Locks::default();
        let mut cursor = vec![-1, 0x3f];
        let mut unfinished = BTreeSet::from_iter(100..170);
        let mut held = BTreeSet::new();
        while !unfinished.is_empty() {
            if held.is_empty() {
                held = locks.insert(100, Lock::new(ENTRY, 70, &cursor, false, Mono(1))).into_iter().flatten().collect();
                assert_eq!(held, unfinished, "seed {seed}");
            }
            let [start, more, kind, timeout] = [74, 3, 5, 60].map(|bound| (rng.next_u64() % bound).cast_signed());
            let first = 98 + start;
            let last = 98 + start + more;
            let kind = i8::try_from(kind).unwrap();
            let outcome = locks.acknowledge(&[AckBatch { first, last, types: vec![kind] }], Mono(1));
            assert_eq!(outcome.is_ok(), (first..=last).all(|offset| held.contains(&offset)), "seed {seed}");
            if let Ok(acknowledged) = outcome {
                held.retain(|offset| kind == RENEW || !(first..=last).contains(offset));
                unfinished.retain(|offset| matches!(kind, RENEW | RELEASE) || !(first..=last).contains(offset));
                for id in acknowledged.ids {
                    cursor.iter_mut().zip(id.ack_set).for_each(|(word, left)| *word &= left);
                }
                assert_eq!(acknowledged.unlocked.len(), usize::from(held.is_empty()));
            }
            if timeout == 0 {
                assert_eq!(locks.expire(Mono(1)).is_empty(), std::mem::take(&mut held).is_empty());
            }
        }
        assert_eq!((cursor, locks.records, locks.next_deadline()), (vec![0, 0], 0, None));
    }
}

#[test]
fn invalid_acknowledgements_change_nothing_and_a_renewal_extends_the_lock() {
    let mut locks = Locks::default();
    locks.insert(0, Lock::new(ENTRY, 4, &[], false, Mono(1)));
    let batch = |first, last, types: &[i8]| AckBatch { first, last, types: types.to_vec() };
    for bad in
        [batch(0, 0, &[1]), batch(2, 1, &[1]), batch(1, 1, &[]), batch(1, 1, &[5]), batch(i64::MIN, i64::MAX, &[1, 1])]
    {
        assert_eq!(locks.acknowledge(&[batch(0, 0, &[1]), bad], Mono(1)).unwrap_err().kind, Code::InvalidRequest);
    }
    assert_eq!(locks.acknowledge(&[batch(0, i64::MAX, &[1])], Mono(1)).unwrap_err().kind, Code::InvalidRecordState);
    assert_eq!(locks.acknowledge(&[batch(0, 3, &[1, RELEASE, 3, RENEW])], Mono(9)).unwrap().ids[0].ack_set, [0b1010]);
    assert_eq!((locks.expire(Mono(8)), locks.expire(Mono(9))), (vec![], vec![ENTRY]));
}
