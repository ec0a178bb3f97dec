//! Garbage collection of ledgers that the metadata does not list.

use super::*;

fn listing(known: &[u64], below: u64) -> LedgerListing {
    LedgerListing { known: known.iter().map(|id| LedgerId(*id)).collect(), below: LedgerId(below) }
}

fn retain(world: &mut TestBookie, listing: &LedgerListing) {
    let mut fx = Fx::new();
    world.bookie.retain_ledgers(world.now, listing, &mut fx);
    world.perform(&mut fx);
    world.settle();
}

/// Ledgers 1 to 4, found at startup.
fn found_at_boot() -> TestBookie {
    let mut world = TestBookie::new();
    for ledger in 1..=4 {
        world.add(ledger, 0, 10);
    }
    world.crash()
}

fn present(world: &mut TestBookie) -> Vec<u64> {
    (1..=4).filter(|ledger| matches!(world.read(*ledger, 0, 1), ReadOutcome::Entries(_))).collect()
}

#[test]
fn an_orphan_is_deleted_only_below_the_bound_of_the_listing() {
    let mut world = found_at_boot();
    retain(&mut world, &listing(&[1], 3));
    assert_eq!(present(&mut world), [1, 3, 4], "Orphans I1: 3 and 4 may be newer than the listing");
}

#[test]
fn a_listing_proves_nothing_of_another_regions_ledgers() {
    let mine = LedgerId::compose(base::RegionId(2), 9);
    let listing = LedgerListing { known: [mine].into(), below: LedgerId::compose(base::RegionId(2), 50) };
    assert!(!listing.is_gone(mine) && !listing.is_gone(LedgerId::compose(base::RegionId(1), 7)));
    assert!(listing.is_gone(LedgerId::compose(base::RegionId(2), 49)));
    assert!(!listing.is_gone(LedgerId::compose(base::RegionId(2), 50)), "the bound itself was not allocated");
}

#[test]
fn a_ledger_that_was_written_to_since_the_start_is_no_orphan() {
    let mut world = found_at_boot();
    world.add(3, 1, 10);
    world.send_add(4, 1, 10);
    retain(&mut world, &listing(&[1], 100));
    assert_eq!(present(&mut world), [1, 3, 4], "3 was written to, an add to 4 was in flight");
}

#[test]
fn a_bookie_that_does_not_delete_unlisted_ledgers_waits_until_it_is_told() {
    let mut world = found_at_boot();
    world.bookie.options.deletes_unlisted = false;
    retain(&mut world, &listing(&[1], 100));
    assert_eq!(present(&mut world), [1, 2, 3, 4]);
    world.lookups.push(LedgerId(2));
    world.complete_lookups(LedgerExistence::Gone);
    assert_eq!(present(&mut world), [1, 3, 4]);
}
