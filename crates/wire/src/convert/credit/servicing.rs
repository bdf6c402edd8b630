//! Reads the requests of the `CreditServicing` service.

use ledger::{AccountId, AccountKind, Amount, Command, Currency, JournalKind, OrderId, TransferId};
use products::credit::PERIODS_MAX;
use products::credit::line::{Decision, REASON_BYTES_MAX};
use products::credit::order::{Action, ActivityId, Servicing};
use products::credit::refund;

use super::LineId;
use super::requests::{LineRequest, Reader, act};
use crate::convert::fields::Fields;
use crate::convert::{
    Intent, NewOrder, Refusal, TenantContext, TransferView, intent, invalid, key,
};
use crate::proto::v1::{self, CreditCorrection};

impl Reader<'_> {
    fn reason(&mut self, text: &str) -> String {
        if text.trim().is_empty() {
            self.fields.wrong("reason", "missing; say why in a few words");
        } else if text.len() > REASON_BYTES_MAX {
            self.fields.wrong("reason", invalid::length(text, "at most 200"));
        } else if text.contains(char::is_control) {
            self.fields.wrong("reason", "has a control character; send one line of text");
        }
        text.to_owned()
    }

    fn optional(&mut self, field: &'static str, money: Option<&v1::Money>) -> Option<Amount> {
        self.money(field, Some(money?))
    }
}

fn service(
    idempotency_key: &str,
    line: &LineId,
    context: TenantContext<'_>,
    request: impl FnOnce(&mut Reader<'_>) -> Option<Servicing>,
) -> Result<Intent, Refusal> {
    act(idempotency_key, line, context, |read| request(read).map(Action::Service))
}

fn decide(
    (idempotency_key, reason): (&str, &str),
    line: &LineId,
    context: TenantContext<'_>,
    decision: impl FnOnce(&mut Reader<'_>) -> Option<Decision>,
) -> Result<Intent, Refusal> {
    service(idempotency_key, line, context, |read| {
        let reason = read.reason(reason);
        Some(Servicing::Decide(decision(read)?, reason))
    })
}

fn read_purchase(name: &str, context: TenantContext<'_>) -> Result<(LineId, TransferId), Refusal> {
    let (line, ActivityId::Request(purchase)) = LineId::read_activity(name, context)? else {
        let why = invalid::text(name, "is a repayment", "a purchase's activity");
        return Err(Refusal::field("name", why));
    };
    Ok((line, purchase))
}

impl LineRequest for v1::PayOffCreditRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        service(&self.idempotency_key, &line, context, |read| {
            let quoted = read.optional("quoted", self.quoted.as_ref());
            Some(Servicing::PayOff { card: read.card(&self.card), quoted })
        })
    }
}

impl LineRequest for v1::DisputeCreditPurchaseRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let (line, purchase) = read_purchase(&self.name, context)?;
        service(&self.idempotency_key, &line, context, |read| {
            let amount = read.optional("amount", self.amount.as_ref());
            Some(Servicing::Dispute { purchase, amount, reason: read.reason(&self.reason) })
        })
    }
}

impl LineRequest for v1::DecideCreditDisputeRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let (line, purchase) = read_purchase(&self.name, context)?;
        decide((&self.idempotency_key, &self.reason), &line, context, |read| {
            if self.is_upheld.is_none() {
                read.fields.wrong("is_upheld", "missing; send true or false");
            }
            Some(if self.is_upheld? {
                Decision::Uphold(purchase)
            } else {
                Decision::Reject(purchase)
            })
        })
    }
}

impl LineRequest for v1::RequestCreditRestructuringRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        service(&self.idempotency_key, &line, context, |read| {
            let reason = read.reason(&self.reason);
            let periods =
                u16::try_from(self.periods).ok().filter(|it| (1..=PERIODS_MAX).contains(it));
            if periods.is_none() {
                read.fields.wrong("periods", invalid::required_number(self.periods, "1 to 360"));
            }
            let cost_max = match self.cost_max_minor {
                None => return Some(Servicing::RequestRestructuring { periods: periods?, reason }),
                Some(0) => 0,
                Some(minor) => read.fields.amount("cost_max_minor", minor)?.minor(),
            };
            Some(Servicing::RequestRestructuringWithin { periods: periods?, cost_max, reason })
        })
    }
}

impl LineRequest for v1::RefuseCreditRestructuringRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let (line, texts) =
            (LineId::read(&self.name, context)?, (&*self.idempotency_key, &*self.reason));
        decide(texts, &line, context, |_| Some(Decision::RefuseRestructuring))
    }
}

impl LineRequest for v1::CorrectCreditRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let (line, amount) = (LineId::read(&self.name, context)?, self.amount.as_ref());
        decide((&self.idempotency_key, &self.reason), &line, context, |read| match self.kind() {
            CreditCorrection::Waiver => {
                Some(Decision::Waive(read.optional("amount", amount).map(Amount::minor)))
            }
            CreditCorrection::Credit => {
                Some(Decision::Credit(read.money("amount", amount)?.minor()))
            }
            CreditCorrection::WaiverIncludingPaid => {
                Some(Decision::WaiveIncludingPaid(read.money("amount", amount)?.minor()))
            }
            CreditCorrection::CreditIncludingPaid => {
                Some(Decision::CreditIncludingPaid(read.money("amount", amount)?.minor()))
            }
            CreditCorrection::Settlement => {
                Some(Decision::SettleForLess(read.money("amount", amount)?.minor()))
            }
            CreditCorrection::Fraud => {
                if amount.is_some() {
                    read.fields.wrong("amount", "a write-off for fraud takes all debt; omit it");
                }
                Some(Decision::Fraud)
            }
            CreditCorrection::Unspecified => {
                let kinds = "waiver, credit, settlement, fraud, waiver_including_paid or credit_including_paid";
                read.fields.wrong("kind", invalid::choice(self.kind, kinds));
                None
            }
        })
    }
}

impl LineRequest for v1::SetCreditTermsRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        decide((&self.idempotency_key, &self.reason), &line, context, |read| {
            let why = match (self.daily_interest_ppm, self.bill_day) {
                (Some(ppm), None) => return Some(Decision::SetRate(ppm)),
                (None, Some(day @ 1..=31)) => return day.try_into().ok().map(Decision::SetBillDay),
                (None, Some(day)) => invalid::number(day, "1 to 31"),
                (None, None) => "missing; send it or daily_interest_ppm".to_owned(),
                (Some(_), Some(_)) => {
                    "comes with daily_interest_ppm; send one at a time".to_owned()
                }
            };
            read.fields.wrong("bill_day", why);
            None
        })
    }
}

/// A valid request to refund a purchase, whose transfer has yet to be read.
#[derive(Clone, Copy, Debug)]
pub struct PurchaseRefund {
    /// The purchase.
    pub transfer: TransferId,
    /// The line, if the request names an activity. The line may not actually have that activity.
    pub line: Option<OrderId>,
    key: ledger::Key,
    amount: Option<(Amount, Currency)>,
}

impl PurchaseRefund {
    pub fn read(
        asked: &v1::RefundCreditPurchaseRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let (key, mut fields) = (key(&asked.idempotency_key)?, Fields::of(context));
        let (line, transfer) = match LineId::read_activity(&asked.transfer, context) {
            Ok((line, ActivityId::Request(id))) => (Some(line.order(context.tenant)), Some(id)),
            Ok(_) | Err(_) => (None, fields.transfer("transfer", &asked.transfer)),
        };
        let amount = asked.amount.as_ref().and_then(|money| fields.money(Some(money)));
        Ok(Self { transfer: fields.done(transfer)?, line, key, amount })
    }

    /// The refund's commands, given the transfer as the merchant's tenant sees it and the order
    /// that made it.
    ///
    /// # Errors
    /// If the transfer is not a payment from a line to one of the tenant's accounts.
    pub fn commands(
        &self,
        view: &TransferView,
        paying: Option<OrderId>,
        context: TenantContext<'_>,
    ) -> Result<NewOrder, Refusal> {
        let journal = &view.journal;
        let is_own =
            |payee: AccountId| view.legs.iter().any(|it| it.is_payee_own && it.payee == payee);
        let leg = journal.legs.iter().find(|leg| {
            AccountKind::CreditClearing.has_system_id(leg.debit.account)
                && is_own(leg.party(&leg.credit))
        });
        let line = paying.filter(|order| order.is_lender() && journal.kind == JournalKind::Order);
        let Some((leg, line)) = leg.zip(line) else {
            let why = format!(
                "{} is no credit purchase that paid an account of this tenant; refund a charge by its own name",
                self.transfer
            );
            return Err(Refusal::field("transfer", why));
        };
        let (purchase, merchant) = (self.transfer, leg.party(&leg.credit));
        let terms =
            refund::Terms { purchase, paid_at: journal.at, line, merchant, amount: leg.amount };
        let (order, currency) = (refund::order_id(purchase, merchant), leg.currency);
        let make = Command::Make { order, currency, terms: terms.encode(), seed: [0; 32] };
        let act = Command::Act { order, action: refund::Action::Refund(self.amount).encode() };
        Ok(NewOrder {
            make: Some(intent(self.key, context.tenant, make)),
            pay: intent(self.key, context.tenant, act),
        })
    }
}
