//! What release 0.3.0 added to the SDK's public API. This file must go on compiling, unchanged.
//!
//! It continues `released_api_0_2.rs`. Of a type that is named there, it has only the new fields and variants.
#![allow(dead_code, reason = "the compiler is the test; nothing here needs to run")]
#![allow(clippy::all, clippy::pedantic, clippy::nursery, reason = "the signatures are fixed")]

use std::borrow::Borrow;
use std::collections::HashMap;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::marker::PhantomData;
use std::str::FromStr;
use std::time::Duration;

use client::*;
use prost_types::Timestamp;
use tokio_stream::Stream;
use wire::proto::v1;

/// The exact type of a value, which no coercion can change.
fn type_of<T>(_: &T) -> PhantomData<T> {
    PhantomData
}

/// Calls each function from one that has its released signature. Generic parameters are in square brackets.
macro_rules! functions {
    ($($kind:ident $([$($generic:tt)*])? $head:ident $(:: $(<$of:ty>::)? $tail:ident)*
        ($($name:ident: $type:ty),*) -> $result:ty;)*) => {$(
        const _: () = {
            function!($kind [$($($generic)*)?] ($($name: $type),*) $result {
                $head $(:: $(<$of>::)? $tail)*($($name),*)
            });
        };
    )*};
}

macro_rules! function {
    (fn [$($generic:tt)*] $parameters:tt $result:ty $body:block) => {
        fn released<$($generic)*> $parameters -> $result $body
    };
    (const [$($generic:tt)*] $parameters:tt $result:ty $body:block) => {
        const fn released<$($generic)*> $parameters -> $result $body
    };
    (async [$($generic:tt)*] $parameters:tt $result:ty $body:block) => {
        fn released<$($generic)*> $parameters -> impl Future<Output = $result> + Send $body
    };
}

macro_rules! fields {
    ($($owner:ty { $($field:tt: $type:ty),* })*) => {$(
        const _: fn($owner) = |value| {
            $(let _: PhantomData<$type> = type_of(&value.$field);)*
        };
    )*};
}

/// Builds each variant. The fields of a tuple variant are numbered.
macro_rules! variants {
    ($($owner:ty { $($variant:ident $({ $($field:tt: $type:ty),* })?),* })*) => {$(
        const _: fn() = || {
            type Owner = $owner;
            $(let _ = Owner::$variant $({ $($field: any::<$type>()),* })?;)*
        };
    )*};
}

fn any<T>() -> T {
    unreachable!("nothing here runs")
}

macro_rules! traits {
    ($([$($bounds:tt)*] for $($type:ty),*;)*) => {$(
        const _: fn() = || {
            fn check<T: $($bounds)*>() {}
            $(check::<$type>();)*
        };
    )*};
}

functions! {
    async Client::summary_with_credit(this: &Client, account: AccountId, period: (Time, Time)) -> Result<(StatementSummary,
        Vec<credit::CreditTotal>), Error>;
    async Client::repayment_fee(this: &Client, account: AccountId, amount: Option<Amount>) -> Result<CardFee, Error>;
    async Client::withdrawal_fee(this: &Client, account: AccountId, amount: Amount) -> Result<CardFee, Error>;
    async Client::set_payee(this: &Client, request: &SetPayeeRequest) -> Result<Posted, Error>;
    async Client::payee(this: &Client, account: impl Display + Send) -> Result<Payee, Error>;
    async Client::checkout(this: &Client, charge: ChargeId) -> Result<Checkout, Error>;
    fn credit::NewApplication::new(line: impl Borrow<credit::LineId>, birth_date: &str) -> credit::NewApplication;
    fn credit::NewApplication::with_key(this: credit::NewApplication, key: impl Into<String>) -> credit::NewApplication;
    fn credit::NewApplication::with_bill_day(this: credit::NewApplication, day: u8) -> credit::NewApplication;
    fn credit::NewApplication::with_limit(this: credit::NewApplication, limit: Money) -> credit::NewApplication;
    async Client::apply_for_credit(this: &Client, application: &credit::NewApplication) -> Result<credit::CreditApplication,
        Error>;
    async Client::decide_credit_application(this: &Client, key: &str, name: &str, limit: Option<Money>, decision_id: &str) ->
        Result<Posted, Error>;
    async Client::credit_application(this: &Client, name: &str) -> Result<credit::CreditApplication, Error>;
    async Client::credit_applications(this: &Client, account: Option<AccountId>, state: Option<credit::CreditApplicationState>,
        query: &ListQuery) -> Result<ListPage<credit::CreditApplication>, Error>;
    async Client::amend_credit_mark(this: &Client, key: &str, name: &str, amount: Option<Money>, reason: &str) -> Result<Posted,
        Error>;
    fn credit::CreditRequest::pay_off(line: impl Borrow<credit::LineId>, card: Option<CardId>, quoted: Option<Money>) ->
        credit::CreditRequest;
    fn credit::CreditRequest::dispute(line: impl Borrow<credit::LineId>, purchase: impl Display, amount: Option<Money>, reason:
        &str) -> credit::CreditRequest;
    fn credit::CreditRequest::decide_dispute(line: impl Borrow<credit::LineId>, purchase: impl Display, is_upheld: bool, reason:
        &str) -> credit::CreditRequest;
    fn credit::CreditRequest::request_restructuring(line: impl Borrow<credit::LineId>, periods: u16, reason: &str) ->
        credit::CreditRequest;
    fn credit::CreditRequest::refuse_restructuring(line: impl Borrow<credit::LineId>, reason: &str) -> credit::CreditRequest;
    fn credit::CreditRequest::waive(line: impl Borrow<credit::LineId>, amount: Option<Money>, reason: &str) ->
        credit::CreditRequest;
    fn credit::CreditRequest::give_credit(line: impl Borrow<credit::LineId>, amount: Money, reason: &str) ->
        credit::CreditRequest;
    fn credit::CreditRequest::settle_for_less(line: impl Borrow<credit::LineId>, agreed: Money, reason: &str) ->
        credit::CreditRequest;
    fn credit::CreditRequest::write_off_fraud(line: impl Borrow<credit::LineId>, reason: &str) -> credit::CreditRequest;
    fn credit::CreditRequest::set_rate(line: impl Borrow<credit::LineId>, daily_ppm: u32, reason: &str) -> credit::CreditRequest;
    fn credit::CreditRequest::set_bill_day(line: impl Borrow<credit::LineId>, day: u8, reason: &str) -> credit::CreditRequest;
    fn credit::PurchaseRefund::new(purchase: TransferId, amount: Option<Money>) -> credit::PurchaseRefund;
    fn credit::PurchaseRefund::with_key(this: credit::PurchaseRefund, key: impl Into<String>) -> credit::PurchaseRefund;
    async Client::refund_credit_purchase(this: &Client, refund: &credit::PurchaseRefund) -> Result<Posted, Error>;
    async Client::credit_bill(this: &Client, line: impl Borrow<credit::LineId> + Send, number: u32)
        -> Result<credit::ItemizedCreditBill, Error>;
    async Client::credit_cases(this: &Client, line: impl Borrow<credit::LineId> + Send, query: &ListQuery)
        -> Result<ListPage<credit::CreditCase>, Error>;
    async Client::alias_state(this: &Client, alias: &str) -> Result<AliasState, Error>;
    fn Error::returned_split(this: &Error) -> Option<ReturnedSplit>;
    async Client::portfolio(this: &Client) -> Result<Vec<lending::PortfolioRow>, Error>;
    async Client::portfolio_page(this: &Client, query: &ListQuery) -> Result<ListPage<lending::PortfolioRow>, Error>;
    async Client::lending_work(this: &Client, kind: lending::LendingWorkKind, min_days_past_due: u32, query: &ListQuery) ->
        Result<ListPage<lending::LendingWorkItem>, Error>;
    async Client::import_loan(this: &Client, loan: lending::ImportLoanRequest) -> Result<lending::ImportedLoan, Error>;
    fn Client::with_payment_password(this: &Client, password: &str) -> Client;
    fn Request::with_overdraft(this: Request, kind: OverdraftKind) -> Request;
    fn Request::with_value_date(this: Request, date: ValueDate) -> Request;
    async Client::create_customer_session(this: &Client, request: &CreateCustomerSessionRequest) -> Result<IssuedCredential,
        Error>;
    async Client::create_merchant_key(this: &Client, request: &CreateMerchantKeyRequest) -> Result<IssuedCredential, Error>;
    async Client::revoke_credential(this: &Client, request: &RevokeCredentialRequest) -> Result<Posted, Error>;
    async Client::list_credentials(this: &Client, account: AccountId) -> Result<Vec<Credential>, Error>;
    fn NewTransaction::leg(this: NewTransaction, debit: AccountId, credit: AccountId, amount: Money) -> NewTransaction;
    fn NewTransaction::split(this: NewTransaction, debit: AccountId, amount: Money, shares: &[(AccountId, &str)]) ->
        NewTransaction;
    fn NewTransaction::exchange(this: NewTransaction, exchange: Exchange) -> NewTransaction;
    fn NewTransaction::hold(this: NewTransaction, ttl: Duration) -> NewTransaction;
    fn NewTransaction::value_date(this: NewTransaction, date: ValueDate) -> NewTransaction;
    fn NewTransaction::memo(this: NewTransaction, memo: impl Into<String>) -> NewTransaction;
    fn NewTransaction::metadata(this: NewTransaction, pairs: impl IntoIterator<Item = (String, String)>) -> NewTransaction;
    fn NewReversal::amount(this: NewReversal, amount: Money) -> NewReversal;
    fn NewReversal::leg(this: NewReversal, leg: u32, amount: Money) -> NewReversal;
    fn NewReversal::value_date(this: NewReversal, date: ValueDate) -> NewReversal;
    fn NewReversal::memo(this: NewReversal, memo: impl Into<String>) -> NewReversal;
    fn NewReversal::metadata(this: NewReversal, pairs: impl IntoIterator<Item = (String, String)>) -> NewReversal;
    fn TransactionFilter::state(this: TransactionFilter, state: TransactionState) -> TransactionFilter;
    fn TransactionFilter::metadata(this: TransactionFilter, key: impl Into<String>, value: impl Into<String>) ->
        TransactionFilter;
    async Client::create_transaction(this: &Client, new: &NewTransaction, key: &str) -> Result<Posted, Error>;
    async Client::check_transaction(this: &Client, new: &NewTransaction) -> Result<Vec<TransactionLegDetails>, Error>;
    async Client::post_transaction(this: &Client, id: TransferId, key: &str) -> Result<Posted, Error>;
    async Client::void_transaction(this: &Client, id: TransferId, key: &str) -> Result<Posted, Error>;
    async Client::reverse_transaction(this: &Client, id: TransferId, what: &NewReversal, key: &str) -> Result<Posted, Error>;
    async Client::create_transfer_reversal(this: &Client, id: TransferId, what: &NewReversal, key: &str) -> Result<Posted, Error>;
    async Client::transaction(this: &Client, id: TransferId) -> Result<Transaction, Error>;
    async Client::list_transactions(this: &Client, filter: &TransactionFilter, query: &ListQuery) -> Result<ListPage<Transaction>,
        Error>;
    const Annotated::<Account>::overdraft(this: &Annotated<Account>) -> Option<Overdraft>;
    async Client::set_overdraft_limit(this: &Client, account: AccountId, limit: i64, key: &str) -> Result<Posted, Error>;
    async Client::set_overdraft_cap(this: &Client, tenant: TenantId, currency: Currency, cap: i64, key: &str) -> Result<Posted,
        Error>;
    async Client::create_asset(this: &Client, code: &str, scale: u32, key: &str) -> Result<Posted, Error>;
    async Client::pay_out_income(this: &Client, payee: AccountId, money: Money, key: &str) -> Result<Posted, Error>;
    async Client::set_merchant_fee(this: &Client, merchant: AccountId, fee_ppm: Option<u32>, key: &str) -> Result<Posted, Error>;
    async Client::overdraft_caps(this: &Client) -> Result<Vec<OverdraftCap>, Error>;
    async Client::assets(this: &Client) -> Result<Vec<Currency>, Error>;
    async Client::merchant_fee(this: &Client, merchant: AccountId) -> Result<Option<u32>, Error>;
    const Annotated::<Posting>::value_date(this: &Annotated<Posting>) -> Option<ValueDate>;
    async Client::day_balances(this: &Client, account: AccountId, date: ValueDate) -> Result<DayBalances, Error>;
    fn Client::value_postings(this: &Client, account: AccountId, from: Option<ValueDate>, to: Option<ValueDate>) -> impl
        Stream<Item = Result<ValuePosting, Error>> + Send + use<>;
    async Client::value_page(this: &Client, request: v1::ListValuePostingsRequest) -> Result<v1::ListPostingsResponse, Error>;
    async Client::close_period(this: &Client, through: ValueDate, key: &str) -> Result<Posted, Error>;
    async Client::closed_through(this: &Client) -> Result<Option<ValueDate>, Error>;
    fn AuthorizedPayment::on_credit(this: AuthorizedPayment, line: &credit::LineId, plan: Option<credit::Instalments>) ->
        AuthorizedPayment;
    fn NewStandingAuthorization::on_credit(this: NewStandingAuthorization, line: &credit::LineId) -> NewStandingAuthorization;
    const Currency::is_asset(this: Currency) -> bool;
    fn Currency::letters(this: Currency) -> &'static str;
    fn ValueDate::from_days(days: u64) -> ValueDate;
    fn ValueDate::at(time: Time) -> ValueDate;
    const ValueDate::days(this: ValueDate) -> u16;
    fn ValueDate::end(this: ValueDate) -> Time;
    fn ReturnedSplit::read(metadata: &[(String, String)]) -> Option<ReturnedSplit>;
    fn lending::figures(row: &lending::PortfolioRow) -> Vec<(&'static str, i64)>;
}

const _: ValueDate = ValueDate::MAX;

fields! {
    CardFee { fee: Option<v1::Money>, free_quota: Option<v1::Money>, free_left: Option<v1::Money> }
    ChargeDetails { checkout_url: Option<String>, transfers: Vec<TransferId> }
    Checkout { charge: String, merchant: Option<v1::Payee>, amount: Option<v1::Money>, state: i32, is_paid_by_caller: bool,
        memo: String, out_trade_no: String, expire_time: Option<Timestamp>, return_url: String }
    CreateCustomerSessionRequest { idempotency_key: String, account: String, ttl: Option<prost_types::Duration>, label: String }
    CreateMerchantKeyRequest { idempotency_key: String, account: String, ttl: Option<prost_types::Duration>, label: String }
    Credential { name: String, account: String, kind: i32, label: String, create_time: Option<Timestamp>,
        expire_time: Option<Timestamp> }
    CreditAutopayStatus { line: String, autopay: i32, card: String }
    DayBalances { value: i64, booked: i64, currency: Currency }
    EndpointDetails { retry_count: u32, given_up_count: u32, given_up_after: Option<EventId> }
    Exchange { debit: AccountId, credit: AccountId, amount: Money, target_currency: Currency, rate: String,
        source_liquidity: AccountId, target_liquidity: AccountId }
    IssuedCredential { credential: Option<v1::Credential>, secret: String, wallet_url: String, replayed: bool }
    Overdraft { kind: OverdraftKind, limit: i64 }
    OverdraftCap { currency: Currency, cap: i64, used: i64 }
    Payee { account: String, display_name: String, currency_code: String, return_url: String }
    ReturnedLeg { index: usize, reason: Option<String> }
    ReturnedSplit { transfer: Option<TransferId>, returned: Vec<ReturnedLeg>, paid: Option<Vec<usize>> }
    RevokeCredentialRequest { idempotency_key: String, name: String }
    SecurityStatus { service_authorizations: Vec<v1::ServiceAuthorization>, has_more_service_authorizations: bool,
        funding_order: Vec<String>, credit_autopays: Vec<v1::CreditAutopayStatus> }
    SetPayeeRequest { idempotency_key: String, account: String, display_name: Option<String>, return_url: Option<String> }
    StandingAuthorization { credit_line: String }
    Transaction { name: String, state: i32, legs: Vec<v1::TransactionLegDetails>, create_time: Option<Timestamp>,
        end_time: Option<Timestamp>, expire_time: Option<Timestamp>, reverses: String, reversals: Vec<String>, memo: String,
        metadata: HashMap<String, String>, value_date: String }
    TransactionLegDetails { debit_account: String, credit_account: String, amount: Option<v1::Money>,
        reversed: Option<v1::Money> }
    Transfer { exact_kind: Option<String>, reversals: Vec<TransferId>, value_date: Option<ValueDate> }
    TransferLeg { reversed: Option<Money> }
    ValuePosting { posting: Annotated<Posting>, date: ValueDate, balance: i64 }
    credit::CreditActivity { refund_account: String }
    credit::CreditApplication { name: String, account: String, product: String, state: i32, reasons: Vec<i32>,
        limit: Option<v1::Money>, requested_limit: Option<v1::Money>, table_version: u64, payments: Option<v1::Money>,
        income: Option<v1::Money>, line: String, decision_id: String, create_time: Option<Timestamp>,
        due_time: Option<Timestamp> }
    credit::CreditBillPart { kind: i32, plan: u32, amount: Option<v1::Money> }
    credit::CreditCase { date: String, kind: i32, amount: Option<v1::Money>, reason: String, purchase: String, periods: u32,
        daily_interest_ppm: Option<u32>, bill_day: u32 }
    credit::CreditDispute { purchase: String, amount: Option<v1::Money>, reason: String, open_date: String, decide_date: String }
    credit::CreditEventData { application: String }
    credit::CreditInstalmentFee { periods: u32, fee_ppm: u32 }
    credit::CreditLine { rates: Option<v1::CreditRates>, disputed: Option<v1::Money>, disputes: Vec<v1::CreditDispute>,
        restructuring_request: Option<v1::CreditRestructuringRequest>, coming_bill_day: u32 }
    credit::CreditMark { name: String, is_withdrawn: bool, corrected_amount: Option<v1::Money>, reason: String, amends: String }
    credit::CreditQuote { withdrawal_fee: Option<v1::Money> }
    credit::CreditRates { daily_interest_ppm: u32, annual_interest_ppm: u32, daily_penalty_ppm: u32, late_fee_ppm: u32,
        late_fee_min: Option<v1::Money>, cost_cap_ppm: u32, instalment_fees: Vec<v1::CreditInstalmentFee> }
    credit::CreditRestructuringRequest { periods: u32, reason: String, open_date: String, decide_date: String }
    credit::CreditTotal { line: String, kind: i32, count: u64, amount: Option<v1::Money> }
    credit::ItemizedCreditBill { bill: Option<v1::CreditBill>, parts: Vec<v1::CreditBillPart>,
        activities: Vec<v1::CreditActivity>, has_earlier_activities: bool }
    feed::TenantEndpoint { retry_count: u32, given_up_count: u32, given_up_since_time: Option<Timestamp> }
    lending::ImportLoanRequest { account: String, product: String, loan_id: String, amount: Option<v1::Money>,
        instalments: Option<v1::InstalmentTerms>, start_date: String, bill_day: u32, paid_periods: u32,
        arrears_minor: Option<i64>, penalties_minor: i64, validate_only: bool }
    lending::ImportedLoan { plan: String, already_imported: bool, principal: Option<v1::Money>, arrears: Option<v1::Money>,
        last_due_date: String }
    lending::LendingWorkItem { kind: i32, name: String, account: String, product: String, amount: Option<v1::Money>,
        since_date: String, deadline_time: Option<Timestamp>, is_late: bool, days_past_due: u32, detail: String }
    lending::PortfolioRow { product: String, currency_code: String, lines: i64, lines_with_debt: i64, lines_overdue: i64,
        principal_minor: i64, interest_minor: i64, fees_minor: i64, outstanding_minor: i64, current_minor: i64,
        overdue_1_to_30_minor: i64, overdue_31_to_60_minor: i64, overdue_61_to_90_minor: i64, overdue_over_90_minor: i64,
        past_due_minor: i64, due_in_7_days_minor: i64, due_in_30_days_minor: i64, due_in_90_days_minor: i64,
        interest_income_minor: i64, fee_income_minor: i64, penalty_income_minor: i64, written_off_minor: i64 }
    service_orders::AuthorizeServiceRequest { day_max: Option<v1::Money>, ttl: Option<prost_types::Duration> }
    service_orders::ServiceAuthorization { day_max: Option<v1::Money>, day_left: Option<v1::Money>,
        expire_time: Option<Timestamp> }
    v1::AuditSum { overdrawn_minor: i64, income: Option<v1::IncomeSum> }
    v1::AuthorizedPayment { credit_line: String, instalments: Option<v1::InstalmentTerms> }
    v1::IncomeSum { collected_minor: i64, paid_out_minor: i64, payable_minor: i64 }
    v1::ListValuePostingsRequest { parent: String, page_size: i32, page_token: String, from: String, to: String }
    v1::Posting { counter_resource: String, value_date: String, value_balance: Option<v1::Money> }
}

variants! {
    AliasState { Account { 0: AccountId }, Deleted, Unknown }
    AuditAction { OperatorWrite, Treasury }
    CredentialKind { Unspecified, CustomerSession, MerchantKey }
    OverdraftKind { Overdraft, External }
    TransactionState { Unspecified, Held, Posted, Voided, Expired }
    ValueDateError { Form, NoSuchDay, OutOfRange }
    credit::CreditActivityKind { Correction }
    credit::CreditApplicationReason { Unspecified, IdentityNotVerified, UnderAge, NoCard, WalletBlocked, LineExists,
        AlreadyReferred, Arrears, Sanctioned, ScoreTooLow, ExposureCap, NoScore, ShortHistory, LargeLimit, EarlierDecision,
        ScoreAndHistory, AsRequested, LenderDecided, NotOffered }
    credit::CreditApplicationState { Unspecified, Assessing, Referred, Granted, Refused }
    credit::CreditBillPartKind { Unspecified, Purchases, Cash, Revolving, Instalment, Interest, Fee, Penalty, PastDue, Principal }
    credit::CreditBillState { Disputed }
    credit::CreditCaseKind { Unspecified, Disputed, DisputeUpheld, DisputeRejected, DisputeRefunded, RestructuringRequested,
        RestructuringGranted, RestructuringRefused, Waived, Credited, SettledForLess, Fraud, Reclaimed, RateSet, BillDaySet }
    credit::CreditDebtKind { Disputed }
    credit::CreditMarkKind { Amended, SettledForLess, Fraud }
    lending::LendingWorkKind { Unspecified, Application, Overdue, Dispute, Restructuring, Appeal }
}

traits! {
    [Clone + Debug + Default + PartialEq + Send + Sync + Unpin] for CardFee, Checkout, CreateCustomerSessionRequest,
        CreateMerchantKeyRequest, Credential, CreditAutopayStatus, IssuedCredential, NewReversal, NewTransaction, Payee,
        RevokeCredentialRequest, SetPayeeRequest, Transaction, TransactionFilter, TransactionLegDetails,
        credit::CreditApplication, credit::CreditBillPart, credit::CreditCase, credit::CreditDispute, credit::CreditInstalmentFee,
        credit::CreditRates, credit::CreditRestructuringRequest, credit::CreditTotal, credit::ItemizedCreditBill,
        lending::ImportLoanRequest, lending::ImportedLoan, lending::LendingWorkItem, lending::PortfolioRow;
    [Clone + Debug + Eq + Send + Sync + Unpin] for Exchange, ReturnedLeg, ReturnedSplit, ValuePosting;
    [Clone + Debug + PartialEq + Send + Sync + Unpin] for credit::NewApplication, credit::PurchaseRefund;
    [Copy + Debug + Default + Hash + Ord + Send + Sync + Unpin] for CredentialKind, TransactionState,
        credit::CreditApplicationReason, credit::CreditApplicationState, credit::CreditBillPartKind, credit::CreditCaseKind,
        lending::LendingWorkKind;
    [Copy + Debug + Display + Eq + std::error::Error + Send + Sync + Unpin] for ValueDateError;
    [Copy + Debug + Display + FromStr<Err = ValueDateError> + Hash + Ord + Send + Sync + Unpin] for ValueDate;
    [Copy + Debug + Eq + Send + Sync + Unpin] for AliasState, DayBalances, Overdraft, OverdraftCap, OverdraftKind;
}
