//! Audit records for the writes that the operator makes for a tenant.
//!
//! An [`OperatorWrite`] travels in the [`crate::Caller`], so a method needs no code for it. The request
//! that is sent with the caller gets the record. Steps that only prepare it are sent with a bare deadline.

use ledger::codec::get_hot;
use ledger::directory::{Name, Record};
use ledger::{
    AccountId, AccountKind, Attribution, AuditAction, AuditEntry, AuditRecord, Command, OrderKind,
    SubKind, TenantId,
};
use products::{closure, customer, merchant};
use runtime::Instant;
use tonic::Status;
use wire::convert::{Intent, counter_name, untimed_key};

use super::error::Halt;
use super::pipeline::Form;
use super::risk::{Part, parts};
use crate::api::Api;
use crate::auth::{Grant, is_privileged};

/// A call whose writes go into the audit log.
#[derive(Clone, Debug)]
pub struct OperatorWrite {
    tenant: TenantId,
    by: Attribution,
    message_type: &'static str,
}

impl Grant {
    /// `Some` if the operator acts for another tenant. `message_type` is the name of the call's request type.
    #[inline]
    #[must_use]
    pub fn operator_write(&self, message_type: &'static str) -> Option<Box<OperatorWrite>> {
        let is_for_tenant = self.tenant != TenantId(0) && self.check_operates().is_ok();
        is_for_tenant.then(|| Box::new(OperatorWrite::new(self, message_type)))
    }
}

impl OperatorWrite {
    #[cold]
    pub(crate) fn new(grant: &Grant, message_type: &'static str) -> Self {
        Self { tenant: grant.tenant, by: grant.attribution(), message_type }
    }

    /// Attaches its record to each request. In a batch the record also names the request's operation.
    pub(super) fn attach(&self, requests: &mut [Result<Intent, Halt>], form: Form) {
        // The ledger records a privileged command by itself.
        let is_wanted =
            |intent: &Intent| form == Form::Batch || !is_privileged(intent.request.command.bare());
        if !requests.iter().flatten().any(is_wanted) {
            return;
        }
        let method = self.method();
        for intent in requests.iter_mut().flatten() {
            if form == Form::Batch {
                let operation = intent.request.command.operation();
                self.attach_as(format!("{method}/{operation:?}"), intent);
            } else {
                self.attach_as(method.clone(), intent);
            }
        }
    }

    /// Records a call that sends no request, in the meta group.
    pub(crate) async fn record_alone(
        &self,
        api: &Api,
        account: AccountId,
        deadline: Instant,
    ) -> Result<(), Status> {
        let entry = AuditEntry::OperatorWrite(self.record(account.to_string(), self.method()));
        api.record(entry.request(untimed_key()), deadline).await
    }

    fn attach_as(&self, method: String, intent: &mut Intent) {
        let detail = match parts(intent).as_slice() {
            [] => method,
            [only] => format!("{method}{}", payment(only)),
            many => format!("{method} from {} payers", many.len()),
        };
        let command = intent.request.command.bare();
        let detail = format!("{detail}{}", particulars(command).unwrap_or_default());
        let record = self.record(subject(command), detail);
        intent.request.attach(|it| it.operator_write = Some(Box::new(record)));
    }

    fn record(&self, subject: String, detail: String) -> AuditRecord {
        let what = AuditAction::OperatorWrite.on(subject, detail);
        AuditRecord { tenant: self.tenant, what, by: self.by.clone() }
    }

    /// The gRPC method's name, which its request type repeats.
    fn method(&self) -> String {
        let message = self.message_type.rsplit("::").next().unwrap_or_default();
        message.trim_end_matches("Request").to_owned()
    }
}

fn subject(command: &Command) -> String {
    if let Command::Direct { name: Name::Alias(_, alias), .. } = command {
        format!("aliases/acc_{alias}")
    } else if let Command::Direct { record: Record::FraudReport(report), .. } = command {
        report.payer.to_string()
    } else if let Command::Post { hold, .. } | Command::Void { hold } = command {
        hold.to_string()
    } else if let Command::Transaction { action, .. } = command
        && let Some(id) = action.target()
    {
        id.to_string()
    } else if let Command::Make { order, .. } | Command::Act { order, .. } = command {
        public_id(order.payee())
    } else {
        AccountId::from_u128(command.subject()).to_string()
    }
}

/// Describes a payment, such as ` of 9.00 CNY to acc_…`. Multiple payees are counted and not
/// listed, which bounds the record's size.
fn payment(part: &Part) -> String {
    let amount = match (part.minor, part.currency) {
        (Some(minor), Some(currency)) => {
            format!(" of {} {}", currency.display(minor.into()), currency.code())
        }
        (Some(minor), None) => format!(" of {minor} minor units"),
        (None, _) => String::new(),
    };
    match part.payees.as_slice() {
        [] => amount,
        [payee] => format!("{amount} to {}", public_id(*payee)),
        many => format!("{amount} to {} payees", many.len()),
    }
}

/// The details that [`payment`] does not cover: a card, a refund's amount, or an alias's account.
fn particulars(command: &Command) -> Option<String> {
    if let Command::Direct { record: Record::Alias(account), .. } = command {
        return Some(format!(" to {account}"));
    }
    let Command::Act { order, action } = command else { return None };
    let card = match order.product()? {
        OrderKind::Sub(SubKind::Closure) => get_hot::<closure::Action>(action).ok()?.payout()?.card,
        OrderKind::Main(AccountKind::Customer) => match get_hot(action).ok()? {
            customer::Action::Move(wanted) | customer::Action::Repay(wanted, _) => wanted.card,
            _ => return None,
        },
        OrderKind::Main(AccountKind::Charge) => {
            let amount = match get_hot(action).ok()? {
                merchant::Action::Refund(amount) => amount,
                merchant::Action::RefundWith(request) => request.amount,
                _ => return None,
            };
            return Some(format!(" of {} minor units", amount.minor()));
        }
        _ => return None,
    };
    Some(format!(" with {card}"))
}

fn public_id(payee: AccountId) -> String {
    counter_name(payee).rsplit('/').next().unwrap_or_default().to_owned()
}
