use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::{
    AccountId, AccountKind, Amount, BookedLeg, BookedSide, Currency, EventPlace, Family, Incoming,
    JournalKind, KeptOutcome, Key, Operation, Posted, PostingKey, Rejection, ScopedKey, Slot,
    TenantId, Time, TransferId, ValueDate, codec,
};

/// Mostly small, so that neighbours are often equal or differ by an amount.
fn numbers() -> impl Strategy<Value = u64> {
    prop_oneof![4 => 0..3_u64, 1 => Just(u64::MAX), 1 => any::<u64>()]
}

fn ids() -> impl Strategy<Value = u128> {
    (any::<u128>(), 0..128_u32).prop_map(|(bits, shift)| bits >> shift)
}

fn kinds() -> impl Strategy<Value = JournalKind> {
    prop::sample::select(vec![JournalKind::Transfer, JournalKind::Refund])
}

prop_compose! {
    fn transfers()(shard in 0..2_u16, index in numbers(), position: u16) -> TransferId {
        TransferId { shard, index, position }
    }
}

prop_compose! {
    fn postings()(
        own in transfers(), line in 0..4_u8, counter in ids(), amount in numbers(), at in numbers(), kind in kinds(),
        balance in prop_oneof![4 => -2..3_i128, 1 => any::<i128>()],
        reverses in prop::option::weighted(0.1, transfers()), part_of in prop::option::of(transfers()),
    ) -> Posting {
        let [account, counter] = [own.shard.into(), counter].map(AccountId::from_u128);
        let key = PostingKey { account, index: own.index, position: own.position, line };
        Posting { key, counter, amount, balance, at: Time(at), kind, reverses, part_of }
    }
}

prop_compose! {
    fn outcomes()(
        key in ids(), subject in 0..2_u128, tenant in 0..2_u32, fingerprint: u128, at in numbers(),
        posted in prop::option::weighted(0.8, (transfers(), numbers())),
    ) -> KeyedOutcome {
        let (key, tenant) = (Key::from_u128(key), TenantId(tenant));
        let outcome = posted.map(|(transfer, at)| Posted { transfer, at: Time(at) });
        let outcome = outcome.ok_or(Rejection::Insufficient { available: at, requested: 7 });
        let kept = KeptOutcome { fingerprint, outcome, at: Time(at) };
        (ScopedKey { key, subject, tenant, operation: Operation::Transfer }, kept)
    }
}

prop_compose! {
    fn arrivals()(
        transfer in transfers(), debit in ids(), credit in ids(), minor in 1..999_u64, kind in kinds(), at in numbers(),
    ) -> Arrival {
        let [debit, credit] = [debit, credit].map(AccountId::from_u128);
        (transfer, Incoming { debit, credit, amount: Amount::from_minor(minor).unwrap(), kind, at: Time(at) })
    }
}

prop_compose! {
    fn places()(index in numbers(), high in numbers(), low in numbers()) -> EventPlace {
        EventPlace { index, number: u32::try_from((high & 0xffff) << 16 | low & 0xffff).unwrap() }
    }
}

prop_compose! {
    /// Few accounts, so that the cache has hits and collisions, and balances that the amount predicts.
    fn sides()(
        id in prop_oneof![ids(), 0..3_u128], peer in prop::option::of(0..3_u16),
        tenant in prop_oneof![0..2_u32, any::<u32>()], balance in prop_oneof![4 => -2..3_i128, 1 => any::<i128>()],
    ) -> BookedSide {
        let system = peer.map(|it| AccountKind::DueTo(it).system_id(Currency::CNY, Slot::of(0)));
        BookedSide { account: system.unwrap_or(AccountId::from_u128(id)), tenant: TenantId(tenant), balance }
    }
}

prop_compose! {
    fn legs()(
        debit in sides(), credit in sides(), minor in prop_oneof![1..3_u64, Just(crate::AMOUNT_MAX)],
        code in prop::sample::select(vec!["CNY", "USD"]), other in prop::option::of(sides()),
        part_of in prop::option::of(transfers()), days in prop::option::of(1..60_000_u64),
    ) -> BookedLeg {
        let (amount, currency) = (Amount::from_minor(minor).unwrap(), Currency::from_code(code).unwrap());
        let (counterparty, value_date) = (other.map(|it| it.account), days.map(ValueDate::from_days));
        BookedLeg { debit, credit, amount, currency, counterparty, part_of, value_date }
    }
}

type OwnedChild = ((Parent, Sequence), Vec<u8>);

prop_compose! {
    fn blocks()(
        place in places(), at in numbers(),
        journals in vec((any::<u16>(), kinds(), prop::option::weighted(0.1, transfers()), vec(legs(), 0..3)), 0..20),
    ) -> OwnedChild {
        let mut bytes = Vec::new();
        codec::put_cold(&at, &mut bytes);
        journals.iter().for_each(|journal| codec::put_cold(journal, &mut bytes));
        ((Parent::JOURNAL, place.position(Time(0))), bytes)
    }
}

prop_compose! {
    fn children()(owner in 0..3_u128, place in places(), at in numbers(), value in vec(any::<u8>(), 0..18)) -> OwnedChild {
        ((Parent { family: Family(1), owner }, place.position(Time(at))), value)
    }
}

/// The records that were stored together. Also checks what a run says about itself.
fn unpacked(stored: Stored<'_>) -> Vec<ColdRecord> {
    let (first, last, records, packed, given) = match stored {
        Stored::Run { first, last, records, packed, keys } => {
            (first, last, records.into(), packed, keys)
        }
        Stored::Record { key, value } => {
            return vec![ColdRecord { key: key.to_vec(), value: value.to_vec() }];
        }
    };
    let read = |packed| {
        let mut found = Vec::new();
        let mut add = |key: &[u8], value: &[u8]| {
            found.push(ColdRecord { key: key.to_vec(), value: value.to_vec() });
        };
        unpack(first, packed, &mut add).map(|()| found)
    };
    let (found, mut keys) = (read(packed).unwrap(), Vec::new());
    assert_eq!((&*found[0].key, &*found.last().unwrap().key, found.len()), (first, last, records));
    filter_keys(first, packed, &mut |key, _| keys.push(key.to_vec())).unwrap();
    let items = if b"epx".contains(&first[0]) { 1 } else { records };
    assert!(found.iter().take(items).map(|it| &it.key).eq(&keys));
    assert!(given.chunks(first.len()).eq(&keys));
    let cut = read(packed.split_last().unwrap().1);
    assert!(cut.is_none_or(|cut| cut == found.split_last().unwrap().1), "a cut record was read");
    found
}

fn round_trip(mut all: Vec<impl Packed>) {
    all.sort_by_key(|it| it.name().key());
    let (mut found, mut expected) = (Vec::new(), vec![ColdRecord::default(); all.len()]);
    all.iter().zip(&mut expected).for_each(|(it, record)| it.write(record));
    let keep = |stored: Stored<'_>| {
        found.extend(unpacked(stored));
        Ok::<(), ()>(())
    };
    Packer::new(true, keep).pack(&all).unwrap();
    assert_eq!(found, expected);
    assert_repacked(&found);
}

fn assert_repacked(records: &[ColdRecord]) {
    let pairs = Vec::from_iter(records.iter().map(|it| (it.key.clone(), it.value.clone())));
    let mut found = Vec::new();
    let keep = |stored: Stored<'_>| {
        found.extend(unpacked(stored));
        Ok::<(), ()>(())
    };
    repack(&pairs, keep).unwrap();
    assert_eq!(found, records);
}

/// Returns how many were stored singly.
fn round_trip_children(mut all: Vec<OwnedChild>) -> usize {
    all.sort();
    let values: Vec<SmallBytes> = all.iter().map(|(_, value)| value.as_slice().into()).collect();
    let rows = all.iter().zip(&values).map(|(((parent, key), _), value)| (parent, key, value));
    let (mut found, mut singles) = (Vec::new(), 0_usize);
    let keep = |stored: Stored<'_>| {
        singles = singles.saturating_add(matches!(stored, Stored::Record { .. }).into());
        found.extend(unpacked(stored));
        Ok::<(), ()>(())
    };
    Packer::new(true, keep).pack_children(&rows.collect::<Vec<_>>()).unwrap();
    let record =
        |((parent, key), value)| ColdRecord { key: ColdName::Child(parent, key).key(), value };
    assert_eq!(found, Vec::from_iter(all.into_iter().map(record)));
    assert_repacked(&found);
    singles
}

#[test]
fn a_block_that_does_not_decode_is_stored_as_it_is() {
    assert_eq!(round_trip_children(vec![((Parent::JOURNAL, Sequence::MIN), vec![1, 2, 3])]), 1);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, ..ProptestConfig::default() })]

    #[test]
    fn runs_unpack_to_their_records(
        postings in vec(postings(), 0..300), outcomes in vec(outcomes(), 0..300), arrivals in vec(arrivals(), 0..300),
    ) {
        round_trip(postings.iter().map(|posting| posting.key).collect());
        round_trip(postings);
        round_trip(outcomes);
        round_trip(arrivals);
    }

    #[test]
    fn references_and_children_unpack_to_their_records(
        places in vec(places(), 0..300), children in vec(children(), 0..300), blocks in vec(blocks(), 0..40),
    ) {
        round_trip(places.into_iter().map(|place| EventKey { account: AccountId::from_u128(1), place }).collect());
        round_trip_children(children);
        prop_assert_eq!(round_trip_children(blocks), 0);
    }
}
