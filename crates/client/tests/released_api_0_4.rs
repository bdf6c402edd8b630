//! What release 0.4.0 added to the SDK's public API. This file must go on compiling, unchanged.
//!
//! It continues `released_api_0_3.rs`. Of a type of an earlier release, it has only the new fields and variants.
#![allow(dead_code, reason = "the compiler is the test; nothing here needs to run")]
#![allow(clippy::all, clippy::pedantic, clippy::nursery, reason = "the signatures are fixed")]

use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::marker::PhantomData;
use std::str::FromStr;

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
    fn ChargeRequest::for_bill_link(this: ChargeRequest, link: impl Into<String>, due: ValueDate) -> ChargeRequest;
    async Client::set_handle(this: &Client, wallet: impl Display + Send, handle: &str, key: &str) -> Result<Posted, Error>;
    async Client::find_payee(this: &Client, handle: &str) -> Result<Payee, Error>;
    async Client::day_offset(this: &Client) -> Result<DayOffset, Error>;
    fn CustomerRequest::identity_born(account: AccountId, identity: Identity, owner: impl Into<String>, birth_date: &str) ->
        CustomerRequest;
    const Annotated::<Event>::value_date(this: &Annotated<Event>) -> Option<ValueDate>;
    async Client::set_biller(this: &Client, account: AccountId, kind: households::BillerKind, key: &str) -> Result<Posted, Error>;
    async Client::create_bill_link(this: &Client, wallet: AccountId, biller: AccountId, customer_number: &str, key: &str) ->
        Result<households::BillLink, Error>;
    async Client::remove_bill_link(this: &Client, name: &str, key: &str) -> Result<Posted, Error>;
    async Client::household(this: &Client, wallet: AccountId) -> Result<households::Household, Error>;
    async Client::personal_data(this: &Client, account: AccountId) ->
        Result<impl Stream<Item = Result<String, Error>> + Send + use<>, Error>;
    async Client::read_all_with_overdrafts(this: &Client, currency: Option<Currency>) ->
        Result<impl Stream<Item = Result<(Piece, BTreeMap<AccountId, Overdraft>), Error>> + Send + use<>, Error>;
    async Client::read_batch(this: &Client, reads: &[ReadRequest]) -> Vec<Result<ReadResult, Error>>;
    async Session::read(this: &Session, reads: &[ReadRequest]) -> Result<PendingReads, Error>;
    async Client::trial_balance(this: &Client, from: Option<ValueDate>, to: Option<ValueDate>, group_by: Option<&str>) ->
        Result<reports::TrialBalance, Error>;
    fn NewTransaction::leg_up_to(this: NewTransaction, debit: AccountId, credit: AccountId, most: Money) -> NewTransaction;
    fn NewPost::amount(this: NewPost, amount: Money) -> NewPost;
    fn NewPost::leg(this: NewPost, leg: u32, amount: Money) -> NewPost;
    fn NewReversal::debt_account(this: NewReversal, account: AccountId) -> NewReversal;
    fn Request::create_transaction(new: NewTransaction) -> Request;
    fn Request::post_transaction(id: TransferId, what: NewPost) -> Request;
    fn Request::void_transaction(id: TransferId) -> Request;
    fn Request::reverse_transaction(id: TransferId, what: &NewReversal) -> Request;
    async Client::export_postings(this: &Client, request: v1::ExportPostingsRequest) -> Result<v1::ExportPostingsResponse, Error>;
    async Client::set_lending_cap(this: &Client, tenant: TenantId, currency: Currency, cap: i64, key: &str) -> Result<Posted,
        Error>;
    async Client::lending_caps(this: &Client) -> Result<Vec<LendingCap>, Error>;
    fn NewStandingAuthorization::for_bills(link: &str, password: &str, month_max: Money) -> NewStandingAuthorization;
    fn DayOffset::current() -> DayOffset;
    fn DayOffset::adopt(this: DayOffset) -> ();
    fn DayOffset::unless_default(this: DayOffset) -> Option<DayOffset>;
}

const _: Blockers = Blockers::PAYOUT;
const _: DayOffset = DayOffset::DEFAULT;

fields! {
    CardFee { payment_max: Option<v1::Money>, others_payment_max: Option<v1::Money> }
    Closure { erase_time: Option<Timestamp> }
    LendingCap { currency: Currency, cap: Option<i64>, used: i64 }
    Payee { handle: String }
    Transaction { held_legs: Vec<v1::TransactionLegDetails> }
    TransactionLegDetails { owed_by: String }
    credit::CreditLine { is_autopay_blocked: bool }
    credit::CreditRestructuringRequest { cost_max: Option<v1::Money> }
    households::BillLink { name: String, biller_account: String, customer_number: String, bills: Vec<v1::HouseholdBill>,
        mandate: Option<v1::StandingAuthorization> }
    households::Biller { biller_account: String, kind: i32 }
    households::Household { links: Vec<v1::BillLink>, billers: Vec<v1::Biller> }
    households::HouseholdBill { charge: String, amount: Option<v1::Money>, due_date: String, is_overdue: bool }
    reports::CurrencyTrialBalance { currency_code: String, lines: Vec<v1::TrialBalanceLine>, debits: Option<v1::Money>,
        credits: Option<v1::Money>, debit_balances: Option<v1::Money>, credit_balances: Option<v1::Money>, is_balanced: bool }
    reports::TrialBalance { from: String, to: String, cut_time: Option<Timestamp>, currencies: Vec<v1::CurrencyTrialBalance> }
    reports::TrialBalanceLine { kind: String, group: Option<String>, accounts: u32, opening_balance: Option<v1::Money>,
        debits: Option<v1::Money>, credits: Option<v1::Money>, closing_balance: Option<v1::Money> }
    scores::ScoreChange { is_default_withdrawn: bool }
    service_orders::ServiceAuthorization { merchant_account: String, service_title: String, risk_cap: Option<v1::Money> }
    service_orders::ServiceOrder { requested_return: Option<v1::Money> }
    service_orders::SyncServiceOrderRequest { paid_time: Option<Timestamp> }
    v1::Card { funding: String }
    v1::DirectorySetting { name: String, description: String, is_on: bool, except_tenants: Vec<u32> }
    v1::Event { value_date: String }
    v1::ExportCursor { time_ms: u64, index: u64, number: u32 }
    v1::ExportPostingsRequest { shard: u32, after: Option<v1::ExportCursor> }
    v1::ExportPostingsResponse { postings: Vec<u8>, has_more: bool, time_ms: u64, shards: u32, tenant: u32 }
    v1::GetDirectoryResponse { settings: Vec<v1::DirectorySetting> }
    v1::PutTenantRequest { setting: Option<v1::TenantSetting> }
    v1::TenantSetting { tenant: u32, name: String, is_on: bool }
}

variants! {
    AuditAction { Erasure }
    ClosureRequest { Erase }
    ReadRequest { Envelope { 0: EnvelopeId, 1: Freshness }, Account { 0: AccountId, 1: Freshness } }
    ReadResult { Envelope { 0: Annotated<Envelope> }, Account { 0: Annotated<Account> } }
    households::BillerKind { Unspecified, None, Water, Power, Gas, Other }
    lending::LendingWorkKind { Recovery }
}

traits! {
    [Clone + Debug + Default + PartialEq + Send + Sync + Unpin] for NewPost, households::BillLink, households::Biller,
        households::Household, households::HouseholdBill, reports::CurrencyTrialBalance, reports::TrialBalance,
        reports::TrialBalanceLine;
    [Clone + Debug + Eq + Send + Sync + Unpin] for ReadResult;
    [Copy + Debug + Default + Display + Eq + FromStr<Err: std::error::Error> + Send + Sync + Unpin] for DayOffset;
    [Copy + Debug + Default + Hash + Ord + Send + Sync + Unpin] for households::BillerKind;
    [Copy + Debug + Eq + Send + Sync + Unpin] for LendingCap, ReadRequest;
    [Debug + Future<Output = Vec<Result<ReadResult, Error>>> + Send + Sync + Unpin] for PendingReads;
}
