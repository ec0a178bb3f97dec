//! Views against a copy of the state.

use super::FrozenView;
use crate::{MetaRequest, MetaState, Write};
use bytes::{Bytes, BytesMut};
use proptest::prelude::*;

fn txn(writes: Vec<Write>) -> MetaRequest {
    MetaRequest::Txn { compare: vec![], writes }
}

fn any_request() -> impl Strategy<Value = MetaRequest> {
    let key = || (0u8..24).prop_map(|number| format!("/k/{number:02}"));
    let write = prop_oneof![
        (key(), 0usize..5).prop_map(|(key, len)| Write::Put { key, value: Bytes::from(vec![b'v'; len]) }),
        key().prop_map(|key| Write::Delete { key }),
    ];
    prop_oneof![
        6 => prop::collection::vec(write, 1..5).prop_map(txn),
        1 => key().prop_map(|key| MetaRequest::Reserve { key: key + "/counter", by: 3 }),
    ]
}

proptest! {
    #[test]
    fn i1_a_view_yields_the_state_as_of_its_creation(
        first in prop::collection::vec(any_request(), 0..20),
        later in prop::collection::vec((any_request(), any::<bool>()), 0..20),
        items_max in 1usize..6,
    ) {
        let mut state = MetaState::new();
        first.iter().for_each(|request| drop(state.apply(request)));
        let stood = state.to_snapshot();
        let mut view = FrozenView::new(&state);
        let mut read = BytesMut::new();
        for (request, reads) in &later {
            view.preserve(&state, request);
            state.apply(request);
            if *reads {
                view.read_next(&state, items_max, &mut read);
            }
        }
        while !view.read_next(&state, items_max, &mut read) {}
        prop_assert_eq!(read.freeze(), stood.clone(), "FrozenView I1");
        prop_assert_eq!(view.snapshot_bytes(), stood.len() as u64);
    }
}
