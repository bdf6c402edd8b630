//! Finds the payee that the ledger will see for an authorized payment.
//!
//! A call that creates an order pays that order, whose id follows from the call's key. This module
//! reads the same request as that call will, so the two cannot disagree.

use ledger::{AccountId, Amount, Currency, OrderId};
use products::customer::wallet::{CreditTerms, Payee};
use products::envelope::{SHARES_MAX, Share, digest_of};

use crate::convert::credit::{LineId, optional_instalments};
use crate::convert::fields::Fields;
use crate::convert::{
    Banks, CODE, ChargeTariff, Intent, NewOrder, Refusal, TenantContext, account_name, clearing_id,
    derived_envelope, invalid, key, new_offer, new_payment, new_repayment,
};
use crate::proto::v1::{self, AuthorizedKind as Kind};

/// A payment as the ledger will see it.
pub(super) struct Payment {
    pub(super) payee: Payee,
    pub(super) money: (Amount, Currency),
    /// The request that creates the payment's order, if the id alone does not determine who
    /// receives the money.
    pub(super) make: Option<Intent>,
}

pub(super) fn read(
    asked: &v1::AuthorizedPayment,
    (context, payer): (TenantContext<'_>, AccountId),
    banks: &Banks,
) -> Result<Payment, Refusal> {
    let mut payment = without_credit(asked, context, payer, banks)?;
    if !asked.receivers.is_empty() {
        let mut fields = Fields::of(context);
        let shares = read_shares(&mut fields, &asked.receivers, payment.money.1);
        let envelope = payment.payee.envelope();
        if envelope.is_none() {
            fields.wrong("receivers", "is only for an envelope; omit it");
        }
        payment.payee = Payee::DirectedEnvelope(fields.done(envelope)?, digest_of(&shares));
    }
    if asked.credit_line.is_empty() && asked.instalments.is_none() {
        return Ok(payment);
    }
    let line = own_line(&asked.credit_line, context, payer)?;
    let mut fields = Fields::of(context);
    let plan = optional_instalments(&mut fields, asked.instalments);
    let is_payment = matches!(asked.kind(), Kind::Unspecified | Kind::Payment);
    let payee = payment.payee.on_credit(CreditTerms { line, plan }).filter(|_| is_payment);
    if payee.is_none() {
        fields.wrong("credit_line", "credit cannot pay a top-up, an offer or an envelope; omit it");
    }
    Ok(Payment { payee: fields.done(payee)?, ..payment })
}

fn read_shares(
    fields: &mut Fields<'_>,
    named: &[v1::AuthorizedShare],
    currency: Currency,
) -> Vec<Share> {
    if named.len() > SHARES_MAX {
        fields.wrong("receivers", invalid::list(named.len(), SHARES_MAX));
    }
    let mut shares = Vec::new();
    for (place, share) in named.iter().take(SHARES_MAX).enumerate() {
        let path = |field| format!("receivers[{place}].{field}");
        let v1::Money { units_minor, currency_code } = share.amount.clone().unwrap_or_default();
        let receiver = fields.account(path("account"), &share.account);
        let amount = fields.amount(path("amount.units_minor"), units_minor);
        if currency_code != currency.code() {
            let why = invalid::text(&currency_code, "differs from the payment's", currency.code());
            fields.wrong(path("amount.currency_code"), why);
        }
        shares.extend(receiver.zip(amount).map(|(receiver, amount)| Share { receiver, amount }));
    }
    shares
}

/// Reads the field `credit_line`.
pub(super) fn own_line(
    name: &str,
    context: TenantContext<'_>,
    payer: AccountId,
) -> Result<OrderId, Refusal> {
    let line = LineId::read(name, context).ok().filter(|line| line.account == payer);
    line.map(|line| line.order(context.tenant)).ok_or_else(|| {
        let expected = LineId::new(payer, "PRODUCT").to_string();
        Refusal::field("credit_line", invalid::text(name, "is not a line of the payer", expected))
    })
}

fn without_credit(
    asked: &v1::AuthorizedPayment,
    context: TenantContext<'_>,
    payer: AccountId,
    banks: &Banks,
) -> Result<Payment, Refusal> {
    let mut fields = Fields::of(context);
    let money = fields.money(asked.amount.as_ref());
    if Kind::try_from(asked.kind).is_err() {
        fields.wrong("kind", invalid::choice(asked.kind, "payment, top_up, offer or envelope"));
    }
    if creates_order(asked) {
        if key(&asked.order_key).is_err() {
            let why = "missing or too long; send the idempotency key that the payment will have";
            fields.wrong("order_key", why);
        }
        let money = fields.done(money)?;
        let (order, make) = future_order(asked, context, payer, banks)?;
        return Ok(Payment { payee: Payee::of(order), money, make });
    }
    if !asked.order_key.is_empty() {
        let why = "is only for an offer, an envelope, a printed code or an unbound card; omit it";
        fields.wrong("order_key", why);
    }
    let payee = match LineId::read(&asked.payee, context) {
        Ok(line) if asked.kind() != Kind::TopUp => {
            Some(Payee::of(line.order(context.tenant).payee()))
        }
        Err(_) if asked.kind() != Kind::TopUp && names(&asked.payee, "tr_") => {
            let id = asked.payee.rsplit('/').next().unwrap_or_default();
            let purchase = fields.transfer("payee", &format!("transfers/{id}"));
            purchase.map(|it| Payee::of(products::credit::refund::order_id(it, payer).payee()))
        }
        Ok(_) | Err(_) => existing(&mut fields, asked, payer),
    };
    let (payee, money) = fields.done(payee.zip(money))?;
    Ok(Payment { payee, money, make: None })
}

/// Whether the last part of a name begins with the prefix of a kind of id.
fn names(text: &str, prefix: &str) -> bool {
    text.rsplit(['/', ':']).next().is_some_and(|id| id.starts_with(prefix))
}

fn creates_order(asked: &v1::AuthorizedPayment) -> bool {
    let payee = asked.payee.as_str();
    match asked.kind() {
        Kind::Offer | Kind::Envelope => true,
        Kind::TopUp => false,
        Kind::Unspecified | Kind::Payment => {
            payee.starts_with("banks/") || (payee.starts_with(CODE) && !names(payee, "chg_"))
        }
    }
}

fn existing(
    fields: &mut Fields<'_>,
    asked: &v1::AuthorizedPayment,
    payer: AccountId,
) -> Option<Payee> {
    let name = asked.payee.strip_prefix(CODE).unwrap_or(&asked.payee);
    if name.is_empty() {
        fields.wrong("payee", "missing; name an account, a charge or a card");
        None
    } else if asked.kind() == Kind::TopUp {
        fields.own_card("payee", name, Some(payer))?.map(Payee::TopUp)
    } else if names(name, "card_") {
        fields.own_card("payee", name, Some(payer))?.map(Payee::Card)
    } else if names(name, "chg_") {
        fields.charge("payee", name).map(|charge| Payee::of(charge.order().payee()))
    } else if names(name, "rep_") {
        fields.repayment("payee", name).map(|case| Payee::of(clearing_id(case.order()).payee()))
    } else {
        fields.account("payee", name).map(Payee::of)
    }
}

fn future_order(
    asked: &v1::AuthorizedPayment,
    context: TenantContext<'_>,
    payer: AccountId,
    banks: &Banks,
) -> Result<(AccountId, Option<Intent>), Refusal> {
    let v1::AuthorizedPayment { payee, amount, order_key: idempotency_key, .. } = asked.clone();
    if asked.kind() == Kind::Envelope {
        if !payee.is_empty() {
            return Err(Refusal::field("payee", "an envelope has no payee; omit it"));
        }
        return Ok((derived_envelope(context.tenant, key(&idempotency_key)?, payer).payee(), None));
    }
    let (payer_account, is_code) = (account_name(payer), payee.starts_with(CODE));
    let NewOrder { make, .. } = if asked.kind() == Kind::Offer {
        let (sender_account, receiver_account) = (payer_account, payee);
        let offer = v1::CreateOfferRequest {
            idempotency_key,
            sender_account,
            receiver_account,
            amount,
            ..Default::default()
        };
        new_offer(&offer, context)?
    } else if is_code {
        let pay =
            v1::PayRequest { idempotency_key, payer_account, payee, amount, ..Default::default() };
        new_payment(&pay, context, ChargeTariff::default())?.order
    } else {
        let repay = v1::CreateRepaymentRequest {
            idempotency_key,
            payer_account,
            card: payee,
            amount,
            ..Default::default()
        };
        new_repayment(&repay, context, banks)?
    };
    let make = make.ok_or_else(|| Refusal::field("order_key", "this payee needs none; omit it"))?;
    // A charge's id is a hash of its merchant, so it need not exist yet.
    Ok((AccountId::from_u128(make.request.command.subject()), (!is_code).then_some(make)))
}

/// Puts the fields that a refusal names under `payments[place]`.
pub(super) fn locate(mut refusal: Refusal, place: usize) -> Refusal {
    if let Refusal::InvalidField(violations) = &mut refusal {
        for violation in violations {
            let is_payee = matches!(&*violation.field, "receiver_account" | "card");
            let field = if is_payee { "payee" } else { &*violation.field };
            violation.field = format!("payments[{place}].{field}").into();
        }
    }
    refusal
}
