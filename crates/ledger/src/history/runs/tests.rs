use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::{
    AccountId, Amount, Incoming, JournalKind, KeptOutcome, Key, Operation, Posted, PostingKey,
    Rejection, ScopedKey, TenantId, Time, TransferId,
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

fn round_trip(mut all: Vec<impl Packed>) {
    all.sort_by_key(|it| it.name().key());
    let mut expected = all.iter().map(|it| {
        let mut record = ColdRecord::default();
        it.write(&mut record);
        record
    });
    let mut check = |stored: Stored<'_>| {
        let (first, last, records, packed) = match stored {
            Stored::Run { first, last, records, packed } => (first, last, records.into(), packed),
            Stored::Record(record) => {
                return expected.next().filter(|it| it == record).map(drop).ok_or(());
            }
        };
        let (mut found, mut keys) = (Vec::new(), Vec::new());
        unpack(first, packed, &mut |key, value| {
            found.push(ColdRecord { key: key.to_vec(), value: value.to_vec() });
        })
        .unwrap();
        assert_eq!(found, Vec::from_iter(expected.by_ref().take(records)));
        assert_eq!((&*found[0].key, &*found.last().unwrap().key), (first, last));
        filter_keys(first, packed, &mut |key, _| keys.push(key.to_vec())).unwrap();
        found.truncate(if first.starts_with(b"p") { 1 } else { records });
        assert!(found.iter().map(|it| &it.key).eq(&keys));
        assert_eq!(
            unpack(first, packed.split_last().unwrap().1, &mut |_, _| {}),
            None,
            "a run that was cut"
        );
        Ok(())
    };
    Packer::new(true, &mut check).pack(&all).unwrap();
    assert_eq!(expected.next(), None);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, ..ProptestConfig::default() })]

    #[test]
    fn runs_unpack_to_their_records(
        postings in vec(postings(), 0..300), outcomes in vec(outcomes(), 0..300), arrivals in vec(arrivals(), 0..300),
    ) {
        round_trip(postings);
        round_trip(outcomes);
        round_trip(arrivals);
    }
}
