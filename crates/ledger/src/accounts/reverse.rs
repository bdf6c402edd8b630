//! Reversing a transfer. A transfer is reversed in full and at most once, even under different
//! keys.

use crate::accounts::transfer::Draft;
use crate::cross_shard::dispatch::{Dispatch, RemoteLeg};
use crate::history::fetched::Fetched;
use crate::history::journal::{Journal, PostedLeg};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::id::{AccountId, TenantId, TransferId};
use crate::model::key::RETENTION_MS;
use crate::model::posting::JournalKind;
use crate::protocol::archive::Original;
use crate::protocol::batch::{Leg, Request};
use crate::protocol::rejection::Rejection;

impl Ledger {
    /// Runs on the shard of an account that the transfer credited. The payees pay back in reverse
    /// leg order. A payer that is frozen for credits is still credited, and the money stays frozen.
    pub(crate) fn reverse(
        &mut self,
        position: u16,
        request: &Request,
        credit: AccountId,
        transfer: TransferId,
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let tenant = request.tenant;
        self.owned(&credit, tenant)?;
        let original = self.original(request, credit, transfer, fetched).and_then(|it| it.0);
        if transfer.shard != self.books.shard {
            return self.reverse_incoming(position, credit, transfer, original, fetched).map(Some);
        }
        if self.retention.forgets_index(transfer.index) {
            return Err(Rejection::TransferTooOld);
        }
        let undo = original.ok_or(Rejection::TransferNotFound)?;
        if !undo.legs.iter().any(|leg| leg.credit == credit) {
            return Err(Rejection::TransferNotFound);
        }
        if !undo.kind.is_reversible() {
            return Err(Rejection::NotReversible);
        }
        // A transfer paid from another shard is identified by its id there. One with a remote payee
        // cannot be reversed here.
        if undo.legs.iter().any(|leg| !self.is_here(&leg.debit) || AccountKind::reserves(leg.debit))
        {
            return Err(Rejection::TransferNotFound);
        }
        if undo.legs.iter().any(|leg| AccountKind::reserves(leg.credit)) {
            return Err(Rejection::LegsTooFar);
        }
        if self.recent.reversal(&transfer).is_some()
            || fetched.has_reversal(&transfer)
            || self.is_partly_reversed(transfer, fetched)
        {
            return Err(Rejection::AlreadyReversed);
        }
        if undo.at.plus_ms(RETENTION_MS) <= self.now {
            return Err(Rejection::TransferTooOld);
        }
        self.check_reversal_date(transfer, undo.at, fetched)?;
        for leg in &undo.legs {
            self.touch_account(leg.credit);
        }
        let posted = self.undoing(tenant, &undo.legs)?;
        self.approve_reversal(position, &posted)?;

        let mut journal = Journal::new(JournalKind::Reversal, &posted);
        journal.reverses = Some(transfer);
        self.write(position, &journal);
        self.recent.keep_reversal(self.now, transfer, self.transfer_at(position));
        Ok(None)
    }

    /// Reverses a single-leg transfer whose payer is on another shard. The payee is debited, and
    /// the key stays pending until the payer's shard has credited the payer.
    fn reverse_incoming(
        &mut self,
        position: u16,
        credit: AccountId,
        transfer: TransferId,
        original: Option<Original>,
        fetched: &Fetched,
    ) -> Result<Dispatch, Rejection> {
        // A record past retention may or may not still be in a volume. Both cases must give the
        // same result.
        let known = original.filter(|original| !self.retention.forgets(original.at));
        let Original { legs, at, .. } = known.ok_or(Rejection::TransferNotFound)?;
        let leg = legs.first().filter(|leg| leg.credit == credit);
        let Leg { debit: payer, amount, .. } = *leg.ok_or(Rejection::TransferNotFound)?;
        let is_reversed = self.recent.reversal(&transfer).is_some()
            || fetched.has_reversal(&transfer)
            || self.channels.is_undoing(&transfer)
            || self.is_partly_reversed(transfer, fetched);
        if is_reversed {
            return Err(Rejection::AlreadyReversed);
        }
        if at.plus_ms(RETENTION_MS) <= self.now {
            return Err(Rejection::TransferTooOld);
        }
        self.check_reversal_date(transfer, at, fetched)?;
        let payee = self.payee(&credit)?;
        let currency = payee.currency;
        let debited = self.debited(&payee, amount)?;
        let leg = self.remote_leg(debited, &self.due_to(&payer, currency), amount, payer)?;
        self.approve_reversal(position, &[leg])?;

        let (kind, legs, reverses) = (JournalKind::Reversal, [leg], Some(transfer));
        self.write(position, &Journal { kind, legs: &legs, reverses });
        let away = [RemoteLeg { leg: 0, debit: credit, credit: payer, amount }].into();
        Ok(Dispatch {
            currency,
            kind,
            legs: 1,
            away,
            reverses,
            spent_by: None,
            financing: None,
            value_date: None,
            origin: None,
        })
    }

    fn undoing(&self, tenant: TenantId, legs: &[Leg]) -> Result<Vec<PostedLeg>, Rejection> {
        let mut draft = Draft { ledger: self, accounts: Vec::new() };
        let mut posted = Vec::with_capacity(legs.len());
        for leg in legs.iter().rev() {
            self.owned(&leg.credit, tenant)?;
            let payee = self.debited(&draft.account(&leg.credit)?, leg.amount)?;
            let debit = draft.put(payee);
            let payer = draft.account(&leg.debit)?;
            payer.check_open()?;
            let credit = draft.put(payer.moved(Side::Credit, leg.amount)?);
            posted.push(PostedLeg::new(debit, credit, leg.amount));
        }
        Ok(posted)
    }
}
