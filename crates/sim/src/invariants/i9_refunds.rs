//! I9: a charge's refunds never exceed its payment. The merchant covers refunds of money that was
//! already shared. The operator keeps the part of the fee that was not refunded.

use ledger::AccountKind;
use products::merchant::Body;

use super::View;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let charges = view.effects.iter().flat_map(|effects| &effects.charges);
    let exceeded = charges.filter(|(_, (paid, refunded))| refunded > paid);
    let broken =
        exceeded.map(|(charge, (paid, refunded))| format!("I9: {refunded} of {paid} of {charge}"));
    broken.chain(to_cards(view)).chain(fees(view)).collect()
}

/// Each settled charge records the fee that is still refundable.
fn fees(view: &View<'_>) -> Vec<String> {
    let fees = view.effects.iter().flat_map(|effects| &effects.fees);
    let mut broken = Vec::new();
    for (charge, fee) in fees.filter(|(order, _)| order.kind() == Some(AccountKind::Charge)) {
        let shard = view.cluster.plan.shards.shard(charge.slot());
        for (node, _) in view.cluster.replicas(shard) {
            let body = view.charged.get(&(*charge, node)).map(Body::of);
            let kept = body.map(|body| body.fee_taken);
            if kept != Some(*fee) {
                broken
                    .push(format!("I9: {charge} on node {node} has a fee of {kept:?}, not {fee}"));
            }
        }
    }
    broken
}

/// No card receives more than merchants refunded or refused of its payments.
fn to_cards(view: &View<'_>) -> Vec<String> {
    let Some(effects) = view.effects else { return Vec::new() };
    let back = view.cluster.plan.outside.bank.refunded();
    let exceeded = view.accounts.iter().filter_map(|account| {
        let paid = effects.by_card.iter().filter(|(_, payer)| *payer == account);
        let refunded = paid.filter_map(|(charge, _)| Some(effects.charges.get(charge)?.1));
        let refused = effects.refused_by_card.iter().filter(|(payer, _)| payer == account);
        let refunded: u64 = refunded.chain(refused.map(|(_, minor)| *minor)).sum();
        let back: u64 = back.iter().filter(|(to, _)| to == account).map(|(_, minor)| minor).sum();
        (back > refunded).then(|| format!("I9: the card of {account:?} has {back} of {refunded}"))
    });
    exceeded.collect()
}
