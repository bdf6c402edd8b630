//! 2,000 receivers race for 1,000 shares, each claiming twice, while a leader dies. No receiver
//! gets two shares, both claims get the same answer, and the shares add up to the envelopes'
//! totals.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeMap;

use client::{
    AccountId, Amount, Currency, EnvelopeId, EnvelopeState, Error, Freshness, Money, NewEnvelope,
    Request, Split,
};
use ledger::Shards;

use crate::support::bank::{Answer, Bank};
use crate::support::{Cluster, until};

const SHARDS: u16 = 3;

/// The share count of each envelope, 1,000 in total.
const SHARES: [u32; 18] =
    [100, 1, 100, 2, 100, 3, 100, 5, 100, 8, 100, 13, 100, 21, 100, 34, 55, 58];

/// Receivers per share.
const RIVALS: u32 = 2;

/// The average share, in minor units.
const EACH: u64 = 1_000;

#[test]
fn two_thousand_people_share_a_thousand_shares() {
    let mut cluster = Cluster::builder().nodes(3).shards(SHARDS).start();
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let race = Race::prepare(&bank);
    assert_eq!(race.claims.len(), 2_000);

    // Send every claim, and then every claim again under a new key.
    let requests: Vec<Request> = (race.claims.iter().chain(&race.claims))
        .map(|(envelope, receiver)| Request::claim_envelope(*envelope, *receiver))
        .collect();
    let answers = std::thread::scope(|scope| {
        let asked = scope.spawn(|| bank.answers(&requests.iter().collect::<Vec<_>>()));
        cluster.kill_node(cluster.leader_of(0));
        asked.join().unwrap()
    });
    let (first, second) = answers.split_at(race.claims.len());
    race.judge(&bank, first, second);
}

/// The envelopes, and the receivers that claim each.
struct Race {
    envelopes: Vec<(EnvelopeId, u32)>,
    claims: Vec<(EnvelopeId, AccountId)>,
}

impl Race {
    /// Opens all accounts, and pays each envelope from its own sender.
    fn prepare(bank: &Bank) -> Self {
        let shards = Shards::new(SHARDS).unwrap();
        let mut number = 0_u16;
        let mut somebody = || {
            number += 1;
            AccountId::in_slot(u128::from(number) << 64, shards.first_slot(number % SHARDS))
        };
        let mut opens = Vec::new();
        let mut envelopes = Vec::new();
        let mut rivals = Vec::new();
        for shares in SHARES {
            let sender = somebody();
            let opening = Amount::from_minor(EACH * u64::from(shares)).unwrap();
            let open = Request::open_account(Currency::CNY).with_account(sender);
            opens.push(open.with_opening(opening));
            envelopes.push((sender, Money { amount: opening, currency: Currency::CNY }, shares));
            rivals.push((0..RIVALS * shares).map(|_| somebody()).collect::<Vec<_>>());
        }
        let receivers = rivals.iter().flatten();
        opens.extend(receivers.map(|id| Request::open_account(Currency::CNY).with_account(*id)));
        for opened in bank.answers(&opens.iter().collect::<Vec<_>>()) {
            opened.unwrap();
        }

        let paid = |(sender, amount, shares)| {
            let new = NewEnvelope::new(sender, amount, Split::Lucky(shares));
            let sent = bank.runtime.block_on(bank.client.send_envelope(&new)).unwrap();
            (sent.envelope.unwrap(), shares)
        };
        let envelopes: Vec<(EnvelopeId, u32)> = envelopes.into_iter().map(paid).collect();
        // Interleave the claims, so that all envelopes are contended at once.
        let most = rivals.iter().map(Vec::len).max().unwrap();
        let nth = |place| {
            let of = envelopes.iter().zip(&rivals);
            of.filter_map(move |((id, _), rivals)| Some((*id, *rivals.get(place)?)))
        };
        let claims = (0..most).flat_map(nth).collect();
        Self { envelopes, claims }
    }

    /// Checks that the replies, the envelopes and the balances all agree.
    fn judge(&self, bank: &Bank, first: &[Answer], second: &[Answer]) {
        let mut told: BTreeMap<EnvelopeId, BTreeMap<AccountId, i64>> = BTreeMap::new();
        let mut late = 0;
        for (((envelope, receiver), one), two) in self.claims.iter().zip(first).zip(second) {
            match (one, two) {
                (Ok(one), Ok(two)) => {
                    assert_eq!(one.share, two.share, "{receiver:?} got two different shares");
                    let share = i64::try_from(one.share.unwrap().minor()).unwrap();
                    told.entry(*envelope).or_default().insert(*receiver, share);
                }
                (Err(one), Err(two)) => {
                    let codes = [one, two].map(Error::code);
                    assert_eq!(codes, [Some("ENVELOPE_EMPTY"); 2], "{receiver:?}");
                    late += 1;
                }
                _ => panic!("{receiver:?} got {one:?}, and {two:?}"),
            }
        }
        eprintln!("{late} came too late");
        assert_eq!(late, self.claims.len() / 2);

        for (id, shares) in &self.envelopes {
            let read = || bank.runtime.block_on(bank.client.envelope(*id, Freshness::Linearizable));
            let found = until("the envelope can be read", || read().ok());
            assert_eq!((found.state, found.remaining), (EnvelopeState::Empty, 0));
            assert_eq!(found.shares.len(), usize::try_from(*shares).unwrap());
            let given = found.shares.iter().map(|share| (share.receiver, share.amount));
            assert_eq!(
                &given.collect::<BTreeMap<_, _>>(),
                &told[id],
                "the envelope's shares match the replies"
            );
            assert!(told[id].values().all(|share| *share > 0), "{found:?}");
            assert_eq!(told[id].values().sum::<i64>(), found.amount);
        }

        for (receiver, share) in told.values().flatten() {
            until("the share arrives", || {
                let read = bank.client.account(*receiver, Freshness::Linearizable);
                let account = bank.runtime.block_on(read).ok()?;
                assert!(account.posted <= *share, "{receiver:?} got more than one share");
                (account.posted == *share).then_some(())
            });
        }
        let audit = until("the audit answers", || bank.runtime.block_on(bank.client.audit()).ok());
        assert_eq!(audit.discrepancies, [""; 0]);
        assert_eq!(audit.sums.iter().map(|sum| sum.orders).sum::<i64>(), 0, "nothing is left over");
    }
}
