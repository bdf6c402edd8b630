use ledger::Slot;
use proptest::prelude::*;

use super::*;

const NOW: Time = Time(1_771_000_000_000);

fn receiver(number: u128) -> AccountId {
    AccountId::in_slot(number << 16, Slot::new(1).unwrap())
}

fn amount(minor: u64) -> Amount {
    Amount::from_minor(minor).unwrap()
}

fn lucky(total: u64, shares: usize) -> Result<Envelope, Rejection> {
    Envelope::new(amount(total), shares, Division::Lucky(Secret::new([7; 16])), NOW)
}

fn open(envelope: &mut Envelope, who: u128, at: Time) -> Result<u64, Rejection> {
    envelope.open(receiver(who), at).map(|opening| match opening {
        Opening::New(share) => {
            envelope.keep(share);
            share.amount.minor()
        }
        Opening::Again(share) => share.amount.minor(),
    })
}

#[test]
fn equal_shares_have_the_rest_in_the_last() {
    let mut envelope = Envelope::new(amount(1_000), 3, Division::Even, NOW).unwrap();
    let shares = [1, 2, 3].map(|who| open(&mut envelope, who, NOW).unwrap());
    assert_eq!(shares, [333, 333, 334]);
    assert_eq!(envelope.luckiest().unwrap().receiver, receiver(3));
    assert_eq!(open(&mut envelope, 4, NOW), Err(Rejection::EnvelopeEmpty));
    // A repeated claim gets no second share, and `EnvelopeEmpty` takes precedence over expiry.
    let late = NOW.plus_ms(OPEN_MS);
    assert_eq!(open(&mut envelope, 2, late), Ok(333));
    assert_eq!(open(&mut envelope, 4, late), Err(Rejection::EnvelopeEmpty));
    assert_eq!(envelope.refund(late), None);
}

#[test]
fn an_envelope_is_expired_at_its_deadline() {
    let mut envelope = lucky(10_000, 10).unwrap();
    let last = NOW.plus_ms(OPEN_MS - 1);
    let opened: u64 = (0..7).map(|who| open(&mut envelope, who, last).unwrap()).sum();
    assert_eq!(envelope.refund(last), None);
    let late = NOW.plus_ms(OPEN_MS);
    assert_eq!(open(&mut envelope, 7, late), Err(Rejection::EnvelopeExpired));
    assert_eq!(envelope.refund(late), Some(amount(10_000 - opened)));
}

#[test]
fn only_named_receivers_can_claim_a_directed_envelope() {
    let named = |shares: &[(u128, u64)]| {
        let share =
            |(who, minor): &(u128, u64)| Share { receiver: receiver(*who), amount: amount(*minor) };
        Division::Directed(shares.iter().map(share).collect())
    };
    let make = |total, shares: &[(u128, u64)]| {
        Envelope::new(amount(total), shares.len(), named(shares), NOW)
    };
    let mut envelope = make(900, &[(1, 500), (2, 400)]).unwrap();
    assert_eq!(open(&mut envelope, 3, NOW), Err(Rejection::EnvelopeForOthers));
    assert_eq!(open(&mut envelope, 2, NOW), Ok(400));
    assert_eq!(open(&mut envelope, 1, NOW), Ok(500));
    for (total, shares) in
        [(901, &[(1, 500), (2, 400)][..]), (900, &[(1, 500), (1, 400)]), (20_001, &[(1, 20_001)])]
    {
        assert_eq!(make(total, shares), Err(Rejection::EnvelopeIndivisible), "{shares:?}");
    }
}

#[test]
fn what_cannot_be_divided_is_refused() {
    let even = |total, shares| Envelope::new(amount(total), shares, Division::Even, NOW);
    for refused in [lucky(40_001, 2), lucky(99, 100), lucky(1, 0), lucky(200, 101)] {
        assert_eq!(refused, Err(Rejection::EnvelopeIndivisible));
    }
    // 20,000 each, and 20,001 in the last.
    assert_eq!(even(40_001, 2), Err(Rejection::EnvelopeIndivisible));
    assert!(even(40_000, 2).is_ok());
}

proptest! {
    /// I5 holds for any receivers, repeats and order of claims.
    #[test]
    fn nothing_is_lost_or_doubled(
        (shares, total) in (1..=SHARES_MAX).prop_flat_map(|shares| {
            let count = u64::try_from(shares).unwrap();
            (Just(shares), count..=count * SHARE_MAX)
        }),
        comers in proptest::collection::vec(0..150_u128, 0..300),
    ) {
        let mut envelope = lucky(total, shares).unwrap();
        let mut got = std::collections::BTreeMap::new();
        for who in comers {
            match open(&mut envelope, who, NOW) {
                Ok(minor) => prop_assert_eq!(*got.entry(who).or_insert(minor), minor),
                Err(refused) => {
                    prop_assert_eq!(refused, Rejection::EnvelopeEmpty);
                    prop_assert!(!got.contains_key(&who) && got.len() == shares);
                }
            }
        }
        prop_assert!(got.values().all(|minor| (1..=SHARE_MAX).contains(minor)));
        let refund = envelope.refund(NOW.plus_ms(OPEN_MS)).map_or(0, Amount::minor);
        prop_assert_eq!(got.values().sum::<u64>() + refund, total);
        prop_assert_eq!(envelope.opened().count(), got.len());
    }
}
