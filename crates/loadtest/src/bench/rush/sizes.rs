//! The histogram of share sizes, in tenths of the mean share.

use products::envelope::{SHARE_MAX, lucky_share};

use super::{EACH, Rush};
use crate::verify::RushRecord;

/// Buckets up to three times the mean share. The last one also counts all larger shares.
const SIZES: usize = 31;

/// The sizes of the shares that were paid out.
pub(in crate::bench) fn sizes(record: &RushRecord) -> Vec<u64> {
    let shares = record.envelopes.iter().flat_map(|envelope| &envelope.shares);
    counted(shares.map(|(_, amount)| *amount))
}

/// The histogram of the same number of shares, drawn locally by the same rule. It differs from the
/// actual one only by chance, unless the ledger's draws are biased.
pub(in crate::bench) fn sizes_expected(rush: Rush, record: &RushRecord) -> Vec<u64> {
    let envelopes = (0..).zip(&record.envelopes);
    counted(
        envelopes.flat_map(|(number, envelope)| drawn(rush, number).take(envelope.shares.len())),
    )
}

/// The shares of one envelope.
fn drawn(rush: Rush, envelope: u32) -> impl Iterator<Item = u64> {
    let mut left = rush.total(envelope);
    (1..=u64::from(rush.shares_of(envelope))).rev().map(move |shares| {
        let share = lucky_share(left, shares, SHARE_MAX, rand::random::<u64>());
        left = left.saturating_sub(share);
        share
    })
}

fn counted(shares: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut sizes = vec![0_u64; SIZES];
    for amount in shares {
        let tenths = usize::try_from(amount.saturating_mul(10) / EACH).unwrap_or(usize::MAX);
        if let Some(size) = sizes.get_mut(tenths.min(SIZES.saturating_sub(1))) {
            *size = size.saturating_add(1);
        }
    }
    sizes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verify::Envelope;

    #[test]
    fn as_many_shares_are_expected_as_were_paid_out() {
        let rush = Rush { shares: 10, claims: 1, views: 0, together: 1, festival: None };
        assert_eq!(drawn(rush, 0).sum::<u64>(), rush.total(0));
        let envelope = Envelope { remaining: 3_901, shares: vec![(1, 99), (2, 1_000), (3, 5_000)] };
        let record =
            RushRecord { envelopes: vec![envelope, Envelope::default()], balances: Vec::new() };
        let found = sizes(&record);
        assert_eq!((found[0], found[10], found[30]), (1, 1, 1));
        assert_eq!(sizes_expected(rush, &record).iter().sum::<u64>(), 3);
    }
}
