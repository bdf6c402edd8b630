//! Turns what a bank lists after a restore into the requests that book it. `products::repayment::recovery` has the rules.
//!
//! Every key follows from the payment and its status, so a recovery can be cut off anywhere and run again.

use ledger::directory::{CardGate, Name, Record};
use ledger::{
    Amount, Command, Currency, Directory, Key, KeyReceipt, Operation, OrderId, Outcome, Rejection,
    Request, TenantId, Time,
};
use products::bank::Word;
use products::repayment::{Action, Bank, CARD_BYTES_MAX, Note, Unnoted};
use sha2::{Digest, Sha256};

use super::derive::{doubt_id, late_id};
use super::directory::direct;
use super::names::{half, untimed_key};
use super::requests::Intent;
use super::write_down::{FUNDING, repayment_with_reference};

const OPERATOR: TenantId = TenantId(0);

/// A payment as its bank lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedPayment {
    pub reference: String,
    /// `None` in a daily file.
    pub token: Option<String>,
    pub amount_minor: u64,
    pub currency: String,
    pub word: Word,
    pub note: Option<String>,
}

/// A list is booked in passes, so that nothing is decided without what a later page would have brought.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pass {
    /// The returns of payments that their payees had refused. They are only announced.
    Returns,
    /// Debits of cards, and payouts that were declined.
    Income,
    Payouts,
}

/// What has become of a listed payment. A repeated recovery gives the same result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Booked {
    /// The backup has it, it has moved no money, or its reference is not paycore's.
    Nothing,
    /// It was created again from its note.
    Recovered,
    /// It has no note. This order of the operator has booked it, unless the bank has yet to decide.
    Unnoted(Option<OrderId>),
    /// It cannot be booked, so the gate must stay shut.
    Rejected(Rejection),
}

impl ListedPayment {
    fn pass(&self) -> Pass {
        if self.side() == Bank::Payers || self.word == Word::Declined {
            Pass::Income
        } else {
            Pass::Payouts
        }
    }

    fn side(&self) -> Bank {
        if self.reference.starts_with(FUNDING) { Bank::Payers } else { Bank::Cards }
    }

    /// Its note, if that is this cluster's, and of this very payment.
    fn open_note(&self, order: OrderId, bank: u16, directory: &Directory) -> Option<Note> {
        let note = Note::open(self.note.as_deref()?, directory)?;
        let card = note.terms.card(self.side())?;
        let amount =
            if self.side() == Bank::Payers { note.terms.whole().ok()? } else { note.terms.amount };
        let is_same = note.order == order
            && (card.bank, Some(&card.card)) == (bank, self.token.as_ref())
            && (amount.minor(), note.currency.code())
                == (self.amount_minor, self.currency.as_str());
        is_same.then_some(note)
    }

    /// The orders that may have booked it, each with its tenant. One card's repayment of another, if it has notes, is named by
    /// its debit only.
    #[must_use]
    pub fn orders(&self, bank: u16, directory: &Directory) -> Vec<(TenantId, OrderId)> {
        let (side, is_debit) = (self.side(), self.side() == Bank::Payers);
        let Some(order) = repayment_with_reference(&self.reference, is_debit) else {
            return Vec::new();
        };
        match self.open_note(order, bank, directory) {
            Some(note) if is_debit || note.terms.from.is_none() => vec![(note.tenant, order)],
            Some(_) => Vec::new(),
            None => vec![(OPERATOR, order), (OPERATOR, late_id(order, side))],
        }
    }

    fn unnoted(&self, bank: u16) -> Result<Unnoted, Rejection> {
        Ok(Unnoted {
            bank,
            side: self.side(),
            reference: self.reference.clone(),
            token: self.token.clone().filter(|token| (1..=CARD_BYTES_MAX).contains(&token.len())),
            amount: Amount::from_minor(self.amount_minor)?,
            currency: Currency::from_code(&self.currency)?,
            word: self.word,
        })
    }
}

/// Does a pass's work for one payment, or books it at once without a pass. `submit` sends a request to its shard, and waits for its outcome.
pub async fn recover_payment<E, F: Future<Output = Result<Outcome, E>>>(
    listed: &ListedPayment,
    pass: Option<Pass>,
    bank: u16,
    directory: &Directory,
    submit: impl Fn(Request) -> F,
) -> Result<Booked, E> {
    // The backup may have the outcome of an earlier recovery.
    let restored_at = directory.card_gate(bank).map_or(Time(0), |gate| gate.restored_at);
    let side = listed.side();
    let Some(order) = repayment_with_reference(&listed.reference, side == Bank::Payers) else {
        return Ok(Booked::Nothing);
    };
    if pass == Some(Pass::Returns) && side == Bank::Cards {
        let note = listed.open_note(order, bank, directory);
        if let Some(note) = note.filter(|it| it.terms.returned_payment().is_some()) {
            let (tenant, announce) =
                (note.tenant, Action::AnnounceReturn(Box::new(note), listed.word));
            return Ok(match submit(act(tenant, order, &announce)).await? {
                Ok(_) | Err(Rejection::OrderExists | Rejection::OrderNotFound) => Booked::Nothing,
                Err(why) => Booked::Rejected(why),
            });
        }
    }
    if pass.is_some_and(|pass| pass != listed.pass()) {
        return Ok(Booked::Nothing);
    }
    if let Some(note) = listed.open_note(order, bank, directory) {
        let (tenant, receipts) = (note.tenant, receipts(&note));
        let recover = Action::Recover(Box::new(note), side, listed.word);
        let booked = match submit(act(tenant, order, &recover)).await? {
            Ok(posted) if posted.at >= restored_at => Some(Booked::Recovered),
            // An earlier run may have created it, and stopped before its key.
            Ok(_) | Err(Rejection::OrderExists) => Some(Booked::Nothing),
            Err(Rejection::PaymentDeclined) => return Ok(Booked::Nothing),
            // Another bank had no note of the payment's other side, which has taken the id.
            Err(Rejection::OrderNotFound | Rejection::OrderNotPayable) => None,
            Err(why) => return Ok(Booked::Rejected(why)),
        };
        if let Some(booked) = booked {
            for request in receipts {
                // A key that is in use keeps its outcome.
                let _outcome = submit(request).await?;
            }
            return Ok(booked);
        }
    }
    match listed.unnoted(bank) {
        Ok(lost) => book_unnoted(order, lost, restored_at, submit).await,
        Err(why) => Ok(Booked::Rejected(why)),
    }
}

/// The requests that let the payment's call replay.
fn receipts(note: &Note) -> Vec<Request> {
    let Some(receipt) = note.receipt else { return Vec::new() };
    // The repayment of an unbound card is created by one request, and paid by another under the same key.
    let payment = (receipt.key.operation == Operation::Make).then(|| {
        let (debit, credit, amount) = (note.terms.account, note.order.payee(), note.terms.amount);
        let command = Command::Transfer { debit, credit, amount, currency: note.currency };
        KeyReceipt::new(
            &Request { key: receipt.key.key, tenant: note.tenant, command },
            receipt.posted,
        )
    });
    std::iter::once(receipt).chain(payment).flat_map(KeyReceipt::requests).collect()
}

async fn book_unnoted<E, F: Future<Output = Result<Outcome, E>>>(
    order: OrderId,
    lost: Unnoted,
    restored_at: Time,
    submit: impl Fn(Request) -> F,
) -> Result<Booked, E> {
    let (side, book) = (lost.side, Action::BookUnnoted(Box::new(lost.clone())));
    let (mut id, mut outcome) = (order, submit(act(OPERATOR, order, &book)).await?);
    // One card can repay another, and the first payment of the two has taken the id.
    if outcome == Err(Rejection::OrderNotPayable) {
        id = late_id(order, side);
        outcome = submit(act(OPERATOR, id, &book)).await?;
    }
    let booking = match outcome {
        Ok(_) => Some(id),
        Err(Rejection::BankMayStillPay { .. }) => None,
        Err(Rejection::OrderExists | Rejection::OrderNotFound | Rejection::PaymentDeclined) => {
            return Ok(Booked::Nothing);
        }
        Err(why) => return Ok(Booked::Rejected(why)),
    };
    Ok(match submit(act(OPERATOR, doubt_id(order, side), &Action::Doubt(Box::new(lost)))).await? {
        Ok(posted) if posted.at < restored_at => Booked::Nothing,
        Ok(_) | Err(Rejection::OrderExists | Rejection::OrderNotFound) => Booked::Unnoted(booking),
        Err(why) => Booked::Rejected(why),
    })
}

fn act(tenant: TenantId, order: OrderId, action: &Action) -> Request {
    let action = action.encode();
    let digest = Sha256::new().chain_update(b"paycore/rcvr").chain_update(&action).finalize();
    Request {
        key: Key::from_digest(half(digest.as_ref())),
        tenant,
        command: Command::Act { order, action },
    }
}

/// The request that replaces a bank's gate with an open one.
#[must_use]
pub fn gate_opening(bank: u16, open: CardGate) -> Intent {
    direct(untimed_key(), OPERATOR, Name::CardGate(bank), Record::CardGate(open))
}
