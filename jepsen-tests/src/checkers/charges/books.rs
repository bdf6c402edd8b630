//! Checks the charges' lines in the final statements.

use std::collections::{BTreeMap, BTreeSet};

use super::{Kind, Story, Verdict};
use crate::history::{ChargeSeen, ChargeStage, History, LARGE_MERCHANT, LineKind, Product};

/// Every payer must have each payment and each refund once, and every merchant the net amount of
/// its charges.
pub(super) fn check(history: &History, stories: &BTreeMap<&str, Story<'_>>, verdict: &mut Verdict) {
    let customers = history.customers();
    let mut earned: BTreeMap<&str, (i64, i64)> = BTreeMap::new();
    let mut due: BTreeMap<(&str, i64), i64> = BTreeMap::new();
    let mut count = |payer, amount, by: i64| {
        let due = due.entry((payer, amount)).or_default();
        *due = due.saturating_add(by);
    };
    for story in stories.values() {
        let Some((merchant, _)) = story.made else { continue };
        let (least, most) = earned.entry(merchant).or_default();
        let (left, added) = left_to_merchant(story);
        (*least, *most) =
            (least.saturating_add(left).saturating_sub(added), most.saturating_add(left));
        for pay in story.done(Kind::Pay) {
            count(pay.payer, pay.amount.saturating_neg(), 1);
            for refund in story.done(Kind::Refund) {
                count(pay.payer, refund.amount, 1);
            }
        }
        story.done(Kind::Share).for_each(|share| count(share.payer, share.amount, 1));
        for back in story.done(Kind::ReturnShare) {
            count(back.payer, back.amount.saturating_neg(), 1);
        }
        // A late payment from another shard was debited and returned. So was an attempt to return
        // more than the share.
        for (pay, _) in story.refused.iter().filter(|(_, code)| *code == "returned") {
            count(pay.payer, pay.amount.saturating_neg(), 1);
            count(pay.payer, pay.amount, 1);
        }
    }
    for (account, lines) in history.last_statements() {
        if customers.get(account) != Some(&Product::Charge) {
            continue;
        }
        let orders = lines.iter().filter(|line| line.kind == LineKind::Order);
        let names: BTreeSet<&str> = orders.map(|line| line.transfer.as_str()).collect();
        let of_charges = lines.iter().filter(|line| {
            let is_back = line.kind == LineKind::Return && names.contains(line.transfer.as_str());
            line.kind == LineKind::Order || is_back
        });
        if let Some((least, most)) = earned.get(account) {
            let has = of_charges.map(|line| line.amount).fold(0, i64::saturating_add);
            verdict.expect((*least..=*most).contains(&has), || {
                format!("{account}: its charges paid {has}, expected {least} to {most}")
            });
        } else {
            of_charges.for_each(|line| count(account, line.amount, -1));
        }
    }
    for ((payer, amount), missing) in due {
        verdict.expect(missing == 0, || {
            format!("{payer}: {missing} lines of {amount} missing for payments and refunds")
        });
    }
}

/// The merchant's net amount by the last read, and the most that it may have contributed to
/// refunds. After the settlement, the net amount is the payment less the fee, refunds and shares.
/// Before, it is zero, and the merchant may have covered the shared part of refunds.
fn left_to_merchant(story: &Story<'_>) -> (i64, i64) {
    let last = story.seen.iter().max_by_key(|(op, _)| op.ended);
    let Some((_, ChargeSeen { stage, amount, refunded, shared, fee, .. })) = last else {
        return (0, 0);
    };
    if *stage == ChargeStage::Settled {
        let gone = refunded.saturating_add(*shared).saturating_add(*fee);
        return (amount.saturating_sub(gone), 0);
    }
    let ever = story.possible(Kind::Share, u64::MAX).map(|share| share.amount);
    let ever = ever.fold(0, i64::saturating_add);
    // If a charge in a bucket cannot cover a refund, the merchant deposits the whole refund.
    let is_large = story.made.is_some_and(|(merchant, _)| merchant == LARGE_MERCHANT);
    (0, if is_large && ever > 0 { *refunded } else { ever.min(*refunded) })
}
