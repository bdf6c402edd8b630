//! Household bills: billers, links and their events.

use ledger::directory::{Name, Record};
use ledger::{Account, AccountId, Command, Currency, Directory, Key, TenantId, Time};
use products::BusinessDate;
use products::customer::{Action, BillLink, Body, LinkAction, OpenBill};
use products::household::{BillChange, BillTerms, HouseholdEvent, LinkId, Missed};
use products::merchant::is_trade_no;

use super::directory::direct;
use super::envelopes::money;
use super::fields::Fields;
use super::names::{BILL_LINKS, bill_link_name};
use super::payments::derived;
use super::{
    Intent, Refusal, TenantContext, ToIntent, account_name, charge_name, customer_of, intent,
    invalid, key, wallets,
};
use crate::proto::v1::{self, BillerKind};

impl Fields<'_> {
    /// Parses a link's name into its wallet and id.
    pub(super) fn bill_link(
        &mut self,
        field: &'static str,
        text: &str,
    ) -> Option<(AccountId, LinkId)> {
        let parts = text.split_once(BILL_LINKS).and_then(|(of, id)| Some((of, LinkId::read(id)?)));
        let Some((wallet, id)) = parts else {
            let expected = "accounts/acc_…/bill-links/link_…";
            self.wrong(field, invalid::text(text, "is not a bill link", expected));
            return None;
        };
        Some((self.account(field, wallet)?, id))
    }

    /// Reads what makes a new charge a bill, if the request has any of it.
    pub(super) fn bill_terms(&mut self, asked: &v1::CreateChargeRequest) -> Option<BillTerms> {
        if asked.bill_link.is_empty() && asked.due_date.is_empty() {
            return None;
        }
        let due = asked.due_date.parse::<BusinessDate>().ok();
        let due = due.filter(|due| due.to_string() == asked.due_date);
        if due.is_none() {
            self.wrong("due_date", invalid::text(&asked.due_date, "is not a date", "YYYY-MM-DD"));
        }
        let (wallet, link) = self.bill_link("bill_link", &asked.bill_link)?;
        Some(BillTerms { wallet, link, due: due? })
    }
}

/// The wallet and the link of a new bill.
#[must_use]
pub fn link_of(
    asked: &v1::CreateChargeRequest,
    context: TenantContext<'_>,
) -> Option<(AccountId, LinkId)> {
    Fields::of(context).bill_link("bill_link", &asked.bill_link)
}

impl ToIntent for v1::SetBillerRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (key, context) = (key(&self.idempotency_key)?, context.into());
        let mut fields = Fields::of(context);
        let account = fields.account("account", &self.account);
        if self.kind() == BillerKind::Unspecified {
            fields.wrong("kind", invalid::choice(self.kind, "water, power, gas, other or none"));
        }
        let kind = Record::Number(self.kind.unsigned_abs().into());
        let record = if self.kind() == BillerKind::None { Record::Gone } else { kind };
        Ok(direct(key, context.tenant, Name::Biller(context.tenant, fields.done(account)?), record))
    }
}

/// A valid request for a link.
#[derive(Clone, Debug)]
pub struct NewLink {
    pub wallet: AccountId,
    pub intent: Intent,
    /// The link, once the request has succeeded.
    pub created: v1::BillLink,
}

impl NewLink {
    pub fn read(
        asked: &v1::CreateBillLinkRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let (key, mut fields) = (key(&asked.idempotency_key)?, Fields::of(context));
        let wallet = fields.account("account", &asked.account);
        let biller = fields.account("biller_account", &asked.biller_account);
        let customer_number = asked.customer_number.clone();
        if !is_trade_no(&customer_number) {
            fields.wrong("customer_number", "must be 1 to 32 letters, digits or _-|*");
        }
        let (wallet, biller) = fields.done(wallet.zip(biller))?;
        let hash = derived(b"paycore/link", &[key.to_u128(), wallet.to_u128()]).to_u128();
        let id = LinkId(u64::try_from(hash >> 64).unwrap_or_default());
        let created = v1::BillLink {
            name: bill_link_name(wallet, id),
            biller_account: account_name(biller),
            customer_number: customer_number.clone(),
            ..v1::BillLink::default()
        };
        let action = LinkAction::Link { id, biller, customer_number };
        Ok(Self { wallet, intent: act(key, context.tenant, wallet, action), created })
    }
}

impl ToIntent for v1::RemoveBillLinkRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (key, context) = (key(&self.idempotency_key)?, context.into());
        let mut fields = Fields::of(context);
        let link = fields.bill_link("name", &self.name);
        let (wallet, id) = fields.done(link)?;
        Ok(act(key, context.tenant, wallet, LinkAction::Unlink(id)))
    }
}

fn act(key: Key, tenant: TenantId, wallet: AccountId, action: LinkAction) -> Intent {
    let (order, action) = (customer_of(tenant, wallet), Action::BillLink(action).encode());
    intent(key, tenant, Command::Act { order, action })
}

#[must_use]
pub fn household(wallet: &Account, body: &Body, directory: &Directory, now: Time) -> v1::Household {
    let bill = |bill: &OpenBill| v1::HouseholdBill {
        charge: charge_name(bill.charge.into()),
        amount: Some(money(wallet.currency, bill.amount.minor())),
        due_date: bill.due.to_string(),
        is_overdue: bill.due < BusinessDate::at(now),
    };
    let mandate = |it| wallets::standing(it, 0, (wallet.id, wallet.currency));
    let link = |link: &BillLink| v1::BillLink {
        name: bill_link_name(wallet.id, link.id),
        biller_account: account_name(link.biller),
        customer_number: link.customer_number.clone(),
        bills: link.bills.iter().map(bill).collect(),
        mandate: body.mandate(link.id, now).map(mandate),
        is_mandate_ended: body.is_mandate_ended(link.id),
    };
    let biller = |(account, kind)| v1::Biller {
        biller_account: account_name(account),
        kind: i32::try_from(kind).unwrap_or_default(),
    };
    v1::Household {
        links: body.bill_links().iter().map(link).collect(),
        billers: directory.billers(wallet.tenant).map(biller).collect(),
    }
}

pub(super) const fn event_word(event: &HouseholdEvent) -> &'static str {
    match event {
        HouseholdEvent::Linked(..) => "bill_link.created",
        HouseholdEvent::Unlinked(..) => "bill_link.removed",
        HouseholdEvent::AutopayEnded(..) => "bill_link.autopay_ended",
        HouseholdEvent::Bill { change, .. } => match change {
            BillChange::Issued => "household_bill.issued",
            BillChange::DueSoon => "household_bill.due_soon",
            BillChange::Overdue => "household_bill.overdue",
            BillChange::AutopayMissed(_) => "household_bill.autopay_missed",
            BillChange::Paid => "household_bill.paid",
            BillChange::Closed => "household_bill.closed",
        },
    }
}

pub(super) fn event(mut shown: v1::Event, event: HouseholdEvent, currency: Currency) -> v1::Event {
    match event {
        HouseholdEvent::Linked(wallet, id)
        | HouseholdEvent::Unlinked(wallet, id)
        | HouseholdEvent::AutopayEnded(wallet, id) => {
            let payer_account = account_name(wallet);
            v1::Event { subject: bill_link_name(wallet, id), payer_account, ..shown }
        }
        HouseholdEvent::Bill { change, amount, due } => {
            if let BillChange::AutopayMissed(why) = change {
                shown.reason.push_str(match why {
                    Missed::OverCap => "over_cap",
                    Missed::Insufficient => "insufficient",
                    Missed::OverLimit => "over_limit",
                    Missed::Blocked => "blocked",
                });
            }
            let amount = Some(money(currency, amount.minor()));
            v1::Event { amount, due_date: due.to_string(), ..shown }
        }
    }
}
