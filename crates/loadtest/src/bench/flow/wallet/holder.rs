//! A simulated wallet holder. It makes the calls of each operation, including those of the
//! merchant.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::{Arc, PoisonError};

use ledger::Rejection;
use prost::Message;
use wire::convert::{CODE, repayment_id, repayment_name};
use wire::proto::v1;
use wire::status::DecodedStatus;

use super::operation::{Kind, Operation};
use super::{Cards, Wallets};
use crate::bench::answers::{AttemptResult, BatchAnswer};
use crate::bench::flow::again::{Made, Maker};
use crate::bench::flow::customer::{as_unknown, heard, key, money};
use crate::bench::grpc::{CallError, MethodHead, encoded};
use crate::bench::intents::Intents;
use crate::bench::lane::Lane;
use crate::bench::template::Transfer;
use crate::bench::unary::Caller;
use crate::verify::Wanted;

const TOP_UP: &str = "Repayments/CreateTopUp";
const WITHDRAW: &str = "Repayments/CreateWithdrawal";
const REPAY: &str = "Repayments/CreateRepayment";
const PAY: &str = "Customers/Pay";
const SHOW_CODE: &str = "Customers/CreatePaymentCode";
const CHARGE: &str = "Charges/CreateCharge";
const COLLECT: &str = "Charges/CollectCharge";
const REFUND: &str = "Charges/RefundCharge";
const SHARE: &str = "Charges/ShareCharge";
const RETURN_SHARE: &str = "Charges/ReturnShare";
const SETTLE: &str = "Charges/SettleCharge";
const PAYROLL: &str = "Charges/SubmitPayroll";

const METHODS: [&str; 12] = [
    TOP_UP,
    WITHDRAW,
    REPAY,
    PAY,
    SHOW_CODE,
    CHARGE,
    COLLECT,
    REFUND,
    SHARE,
    RETURN_SHARE,
    SETTLE,
    PAYROLL,
];

/// One of many holders that share a connection.
#[derive(Clone, Debug)]
pub(in crate::bench) struct Holder {
    lane: Rc<Lane>,
    methods: Rc<BTreeMap<&'static str, MethodHead>>,
    wallets: Arc<Wallets>,
    intents: Intents,
}

impl Holder {
    pub(in crate::bench) fn at(
        lane: &Rc<Lane>,
        (wallets, intents): (&Arc<Wallets>, Intents),
    ) -> anyhow::Result<Self> {
        let method = |name| Ok((name, lane.method(&format!("/paycore.v1.{name}"))?));
        let methods = Rc::new(METHODS.into_iter().map(method).collect::<anyhow::Result<_>>()?);
        Ok(Self { lane: Rc::clone(lane), methods, wallets: Arc::clone(wallets), intents })
    }

    async fn act(&self, transfer: &Transfer) -> Result<Made, AttemptResult> {
        let number = |id| self.intents.number(id).ok_or_else(AttemptResult::nonsense);
        let (debit, credit) = (number(transfer.debit)?, number(transfer.credit)?);
        let operation =
            Operation::of(Wanted { debit, credit, amount: transfer.amount }, self.intents.accounts);
        let key = key(transfer);
        if operation.kind == Kind::Payroll {
            return Ok(Made { heard: self.pay_all(&operation, key).await?, name: String::new() });
        }
        if operation.kind.asks_bank() {
            let paid = self.use_card(&operation, key).await?;
            return Ok(Made { heard: heard(&paid), name: paid.resource });
        }
        let (paid, name) = self.pay_merchant(&operation, &key).await?;
        self.settle(&operation, &key, &name).await.map_err(as_unknown)?;
        Ok(Made { heard: heard(&paid), name })
    }

    async fn use_card(
        &self,
        operation: &Operation,
        idempotency_key: String,
    ) -> Result<v1::Posted, AttemptResult> {
        let cards = usize::try_from(operation.payer).ok().and_then(|at| self.wallets.cards.get(at));
        let Cards { debit, credit } = cards.ok_or_else(AttemptResult::nonsense)?;
        let (card, amount) = (debit.clone(), Some(money(operation.amount)));
        if operation.kind == Kind::TopUp {
            let top_up = v1::CreateTopUpRequest { idempotency_key, card, amount, no_wait: true };
            return self.debit_card(TOP_UP, &top_up).await;
        }
        if operation.kind == Kind::Withdrawal {
            let withdrawal = v1::CreateWithdrawalRequest { idempotency_key, card, amount };
            return self.ask(WITHDRAW, &withdrawal).await;
        }
        if operation.kind == Kind::CardPayment {
            let [payee, ..] = operation.others;
            let pay = self.payment(operation, &idempotency_key, self.account(payee));
            return self
                .debit_card(PAY, &v1::PayRequest { from_card: card, no_wait: true, ..pay })
                .await;
        }
        let repayment = v1::CreateRepaymentRequest {
            idempotency_key,
            payer_account: self.account(operation.payer),
            card: credit.clone(),
            amount,
            from_card: if operation.kind.is_funded() { card } else { String::new() },
            portion: v1::RepaymentPortion::Free.into(),
            no_wait: true,
        };
        self.debit_card(REPAY, &repayment).await
    }

    /// Returns the payment, and the name of its charge.
    async fn pay_merchant(
        &self,
        operation: &Operation,
        key: &str,
    ) -> Result<(v1::Posted, String), AttemptResult> {
        let [merchant, ..] = operation.others;
        let (merchant_account, amount) = (self.account(merchant), Some(money(operation.amount)));
        let idempotency_key = key.to_owned();
        let paid: v1::Posted = if operation.kind == Kind::StaticCode {
            self.ask(PAY, &self.payment(operation, key, format!("{CODE}{merchant_account}")))
                .await?
        } else if operation.kind == Kind::PaymentCode {
            let payment_code = self.payment_code(operation.payer, key).await?;
            let collect = v1::CollectChargeRequest {
                idempotency_key,
                merchant_account,
                amount,
                payment_code,
                ..Default::default()
            };
            self.ask(COLLECT, &collect).await?
        } else {
            let charge = v1::CreateChargeRequest {
                idempotency_key,
                merchant_account,
                amount,
                is_shared: operation.kind == Kind::Sharing,
                out_trade_no: String::new(),
                ..Default::default()
            };
            let v1::Posted { resource: name, .. } = self.ask(CHARGE, &charge).await?;
            let read = if operation.kind == Kind::DynamicCode { CODE } else { "" };
            let paid =
                self.ask(PAY, &self.payment(operation, key, format!("{read}{name}"))).await?;
            return Ok((paid, name));
        };
        let name = paid.resource.clone();
        Ok((paid, name))
    }

    /// Two codes issued to one payer in the same millisecond are identical and pay only once, so a
    /// duplicate is retried.
    async fn payment_code(&self, payer: u32, key: &str) -> Result<String, AttemptResult> {
        let codes = || self.wallets.codes.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(code) = codes().by_key.get(key) {
            return Ok(code.clone());
        }
        let asked =
            v1::CreatePaymentCodeRequest { account: self.account(payer), ..Default::default() };
        let v1::PaymentCode { code, .. } = self.ask(SHOW_CODE, &asked).await?;
        let mut shown = codes();
        if !shown.all.insert(code.clone()) {
            let code = "SAME_CODE".to_owned();
            return Err(AttemptResult::Failed { code, unknown: false, retryable: true });
        }
        shown.by_key.insert(key.to_owned(), code.clone());
        Ok(code)
    }

    /// The merchant's steps after a charge is paid: refund, profit sharing and settlement.
    async fn settle(
        &self,
        operation: &Operation,
        key: &str,
        name: &str,
    ) -> Result<(), AttemptResult> {
        let keyed = |step: &str| (format!("{key}/{step}"), name.to_owned());
        if operation.refund() > 0 {
            let ((idempotency_key, name), units_minor) =
                (keyed("refund"), minor(operation.refund()));
            let refund = v1::RefundChargeRequest {
                idempotency_key,
                name,
                units_minor,
                ..Default::default()
            };
            self.ask::<v1::Posted>(REFUND, &refund).await?;
        }
        let ([_, partner, _], (given, returned)) = (operation.others, operation.share());
        if given > 0 {
            let ((idempotency_key, name), account) = (keyed("share"), self.account(partner));
            let shares =
                vec![v1::ChargeShare { account: account.clone(), units_minor: minor(given) }];
            let share = v1::ShareChargeRequest { idempotency_key, name, shares };
            self.ask::<v1::Posted>(SHARE, &share).await?;
            let ((idempotency_key, name), amount) = (keyed("return"), Some(money(returned)));
            let back = v1::ReturnShareRequest { idempotency_key, name, account, amount };
            self.ask::<v1::Posted>(RETURN_SHARE, &back).await?;
        }
        let (idempotency_key, name) = keyed("settle");
        match self
            .ask::<v1::Posted>(SETTLE, &v1::SettleChargeRequest { idempotency_key, name })
            .await
        {
            // The charge was already settled automatically at the end of its day.
            Err(AttemptResult::Rejected { code, .. }) if code == "SHARING_FINISHED" => Ok(()),
            settled => settled.map(drop),
        }
    }

    /// Submits a payroll. Returns the first row's result if all rows were paid.
    async fn pay_all(
        &self,
        operation: &Operation,
        batch: String,
    ) -> Result<AttemptResult, AttemptResult> {
        let row = |(account, amount): (u32, u64)| v1::PayrollRow {
            id: account.to_string(),
            account: self.account(account),
            units_minor: minor(amount),
        };
        let payroll = v1::SubmitPayrollRequest {
            payer_account: self.account(operation.payer),
            batch,
            amount: Some(money(operation.rows().iter().map(|(_, amount)| amount).sum())),
            rows: operation.rows().map(row).into(),
            // Random rows can equal those of an earlier batch.
            allow_repeats: true,
            whole_batch: false,
        };
        let BatchAnswer { outcomes } = self.ask(PAYROLL, &payroll).await?;
        let heard: Vec<AttemptResult> = outcomes.into_iter().map(AttemptResult::from).collect();
        if let Some(unpaid) = heard.iter().find(|row| !matches!(row, AttemptResult::Posted { .. }))
        {
            return Err(as_unknown(unpaid.clone()));
        }
        heard.into_iter().next().ok_or_else(AttemptResult::nonsense)
    }

    fn payment(&self, operation: &Operation, key: &str, payee: String) -> v1::PayRequest {
        v1::PayRequest {
            idempotency_key: key.to_owned(),
            payer_account: self.account(operation.payer),
            payee,
            amount: Some(money(operation.amount)),
            ..Default::default()
        }
    }

    fn account(&self, number: u32) -> String {
        wire::convert::account_name(self.intents.account(number))
    }

    /// The retry of a call with `no_wait` reports a decline that is known by then. The ledger's outcome is the same, so the judge gets
    /// that, and reads the order's end like any other's.
    async fn debit_card(
        &self,
        method: &str,
        asked: &impl Message,
    ) -> Result<v1::Posted, AttemptResult> {
        let method = self.methods.get(method).ok_or_else(AttemptResult::nonsense)?;
        match self.lane.call(method, encoded(asked)).await {
            Ok(answer) => v1::Posted::decode(answer).map_err(|_| AttemptResult::nonsense()),
            Err(why) => declined(&why).ok_or_else(|| AttemptResult::no_answer(&why)),
        }
    }

    async fn ask<A: Message + Default>(
        &self,
        method: &str,
        asked: &impl Message,
    ) -> Result<A, AttemptResult> {
        let method = self.methods.get(method).ok_or_else(AttemptResult::nonsense)?;
        let answer = self.lane.call(method, encoded(asked)).await;
        A::decode(answer.map_err(|why| AttemptResult::no_answer(&why))?)
            .map_err(|_| AttemptResult::nonsense())
    }
}

impl Maker for Holder {
    async fn make(&self, transfer: &Transfer) -> Made {
        self.act(transfer).await.unwrap_or_else(|heard| Made { heard, name: String::new() })
    }
}

impl Caller for Holder {
    async fn call(&mut self, transfer: &Transfer) -> AttemptResult {
        self.make(transfer).await.heard
    }
}

/// The replayed outcome behind a `PAYMENT_DECLINED`.
fn declined(why: &CallError) -> Option<v1::Posted> {
    let CallError::Status(status) = why else { return None };
    let DecodedStatus::Coded { entry, metadata, .. } = DecodedStatus::read(status) else {
        return None;
    };
    let value = |name: &str| Some(metadata.iter().find(|(it, _)| it == name)?.1.clone());
    let resource = repayment_name(repayment_id("payment", &value("payment")?).ok()?);
    let (transfer, replayed) =
        (value("transfer")?, value("replayed").is_some_and(|it| it == "true"));
    (entry.code == Rejection::PaymentDeclined.code()).then(|| v1::Posted {
        transfer,
        resource,
        replayed,
        ..Default::default()
    })
}

fn minor(amount: u64) -> i64 {
    money(amount).units_minor
}
