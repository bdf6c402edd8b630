use ledger::TransferId;

use super::*;
use crate::bench::Rush;
use crate::verify::TransferNumber;

const ACCOUNTS: u32 = 10;

const RUSH: Rush = Rush { shares: 2, claims: 2, views: 0, together: 64, festival: None };

/// A claim's outcome: a share, a rejection because the envelope is empty, or unknown.
#[derive(Clone, Copy)]
enum Told {
    Got(u16),
    Late,
    Nothing,
}

/// Checks a run with one envelope. Account 0 sends it, and accounts 1 to 4 claim it in that order.
fn verdict(told: [Told; 4], shares: &[(u32, u64)], remaining: u64) -> Verdict {
    let intents = Intents { accounts: ACCOUNTS, rush: Some(RUSH), ..Intents::default() };
    // The requests in between claim other envelopes, and stay unknown.
    let last = RUSH.request(Claim { envelope: 0, receiver: 4 }, ACCOUNTS).unwrap();
    let claims = usize::try_from(last).unwrap().saturating_add(1);
    let transfer = TransferNumber::pack(TransferId { shard: 0, index: 1, position: 0 }).unwrap();
    let mut endings = vec![Ending::Unknown.to_u64(); claims];
    let mut amounts = vec![0; claims];
    for (receiver, told) in (1..).zip(told) {
        let n = RUSH.request(Claim { envelope: 0, receiver }, ACCOUNTS).unwrap();
        let n = usize::try_from(n).unwrap();
        endings[n] = match told {
            Told::Got(amount) => {
                amounts[n] = amount;
                Ending::Posted(transfer)
            }
            Told::Late => Ending::Rejected(0),
            Told::Nothing => Ending::Unknown,
        }
        .to_u64();
    }
    let kept = Kept::new(intents, endings);
    let mut balances = Shares::balances(vec![2_000; 10], 1);
    let mut checked = Shares::new(&kept, &amounts);
    checked.envelope(&Envelope { remaining, shares: shares.to_vec() }, &mut balances);
    for account in 0..ACCOUNTS {
        let balance = balances.expected(account).unwrap();
        balances.stands(account, i128::from(balance));
    }
    let mut verdict = Verdict::default();
    checked.report(&mut verdict);
    balances.report(&mut verdict);
    verdict.closed()
}

use Told::{Got, Late, Nothing};

#[test]
fn two_of_four_get_a_share() {
    let fine = verdict([Got(700), Late, Got(1_300), Late], &[(3, 1_300), (1, 700)], 0);
    assert!(fine.ok, "{:#?}", fine.lines());
    let unknown = verdict([Got(700), Nothing, Nothing, Nothing], &[(1, 700), (3, 1_300)], 0);
    assert!(unknown.ok, "an unknown claim may have a share: {:#?}", unknown.lines());
}

#[test]
fn each_lie_is_seen() {
    let lost = verdict([Got(700), Nothing, Nothing, Nothing], &[], 2_000);
    assert_eq!((lost.lost, lost.ok), (1, false), "{:#?}", lost.lines());
    let other = verdict([Got(700), Nothing, Nothing, Nothing], &[(1, 701)], 1_299);
    assert_eq!((other.wrong, other.lost), (1, 0), "{:#?}", other.lines());
    let twice = verdict([Got(700), Nothing, Nothing, Nothing], &[(1, 700), (1, 700)], 600);
    assert_eq!(twice.doubled, 1, "{:#?}", twice.lines());
    let refused = verdict([Late, Got(1_000), Got(999), Late], &[(1, 1), (2, 1_000), (3, 999)], 0);
    assert_eq!(refused.refused_applied, 1, "{:#?}", refused.lines());
    let too_early = verdict([Got(700), Late, Nothing, Nothing], &[(1, 700)], 1_300);
    assert_eq!(too_early.wrong, 1, "{:#?}", too_early.lines());
    let uninvited = verdict([Got(700), Nothing, Nothing, Nothing], &[(1, 700), (9, 1_300)], 0);
    assert_eq!(uninvited.unexplained, 1, "{:#?}", uninvited.lines());
    let short = verdict([Got(700), Nothing, Nothing, Nothing], &[(1, 700)], 1_200);
    assert!(short.broken_books > 0 && short.imbalance == 100, "{:#?}", short.lines());
}

#[test]
fn shares_beyond_their_bounds_are_seen_although_they_add_up() {
    let empty = verdict([Nothing; 4], &[(1, 0)], 2_000);
    assert_eq!(empty.broken_books, 1, "{:#?}", empty.lines());
    let too_many = verdict([Nothing; 4], &[(1, 1), (2, 1), (3, 1)], 1_997);
    assert_eq!(too_many.broken_books, 1, "{:#?}", too_many.lines());
}
