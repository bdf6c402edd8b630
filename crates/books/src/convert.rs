//! Conversions between the ledger's records and the export's.

use ledger::days::Total;
use ledger::{
    AccountKind, Amount, AuditRecord, BookedJournal, BookedLeg, BookedSide, Currency, Sequence,
    TenantId,
};

use crate::format::{Audit, Balance, Journal, Leg, Posting, Side};
use crate::hash::encoded;
use crate::text::Text;

impl Journal {
    pub(crate) fn new(journal: &BookedJournal) -> Self {
        Self {
            id: Text(journal.id),
            time_ms: journal.at.0,
            kind: journal.kind,
            reverses: journal.reverses.map(Text),
            legs: journal.legs.iter().map(Leg::new).collect(),
        }
    }

    /// The bytes that the ledger stored. Fails if the journal does not balance.
    pub(crate) fn stored(&self) -> Result<Vec<u8>, String> {
        let legs = self.legs.iter().map(Leg::booked).collect::<Result<Vec<_>, _>>()?;
        Ok(encoded(&(self.id.0.position, self.kind, self.reverses, legs)))
    }
}

impl Leg {
    fn new(leg: &BookedLeg) -> Self {
        let posting = |side: BookedSide| Posting {
            account: Text(side.account),
            tenant: side.tenant.0,
            amount: Text(leg.amount.minor()),
            balance: Text(side.balance),
        };
        Self {
            currency: leg.currency.code().to_owned(),
            debit: posting(leg.debit),
            credit: posting(leg.credit),
            counterparty: leg.counterparty.map(Text),
            part_of: leg.part_of.map(Text),
            value_date: leg.value_date.map(Text),
        }
    }

    fn booked(&self) -> Result<BookedLeg, String> {
        let (Text(debit), Text(credit)) = (self.debit.amount, self.credit.amount);
        if debit != credit {
            return Err(format!("the journal does not balance: debit {debit}, credit {credit}"));
        }
        let side = |posting: Posting| BookedSide {
            account: posting.account.0,
            tenant: TenantId(posting.tenant),
            balance: posting.balance.0,
        };
        Ok(BookedLeg {
            debit: side(self.debit),
            credit: side(self.credit),
            amount: Amount::from_minor(debit).map_err(|_| format!("{debit} is not an amount"))?,
            currency: Currency::from_code(&self.currency)
                .map_err(|_| format!("\"{:.20}\" is not a currency", self.currency))?,
            counterparty: self.counterparty.map(|account| account.0),
            part_of: self.part_of.map(|transfer| transfer.0),
            value_date: self.value_date.map(|date| date.0),
        })
    }
}

impl Audit {
    pub(crate) fn new(place: Sequence, AuditRecord { tenant, what, by }: AuditRecord) -> Self {
        Self {
            index: Text(place.index),
            number: place.number,
            time_ms: place.at.0,
            action: what.action.name().to_owned(),
            tenant: tenant.0,
            subject: what.subject,
            detail: what.detail,
            actor: by.actor,
            reason: by.reason,
        }
    }
}

impl Balance {
    pub(crate) fn new(total: &Total) -> Self {
        Self {
            name: name(total.kind),
            account: total.account.map(Text),
            currency: total.currency.code().to_owned(),
            side: match total.kind.side() {
                ledger::Side::Debit => Side::Debit,
                ledger::Side::Credit => Side::Credit,
            },
            balance: Text(total.balance),
        }
    }
}

/// These names are hashed, and so never change.
fn name(kind: AccountKind) -> String {
    match kind {
        AccountKind::Wallet => "customers".into(),
        AccountKind::Opening => "opening".into(),
        AccountKind::DueTo(shard) => format!("due_to_shard_{shard}"),
        AccountKind::DueFrom(shard) => format!("due_from_shard_{shard}"),
        AccountKind::Suspense => "suspense".into(),
        AccountKind::Envelope => "envelopes".into(),
        AccountKind::Unclaimed => "unclaimed".into(),
        AccountKind::Offer => "offers".into(),
        AccountKind::Repayment => "repayments".into(),
        AccountKind::BankOut(bank) => format!("due_to_bank_{bank}"),
        AccountKind::Late => "suspense_receivable".into(),
        AccountKind::Charge => "charges".into(),
        AccountKind::Fees => "fees".into(),
        AccountKind::Customer => "customer_records".into(),
        AccountKind::BankIn(bank) => format!("due_from_bank_{bank}"),
        AccountKind::Endpoint => "endpoints".into(),
        AccountKind::Reserve(bank) => format!("reserve_at_bank_{bank}"),
        AccountKind::CreditLine
        | AccountKind::ServiceOrder
        | AccountKind::PrincipalReceivable
        | AccountKind::InterestReceivable
        | AccountKind::FeeReceivable
        | AccountKind::InterestIncome
        | AccountKind::PenaltyIncome
        | AccountKind::Expense
        | AccountKind::LenderFunding
        | AccountKind::OwnFunds
        | AccountKind::CreditClearing
        | AccountKind::Overdraft
        | AccountKind::External
        | AccountKind::Overdrawn
        | AccountKind::DistributedIncome
        | AccountKind::IncomePayable
        | AccountKind::IncomePaid
        | AccountKind::FundingReserve => kind.name().into(),
    }
}
