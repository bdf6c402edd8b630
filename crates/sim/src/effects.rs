//! A naive model of the ledger, built only from the outcomes that clients received and from the
//! bank's records.

mod cards;
mod envelopes;
mod fees;
mod files;
pub(crate) mod service_orders;
mod transactions;
mod wallets;

use std::collections::BTreeMap;

use ledger::{
    AccountId, AccountKind, Command, HoldId, Leg, Limit, OrderId, Posted, Rejection, Shards,
    TenantId, Time, TransferId, codec,
};
use products::customer::Count;
use products::{customer, envelope, merchant, offer};
use wire::convert::customer_of;

use crate::accounts::OPENING;
use crate::bank::{Bank, Flow, Surprise};
use crate::oracle::{self, Promise};
use crate::work::Work;

/// A placeholder account for money that enters or leaves the modelled accounts.
pub(crate) const NOWHERE: AccountId = AccountId::from_u128(0);

/// The expected state of a hold.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HoldEffect {
    pub(crate) debit: AccountId,
    credit: AccountId,
    pub(crate) amount: u64,
    /// The hold is expired from this time on.
    pub(crate) expires_at: Time,
    /// The sum of the posts that gave an amount.
    posted: u64,
    /// A post took the whole remainder.
    is_posted_whole: bool,
    /// How many requests ended the hold. More than one is a violation.
    pub(crate) ends: u64,
    /// The latest log time of a void, or of a post to an account on the same shard.
    pub(crate) touched_at: Time,
}

impl HoldEffect {
    /// The amount still held, if the hold is active. `None` if more was posted than held.
    pub(crate) fn remaining(&self) -> Option<u64> {
        self.amount.checked_sub(self.posted)
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.ends > 0 || self.remaining() == Some(0)
    }

    /// The total amount posted.
    pub(crate) fn moved(&self) -> u64 {
        if self.is_posted_whole { self.amount } else { self.posted }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Effects {
    /// The expected balance of each account and order. Orders are keyed by their payee id.
    pub(crate) balances: BTreeMap<AccountId, i128>,
    pub(crate) holds: BTreeMap<HoldId, HoldEffect>,
    /// The amounts that count towards customers' limits, in minor units.
    counted: Vec<(AccountId, Count, u64)>,
    /// The amount that the bank may move for each card order, in minor units. `None` means that it
    /// must move nothing.
    pub(crate) ordered: BTreeMap<(OrderId, Flow), Option<u64>>,
    /// Each customer's total of requested card repayments, successful or not, in minor units.
    asked_by_card: BTreeMap<AccountId, u64>,
    /// The fee earned on each order, in minor units.
    pub(crate) fees: BTreeMap<OrderId, u64>,
    /// The count of each ending of the later workloads.
    pub(crate) ends: BTreeMap<String, u64>,
    /// How often each transfer was reversed.
    pub(crate) undone: BTreeMap<TransferId, u64>,
    /// Each charge's paid and refunded amounts, in minor units.
    pub(crate) charges: BTreeMap<OrderId, (u64, u64)>,
    /// The charges that were paid by card, with the cardholder's account.
    pub(crate) by_card: BTreeMap<OrderId, AccountId>,
    /// The card debits that a closed charge refused: the cardholder's account, and the amount in minor units.
    pub(crate) refused_by_card: Vec<(AccountId, u64)>,
    pub(crate) envelopes: BTreeMap<OrderId, envelope::Terms>,
    /// The expiry of each paid short-lived envelope, in the log time of the sender's shard.
    pub(crate) brief: BTreeMap<OrderId, Time>,
    /// The refund of each expired envelope, in minor units.
    pub(crate) expired: BTreeMap<OrderId, u64>,
    /// The unclaimed funds that were not released, in minor units.
    pub(crate) unclaimed: i128,
    /// For each offer: whether an accept succeeded, and whether a return did.
    pub(crate) offers: BTreeMap<OrderId, (bool, bool)>,
    /// The number of autopays per account.
    pub(crate) by_itself: BTreeMap<AccountId, u64>,
    /// For each autopay by bill: the requested amount and the amount that the bank paid, in minor
    /// units.
    pub(crate) by_bill: BTreeMap<AccountId, (u64, u64)>,
    /// The payments from the bank's files that are still in suspense.
    pub(crate) in_suspense: Vec<Surprise>,
    /// The number of successful clearings, by clearing order.
    pub(crate) cleared: BTreeMap<OrderId, u64>,
    /// The number of payments per payment code, keyed by its payer and its expiry.
    pub(crate) codes: BTreeMap<(AccountId, Option<Time>), u64>,
    pub(crate) transactions: BTreeMap<TransferId, transactions::TransactionEffect>,
    /// The posted legs of each transfer, by id.
    transfers: BTreeMap<TransferId, Vec<Leg>>,
}

impl Effects {
    /// Builds the model from all outcomes. `None` if a request still has no outcome.
    pub(crate) fn of(
        promises: &[Vec<Promise>],
        (given, bank): (&oracle::Shares, &Bank),
        accounts: &[AccountId],
        shards: Shards,
    ) -> Option<Self> {
        if promises.iter().flatten().any(Promise::is_open) {
            return None;
        }
        let opening = |account: &AccountId| (*account, i128::from(OPENING));
        let balances = accounts.iter().map(opening).collect();
        let mut effects = Self { balances, ..Self::default() };
        // Promises are ordered by key, so handle holds and transfers first, and then the requests
        // that refer to them.
        for promise in promises.iter().flatten() {
            effects.begin(promise);
            if let Some(Err(Rejection::LimitExceeded { limit: Limit::StaticQr, .. })) =
                promise.outcome
            {
                effects.ended(Work::StaticCode, "over-limit");
            } else if promise.outcome == Some(Err(Rejection::AccountFrozen)) {
                effects.ended(Work::Freeze, "frozen");
            } else if promise.outcome == Some(Err(Rejection::AccountClosed)) {
                effects.ended(Work::Freeze, "closed");
            }
        }
        for promise in promises.iter().flatten() {
            effects.go_on(promise, shards);
        }
        let holds: Vec<HoldEffect> = effects.holds.values().copied().collect();
        for hold in holds {
            effects.moves(hold.debit, hold.credit, hold.moved());
        }
        effects.post_transactions(promises);
        effects.open_envelopes(promises, given);
        effects.settle_orders(promises, bank);
        effects.expire_envelopes();
        Some(effects)
    }

    /// The usage of one of a customer's limits, in minor units.
    pub(crate) fn used(&self, account: AccountId, count: Count) -> u64 {
        let its =
            self.counted.iter().filter(|(whose, what, _)| (*whose, *what) == (account, count));
        its.map(|(_, _, minor)| *minor).sum()
    }

    fn begin(&mut self, promise: &Promise) {
        let legs = match promise.request.command.bare() {
            Command::Transfer { debit, credit, amount, .. } => {
                vec![Leg { debit: *debit, credit: *credit, amount: *amount }]
            }
            Command::MultiTransfer { legs, .. } => legs.clone(),
            Command::Hold { debit, hold, credit, amount, timeout_ms, .. } => {
                if let Some(Ok(placed)) = promise.outcome {
                    let effect = HoldEffect {
                        debit: *debit,
                        credit: *credit,
                        amount: amount.minor(),
                        expires_at: placed.at.plus_ms(*timeout_ms),
                        posted: 0,
                        is_posted_whole: false,
                        ends: 0,
                        touched_at: Time(0),
                    };
                    self.holds.insert(*hold, effect);
                }
                return;
            }
            Command::Open { .. }
            | Command::Freeze { .. }
            | Command::Unfreeze { .. }
            | Command::Close { .. }
            | Command::Post { .. }
            | Command::Void { .. }
            | Command::Reverse { .. }
            | Command::ForgetKeys { .. }
            | Command::Deliver { .. }
            | Command::Cut { .. }
            | Command::Audit { .. }
            | Command::Direct { .. }
            | Command::Backfill { .. }
            | Command::Report { .. }
            | Command::WholeCut { .. }
            | Command::StateCut { .. }
            | Command::Make { .. }
            | Command::Act { .. }
            | Command::Deny { .. }
            | Command::Remember { .. }
            | Command::Allow(_)
            | Command::Attached(_)
            | Command::SetMetadata { .. }
            | Command::SetLimit { .. }
            | Command::PayIncome { .. }
            | Command::OperatorFreeze { .. }
            | Command::Transaction { .. }
            | Command::Defer(_) => return,
        };
        let came_back = match promise.outcome {
            Some(Ok(_)) => 0,
            // Only the legs in this bit set were returned.
            Some(Err(Rejection::Returned { legs, .. })) => legs,
            Some(Err(_)) | None => return,
        };
        for (place, leg) in (0_u32..).zip(&legs) {
            if came_back.checked_shr(place).unwrap_or(0) & 1 == 0 {
                self.moves(leg.debit, leg.credit, leg.amount.minor());
            }
        }
        if let Some(Ok(posted)) = promise.outcome {
            self.transfers.insert(posted.transfer, legs);
        }
    }

    fn go_on(&mut self, promise: &Promise, shards: Shards) {
        let Some(Ok(done)) = promise.outcome else { return };
        match &promise.request.command {
            Command::Post { hold, amount, release_rest } => {
                let Some(hold) = self.holds.get_mut(hold) else { return };
                match amount {
                    Some(part) => hold.posted = hold.posted.saturating_add(part.minor()),
                    None => hold.is_posted_whole = true,
                }
                let ends = *release_rest || amount.is_none();
                hold.ends = hold.ends.saturating_add(u64::from(ends));
                // A cross-shard post has its outcome later than its effect.
                if shards.shard(hold.debit.slot()) == shards.shard(hold.credit.slot()) {
                    hold.touched_at = hold.touched_at.max(done.at);
                }
            }
            Command::Void { hold } => {
                let Some(hold) = self.holds.get_mut(hold) else { return };
                hold.ends = hold.ends.saturating_add(1);
                hold.touched_at = hold.touched_at.max(done.at);
            }
            Command::Reverse { transfer, .. } => {
                let count = self.undone.entry(*transfer).or_default();
                *count = count.saturating_add(1);
                for leg in self.transfers.get(transfer).cloned().unwrap_or_default() {
                    self.moves(leg.credit, leg.debit, leg.amount.minor());
                }
            }
            Command::Open { .. }
            | Command::Freeze { .. }
            | Command::Unfreeze { .. }
            | Command::Close { .. }
            | Command::Transfer { .. }
            | Command::MultiTransfer { .. }
            | Command::Hold { .. }
            | Command::ForgetKeys { .. }
            | Command::Deliver { .. }
            | Command::Cut { .. }
            | Command::Audit { .. }
            | Command::Direct { .. }
            | Command::Backfill { .. }
            | Command::Report { .. }
            | Command::WholeCut { .. }
            | Command::StateCut { .. }
            | Command::Make { .. }
            | Command::Act { .. }
            | Command::Deny { .. }
            | Command::Remember { .. }
            | Command::Allow(_)
            | Command::Attached(_)
            | Command::SetMetadata { .. }
            | Command::SetLimit { .. }
            | Command::PayIncome { .. }
            | Command::OperatorFreeze { .. }
            | Command::Transaction { .. }
            | Command::Defer(_) => {}
        }
    }

    /// Applies the actions on paid charges and repayments.
    fn settle_orders(&mut self, promises: &[Vec<Promise>], bank: &Bank) {
        let done = promises.iter().flatten().filter_map(|promise| {
            let posted = promise.outcome?.ok()?;
            Some((posted, &promise.request.command))
        });
        let mut done: Vec<_> = done.collect();
        // All actions on an order run on its shard, so log order is their true order.
        done.sort_by_key(|(posted, _)| posted.transfer);
        self.count_protected(&done);
        let charges = charges_made(&done);
        let mut payers = self.pay_by_cards(promises, bank);
        for (posted, command) in &done {
            if let Command::Transfer { debit, credit, amount, .. } = command
                && let Some(order) = OrderId::of_payee(*credit)
                && *credit != order.refund_payee()
            {
                match charges.get(&order).filter(|terms| terms.amount != *amount) {
                    // A returned profit share. It goes to the merchant, because the charge was
                    // already settled.
                    Some(terms) => self.moves(*credit, terms.merchant, amount.minor()),
                    // A deposit pays the merchant's part of a refund, or is returned.
                    None if *credit == order.deposit_payee() => {
                        self.moves(*credit, *debit, amount.minor());
                    }
                    None => drop(payers.insert(order, (*debit, amount.minor()))),
                }
            }
            if let Command::Act { order: customer, action } = command
                && customer.kind() == Some(AccountKind::Customer)
                && let Some(payer) = self.account_of(*customer)
            {
                let action = codec::get_hot(action).expect("a client encoded it");
                if let customer::Action::Move(wanted) | customer::Action::Repay(wanted, _) = &action
                {
                    self.move_with_card(payer, *posted, wanted, bank);
                }
                if let customer::Action::Pay(payment) = &action
                    && payment.from.is_none()
                {
                    self.pay_from_account(payer, payment);
                }
            }
        }
        for (_, command) in &done {
            if let Command::Act { order, action } = command
                && let Some((terms, (payer, _))) = charges.get(order).zip(payers.get(order))
            {
                self.change_charge(*order, action, terms, *payer);
            }
        }
        self.pay_funded_refunds(&done, &payers, &charges);
        self.end_offers(&done, &payers);
        self.book_files(&done, bank);
        self.collect_service_orders(&done, bank);
        self.repay_by_themselves(&done, bank);
        for (order, (payer, amount)) in payers {
            if let Some((paid, _)) = self.charges.get_mut(&order) {
                *paid = amount;
            }
            if order.kind() == Some(AccountKind::Repayment) && !self.cleared.contains_key(&order) {
                let to = if bank.made(order, Flow::ToCard).is_some() { NOWHERE } else { payer };
                self.moves(order.payee(), to, amount);
            }
        }
        self.balances.remove(&NOWHERE);
    }

    fn pay_from_account(&mut self, payer: AccountId, payment: &customer::Payment) {
        let minor = payment.amount.minor();
        self.moves(payer, payment.payee, minor);
        self.count(payer, &[Count::Out, Count::Ever], minor);
        if payment.way == customer::Way::StaticCode {
            self.count(payer, &[Count::StaticCodes], minor);
            self.ended(Work::StaticCode, "done");
        } else if payment.way == customer::Way::PaymentCode {
            self.count(payer, &[Count::Codes], minor);
            let uses = self.codes.entry((payer, payment.until)).or_default();
            *uses = uses.saturating_add(1);
        }
    }

    /// Passes the bank's card debits and refunds through the cardholders' accounts. Returns the
    /// charges paid by card, with payer and amount.
    fn pay_by_cards(
        &mut self,
        promises: &[Vec<Promise>],
        bank: &Bank,
    ) -> BTreeMap<OrderId, (AccountId, u64)> {
        let not_closed = promises
            .iter()
            .flatten()
            .filter(|promise| promise.outcome == Some(Err(Rejection::ChargePaid)));
        let paid: Vec<u128> = not_closed.map(|promise| promise.request.command.subject()).collect();
        let mut payers = BTreeMap::new();
        for Promise { request, outcome, .. } in promises.iter().flatten() {
            if let (Command::Act { order, action }, Some(Ok(posted))) = (&request.command, outcome)
                && order.kind() == Some(AccountKind::Customer)
                && let Ok(customer::Action::Pay(payment)) = codec::get_hot(action)
                && bank
                    .made(posted.made(AccountKind::Repayment, order.slot()), Flow::FromCard)
                    .is_some()
                && let Some((payer, charge)) =
                    self.account_of(*order).zip(OrderId::of_payee(payment.payee))
            {
                let minor = payment.amount.minor();
                self.moves(NOWHERE, payer, minor);
                if charge.kind() == Some(AccountKind::Envelope) {
                    self.moves(payer, payment.payee, minor);
                    self.count(payer, &[Count::Out], minor);
                    self.ended(Work::CardEnvelope, "paid");
                } else if paid.contains(&charge.to_u128()) {
                    self.moves(payer, payment.payee, minor);
                    self.count(payer, &[Count::Out], minor);
                    self.by_card.insert(charge, payer);
                    payers.insert(charge, (payer, minor));
                } else {
                    self.refused_by_card.push((payer, minor));
                }
            }
        }
        for (payer, minor) in bank.refunded() {
            self.moves(payer, NOWHERE, minor);
        }
        payers
    }

    /// Forwards the money with which a merchant funded a refund to the charge's payer.
    fn pay_funded_refunds(
        &mut self,
        done: &[(Posted, &Command)],
        payers: &BTreeMap<OrderId, (AccountId, u64)>,
        charges: &BTreeMap<OrderId, merchant::Terms>,
    ) {
        for (_, command) in done {
            if let Command::Transfer { credit, amount, .. } = command
                && let Some(order) = OrderId::of_payee(*credit)
                && *credit == order.refund_payee()
                && let Some((terms, (payer, _))) = charges.get(&order).zip(payers.get(&order))
            {
                self.moves(*credit, *payer, amount.minor());
                self.count_refund(order, terms, amount.minor());
            }
        }
    }

    /// Pays each ended offer to its receiver or back to its sender. A repeated accept or return
    /// also succeeds, but moves no money.
    fn end_offers(
        &mut self,
        done: &[(Posted, &Command)],
        payers: &BTreeMap<OrderId, (AccountId, u64)>,
    ) {
        for (_, command) in done {
            let Command::Act { order, action } = command else { continue };
            let paid = payers.get(order).filter(|_| order.kind() == Some(AccountKind::Offer));
            let Some((sender, amount)) = paid else { continue };
            let (accepted, returned) = self.offers.get(order).copied().unwrap_or_default();
            let (after, to) = match codec::get_hot(action).expect("a client encoded it") {
                offer::Action::Accept { receiver } => ((true, returned), receiver),
                offer::Action::Return => ((accepted, true), *sender),
                #[cfg(next_level)]
                offer::Action::Remind => continue,
            };
            if self.offers.insert(*order, after) != Some(after) {
                self.moves(order.payee(), to, *amount);
            }
        }
    }

    fn account_of(&self, customer: OrderId) -> Option<AccountId> {
        self.balances.keys().copied().find(|account| customer_of(TenantId(0), *account) == customer)
    }

    /// Applies an action on a charge. The charge pays from its balance, and the merchant pays
    /// whatever that does not cover.
    fn change_charge(
        &mut self,
        order: OrderId,
        action: &[u8],
        terms: &merchant::Terms,
        payer: AccountId,
    ) {
        let has = self.balances.get(&order.payee()).copied().unwrap_or_default();
        let has = u64::try_from(has).unwrap_or_default();
        match codec::get_hot(action).expect("a client encoded it") {
            merchant::Action::Close => {}
            merchant::Action::Settle => self.settle_charge(order, terms, has),
            merchant::Action::Refund(amount)
            | merchant::Action::RefundWith(merchant::RefundRequest { amount, .. }) => {
                let its = amount.minor().min(has);
                self.moves(order.payee(), payer, its);
                self.moves(terms.merchant, payer, amount.minor().saturating_sub(its));
                self.count_refund(order, terms, amount.minor());
            }
            merchant::Action::Share(shares) => {
                for (receiver, amount) in shares {
                    self.moves(order.payee(), receiver, amount.minor());
                }
            }
        }
    }

    fn count(&mut self, account: AccountId, counts: &[Count], minor: u64) {
        self.counted.extend(counts.iter().map(|count| (account, *count, minor)));
    }

    /// Counts one ending of a workload.
    fn ended(&mut self, work: Work, how: &str) {
        if work.is_later() {
            let count = self.ends.entry(format!("{work}:{how}")).or_default();
            *count = count.saturating_add(1);
        }
    }

    pub(crate) fn moves(&mut self, debit: AccountId, credit: AccountId, minor: u64) {
        let mut change = |account, by: i128| {
            let balance = self.balances.entry(account).or_default();
            *balance = balance.saturating_add(by);
        };
        change(debit, i128::from(minor).saturating_neg());
        change(credit, i128::from(minor));
    }
}

/// The terms of every charge that was created.
fn charges_made(done: &[(Posted, &Command)]) -> BTreeMap<OrderId, merchant::Terms> {
    let made = done.iter().filter_map(|(_, command)| {
        let Command::Make { order, terms, .. } = command else { return None };
        let is_charge = order.kind() == Some(AccountKind::Charge);
        is_charge.then(|| (*order, codec::get_hot(terms).expect("a client encoded it")))
    });
    made.collect()
}

#[cfg(test)]
mod tests;
