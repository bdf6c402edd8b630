//! What release 0.2.0 added to the SDK's public API. This file must go on compiling, unchanged.
//!
//! With `released_api.rs`, it names every export, function, constant, field and variant with its types, and the
//! protobuf messages that these lead to. Additions pass. Nothing is called, so no code is generated.
#![allow(dead_code, reason = "the compiler is the test; nothing here needs to run")]
#![allow(clippy::all, clippy::pedantic, clippy::nursery, reason = "the signatures are fixed")]

use std::borrow::Borrow;
use std::collections::{BTreeMap, HashMap};
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::marker::PhantomData;
use std::ops::Deref;
use std::pin::Pin;
use std::str::FromStr;
use std::time::Duration;

use client::*;
use prost_types::Timestamp;
use tokio_stream::Stream;
use wire::proto::v1;

type BoxStream<'a, T> = Pin<Box<dyn Stream<Item = T> + Send + 'a>>;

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
    fn Annotated::<Event>::credit(this: &Annotated<Event>) -> Option<&credit::CreditEventData>;
    fn Annotated::<Event>::service_order(this: &Annotated<Event>) -> Option<&service_orders::ServiceOrderEvent>;
    fn Annotated::<Event>::pay_score(this: &Annotated<Event>) -> Option<&v1::ScoreEvent>;
    fn Annotated::<Event>::abnormal_order(this: &Annotated<Event>) -> Option<&AbnormalOrder>;
    fn Annotated::<Event>::refund(this: &Annotated<Event>) -> Option<&RefundSummary>;
    fn MetadataUpdate::new(account: AccountId, pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>)
        -> MetadataUpdate;
    fn MetadataUpdate::with_key(this: MetadataUpdate, key: impl Into<String>) -> MetadataUpdate;
    fn Audit::read(answer: &v1::AuditResponse) -> Option<Audit>;
    fn AuditFilter::action(this: AuditFilter, action: AuditAction) -> AuditFilter;
    const AuditFilter::tenant(this: AuditFilter, tenant: TenantId) -> AuditFilter;
    fn AuditFilter::subject(this: AuditFilter, subject: impl Into<String>) -> AuditFilter;
    fn AuditFilter::actor(this: AuditFilter, actor: impl Into<String>) -> AuditFilter;
    async BooksExport::next_lines(this: &mut BooksExport) -> Result<Option<Vec<String>>, Error>;
    fn CardRequest::verify(card: NewCard, holder_name: impl Into<String>) -> CardRequest;
    fn CardRequest::confirm(card: (AccountId, CardId), code: impl Into<String>) -> CardRequest;
    fn CardRequest::plan(card: (AccountId, CardId), entries: impl IntoIterator<Item = (Time, Money)>, from: Option<CardId>)
        -> CardRequest;
    fn CardRequest::cancel_plan(card: (AccountId, CardId)) -> CardRequest;
    fn CardRequest::share_reminder(card: (AccountId, CardId), accounts: impl IntoIterator<Item = AccountId>) -> CardRequest;
    fn CardRequest::with_key(this: CardRequest, key: impl Into<String>) -> CardRequest;
    const PlanEntryState::name(this: PlanEntryState) -> &'static str;
    fn ChargeRequest::expiring_in(this: ChargeRequest, ttl: Duration) -> ChargeRequest;
    fn ChargeRequest::with_out_refund_no(this: ChargeRequest, number: impl Into<String>) -> ChargeRequest;
    fn ChargeRequest::with_reason(this: ChargeRequest, reason: impl Into<String>) -> ChargeRequest;
    fn ChargeRequest::with_memo(this: ChargeRequest, text: impl Into<String>) -> ChargeRequest;
    fn ChargeRequest::with_metadata(this: ChargeRequest, pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>)
        -> ChargeRequest;
    async Client::set_account_metadata(this: &Client, update: &MetadataUpdate) -> Result<Posted, Error>;
    async Client::audit_books(this: &Client) -> Result<v1::AuditResponse, Error>;
    async Client::list_audit_records(this: &Client, filter: &AuditFilter, query: &ListQuery)
        -> Result<ListPage<AuditRecord>, Error>;
    async Client::list_seals(this: &Client, query: &ListQuery) -> Result<ListPage<DaySeal>, Error>;
    fn Client::export_books(this: &Client, from: Option<&str>, to: Option<&str>) -> BooksExport;
    async Client::create_bookmark(this: &Client, name: &str, content: &str) -> Result<Posted, Error>;
    async Client::bookmark(this: &Client, name: &str) -> Result<v1::GetBookmarkResponse, Error>;
    async Client::change_card(this: &Client, request: &CardRequest) -> Result<Posted, Error>;
    async Client::charge_details(this: &Client, id: ChargeId, freshness: Freshness) -> Result<ChargeDetails, Error>;
    async Client::find_charge(this: &Client, merchant: AccountId, out_trade_no: &str, freshness: Freshness)
        -> Result<ChargeDetails, Error>;
    fn Client::with_reason(this: Client, reason: &str) -> Result<Client, Error>;
    async Client::clock(this: &Client) -> Result<ClockReading, Error>;
    async Client::advance_clock(this: &Client, duration: Duration) -> Result<ClockReading, Error>;
    async Client::advance_clock_to(this: &Client, time: Time) -> Result<ClockReading, Error>;
    async Client::change_closure(this: &Client, wallet: AccountId, request: &ClosureRequest, key: &str) -> Result<Posted, Error>;
    async Client::closure(this: &Client, wallet: AccountId) -> Result<Closure, Error>;
    async Client::credit(this: &Client, request: &credit::CreditRequest) -> Result<Posted, Error>;
    async Client::credit_batch(this: &Client, requests: &[credit::CreditRequest]) -> Vec<Result<Posted, Error>>;
    async Client::credit_quote(this: &Client, request: &credit::CreditRequest) -> Result<credit::CreditQuote, Error>;
    async Client::instalment_quote(this: &Client, terms: credit::GetInstalmentQuoteRequest)
        -> Result<credit::InstalmentSchedule, Error>;
    async Client::credit_line(this: &Client, line: impl Borrow<credit::LineId> + Send) -> Result<credit::CreditLine, Error>;
    async Client::credit_debts(this: &Client, account: AccountId) -> Result<credit::CreditDebts, Error>;
    async Client::credit_plan(this: &Client, line: impl Borrow<credit::LineId> + Send, number: u32)
        -> Result<credit::CreditPlan, Error>;
    async Client::credit_activity(this: &Client, line: impl Borrow<credit::LineId> + Send, id: impl Display + Send)
        -> Result<credit::CreditActivity, Error>;
    async Client::credit_lines(this: &Client, account: Option<AccountId>, state: Option<credit::CreditLineState>,
        query: &ListQuery) -> Result<ListPage<credit::CreditLine>, Error>;
    async Client::credit_bills(this: &Client, line: impl Borrow<credit::LineId> + Send, query: &ListQuery)
        -> Result<ListPage<credit::CreditBill>, Error>;
    async Client::credit_activities(this: &Client, line: impl Borrow<credit::LineId> + Send, query: &ListQuery)
        -> Result<ListPage<credit::CreditActivity>, Error>;
    async Client::credit_marks(this: &Client, line: impl Borrow<credit::LineId> + Send, query: &ListQuery)
        -> Result<ListPage<credit::CreditMark>, Error>;
    async Client::credit_reports(this: &Client, query: &ListQuery) -> Result<ListPage<credit::CreditReport>, Error>;
    async Client::customer_cards(this: &Client, account: AccountId, freshness: Freshness) -> Result<(Customer, Cards), Error>;
    async Client::set_tenant_isolation(this: &Client, request: v1::SetTenantIsolationRequest) -> Result<Posted, Error>;
    async Client::set_tenant_pair(this: &Client, request: v1::SetTenantPairRequest) -> Result<Posted, Error>;
    async Client::annotated_envelope(this: &Client, id: EnvelopeId, freshness: Freshness) -> Result<Annotated<Envelope>, Error>;
    async Client::annotated_events(this: &Client, account: AccountId, after: Option<EventId>, __arg3: (EventFilter, u32))
        -> Result<Vec<Annotated<Event>>, Error>;
    async Client::watch_annotated_events(this: &Client, account: AccountId, after: Option<EventId>)
        -> Result<impl Stream<Item = Result<Annotated<Event>, Error>> + Send + use<>, Error>;
    async Client::endpoint_details(this: &Client, account: AccountId, freshness: Freshness) -> Result<EndpointDetails, Error>;
    fn Client::feed(this: &Client, request: feed::WatchFeedRequest) -> BoxStream<'static, Result<feed::FeedItem, Error>>;
    async Client::set_tenant_endpoint(this: &Client, request: feed::SetTenantEndpointRequest) -> Result<Posted, Error>;
    async Client::stop_tenant_endpoint(this: &Client, key: &str) -> Result<Posted, Error>;
    async Client::rotate_tenant_endpoint_secret(this: &Client, key: &str) -> Result<Posted, Error>;
    async Client::replay_tenant_events(this: &Client, request: feed::ReplayTenantEventsRequest) -> Result<Posted, Error>;
    async Client::tenant_endpoint(this: &Client) -> Result<feed::TenantEndpoint, Error>;
    async Client::tenant_endpoint_secret(this: &Client) -> Result<EndpointSecret, Error>;
    async Client::list_accounts(this: &Client, filter: &ListFilter<Account>, query: &ListQuery)
        -> Result<ListPage<Annotated<Account>>, Error>;
    async Client::list_holds(this: &Client, filter: &ListFilter<Hold>, query: &ListQuery)
        -> Result<ListPage<Annotated<Hold>>, Error>;
    async Client::list_charges(this: &Client, filter: &ListFilter<Charge>, query: &ListQuery)
        -> Result<ListPage<ChargeDetails>, Error>;
    async Client::list_refunds(this: &Client, filter: &ListFilter<Refund>, query: &ListQuery) -> Result<ListPage<Refund>, Error>;
    async Client::list_envelopes(this: &Client, filter: &ListFilter<Envelope>, query: &ListQuery)
        -> Result<ListPage<Annotated<Envelope>>, Error>;
    async Client::list_events(this: &Client, filter: &ListFilter<Event>, query: &ListQuery) -> Result<ListPage<(AccountId,
        Annotated<Event>)>, Error>;
    async Client::change_service(this: &Client, service: ServiceId, change: &ServiceChange, key: &str) -> Result<Posted, Error>;
    async Client::create_service(this: &Client, new: &NewService) -> Result<ServiceId, Error>;
    async Client::service(this: &Client, id: ServiceId) -> Result<Service, Error>;
    async Client::find_service(this: &Client, merchant: AccountId, code: &str) -> Result<ServiceId, Error>;
    async Client::list_services(this: &Client, merchant: Option<AccountId>, stage: Option<ServiceStage>, query: &ListQuery)
        -> Result<ListPage<Service>, Error>;
    async Client::list_abnormal_orders(this: &Client, service: ServiceId, query: &ListQuery)
        -> Result<ListPage<AbnormalOrder>, Error>;
    async Client::credit_payment_code(this: &Client, payer: AccountId, product: &str) -> Result<PaymentCode, Error>;
    async Client::annotated_account(this: &Client, id: AccountId, freshness: Freshness) -> Result<Annotated<Account>, Error>;
    async Client::annotated_hold(this: &Client, id: HoldId, freshness: Freshness) -> Result<Annotated<Hold>, Error>;
    fn Client::annotated_postings(this: &Client, id: AccountId, page_size: u32, freshness: Freshness)
        -> impl Stream<Item = Result<Annotated<Posting>, Error>> + Send + use<>;
    async Client::newest_pages(this: &Client, request: v1::BatchListPostingsRequest)
        -> Result<v1::BatchListPostingsResponse, Error>;
    async Client::refund(this: &Client, id: RefundId) -> Result<Refund, Error>;
    async Client::find_refund(this: &Client, merchant: AccountId, out_refund_no: &str) -> Result<Refund, Error>;
    async Client::open_score(this: &Client, new: &scores::NewScore) -> Result<Posted, Error>;
    async Client::open_scores(this: &Client, all: &[scores::NewScore]) -> Vec<Result<Posted, Error>>;
    async Client::score(this: &Client, account: AccountId) -> Result<scores::Score, Error>;
    async Client::score_history(this: &Client, account: AccountId, limit: u16, cursor: Option<&str>)
        -> Result<ListPage<scores::ScoreChange>, Error>;
    async Client::set_score_inputs(this: &Client, account: AccountId, inputs: scores::ScoreInputs, key: &str)
        -> Result<Posted, Error>;
    async Client::record_complaint(this: &Client, account: AccountId, case_id: &str, key: &str) -> Result<Posted, Error>;
    async Client::blacklist_customer(this: &Client, account: AccountId, decision_id: &str, key: &str) -> Result<Posted, Error>;
    async Client::submit_appeal(this: &Client, incident: scores::IncidentId, statement: &str, key: &str) -> Result<Posted, Error>;
    async Client::review_appeal(this: &Client, incident: scores::IncidentId, key: &str) -> Result<Posted, Error>;
    async Client::decide_appeal(this: &Client, incident: scores::IncidentId, verdict: scores::Verdict<'_>, key: &str)
        -> Result<Posted, Error>;
    async Client::security_status(this: &Client, account: AccountId) -> Result<SecurityStatus, Error>;
    async Client::create_service_order(this: &Client, request: &service_orders::CreateServiceOrderRequest)
        -> Result<ServiceOrderId, Error>;
    async Client::service_order_call(this: &Client, request: &impl service_orders::ServiceOrderCall) -> Result<Posted, Error>;
    async Client::service_order(this: &Client, id: ServiceOrderId) -> Result<service_orders::ServiceOrder, Error>;
    async Client::find_service_order(this: &Client, merchant: AccountId, out_order_no: &str)
        -> Result<service_orders::ServiceOrder, Error>;
    async Client::list_service_orders(this: &Client, account: Option<AccountId>, state: Option<service_orders::ServiceOrderState>,
        query: &ListQuery) -> Result<ListPage<service_orders::ServiceOrder>, Error>;
    async Client::service_authorization(this: &Client, customer: AccountId, service: &str)
        -> Result<service_orders::ServiceAuthorization, Error>;
    async Client::list_service_authorizations(this: &Client, account: Option<AccountId>, query: &ListQuery)
        -> Result<ListPage<service_orders::ServiceAuthorization>, Error>;
    async Client::funding_order(this: &Client, customer: AccountId) -> Result<service_orders::FundingOrder, Error>;
    async Client::get_transfer(this: &Client, id: TransferId) -> Result<Transfer, Error>;
    async Client::list_transfers(this: &Client, filter: &TransferFilter, query: &ListQuery) -> Result<ListPage<Transfer>, Error>;
    async Client::protect_wallet(this: &Client, account: AccountId, key: &str) -> Result<Posted, Error>;
    async Client::unprotect_wallet(this: &Client, account: AccountId, password: &str, key: &str) -> Result<Posted, Error>;
    async Client::authorize(this: &Client, new: &NewAuthorization) -> Result<Authorization, Error>;
    async Client::authorize_standing(this: &Client, new: &NewStandingAuthorization) -> Result<StandingAuthorization, Error>;
    async Client::revoke_authorization(this: &Client, name: &str, key: &str) -> Result<Posted, Error>;
    async Client::protection(this: &Client, account: AccountId) -> Result<Protection, Error>;
    async Client::protect_by_default(this: &Client, is_on: bool, key: &str) -> Result<Posted, Error>;
    async Client::is_protected_by_default(this: &Client) -> Result<bool, Error>;
    const DeliveryFailure::name(this: DeliveryFailure) -> &'static str;
    fn EndpointDetails::deliveries(this: &EndpointDetails) -> impl Iterator<Item = (Delivery, Option<DeliveryFailure>)>;
    fn NewEnvelope::with_greeting(this: NewEnvelope, greeting: impl Into<String>) -> NewEnvelope;
    fn NewEnvelope::with_metadata(this: NewEnvelope, pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>)
        -> NewEnvelope;
    fn EndpointRequest::set_with_header(account: AccountId, url: impl Into<String>, filter: EventFilter, header: (&str, &str))
        -> EndpointRequest;
    fn new_key() -> String;
    const AccountId::all_of(tenant: TenantId) -> AccountId;
    const AccountId::is_all(this: AccountId) -> bool;
    fn AccountId::bucket(this: AccountId, hash: u128) -> AccountId;
    fn AccountId::all_buckets(this: AccountId) -> impl Iterator<Item = AccountId>;
    const AccountId::to_u128(this: AccountId) -> u128;
    fn AccountId::slot(this: AccountId) -> ledger::Slot;
    const Blockers::union(this: Blockers, other: Blockers) -> Blockers;
    const Blockers::without(this: Blockers, blocker: Blocker) -> Blockers;
    const Blockers::contains(this: Blockers, other: Blockers) -> bool;
    fn Blockers::each() -> impl Iterator<Item = (Blockers, &'static str)>;
    fn Blockers::names(this: Blockers) -> impl Iterator<Item = &'static str>;
    const HoldId::to_u128(this: HoldId) -> u128;
    fn HoldId::slot(this: HoldId) -> ledger::Slot;
    fn[T] ListPage::<T>::new(items: Vec<T>, next_page_token: String) -> ListPage<T>;
    fn ListQuery::limit(this: ListQuery, limit: u32) -> ListQuery;
    fn ListQuery::cursor(this: ListQuery, cursor: impl Into<String>) -> ListQuery;
    fn ListQuery::since(this: ListQuery, time: Time) -> ListQuery;
    fn ListQuery::until(this: ListQuery, time: Time) -> ListQuery;
    const ListQuery::oldest_first(this: ListQuery) -> ListQuery;
    fn ListQuery::to_proto(this: &ListQuery) -> v1::ListQuery;
    fn ListFilter::<Account>::accounts() -> ListFilter<Account>;
    fn ListFilter::<Account>::closed(this: ListFilter<Account>, is_closed: bool) -> ListFilter<Account>;
    fn ListFilter::<Account>::metadata(this: ListFilter<Account>, key: impl Into<String>, value: impl Into<String>)
        -> ListFilter<Account>;
    fn ListFilter::<Hold>::holds() -> ListFilter<Hold>;
    fn ListFilter::<Hold>::state(this: ListFilter<Hold>, state: HoldState) -> ListFilter<Hold>;
    fn ListFilter::<Hold>::account(this: ListFilter<Hold>, account: AccountId) -> ListFilter<Hold>;
    fn ListFilter::<Hold>::metadata(this: ListFilter<Hold>, key: impl Into<String>, value: impl Into<String>) -> ListFilter<Hold>;
    fn ListFilter::<Charge>::charges() -> ListFilter<Charge>;
    fn ListFilter::<Charge>::state(this: ListFilter<Charge>, state: ChargeState) -> ListFilter<Charge>;
    fn ListFilter::<Charge>::account(this: ListFilter<Charge>, account: AccountId) -> ListFilter<Charge>;
    fn ListFilter::<Charge>::metadata(this: ListFilter<Charge>, key: impl Into<String>, value: impl Into<String>)
        -> ListFilter<Charge>;
    fn ListFilter::<Refund>::refunds() -> ListFilter<Refund>;
    fn ListFilter::<Refund>::charge(this: ListFilter<Refund>, charge: ChargeId) -> ListFilter<Refund>;
    fn ListFilter::<Refund>::account(this: ListFilter<Refund>, account: AccountId) -> ListFilter<Refund>;
    fn ListFilter::<Refund>::metadata(this: ListFilter<Refund>, key: impl Into<String>, value: impl Into<String>)
        -> ListFilter<Refund>;
    fn ListFilter::<Envelope>::envelopes() -> ListFilter<Envelope>;
    fn ListFilter::<Envelope>::state(this: ListFilter<Envelope>, state: EnvelopeState) -> ListFilter<Envelope>;
    fn ListFilter::<Envelope>::account(this: ListFilter<Envelope>, account: AccountId) -> ListFilter<Envelope>;
    fn ListFilter::<Envelope>::metadata(this: ListFilter<Envelope>, key: impl Into<String>, value: impl Into<String>)
        -> ListFilter<Envelope>;
    fn ListFilter::<Event>::events() -> ListFilter<Event>;
    fn ListFilter::<Event>::without_postings(this: ListFilter<Event>) -> ListFilter<Event>;
    fn ListFilter::<Event>::account(this: ListFilter<Event>, account: AccountId) -> ListFilter<Event>;
    fn NewService::new(merchant: AccountId, code: impl Into<String>, mode: ServiceMode, threshold: u32, risk_cap: Money)
        -> NewService;
    fn NewService::with_title(this: NewService, title: impl Into<String>) -> NewService;
    fn NewService::with_licence(this: NewService, licence: impl Into<String>) -> NewService;
    fn NewService::with_key(this: NewService, key: impl Into<String>) -> NewService;
    const ServiceId::order(this: ServiceId) -> ledger::OrderId;
    fn Request::reverse(transfer: TransferId) -> Request;
    const Request::with_protection(this: Request, is_protected: bool) -> Request;
    fn Request::with_memo(this: Request, memo: impl Into<String>) -> Request;
    fn Request::with_metadata(this: Request, pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>) -> Request;
    fn Request::with_batch(this: Request, batch: impl Into<String>) -> Request;
    fn Tls::system_roots() -> Tls;
    fn TransferFilter::account(this: TransferFilter, account: AccountId) -> TransferFilter;
    fn TransferFilter::state(this: TransferFilter, state: TransferState) -> TransferFilter;
    fn TransferFilter::metadata(this: TransferFilter, key: impl Into<String>, value: impl Into<String>) -> TransferFilter;
    fn AuthorizedPayment::to(payee: impl Display, amount: Money) -> AuthorizedPayment;
    fn AuthorizedPayment::top_up(card: CardId, amount: Money) -> AuthorizedPayment;
    fn AuthorizedPayment::offer(receiver: AccountId, amount: Money, key: impl Into<String>) -> AuthorizedPayment;
    fn AuthorizedPayment::envelope(total: Money, key: impl Into<String>) -> AuthorizedPayment;
    fn AuthorizedPayment::with_order_key(this: AuthorizedPayment, key: impl Into<String>) -> AuthorizedPayment;
    fn NewAuthorization::new(payer: AccountId, verification: Verification<'_>,
        payments: impl IntoIterator<Item = AuthorizedPayment>) -> NewAuthorization;
    fn NewAuthorization::expiring_in(this: NewAuthorization, ttl: Duration) -> NewAuthorization;
    fn NewAuthorization::with_key(this: NewAuthorization, key: impl Into<String>) -> NewAuthorization;
    fn NewStandingAuthorization::new(payer: AccountId, password: &str, payment_max: Money, day_max: Amount)
        -> NewStandingAuthorization;
    fn NewStandingAuthorization::for_payee(this: NewStandingAuthorization, payee: AccountId) -> NewStandingAuthorization;
    fn NewStandingAuthorization::expiring_in(this: NewStandingAuthorization, ttl: Duration) -> NewStandingAuthorization;
    fn NewStandingAuthorization::with_key(this: NewStandingAuthorization, key: impl Into<String>) -> NewStandingAuthorization;
    const ChargeId::order(this: ChargeId) -> ledger::OrderId;
    const EnvelopeId::order(this: EnvelopeId) -> ledger::OrderId;
    const OfferId::order(this: OfferId) -> ledger::OrderId;
    const RefundId::new(charge: ChargeId, transfer: TransferId) -> RefundId;
    const RefundId::charge(this: RefundId) -> ChargeId;
    const RepaymentId::order(this: RepaymentId) -> ledger::OrderId;
    const ServiceOrderId::order(this: ServiceOrderId) -> ledger::OrderId;
    const UnclaimedId::order(this: UnclaimedId) -> ledger::OrderId;
    fn credit::minor(money: Option<&v1::Money>) -> i64;
    fn credit::Instalments::listed(periods: u16) -> credit::Instalments;
    fn credit::Instalments::daily(periods: u16) -> credit::Instalments;
    fn credit::Instalments::merchant_paid(periods: u16) -> credit::Instalments;
    fn credit::Instalments::flat_fee(periods: u16, fee_ppm: u32) -> credit::Instalments;
    fn credit::Instalments::annuity(periods: u16, annual_ppm: u32) -> credit::Instalments;
    fn credit::Instalments::equal_principal(periods: u16, annual_ppm: u32) -> credit::Instalments;
    fn credit::Instalments::with_day_count(this: credit::Instalments, day_count: credit::DayCount) -> credit::Instalments;
    fn credit::CreditRequest::open(line: impl Borrow<credit::LineId>, limit: Money, bill_day: u8, decision_id: &str)
        -> credit::CreditRequest;
    fn credit::CreditRequest::set_limit(line: impl Borrow<credit::LineId>, limit: Money, decision_id: &str)
        -> credit::CreditRequest;
    fn credit::CreditRequest::set_frozen(line: impl Borrow<credit::LineId>, is_frozen: bool) -> credit::CreditRequest;
    fn credit::CreditRequest::autopay(line: impl Borrow<credit::LineId>, autopay: credit::CreditAutopay, card: Option<CardId>)
        -> credit::CreditRequest;
    fn credit::CreditRequest::close(line: impl Borrow<credit::LineId>) -> credit::CreditRequest;
    fn credit::CreditRequest::pay(line: impl Borrow<credit::LineId>, payee: impl Display, amount: Money,
        plan: Option<credit::Instalments>) -> credit::CreditRequest;
    fn credit::CreditRequest::draw(line: impl Borrow<credit::LineId>, amount: Money, card: Option<CardId>,
        plan: Option<credit::Instalments>) -> credit::CreditRequest;
    fn credit::CreditRequest::cancel_draw(line: impl Borrow<credit::LineId>, amount: Money) -> credit::CreditRequest;
    fn credit::CreditRequest::cancel_loan(line: impl Borrow<credit::LineId>, plan: u32) -> credit::CreditRequest;
    fn credit::CreditRequest::repay(line: impl Borrow<credit::LineId>, amount: Money, card: Option<CardId>)
        -> credit::CreditRequest;
    fn credit::CreditRequest::bounce(line: impl Borrow<credit::LineId>, activity: impl Display) -> credit::CreditRequest;
    fn credit::CreditRequest::convert_bill(line: impl Borrow<credit::LineId>, plan: credit::Instalments) -> credit::CreditRequest;
    fn credit::CreditRequest::convert_purchase(line: impl Borrow<credit::LineId>, amount: Money, charge: Option<ChargeId>,
        plan: credit::Instalments) -> credit::CreditRequest;
    fn credit::CreditRequest::settle(line: impl Borrow<credit::LineId>, plan: u32, card: Option<CardId>, quoted: Option<Money>)
        -> credit::CreditRequest;
    fn credit::CreditRequest::prepay(line: impl Borrow<credit::LineId>, plan: u32, amount: Money, card: Option<CardId>)
        -> credit::CreditRequest;
    fn credit::CreditRequest::restructure(line: impl Borrow<credit::LineId>, plan: credit::Instalments, waiver: Option<Money>)
        -> credit::CreditRequest;
    fn credit::CreditRequest::accelerate(line: impl Borrow<credit::LineId>) -> credit::CreditRequest;
    fn credit::CreditRequest::write_off(line: impl Borrow<credit::LineId>) -> credit::CreditRequest;
    fn credit::CreditRequest::confirmed(this: credit::CreditRequest) -> credit::CreditRequest;
    fn credit::CreditRequest::dearest_first(this: credit::CreditRequest) -> credit::CreditRequest;
    fn credit::CreditRequest::lower_payment(this: credit::CreditRequest) -> credit::CreditRequest;
    fn credit::CreditRequest::with_key(this: credit::CreditRequest, key: impl Into<String>) -> credit::CreditRequest;
    fn credit::LineId::new(account: AccountId, product: impl Into<String>) -> credit::LineId;
    fn credit::LineId::pay_later(account: AccountId) -> credit::LineId;
    fn credit::LineId::cash_loan(account: AccountId) -> credit::LineId;
    fn credit::LineId::order(this: &credit::LineId, tenant: TenantId) -> ledger::OrderId;
    fn credit::LineId::plan_name(this: &credit::LineId, number: u32) -> String;
    fn credit::LineId::activity_name(this: &credit::LineId, id: impl Display) -> String;
    fn scores::NewScore::new(account: AccountId, birth_date: &str) -> scores::NewScore;
    fn scores::NewScore::with_key(this: scores::NewScore, key: impl Into<String>) -> scores::NewScore;
    fn scores::NewScore::with_guardian_consent(this: scores::NewScore, id: impl Into<String>) -> scores::NewScore;
    fn scores::NewScore::with_inputs(this: scores::NewScore, inputs: scores::ScoreInputs) -> scores::NewScore;
}

const _: Blockers = Blockers::DEBT;
const _: Blockers = Blockers::SERVICE_ORDERS;
const _: Blockers = Blockers::COURT_ORDER;

fields! {
    AbnormalOrder { order: String, customer_account: String, amount: Option<v1::Money>, anomaly: i32,
        create_time: Option<Timestamp> }
    Annotated<Account> { value: Account, memo: String, metadata: BTreeMap<String, String> }
    AuditRecord { id: String, create_time: Option<Timestamp>, action: i32, tenant: u32, subject: String,
        detail: String, actor: String, reason: String }
    Authorization { name: String, payments: Vec<v1::AuthorizedPayment>, method: i32, expire_time: Option<Timestamp>,
        replayed: bool }
    BreakerSettings { min_calls: Option<u32>, failure_percent: Option<u32>, window_seconds: Option<u32>,
        open_seconds: Option<u32>, probes: Option<u32> }
    CardDetails { card: Card, is_verified: bool, plan: Vec<PlanEntry>, plan_from: Option<CardId>,
        reminder_accounts: Vec<AccountId> }
    CardVerification { card: CardId, last_four: String, label: String, expires_at: Time, attempts_left: u32 }
    Cards { bound: Vec<CardDetails>, verification: Option<CardVerification> }
    ChargeDetails { charge: Charge, created_at: Option<Time>, paid_at: Option<Time>, fee_ppm: u32, memo: String,
        metadata: BTreeMap<String, String> }
    ClockReading { time: Time, is_test_clock: bool }
    Closure { account: String, state: i32, idle_days: Option<u32>, notice: Option<ClosureNotice>, unclaimed: Option<v1::Money>,
        payout: String, pending_payouts: u32 }
    ClosureNotice { cause: i32, close_time: Option<Timestamp>, blockers: Vec<String>, objection: String,
        review_time: Option<Timestamp> }
    DaySeal { shard: u32, date: String, hash: String }
    EndpointDetails { endpoint: Endpoint, header_name: Option<String>, resumes_at: Option<Time> }
    ListPage<Account> { items: Vec<Account>, next_cursor: Option<String>, resume_cursor: Option<String> }
    PasswordStatus { is_set: bool, attempts_left: u32, unlock_time: Option<Timestamp> }
    PlanEntry { at: Time, amount: Money, state: PlanEntryState }
    Protection { is_protected: bool, authorizations: Vec<Authorization>, standing_authorizations: Vec<StandingAuthorization>,
        limits: Vec<v1::WalletLimit> }
    Refund { id: RefundId, merchant: AccountId, payer: AccountId, currency: Currency, amount: i64, returned_fee: i64,
        out_refund_no: Option<String>, out_trade_no: Option<String>, reason: String, transfer: TransferId, created_at: Time,
        memo: String, metadata: BTreeMap<String, String> }
    RefundSummary { id: RefundId, out_refund_no: Option<String>, reason: String, returned_fee: (i64, Currency), net: (i64,
        Currency) }
    RiskDecision { verdict: String, decide_time: Option<Timestamp>, subject: String, amount: Option<v1::Money> }
    SecurityStatus { account: String, currency_code: String, freezes: Vec<v1::Freeze>, password: Option<PasswordStatus>,
        protection: Option<Protection>, cards: Vec<v1::Card>, card_verification: Option<v1::CardVerification>,
        risk_decisions: Vec<RiskDecision> }
    Service { name: String, merchant_account: String, code: String, title: String, icp_licence: String, mode: i32, threshold: u32,
        risk_cap: Option<v1::Money>, stage: i32, note: String, contract: String, tester_accounts: Vec<String>, waived: bool,
        sandbox: Option<v1::SandboxGate>, gray: Option<v1::GrayRelease>, breaker: Option<v1::CircuitBreaker>,
        orders: Option<v1::ServiceOrderCounts>, create_time: Option<Timestamp>, position: Option<v1::Position> }
    ServiceSettings { threshold: Option<u32>, risk_cap: Option<Amount>, gray_one_in: Option<u32>, gray_users: Option<u32>,
        breaker: Option<BreakerSettings> }
    StandingAuthorization { name: String, scope: i32, payee: String, payment_max: Option<v1::Money>, day_max: Option<v1::Money>,
        day_left: Option<v1::Money>, expire_time: Option<Timestamp> }
    Transfer { id: TransferId, kind: JournalKind, state: TransferState, legs: Vec<TransferLeg>, at: Time,
        reverses: Option<TransferId>, reversed_by: Option<TransferId>, memo: String, metadata: BTreeMap<String, String> }
    TransferLeg { debit: AccountId, credit: AccountId, amount: Money, state: TransferState }
    credit::CreditActivity { name: String, kind: i32, state: i32, date: String, amount: Option<v1::Money>, payee: String,
        card: String, repayment: String, plan: u32, receipt: Option<credit::CreditReceipt> }
    credit::CreditBill { number: u32, state: i32, due_date: String, unpaid: Option<v1::Money>, unpaid_minimum: Option<v1::Money>,
        bill_date: String, principal: Option<v1::Money>, interest: Option<v1::Money>, fees: Option<v1::Money>,
        past_due: Option<v1::Money>, total: Option<v1::Money>, minimum: Option<v1::Money>, end_date: String }
    credit::CreditDebt { line: String, kind: i32, number: u32, amount: Option<v1::Money>, annual_rate_ppm: u32 }
    credit::CreditDebts { debts: Vec<credit::CreditDebt>, total: Option<v1::Money> }
    credit::CreditEventData { bill: u32, plan: u32, days_past_due: u32, activity: String }
    credit::CreditLine { name: String, state: i32, date: String, limit: Option<v1::Money>, available: Option<v1::Money>,
        held: Option<v1::Money>, principal: Option<v1::Money>, interest: Option<v1::Money>, fees: Option<v1::Money>,
        past_due: Option<v1::Money>, days_past_due: u32, written_off: Option<v1::Money>, owed: Option<v1::Money>, bill_day: u32,
        next_bill_date: String, autopay: i32, autopay_card: String, open_bills: Vec<credit::CreditBill>, open_plans: Vec<u32>,
        pending: Vec<credit::CreditActivity>, decision_id: String, ledger_account: String,
        create_time: Option<Timestamp> }
    credit::CreditMark { date: String, kind: i32, amount: Option<v1::Money>, bill: u32, days_past_due: u32, decision_id: String }
    credit::CreditPlan { name: String, state: i32, start_date: String, schedule: Option<credit::InstalmentSchedule>,
        unbilled_periods: Vec<credit::InstalmentPeriod> }
    credit::CreditQuote { price: Option<v1::Money>, receipt: Option<credit::CreditReceipt>,
        schedule: Option<credit::InstalmentSchedule>, waived: Option<v1::Money>, merchant_fee: Option<v1::Money>,
        line: Option<credit::CreditLine>, expire_time: Option<Timestamp> }
    credit::CreditReceipt { principal: Option<v1::Money>, interest: Option<v1::Money>, fees: Option<v1::Money>,
        recovered: Option<v1::Money>, excess: Option<v1::Money> }
    credit::CreditReport { line: Option<credit::CreditLine>, marks: Vec<credit::CreditMark>, has_older_marks: bool }
    credit::GetInstalmentQuoteRequest { currency_code: String, principal_minor: i64, instalments: Option<v1::InstalmentTerms>,
        start_date: String, first_due_date: String, half_even: bool, nearest_parts: bool, remainder_first: bool, unit_minor: u32 }
    credit::InstalmentPeriod { number: u32, due_date: String, principal: Option<v1::Money>, interest: Option<v1::Money>,
        fee: Option<v1::Money>, payment: Option<v1::Money> }
    credit::InstalmentSchedule { periods: Vec<credit::InstalmentPeriod>, total_cost: Option<v1::Money>,
        apr_simple_percent: String, apr_compound_percent: String }
    credit::LineId { account: AccountId, product: String }
    feed::EndpointHeader { name: String, value: String }
    feed::FeedItem { event: Option<v1::Event>, cursor: String }
    feed::ReplayTenantEventsRequest { idempotency_key: String, since_time: Option<Timestamp> }
    feed::SetTenantEndpointRequest { idempotency_key: String, url: String, types: Vec<String>,
        header: Option<feed::EndpointHeader> }
    feed::TenantEndpoint { url: String, state: i32, types: Vec<String>, header_name: String, retries: Vec<v1::EndpointRetry>,
        deliveries: Vec<v1::EndpointDelivery>, resume_time: Option<Timestamp>, is_incomplete: bool }
    feed::WatchFeedRequest { cursor: String, since_time: Option<Timestamp>, types: Vec<String> }
    scores::Appeal { state: i32, review: u32, statement: String, due_time: Option<Timestamp>, is_overdue: bool,
        decision_id: String }
    scores::IncidentId { account: AccountId, number: u32 }
    scores::Score { name: String, score: u32, zone: i32, sub_scores: Option<scores::ScoreParts>,
        evidence: Option<scores::ScoreEvidence>, weights: Option<scores::ScoreParts>, inputs: Option<scores::ScoreInputs>,
        open_time: Option<Timestamp>, update_time: Option<Timestamp>,
        next_update_time: Option<Timestamp>, guardian_consent_id: String, restricted_until: String,
        frozen_until: String, is_blacklisted: bool, is_under_appeal: bool, is_suspended: bool,
        incidents: Vec<scores::ScoreIncident> }
    scores::ScoreChange { time: Option<Timestamp>, reason: i32, previous_score: u32, score: u32, zone: i32,
        sub_scores: Option<scores::ScoreParts>, evidence: Option<scores::ScoreEvidence>, snapshot_id: String, subject: String,
        decision: String, decision_id: String }
    scores::ScoreEvidence { payments: u32, active_months: u32, busy_months: u32, on_time: u32, defaults: u32, complaints: u32 }
    scores::ScoreIncident { name: String, kind: i32, time: Option<Timestamp>, source: String,
        amount: Option<v1::Money>, appeal: Option<scores::Appeal> }
    scores::ScoreInputs { social: Option<u32>, assets: Option<u32>, good_friends: Option<u32>, money_fund_minor: Option<i64>,
        snapshot_id: String }
    scores::ScoreParts { payment: u32, compliance: u32, social: u32, assets: u32 }
    service_orders::AuthorizeServiceRequest { idempotency_key: String, account: String, service: String,
        authorization_code: String, password: String }
    service_orders::CancelServiceOrderRequest { idempotency_key: String, name: String, reason: String }
    service_orders::CollectServiceOrderRequest { idempotency_key: String, name: String }
    service_orders::CompleteServiceOrderRequest { idempotency_key: String, name: String, items: Vec<service_orders::ServiceItem>,
        discounts: Vec<service_orders::ServiceItem>, total_minor: i64 }
    service_orders::ConfirmServiceOrderRequest { idempotency_key: String, name: String, customer_account: String,
        password: String }
    service_orders::CreateServiceOrderRequest { idempotency_key: String, service: String, out_order_no: String,
        risk_fund: Option<v1::Money>, risk_fund_kind: i32, description: String, items: Vec<service_orders::ServiceItem>,
        discounts: Vec<service_orders::ServiceItem>, customer_account: String, pay_later: bool }
    service_orders::FundingOrder { account: String, sources: Vec<String> }
    service_orders::ModifyServiceOrderRequest { idempotency_key: String, name: String, items: Vec<service_orders::ServiceItem>,
        discounts: Vec<service_orders::ServiceItem>, total_minor: i64, reason: String }
    service_orders::PayServiceOrderRequest { idempotency_key: String, name: String, source: String, password: String }
    service_orders::ReturnServiceOrderRequest { idempotency_key: String, name: String, amount_minor: Option<i64> }
    service_orders::ServiceAuthorization { account: String, service: String, authorized: bool, authorization_code: String,
        authorize_time: Option<Timestamp>, withdraw_time: Option<Timestamp>, open_orders: Vec<String> }
    service_orders::ServiceCollection { due_time: Option<Timestamp>, attempts: u32, in_progress: bool,
        next_attempt_time: Option<Timestamp>, overdue_day: u32, defaulted: bool, paid_by: String }
    service_orders::ServiceItem { name: String, amount_minor: i64, description: String, count: u32 }
    service_orders::ServiceOrder { name: String, service: String, merchant_account: String, out_order_no: String,
        customer_account: String, state: i32, description: String, risk_fund: Option<v1::Money>, risk_fund_kind: i32,
        deposit_paid: bool, score_refusal: String, pay_later: bool, items: Vec<service_orders::ServiceItem>,
        discounts: Vec<service_orders::ServiceItem>, total: Option<v1::Money>,
        collection: Option<service_orders::ServiceCollection>, charge: String, reason: String,
        create_time: Option<Timestamp>, confirm_time: Option<Timestamp>,
        complete_time: Option<Timestamp>, end_time: Option<Timestamp>, position: Option<v1::Position>,
        score_decision: String }
    service_orders::ServiceOrderEvent { service: String, merchant_account: String, customer_account: String, out_order_no: String,
        authorization_code: String, deposit_paid: bool, attempt: u32, overdue_day: u32, paid_by: String, charge: String }
    service_orders::SetFundingOrderRequest { idempotency_key: String, account: String, sources: Vec<String>, password: String }
    service_orders::SyncServiceOrderRequest { idempotency_key: String, name: String }
    service_orders::WithdrawServiceAuthorizationRequest { idempotency_key: String, account: String, service: String }
    v1::AccountPostings { page: Option<v1::ListPostingsResponse> }
    v1::AuditDiscrepancy { shard: u32, peer: Option<u32>, currency_code: String, detail: String }
    v1::AuditPart { shard: u32, log_index: u64, cut_time: Option<Timestamp> }
    v1::AuditResponse { cut: u64, parts: Vec<v1::AuditPart>, sums: Vec<v1::AuditSum>, discrepancies: Vec<v1::AuditDiscrepancy> }
    v1::AuditSum { currency_code: String, customers_minor: i64, under_way_minor: i64, suspense_minor: i64, opening_minor: i64,
        orders_minor: i64, banks_minor: i64, fees_minor: i64, reserve_minor: i64, credit: Option<v1::CreditSum> }
    v1::AuthorizedPayment { payee: String, amount: Option<v1::Money>, kind: i32, order_key: String }
    v1::Autopay { day: u32, hour: u32, minute: u32, part: i32, amount: Option<v1::Money>,
        next_time: Option<Timestamp>, last_end: i32, last_time: Option<Timestamp>, or_card: String }
    v1::BatchListPostingsRequest { parents: Vec<String>, page_size: i32, stale_ok: bool }
    v1::BatchListPostingsResponse { statements: Vec<v1::AccountPostings> }
    v1::Card { name: String, bank: String, brand: String, last_four: String, label: String, is_others: bool,
        autopay: Option<v1::Autopay>, remind_days: u32, fingerprint: String, is_verified: bool, plan: Option<v1::RepaymentPlan>,
        reminder_accounts: Vec<String> }
    v1::CardVerification { card: String, last_four: String, label: String, expire_time: Option<Timestamp>,
        attempts_left: u32 }
    v1::CircuitBreaker { state: i32, half_open_time: Option<Timestamp>, settings: Option<BreakerSettings> }
    v1::CreditSum { principal_minor: i64, interest_minor: i64, fees_minor: i64, interest_income_minor: i64,
        penalty_income_minor: i64, written_off_minor: i64, lender_funding_minor: i64, own_funds_minor: i64, net_minor: i64,
        funding_due_minor: i64, clearing_minor: i64 }
    v1::EndpointDelivery { event: String, time: Option<Timestamp>, tries: u32, status: u32, is_given_up: bool,
        failure: i32 }
    v1::EndpointRetry { event: String, tries: u32, next_time: Option<Timestamp> }
    v1::Event { id: String, r#type: String, subject: String, account: String, time: Option<Timestamp>,
        amount: Option<v1::Money>, payer_account: String, refunded: Option<v1::Money>, shared: Option<v1::Money>,
        fee: Option<v1::Money>, minimum: Option<v1::Money>, credit: Option<credit::CreditEventData>, due_date: String,
        out_trade_no: String, refund: String, out_refund_no: String, reason: String, returned_fee: Option<v1::Money>,
        pay_score: Option<v1::ScoreEvent>, net: Option<v1::Money>, closure: Option<ClosureNotice>,
        abnormal_order: Option<AbnormalOrder>, method: i32, counter_account: String, balance: Option<v1::Money>, kind: i32,
        memo: String, metadata: HashMap<String, String>, service_order: Option<service_orders::ServiceOrderEvent> }
    v1::Freeze { authority: i32, scope: i32 }
    v1::GetBookmarkResponse { content: Option<String>, create_time: Option<Timestamp>, tenant: u32 }
    v1::GrayRelease { one_in: u32, users_needed: u32, users: u32, conversions: u32, gate_met: bool }
    v1::InstalmentTerms { periods: u32, pricing: i32, rate_ppm: Option<u32>, day_count: i32 }
    v1::ListPostingsResponse { postings: Vec<v1::Posting>, next_page_token: String, position: Option<v1::Position> }
    v1::ListQuery { page_size: i32, page_token: String, since_time: Option<Timestamp>,
        until_time: Option<Timestamp>, oldest_first: bool }
    v1::Money { units_minor: i64, currency_code: String }
    v1::PlanEntry { due_time: Option<Timestamp>, amount: Option<v1::Money>, state: i32,
        next_time: Option<Timestamp> }
    v1::Position { index: u64, log_time: Option<Timestamp> }
    v1::Posting { transfer: String, leg: u32, side: i32, amount: Option<v1::Money>, balance: Option<v1::Money>,
        counter_account: String, post_time: Option<Timestamp>, kind: i32, reverses: String, repayment_kind: i32,
        exact_kind: String, memo: String, metadata: HashMap<String, String> }
    v1::RepaymentPlan { entries: Vec<v1::PlanEntry>, from_card: String }
    v1::SandboxGate { passed: u32, calls: u32, failures: u32, gate_met: bool }
    v1::ScoreEvent { zone: i32, until: String, due_time: Option<Timestamp> }
    v1::ServiceOrderCounts { admitted: u64, paid: u64, collection_failed: u64, defaulted: u64, cancelled: u64, flagged: u64 }
    v1::SetTenantIsolationRequest { idempotency_key: String, is_open: bool }
    v1::SetTenantPairRequest { idempotency_key: String, pair: Option<v1::TenantPair>, is_allowed: bool }
    v1::TenantPair { tenant: u32, other_tenant: u32 }
    v1::WalletLimit { name: String, max: Option<v1::Money>, used: Option<v1::Money>, left: Option<v1::Money> }
}

variants! {
    Anomaly { Unspecified, CollectionFailed, Defaulted, NearRiskCap, Burst }
    AuditAction { Unspecified, OpeningBalance, Freeze, PasswordReset, ApiKey, Table, Tenant, Suspense, Bank, Membership, Level,
        Clock, Service, Credit }
    BreakerState { Unspecified, Closed, Open, HalfOpen }
    ClosureCause { Unspecified, Dormancy, Risk }
    ClosureRequest { SweepToCard { 0: CardId, 1: Money }, SweepToUnclaimed, Claim { 0: CardId, 1: Money },
        SetDormancy { 0: Option<u32> }, Force, Object { 0: String }, Cancel, Dismiss }
    ClosureState { Unspecified, Open, Notified, Objected, Closing, Closed }
    DeliveryFailure { HttpStatus, Timeout, ConnectionRefused, ConnectionFailed, Dns, Tls, BlockedAddress, Proxy, Internal,
        RetryQueueFull, Unknown }
    PlanEntryState { Scheduled { 0: Time }, UnderWay, Repaid, Missed, Declined, Unknown }
    ServiceChange { StartReview, Approve, Reject { 0: String }, Sign { contract: String, testers: Vec<AccountId> },
        RecordSandboxRun { passed: u32, calls: u32, failures: u32 }, Configure { 0: ServiceSettings }, Promote,
        Waive { 0: ServiceStage }, Suspend { 0: String }, Resume, Offboard }
    ServiceMode { Unspecified, DepositFree, UseFirst }
    ServiceStage { Unspecified, Applied, Auditing, ToBeSigned, Sandbox, Gray, Live, Suspended, Rejected, Offboarded }
    TransferState { Pending, Posted, Returned }
    Verification<'static> { Password { 0: &str }, OneTimeCode, Face, Fingerprint }
    credit::CreditActivityKind { Unspecified, Purchase, Draw, Cancellation, Refund, Repayment, Conversion }
    credit::CreditActivityState { Unspecified, Pending, Done, Failed, Bounced }
    credit::CreditAutopay { Unspecified, Off, Minimum, Full }
    credit::CreditBillState { Unspecified, Billed, Overdue, Paid, MinimumPaid, Settled, Converted, Merged, WrittenOff }
    credit::CreditDebtKind { Unspecified, Bill, Unbilled, Plan, WrittenOff }
    credit::CreditLineState { Unspecified, Active, Suspended, Frozen, ClosedWithDebt, Closed }
    credit::CreditMarkKind { Unspecified, Granted, Overdue, Cured, Bounced, Restructured, Accelerated, WrittenOff, Recovered,
        Closed }
    credit::CreditPlanState { Unspecified, Active, Completed, SettledEarly, Cancelled, WrittenOff }
    credit::DayCount { Unspecified, Thirty360, Actual365, ActualActual }
    scores::AppealState { Unspecified, Submitted, Reviewing, Upheld, Rejected, FinallyRejected }
    scores::IncidentKind { Unspecified, Default, Complaint, Blacklist }
    scores::ScoreChangeReason { Unspecified, Opened, EarlierPayments, DailyUpdate, Default, Complaint, Blacklist, AppealUpheld,
        Checked }
    scores::ScoreZone { Unspecified, Green, Yellow, Red }
    scores::Verdict<'static> { Upheld { 0: &str }, Rejected { 0: &str } }
    service_orders::RiskFundKind { Unspecified, Deposit, Advance, CashDeposit, EstimateOrderCost }
    service_orders::ServiceOrderState { Unspecified, Created, Confirmed, Completed, Done, Revoked, Expired }
}

traits! {
    [Clone + Debug + Default + From<v1::ListQuery> + PartialEq + Send + Sync + Unpin] for ListQuery;
    [Clone + Debug + Default + PartialEq + Send + Sync + Unpin] for AbnormalOrder, AuditFilter, AuditRecord, Authorization,
        BreakerSettings, Closure, ClosureNotice, DaySeal, PasswordStatus, Protection, RiskDecision, SecurityStatus, Service,
        StandingAuthorization, TransferFilter, credit::CreditActivity, credit::CreditBill, credit::CreditDebt,
        credit::CreditDebts, credit::CreditEventData, credit::CreditLine, credit::CreditMark, credit::CreditPlan,
        credit::CreditQuote, credit::CreditReceipt, credit::CreditReport, credit::GetInstalmentQuoteRequest,
        credit::InstalmentPeriod, credit::InstalmentSchedule, feed::EndpointHeader, feed::FeedItem,
        feed::ReplayTenantEventsRequest, feed::SetTenantEndpointRequest, feed::TenantEndpoint, feed::WatchFeedRequest,
        scores::Appeal, scores::Score, scores::ScoreChange, scores::ScoreEvidence, scores::ScoreIncident, scores::ScoreInputs,
        scores::ScoreParts, service_orders::AuthorizeServiceRequest, service_orders::CancelServiceOrderRequest,
        service_orders::CollectServiceOrderRequest, service_orders::CompleteServiceOrderRequest,
        service_orders::ConfirmServiceOrderRequest, service_orders::CreateServiceOrderRequest, service_orders::FundingOrder,
        service_orders::ModifyServiceOrderRequest, service_orders::PayServiceOrderRequest,
        service_orders::ReturnServiceOrderRequest, service_orders::ServiceAuthorization, service_orders::ServiceCollection,
        service_orders::ServiceItem, service_orders::ServiceOrder, service_orders::ServiceOrderEvent,
        service_orders::SetFundingOrderRequest, service_orders::SyncServiceOrderRequest,
        service_orders::WithdrawServiceAuthorizationRequest, v1::AccountPostings, v1::AuditDiscrepancy, v1::AuditPart,
        v1::AuditResponse, v1::AuditSum, v1::AuthorizedPayment, v1::Autopay, v1::BatchListPostingsRequest,
        v1::BatchListPostingsResponse, v1::Card, v1::CardVerification, v1::CircuitBreaker, v1::CreditSum, v1::EndpointDelivery,
        v1::EndpointRetry, v1::Event, v1::Freeze, v1::GetBookmarkResponse, v1::GrayRelease, v1::InstalmentTerms,
        v1::ListPostingsResponse, v1::ListQuery, v1::Money, v1::PlanEntry, v1::Position, v1::Posting, v1::RepaymentPlan,
        v1::SandboxGate, v1::ScoreEvent, v1::ServiceOrderCounts, v1::SetTenantIsolationRequest, v1::SetTenantPairRequest,
        v1::TenantPair, v1::WalletLimit;
    [Clone + Debug + Deref<Target = Account> + Eq + Send + Sync + Unpin] for Annotated<Account>;
    [Clone + Debug + Display + Eq + Hash + Send + Sync + Unpin] for credit::LineId;
    [Clone + Debug + Eq + Send + Sync + Unpin] for AuthorizedPayment, CardDetails, CardVerification, Cards, ChargeDetails,
        ClosureRequest, EndpointDetails, ListFilter<Account>, ListPage<Account>, NewService, NewStandingAuthorization, Refund,
        RefundSummary, ServiceChange, Transfer;
    [Clone + Debug + PartialEq + Send + Sync + Unpin] for CardRequest, MetadataUpdate, NewAuthorization, credit::CreditRequest,
        scores::NewScore;
    [Copy + Debug + Default + Eq + Send + Sync + Unpin] for ServiceSettings;
    [Copy + Debug + Default + Hash + Ord + Send + Sync + Unpin] for Anomaly, AuditAction, BreakerState, ClosureCause,
        ClosureState, ServiceMode, ServiceStage, credit::CreditActivityKind, credit::CreditActivityState, credit::CreditAutopay,
        credit::CreditBillState, credit::CreditDebtKind, credit::CreditLineState, credit::CreditMarkKind, credit::CreditPlanState,
        credit::DayCount, scores::AppealState, scores::IncidentKind, scores::ScoreChangeReason, scores::ScoreZone,
        service_orders::RiskFundKind, service_orders::ServiceOrderState;
    [Copy + Debug + Display + Eq + Send + Sync + Unpin + std::error::Error] for RefundIdError;
    [Copy + Debug + Display + From<ledger::OrderId> + FromStr + Hash + Ord + Send + Sync + Unpin] for ServiceId, ServiceOrderId;
    [Copy + Debug + Display + FromStr + Hash + Ord + Send + Sync + Unpin] for RefundId;
    [Copy + Debug + Eq + Send + Sync + Unpin] for ClockReading, DeliveryFailure, PlanEntry, PlanEntryState, TransferLeg,
        TransferState, credit::Instalments, scores::IncidentId, scores::Verdict<'static>;
    [Copy + Send + Sync + Unpin] for Verification<'static>;
    [Debug + Send + Sync + Unpin] for BooksExport;
    [Display] for Error, IdError, Rejection;
    [From<Money>] for v1::Money;
    [From<credit::Instalments>] for v1::InstalmentTerms;
    [From<ledger::OrderId>] for ChargeId, EnvelopeId, OfferId, RepaymentId, UnclaimedId;
    [FromIterator<Blocker>] for Blockers;
    [service_orders::ServiceOrderCall] for service_orders::AuthorizeServiceRequest, service_orders::CancelServiceOrderRequest,
        service_orders::CollectServiceOrderRequest, service_orders::CompleteServiceOrderRequest,
        service_orders::ConfirmServiceOrderRequest, service_orders::CreateServiceOrderRequest,
        service_orders::ModifyServiceOrderRequest, service_orders::PayServiceOrderRequest,
        service_orders::ReturnServiceOrderRequest, service_orders::SetFundingOrderRequest,
        service_orders::SyncServiceOrderRequest, service_orders::WithdrawServiceAuthorizationRequest;
}
