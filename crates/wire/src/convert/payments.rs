//! Customer payments: converts API requests to actions on the payer's customer record.

use ledger::{AccountId, Amount, Command, Currency, Key, OrderId, TenantId, Time};
use products::customer::{Action, Payment, Way};
use products::merchant;
use sha2::{Digest, Sha256};

use super::annotation::Metadata;
use super::answers::Made;
use super::charges::{ChargeTariff, charged, trade_no};
use super::context::TenantContext;
use super::derive::customer_of;
use super::fields::Fields;
use super::invalid;
use super::names::{CHARGES, half, key, read_charge};
use super::new_order::NewOrder;
use super::refusal::Refusal;
use super::requests::{Intent, intent};
use crate::proto::v1;

/// The prefix of every QR code's text, by which an app recognizes a paycore code.
pub const CODE: &str = "paycore:";

/// A payment that a customer's record makes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewPayment {
    /// The paying account, whose customer record must exist first.
    pub payer: AccountId,
    /// The payment. For a merchant's static code or a payer's code, a charge is created first.
    pub order: NewOrder,
    pub payment: Payment,
}

/// The payee that a request names, directly or by a scanned code.
enum Payee {
    /// An existing account or charge, with the payment method.
    There(AccountId, Way),
    /// A merchant with a static code.
    Merchant(AccountId),
}

/// The request that makes a payment through a customer record.
pub(super) fn pays(key: Key, tenant: TenantId, account: AccountId, payment: Payment) -> Intent {
    let (order, action) = (customer_of(tenant, account), Action::Pay(payment).encode());
    let pays = intent(key, tenant, Command::Act { order, action });
    let made = payment.from.map(|_| Made::RepaymentIn(account.slot()));
    Intent { made, payer: Some(account), ..pays }
}

pub fn new_payment<'a>(
    asked: &v1::PayRequest,
    context: impl Into<TenantContext<'a>>,
    tariff: ChargeTariff,
) -> Result<NewPayment, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let payer = fields.account("payer_account", &asked.payer_account);
    let payee = read_payee(&mut fields, &asked.payee);
    let from = fields.own_card("from_card", &asked.from_card, payer);
    let money = fields.money(asked.amount.as_ref());
    let read = payer.zip(payee).zip(from.zip(money));
    let ((payer, payee), (from, (amount, currency))) = fields.done(read)?;
    // A charge has its merchant's memo, and a card's money moves in a later entry, which has none.
    let is_transfer =
        from.is_none() && matches!(payee, Payee::There(id, _) if OrderId::of_payee(id).is_none());
    if !is_transfer && !asked.memo.is_empty() {
        let why = "is allowed only from the balance to an account; omit it for a card, a charge or a QR code";
        return Err(Refusal::field("memo", why));
    }

    let (make, payee, way) = match payee {
        Payee::There(payee, way) => (None, payee, way),
        Payee::Merchant(merchant) => {
            // Another payer may use the same key.
            let own = derived(b"paycore/scan", &[key.to_u128(), payer.to_u128()]);
            let (money, tariff) = ((amount, currency), tariff.unshared());
            let (mut make, charge) =
                charged((own, tenant), (merchant, ""), money, tariff, None, None);
            if let Command::Make { seed, .. } = &mut make.request.command {
                *seed = merchant::SCAN_SEED;
            }
            (Some(make), charge.order().payee(), Way::StaticCode)
        }
    };
    let (is_confirmed, until) = (asked.is_confirmed, None);
    let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
    let pay = pays(key, tenant, payer, payment).annotated(&asked.memo, &Metadata::new())?;
    let made = pay.made.or_else(|| make.as_ref().and_then(|make| make.made));
    Ok(NewPayment { payer, payment, order: NewOrder { make, pay: Intent { made, ..pay } } })
}

fn read_payee(fields: &mut Fields<'_>, text: &str) -> Option<Payee> {
    let read = text.strip_prefix(CODE);
    let name = read.unwrap_or(text);
    if name.starts_with(CHARGES) || name.starts_with("chg_") {
        let way = if read.is_some() { Way::DynamicCode } else { Way::Online };
        let charge =
            read_charge(name).map_err(|why| fields.wrong("payee", invalid::id(name, &why)));
        return charge.ok().map(|charge| Payee::There(charge.order().payee(), way));
    }
    let account = fields.account("payee", name)?;
    let merchant = read.map(|_| Payee::Merchant(account));
    Some(merchant.unwrap_or(Payee::There(account, Way::Online)))
}

/// Parses a merchant's request to collect with a payment code. `payer` and `until` are the code's
/// account and expiry.
pub fn collected_charge<'a>(
    asked: &v1::CollectChargeRequest,
    context: impl Into<TenantContext<'a>>,
    tariff: ChargeTariff,
    (payer, until): (AccountId, Time),
) -> Result<NewPayment, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let merchant = fields.account("merchant_account", &asked.merchant_account);
    let money = fields.money(asked.amount.as_ref());
    let number = trade_no(&mut fields, &asked.out_trade_no);
    let (merchant, money) = fields.done(merchant.zip(money))?;

    let tariff = if asked.is_shared { tariff } else { tariff.unshared() };
    let (make, charge) = charged((key, tenant), (merchant, number), money, tariff, None, None);
    let make = make.annotated(&asked.memo, &asked.metadata)?;
    let (amount, currency): (Amount, Currency) = money;
    let payment = Payment {
        payee: charge.order().payee(),
        amount,
        currency,
        way: Way::PaymentCode,
        is_confirmed: false,
        from: None,
        until: Some(until),
    };
    // The payment's key is derived from the code, so a code pays only once, whichever merchant
    // scans it.
    let code = derived(b"paycore/code", &[payer.to_u128(), until.0.into()]);
    let pay = Intent { made: make.made, ..pays(code, tenant, payer, payment) };
    Ok(NewPayment { payer, payment, order: NewOrder { make: Some(make), pay } })
}

/// Closes the charge that was created for a rejected payment. `None` if none was created.
#[must_use]
pub fn given_up(NewOrder { make, .. }: &NewOrder) -> Option<Intent> {
    let made = &make.as_ref()?.request;
    let Command::Make { order, .. } = *made.command.bare() else { return None };
    let action = merchant::Action::Close.encode();
    // Derive a key, because the merchant may use the original for another action on the charge.
    let key = derived(b"paycore/shut", &[made.key.to_u128()]);
    Some(intent(key, made.tenant, Command::Act { order, action }))
}

pub(super) fn derived(purpose: &[u8; 12], of: &[u128]) -> Key {
    let hash = of.iter().fold(Sha256::new().chain_update(purpose), |hash, part| {
        hash.chain_update(part.to_be_bytes())
    });
    Key::from_digest(half(hash.finalize().as_ref()))
}
