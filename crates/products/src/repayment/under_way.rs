//! The repayments of a card that its bank has not answered, and that its bill may therefore not show.

use ledger::{AccountId, AccountKind, Present};

use super::{BankCard, Body, Kind, State};

/// FNV's 128-bit prime. Every step of a repayment derives its group, so the hash is a cheap one.
const PRIME: u128 = (1 << 88) | 0x13b;

fn group_of(account: AccountId, token: &str) -> u128 {
    let mix = |hash: u128, byte: u8| (hash ^ u128::from(byte)).wrapping_mul(PRIME);
    token.bytes().fold(account.to_u128(), mix)
}

/// The [group](ledger::Links::group) of an order, while it is such a repayment.
pub(super) fn group(Body { terms, course, .. }: &Body) -> Option<u128> {
    let is_under_way = terms.kind == Kind::Repayment
        && matches!(course.as_ref()?.state(), State::Funding | State::UnderWay);
    terms.to.as_ref().filter(|_| is_under_way).map(|to| group_of(terms.account, &to.card))
}

pub(crate) fn is_under_way(account: AccountId, card: &BankCard, present: Present<'_>) -> bool {
    let orders = present.group(group_of(account, &card.card));
    orders.filter(|order| order.id.product() == Some(AccountKind::Repayment.into())).any(|order| {
        let terms = Body::of(order).terms;
        terms.account == account
            && terms.to.is_some_and(|to| to.bank == card.bank && to.card == card.card)
    })
}
