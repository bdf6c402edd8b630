//! Reads the requests that change a line.

use ledger::directory::is_name;
use ledger::{AccountId, Amount, Command, Currency};
use products::credit::line::{Allocation, Autopay, Prepayment};
use products::credit::order::{Action, Instalments, Purchase, Terms, is_line};
use products::customer::{CardId, Payment};

use super::LineId;
use super::instalments::{optional, required};
use crate::convert::fields::Fields;
use crate::convert::{
    CODE, ChargeTariff, Intent, NewPayment, Refusal, TenantContext, ToIntent, account_name, intent,
    invalid, key, named_account, new_payment,
};
use crate::proto::v1;
use crate::proto::v1::credit_operation::Request;

/// Whether a command is a lender's decision.
pub fn is_lenders(command: &Command) -> bool {
    if let Command::Act { order, action } = command {
        return (is_line(*order) && Action::read(action).is_some_and(|(it, _)| it.is_lenders()))
            || super::applications::decides_application(*order, action);
    }
    matches!(command, Command::Make { order, .. } if is_line(*order))
}

/// Whether a command pays someone with the borrower's credit.
pub fn is_purchase(command: &Command) -> bool {
    let Command::Act { order, action } = command else { return false };
    is_line(*order) && matches!(Action::read(action), Some((Action::Pay(_), _)))
}

/// Parses a payment with credit. Its payee is parsed like that of any other payment.
pub fn new_purchase(
    asked: &v1::PayWithCreditRequest,
    context: TenantContext<'_>,
    tariff: ChargeTariff,
) -> Result<NewPayment, Refusal> {
    let line = LineId::read(&asked.name, context)?;
    let mut fields = Fields::of(context);
    let plan = optional(&mut fields, asked.instalments);
    fields.done(Some(()))?;
    let v1::PayWithCreditRequest { idempotency_key, payee, amount, is_confirmed, .. } =
        asked.clone();
    let payer_account = account_name(line.account);
    let pay = v1::PayRequest {
        idempotency_key,
        payer_account,
        payee,
        amount,
        is_confirmed,
        ..Default::default()
    };
    Ok(new_payment(&pay, context, tariff)?.with_credit(&line.product, plan))
}

impl NewPayment {
    /// The account or charge that is paid.
    #[must_use]
    pub const fn payee(&self) -> AccountId {
        self.payment.payee
    }

    /// The same payment, made from the payer's credit line for a product.
    #[must_use]
    pub fn with_credit(mut self, product: &str, plan: Option<Instalments>) -> Self {
        let Payment { payee, amount, currency, way, is_confirmed, until, .. } = self.payment;
        let action = Action::Pay(Purchase { payee, amount, plan, way, is_confirmed, until });
        let request = &mut self.order.pay.request;
        let order = LineId::new(self.payer, product).order(request.tenant);
        request.command = Command::Act { order, action: action.encode_in(Some(currency)) };
        self
    }
}

pub(super) const fn allocation(is_dearest_first: bool) -> Allocation {
    if is_dearest_first { Allocation::DearestFirst } else { Allocation::OldestFirst }
}

pub(super) const fn prepayment(lowers_payment: bool) -> Prepayment {
    if lowers_payment { Prepayment::LowerPayment } else { Prepayment::Shorten }
}

/// The fields of a request about a wallet's line.
pub(super) struct Reader<'a> {
    pub(super) fields: Fields<'a>,
    account: AccountId,
    /// The currency of its amount, which the ledger compares with the line's.
    pub(super) currency: Option<Currency>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(context: TenantContext<'a>, account: AccountId) -> Self {
        Self { fields: Fields::of(context), account, currency: None }
    }

    pub(super) fn money(
        &mut self,
        field: &'static str,
        money: Option<&v1::Money>,
    ) -> Option<Amount> {
        let Some(v1::Money { currency_code, units_minor }) = money else {
            self.fields.wrong(field, "missing; send an amount and its currency");
            return None;
        };
        self.currency = Currency::from_code(currency_code).ok();
        if self.currency.is_none() {
            self.fields.wrong(format!("{field}.currency_code"), invalid::currency(currency_code));
        }
        self.fields.amount(format!("{field}.units_minor"), *units_minor)
    }

    pub(super) fn card(&mut self, name: &str) -> Option<CardId> {
        self.fields.own_card("card", name, Some(self.account))?
    }

    pub(super) fn word(&mut self, field: &'static str, text: &str) -> String {
        if !is_name(text) {
            let expected = "1 to 64 letters, digits, `_`, `-` or `.`";
            self.fields.wrong(field, invalid::text(text, "is malformed", expected));
        }
        text.to_owned()
    }
}

pub(super) fn act(
    idempotency_key: &str,
    line: &LineId,
    context: TenantContext<'_>,
    action: impl FnOnce(&mut Reader<'_>) -> Option<Action>,
) -> Result<Intent, Refusal> {
    let key = key(idempotency_key)?;
    let mut read = Reader::new(context, line.account);
    let action = action(&mut read);
    let action = read.fields.done(action)?.encode_in(read.currency);
    let command = Command::Act { order: line.order(context.tenant), action };
    Ok(Intent { payer: Some(line.account), ..intent(key, context.tenant, command) })
}

/// A request that becomes one command for a line.
pub(super) trait LineRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal>;
}

impl<T: LineRequest> ToIntent for T {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        self.read(context.into())
    }
}

impl LineRequest for v1::OpenCreditLineRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let key = key(&self.idempotency_key)?;
        let account = named_account("account", &self.account, context)?;
        let mut read = Reader::new(context, account);
        let product = read.word("product", &self.product);
        let decision = read.word("decision_id", &self.decision_id);
        let limit = read.money("limit", self.limit.as_ref());
        let bill_day = u8::try_from(self.bill_day).ok().filter(|day| (1..=31).contains(day));
        if bill_day.is_none() {
            read.fields.wrong("bill_day", invalid::number(self.bill_day, "1 to 31"));
        }
        let ((limit, currency), bill_day) =
            read.fields.done(limit.zip(read.currency).zip(bill_day))?;
        let order = LineId::new(account, &product).order(context.tenant);
        let terms = Terms { account, product, bill_day, decision, limit: limit.minor() }.encode();
        Ok(intent(key, context.tenant, Command::Make { order, currency, terms, seed: [0; 32] }))
    }
}

impl LineRequest for v1::PayWithCreditRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        if self.payee.starts_with(CODE) {
            return Err(Refusal::field("payee", "a batch cannot pay a code; use PayWithCredit"));
        }
        Ok(new_purchase(self, context, ChargeTariff::default())?.order.pay)
    }
}

impl LineRequest for v1::SetCreditLimitRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            let decision = read.word("decision_id", &self.decision_id);
            let limit = read.money("limit", self.limit.as_ref())?.minor();
            Some(Action::SetLimit { account: read.account, decision, limit })
        })
    }
}

impl LineRequest for v1::SetCreditFrozenRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            if self.is_frozen.is_none() {
                read.fields.wrong("is_frozen", "missing; send true or false");
            }
            Some(Action::SetFrozen(self.is_frozen?))
        })
    }
}

impl LineRequest for v1::SetCreditAutopayRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            let autopay = match self.autopay() {
                v1::CreditAutopay::Off => Autopay::Off,
                v1::CreditAutopay::Minimum => Autopay::Minimum,
                v1::CreditAutopay::Full => Autopay::Full,
                v1::CreditAutopay::Unspecified => {
                    read.fields
                        .wrong("autopay", invalid::choice(self.autopay, "off, minimum or full"));
                    return None;
                }
            };
            Some(Action::SetAutopay { autopay, card: read.card(&self.card) })
        })
    }
}

impl LineRequest for v1::CloseCreditLineRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |_| Some(Action::Close))
    }
}

impl LineRequest for v1::DrawCreditRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            let (card, plan) =
                (read.card(&self.card), optional(&mut read.fields, self.instalments));
            Some(Action::Draw { amount: read.money("amount", self.amount.as_ref())?, card, plan })
        })
    }
}

impl LineRequest for v1::CancelCreditDrawRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            if self.plan == 0 {
                return read.money("amount", self.amount.as_ref()).map(Action::CancelDraw);
            }
            if self.amount.is_some() {
                read.fields.wrong("amount", "a loan is returned whole; omit it");
            }
            Some(Action::CancelLoan(self.plan))
        })
    }
}

impl LineRequest for v1::RepayCreditRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            let (card, allocation) = (read.card(&self.card), allocation(self.dearest_first));
            Some(Action::Repay {
                amount: read.money("amount", self.amount.as_ref())?,
                card,
                allocation,
            })
        })
    }
}

impl LineRequest for v1::BounceCreditRepaymentRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let (line, repayment) = LineId::read_activity(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |_| Some(Action::Bounce(repayment)))
    }
}

impl LineRequest for v1::ConvertCreditRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            let plan = required(&mut read.fields, self.instalments)?;
            let charge = Some(&self.charge).filter(|name| !name.is_empty());
            if self.amount.is_none() && charge.is_none() {
                return Some(Action::ConvertBill(plan));
            }
            let charge = charge.and_then(|name| read.fields.charge("charge", name));
            let payee = charge.map(|charge| charge.order().payee());
            Some(Action::ConvertPurchase {
                amount: read.money("amount", self.amount.as_ref())?,
                payee,
                plan,
            })
        })
    }
}

impl LineRequest for v1::SettleCreditPlanRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let (line, plan) = LineId::read_plan(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            let quoted = self.quoted.as_ref().and_then(|it| read.money("quoted", Some(it)));
            Some(Action::Settle { plan, card: read.card(&self.card), quoted })
        })
    }
}

impl LineRequest for v1::PrepayCreditPlanRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let (line, plan) = LineId::read_plan(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            let (card, how) = (read.card(&self.card), prepayment(self.lower_payment));
            Some(Action::Prepay {
                plan,
                amount: read.money("amount", self.amount.as_ref())?,
                card,
                how,
            })
        })
    }
}

impl LineRequest for v1::RestructureCreditRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            let waiver = self.waiver.as_ref().and_then(|it| read.money("waiver", Some(it)));
            let plan = required(&mut read.fields, self.instalments)?;
            Some(Action::Restructure { waiver: waiver.map_or(0, Amount::minor), plan })
        })
    }
}

impl LineRequest for v1::AccelerateCreditRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |_| Some(Action::Accelerate))
    }
}

impl LineRequest for v1::WriteOffCreditRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let line = LineId::read(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |_| Some(Action::WriteOff))
    }
}

impl LineRequest for v1::CreditOperation {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let missing = || Refusal::field("request", "must have exactly one operation, such as draw");
        match self.request.as_ref().ok_or_else(missing)? {
            Request::SetAutopay(v1::SetCreditAutopayRequest { password, .. })
            | Request::Close(v1::CloseCreditLineRequest { password, .. })
            | Request::RequestRestructuring(v1::RequestCreditRestructuringRequest {
                password,
                ..
            })
            | Request::Convert(v1::ConvertCreditRequest { password, .. })
                if !password.is_empty() =>
            {
                Err(Refusal::field("password", "a batch cannot carry one; send this request alone"))
            }
            Request::Open(request) => request.read(context),
            Request::SetLimit(request) => request.read(context),
            Request::SetFrozen(request) => request.read(context),
            Request::SetAutopay(request) => request.read(context),
            Request::Close(request) => request.read(context),
            Request::Pay(request) => request.read(context),
            Request::Draw(request) => request.read(context),
            Request::CancelDraw(request) => request.read(context),
            Request::Repay(request) => request.read(context),
            Request::Bounce(request) => request.read(context),
            Request::Convert(request) => request.read(context),
            Request::Settle(request) => request.read(context),
            Request::Prepay(request) => request.read(context),
            Request::Restructure(request) => request.read(context),
            Request::Accelerate(request) => request.read(context),
            Request::WriteOff(request) => request.read(context),
            Request::PayOff(request) => request.read(context),
            Request::Dispute(request) => request.read(context),
            Request::DecideDispute(request) => request.read(context),
            Request::RequestRestructuring(request) => request.read(context),
            Request::RefuseRestructuring(request) => request.read(context),
            Request::Correct(request) => request.read(context),
            Request::SetTerms(request) => request.read(context),
        }
    }
}
