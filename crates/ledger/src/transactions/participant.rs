//! One shard's part of a transaction: prepared, and then posted or released. The coordinator has a part too.

use crate::accounts::account::{Account, BALANCE_MAX};
use crate::accounts::hold::HOLDS_PER_ACCOUNT_MAX;
use crate::accounts::protection::{Debit, DebitId, RETURN_MS};
use crate::accounts::transfer::Draft;
use crate::cross_shard::deliver::credited;
use crate::history::journal::{Journal, PostedLeg, Remote};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{Amount, Currency};
use crate::model::freeze::Authority;
use crate::model::id::{AccountId, HoldId, TransferId};
use crate::model::posting::JournalKind;
use crate::model::value_date::ValueDate;
use crate::plant::Plant;
use crate::protocol::message::two_phase::{Part, Veto};
use crate::protocol::rejection::Rejection;
use crate::protocol::transaction::{TransactionLeg, TransactionMode};
use crate::transactions::open::{Claim, Prepared};
use crate::transactions::portion::amount_of;
use crate::value_dates::booking::Dated;

/// How long the planted bug waits before it releases a part.
const PLANTED_PATIENCE_MS: u64 = 200;

impl Part {
    pub(crate) fn dated(&self) -> Option<Dated> {
        self.value_date.map(|date| Dated { tenant: self.tenant, date })
    }

    pub(super) fn first_payer(&self) -> Option<AccountId> {
        self.legs.first().map(|(_, leg)| leg.debit)
    }

    /// The legs without their indexes.
    pub(super) fn plain_legs(&self) -> Vec<TransactionLeg> {
        self.legs.iter().map(|(_, leg)| *leg).collect()
    }

    const fn kind(&self) -> JournalKind {
        if self.reverses.is_some() { JournalKind::Reversal } else { JournalKind::Transaction }
    }

    /// The id under which a protected wallet's limits record a leg.
    fn debit_id(&self, id: TransferId, leg: u8) -> DebitId {
        if matches!(self.mode, TransactionMode::Hold { .. }) {
            DebitId::Hold(HoldId::from_u128(id.packed() << u8::BITS | u128::from(leg)))
        } else {
            DebitId::Leg(id, leg)
        }
    }
}

impl Ledger {
    /// Checks the legs in order. Unless it is a dry run, it then reserves everything that posting
    /// them needs. `requested` has the amounts that the legs had before they were sized.
    pub(super) fn prepare_part(
        &mut self,
        id: TransferId,
        part: Part,
        requested: &[(u8, Amount)],
    ) -> Result<(), Veto> {
        for (_, leg) in &part.legs {
            self.touch_account(leg.debit);
        }
        let claims = self.check_part(&part)?;
        self.approve_part(id, &part, requested)?;
        if part.mode != TransactionMode::DryRun {
            self.hold_part(id, part, claims);
        }
        Ok(())
    }

    pub(super) fn hold_part(&mut self, id: TransferId, part: Part, claims: Vec<Claim>) {
        for claim in claims.iter().filter(|claim| claim.held > 0) {
            if let Ok(account) = self.payee(&claim.account) {
                let held = account.held.saturating_add(claim.held);
                self.write_account(Account { held, ..account.changed() }, None);
            }
        }
        self.transactions.put_prepared(id, Prepared { part, at: self.now, claims });
    }

    fn check_part(&self, part: &Part) -> Result<Vec<Claim>, Veto> {
        let mut draft = Draft { ledger: self, accounts: Vec::new() };
        let mut claims = Vec::new();
        for (number, leg) in &part.legs {
            if self.is_here(&leg.debit) {
                let checked = self.check_debit(part, leg, &mut draft, &mut claims);
                checked.map_err(|why| Veto::debit(*number, why))?;
            }
            if self.is_here(&leg.credit) {
                let checked = self.check_credit(part, leg, &mut draft, &mut claims);
                checked.map_err(|why| Veto::credit(*number, why))?;
            }
        }
        Ok(claims)
    }

    fn check_debit(
        &self,
        part: &Part,
        leg: &TransactionLeg,
        draft: &mut Draft<'_>,
        claims: &mut Vec<Claim>,
    ) -> Result<(), Rejection> {
        let before = self.owned(&leg.debit, part.tenant)?;
        if before.currency != leg.currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let after = draft.put(self.debited(&draft.account(&leg.debit)?, leg.amount)?);
        let is_hold = matches!(part.mode, TransactionMode::Hold { .. });
        if is_hold && self.transactions.claims(&leg.debit).holds >= HOLDS_PER_ACCOUNT_MAX {
            return Err(Rejection::TooManyHolds);
        }
        let below = u64::try_from(before.posted.saturating_sub(after.posted)).unwrap_or(0);
        if i128::from(before.held.saturating_add(below)) > BALANCE_MAX {
            return Err(Rejection::BalanceLimit);
        }
        let below = if Plant::PrepareWithoutHold.is_on() { 0 } else { below };
        change_claim(claims, leg.debit, |claim| claim.held = claim.held.max(below));
        Ok(())
    }

    fn check_credit(
        &self,
        part: &Part,
        leg: &TransactionLeg,
        draft: &mut Draft<'_>,
        claims: &mut Vec<Claim>,
    ) -> Result<(), Rejection> {
        let payee = draft.account(&leg.credit)?;
        let of_asset =
            || self.origin_in(part.tenant, None, leg.currency).filter(|_| leg.currency.is_asset());
        self.check_visible(part.origin.or_else(of_asset), &payee)?;
        if payee.currency != leg.currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let after = draft.put(credited(&payee, part.kind(), leg.amount)?);
        let reserved = self.transactions.claims(&leg.credit).incoming;
        if after.posted.saturating_add(reserved.into()) > BALANCE_MAX {
            return Err(Rejection::BalanceLimit);
        }
        change_claim(claims, leg.credit, |claim| {
            claim.incoming = claim.incoming.saturating_add(leg.amount.minor());
        });
        Ok(())
    }

    /// Has the guard approve the debits of protected wallets. A dry run uses up no authorization.
    fn approve_part(
        &mut self,
        id: TransferId,
        part: &Part,
        requested: &[(u8, Amount)],
    ) -> Result<(), Veto> {
        let lasts_ms = match part.mode {
            TransactionMode::Hold { timeout_ms } => timeout_ms.saturating_add(RETURN_MS),
            TransactionMode::Post | TransactionMode::DryRun => RETURN_MS,
        };
        let (mut numbers, mut debits) = (Vec::new(), Vec::new());
        for (number, leg) in part.legs.iter().filter(|(_, leg)| self.is_here(&leg.debit)) {
            if let Some(wallet) = self.protected_wallet(leg.debit) {
                let revocable = Some((part.debit_id(id, *number), self.now.plus_ms(lasts_ms)));
                let requested = amount_of(requested, *number).unwrap_or(leg.amount);
                debits.push((
                    *wallet,
                    Debit {
                        requested,
                        revocable,
                        is_return: part.reverses.is_some(),
                        ..Debit::new(leg.credit, leg.amount, Some(id))
                    },
                ));
                numbers.push(*number);
            }
        }
        if debits.is_empty() {
            return Ok(());
        }
        let approved = self.approve_each(&debits, part.mode == TransactionMode::DryRun);
        approved.map_err(|(place, why)| Veto::debit(numbers.get(place).copied().unwrap_or(0), why))
    }

    /// Whether a held part may be posted. As for a hold, only a court's freeze of a payer stops that.
    pub(super) fn confirm_part(&self, id: TransferId) -> Result<(), Veto> {
        let is_stopped = |leg: &TransactionLeg| {
            self.payee(&leg.debit).is_ok_and(|it| it.freezes.of(Authority::Judicial).is_some())
        };
        let mut legs = self.transactions.prepared(&id).into_iter().flat_map(|it| &it.part.legs);
        let stopped = legs.find(|(_, leg)| is_stopped(leg));
        stopped.map_or(Ok(()), |(number, _)| Err(Veto::debit(*number, Rejection::AccountFrozen)))
    }

    /// Posts a prepared part, or `only` some amounts of it. Nothing can stop it. `sent_on` is the day of another shard's decision.
    pub(super) fn post_part(
        &mut self,
        position: u16,
        id: TransferId,
        sent_on: Option<ValueDate>,
        only: Option<&[(u8, Amount)]>,
    ) {
        let Some(part) = self.end_part(id, only) else { return };
        let mut draft = Draft { ledger: self, accounts: Vec::new() };
        let mut posted = Vec::with_capacity(part.legs.len());
        for (_, TransactionLeg { debit, credit, amount, currency }) in &part.legs {
            let is_inbound = self.is_here(credit) && !self.is_here(debit);
            let account = if is_inbound { *debit } else { *credit };
            let debit = self.booked_for(&draft, id, *debit, *currency);
            let debit = draft.put(moved(&debit, Side::Debit, *amount));
            let credit = self.booked_for(&draft, id, *credit, *currency);
            let credit = draft.put(moved(&credit, Side::Credit, *amount));
            let remote = Some(Remote { account, transfer: Some(id) });
            posted.push(PostedLeg { debit, credit, amount: *amount, remote });
        }
        if !posted.is_empty() {
            let (kind, reverses) = (part.kind(), part.reverses);
            let dates = self.leg_dates(part.dated(), sent_on);
            self.write_dated(position, &Journal { kind, legs: &posted, reverses }, dates);
        }
    }

    /// The account itself if it is on this shard, and otherwise the due account for its shard.
    fn booked_for(
        &self,
        draft: &Draft<'_>,
        id: TransferId,
        account: AccountId,
        currency: Currency,
    ) -> Account {
        if self.is_here(&account) {
            draft.account(&account).expect("the accounts of a prepared part exist")
        } else if id.shard == self.books.shard {
            draft.system(AccountKind::DueTo(self.shard_of(&account)), currency)
        } else {
            draft.system(AccountKind::DueFrom(id.shard), currency)
        }
    }

    /// Releases a part, if it was prepared.
    pub(super) fn release_part(&mut self, id: TransferId) {
        self.end_part(id, Some(&[]));
    }

    /// Frees what a part holds, and returns the legs to post.
    fn end_part(&mut self, id: TransferId, only: Option<&[(u8, Amount)]>) -> Option<Part> {
        let Prepared { part, claims, .. } = self.transactions.take_prepared(id)?;
        for claim in claims.iter().filter(|claim| claim.held > 0) {
            if let Ok(account) = self.payee(&claim.account) {
                self.write_account(account.after_release(claim.held, false), None);
            }
        }
        for (number, leg) in &part.legs {
            if self.is_here(&leg.debit) {
                let posted = only.map_or(Some(leg.amount), |only| amount_of(only, *number));
                let back = leg.amount.minor().saturating_sub(posted.map_or(0, Amount::minor));
                self.release_debit(leg.debit, part.debit_id(id, *number), back);
            }
        }
        Some(only.map(|only| part.reduced_to(only)).unwrap_or(part))
    }

    /// The planted bug [`Plant::AbortAlone`].
    pub(super) fn abort_alone(&mut self) {
        let late = self.transactions.all_prepared().filter(|(id, it)| {
            id.shard != self.books.shard && it.at.plus_ms(PLANTED_PATIENCE_MS) <= self.now
        });
        for id in late.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.release_part(id);
        }
    }
}

fn change_claim(claims: &mut Vec<Claim>, account: AccountId, change: impl FnOnce(&mut Claim)) {
    if let Some(claim) = claims.iter_mut().find(|claim| claim.account == account) {
        change(claim);
    } else {
        let mut claim = Claim { account, held: 0, incoming: 0 };
        change(&mut claim);
        claims.push(claim);
    }
}

/// [`Account::moved`] without its limit. Other payments may have filled the account since its credit was reserved.
fn moved(account: &Account, side: Side, amount: Amount) -> Account {
    let minor = i128::from(amount.minor());
    let signed = if side == account.kind.side() { minor } else { minor.wrapping_neg() };
    Account { posted: account.posted.saturating_add(signed), ..account.changed() }
}
