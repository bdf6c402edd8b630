//! The SDK's public API as first released. This file must go on compiling, unchanged.
//!
//! It matches every enum without a wildcard, takes apart and builds every all-public struct without
//! `..`, calls every method with its exact types, and requires every trait. So a new variant or field
//! fails here as it would in a user's program, and a new type or method does not.
#![allow(dead_code, reason = "the compiler is the test; nothing here needs to run")]
#![allow(clippy::all, clippy::pedantic, clippy::nursery, reason = "the signatures are fixed")]

use std::borrow::Cow;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::str::FromStr;
use std::time::Duration;

use client::{
    Account, AccountId, AccountKind, Amount, Audit, AuditSum, Authority, Autopay, AutopayEnd,
    BillKind, BillPart, Blocker, Blockers, Bucket, Card, CardBill, CardId, ChannelMoney, Charge,
    ChargeId, ChargeRequest, ChargeState, Client, Currency, Customer, CustomerRequest, Delivery,
    Dial, Endpoint, EndpointRequest, EndpointSecret, EndpointState, Envelope, EnvelopeId,
    EnvelopeShare, EnvelopeState, Error, Event, EventFilter, EventId, FieldViolation, Found,
    Freeze, FreezeScope, Freshness, Hold, HoldId, HoldState, IdError, Identity, JournalKind, Leg,
    Money, NewCard, NewEnvelope, NewOffer, NewPayment, NewRepayment, Offer, OfferId, OfferState,
    Operation, Part, PasswordRequest, PaymentCode, Payroll, Pending, PendingBalance, Piece,
    Portion, Position, Posted, Posting, Rejection, Repayment, RepaymentId, RepaymentKind,
    RepaymentPage, RepaymentStage, RepaymentState, Request, Retry, Schedule, Session, Side, Split,
    StatementSummary, Subject, Summary, SummaryLine, SuspenseCase, TenantId, Time, Tls, TransferId,
    Unclaimed, UnclaimedId,
};
// Not exported by the SDK, but reachable through its fields and signatures.
use ledger::{EventPlace, Limit, OrderId, Refusal, Slot};
use rust_decimal::Decimal;
use tokio::sync::mpsc;
use tokio_stream::Stream;
use tonic::Status;
use tonic::transport::Channel;
use wire::proto::v1;

fn is<T>(_: &T) {}

fn sendable<F: Future + Send>(future: F) -> F {
    future
}

/// Requires traits of a type, and that it can be shared between threads.
macro_rules! implements {
    ($type:ty: $($bounds:tt)+) => {
        const _: () = {
            const fn check<T: $($bounds)+ + Send + Sync + Unpin + 'static>() {}
            check::<$type>();
        };
    };
}

implements!(Audit: Clone + Debug + Eq);
implements!(AuditSum: Copy + Debug + Eq);
implements!(SummaryLine: Copy + Debug + Eq);
implements!(StatementSummary: Clone + Debug + Eq);
implements!(BillKind: Copy + Debug + Eq);
implements!(BillPart: Clone + Debug + Eq);
implements!(PendingBalance: Clone + Debug + Eq);
implements!(Bucket: Clone + Debug + Eq);
implements!(ChargeRequest: Clone + Debug + PartialEq);
implements!(ChargeState: Copy + Debug + Eq);
implements!(Charge: Clone + Debug + Eq);
implements!(Client: Clone + Debug);
implements!(NewCard: Clone + PartialEq + Debug);
implements!(CustomerRequest: Clone + Debug + PartialEq);
implements!(Identity: Copy + Debug + Eq);
implements!(Schedule: Copy + Debug + Eq);
implements!(Part: Copy + Debug + Eq);
implements!(AutopayEnd: Copy + Debug + Eq);
implements!(Autopay: Copy + Debug + Eq);
implements!(Card: Clone + Debug + Eq);
implements!(Customer: Clone + Debug + Eq);
implements!(CardBill: Clone + Debug + Eq);
implements!(Split: Clone + Debug + Eq);
implements!(NewEnvelope: Clone + Debug + PartialEq);
implements!(EnvelopeState: Copy + Debug + Eq);
implements!(EnvelopeShare: Copy + Debug + Eq);
implements!(Envelope: Clone + Debug + Eq);
implements!(Error: Clone + Eq + std::error::Error);
implements!(Event: Clone + Debug + Eq);
implements!(EndpointRequest: Clone + Debug + PartialEq);
implements!(EndpointState: Copy + Debug + Eq);
implements!(Delivery: Copy + Debug + Eq);
implements!(Retry: Copy + Debug + Eq);
implements!(Endpoint: Clone + Debug + Eq);
implements!(EndpointSecret: Clone + Eq + Debug);
implements!(Money: Copy + Debug + Eq + Hash + Display + Into<v1::Money>);
implements!(NewOffer: Clone + Debug + PartialEq);
implements!(OfferState: Copy + Debug + Eq);
implements!(Offer: Clone + Debug + Eq);
implements!(PasswordRequest: Clone + Eq + Debug);
implements!(NewPayment: Clone + Debug + PartialEq);
implements!(PaymentCode: Clone + Debug + Eq);
implements!(Payroll: Clone + Debug + PartialEq);
implements!(Posted: Clone + Debug + Eq);
implements!(Found<Account>: Clone + Debug + Eq);
implements!(ChannelMoney: Copy + Debug + Eq);
implements!(Summary: Clone + Debug + Eq);
implements!(Piece: Clone + Debug + Eq);
implements!(Freshness: Copy + Debug + Default + Eq);
implements!(Subject: Copy + Debug + Eq);
implements!(NewRepayment: Clone + Debug + PartialEq);
implements!(RepaymentKind: Copy + Debug + Eq);
implements!(RepaymentState: Copy + Debug + Eq);
implements!(RepaymentStage: Copy + Debug + Eq);
implements!(Repayment: Clone + Debug + Eq);
implements!(RepaymentPage: Clone + Debug + Eq);
implements!(Request: Clone + Debug + PartialEq);
implements!(Session: Clone + Debug);
implements!(Pending: Debug + Future<Output = Vec<Result<Posted, Error>>>);
implements!(SuspenseCase: Clone + Debug + Eq);
implements!(Tls: Clone + Debug);
implements!(Unclaimed: Copy + Debug + Eq);
implements!(Position: Copy + Debug + Eq);
implements!(Freeze: Copy + Debug + Eq);
implements!(Account: Clone + Debug + Eq);
implements!(Hold: Clone + Debug + Eq);
implements!(Posting: Clone + Debug + Eq);
implements!(JournalKind: Copy + Debug + Ord + Hash);
implements!(Side: Copy + Debug + Eq);
implements!(AccountKind: Copy + Debug + Ord + Hash);
implements!(FreezeScope: Copy + Debug + Eq + Hash);
implements!(Authority: Copy + Debug + Eq + Hash);
implements!(Amount: Copy + Debug + Ord + Hash);
implements!(Currency: Copy + Ord + Hash + Debug + Display);
implements!(Blocker: Copy + Debug + Eq + Display);
implements!(Blockers: Copy + Debug + Default + Eq + Hash + Display + FromIterator<Blocker>);
implements!(Time: Copy + Debug + Default + Ord + Hash);
implements!(TenantId: Copy + Debug + Default + Ord + Hash);
implements!(IdError: Clone + Eq + std::error::Error);
implements!(TransferId: Copy + Debug + Ord + Hash + Display + FromStr);
implements!(EventFilter: Copy + Debug + Default + Eq);
implements!(EventPlace: Copy + Debug + Default + Ord + Hash);
implements!(EventId: Copy + Debug + Default + Ord + Hash + Display + FromStr);
implements!(Rejection: Copy + Eq + std::error::Error + Hash);
implements!(Limit: Copy + Debug + Ord + Hash + Display);
implements!(Refusal: Copy + Debug + Ord + Hash);
implements!(HoldState: Copy + Debug + Eq + Hash);
implements!(Operation: Copy + Debug + Ord + Hash);
implements!(Leg: Copy + Debug + Eq + Hash);
implements!(FieldViolation: Clone + Debug + Eq);
implements!(CardId: Copy + Ord + Hash + Debug + Display + FromStr);
implements!(Portion: Copy + Debug + Eq);
implements!(AccountId: Copy + Debug + Display + Ord + Hash + FromStr<Err = IdError>);
implements!(HoldId: Copy + Debug + Display + Ord + Hash + FromStr<Err = IdError>);
implements!(EnvelopeId: Copy + Debug + Display + Ord + Hash + FromStr<Err = IdError> + From<OrderId>);
implements!(OfferId: Copy + Debug + Display + Ord + Hash + FromStr<Err = IdError> + From<OrderId>);
implements!(RepaymentId: Copy + Debug + Display + Ord + Hash + FromStr<Err = IdError> + From<OrderId>);
implements!(ChargeId: Copy + Debug + Display + Ord + Hash + FromStr<Err = IdError> + From<OrderId>);
implements!(UnclaimedId: Copy + Debug + Display + Ord + Hash + FromStr<Err = IdError> + From<OrderId>);

/// A user's own transport: the trait may gain no required item.
struct OwnDial;

impl Dial for OwnDial {
    type Answers = tokio_stream::Empty<Result<v1::SessionResponse, Status>>;

    async fn open(
        &mut self,
        _: mpsc::Receiver<v1::SessionRequest>,
    ) -> Result<Self::Answers, Status> {
        Ok(tokio_stream::empty())
    }
}

mod shapes {
    use super::*;

    fn audit(whole: Audit) -> Audit {
        let Audit { cut, shards, sums, discrepancies } = whole;
        is::<u64>(&cut);
        is::<usize>(&shards);
        is::<Vec<AuditSum>>(&sums);
        is::<Vec<String>>(&discrepancies);
        Audit { cut, shards, sums, discrepancies }
    }

    fn audit_sum(whole: AuditSum) -> AuditSum {
        let AuditSum {
            currency,
            customers,
            under_way,
            suspense,
            orders,
            banks,
            reserve,
            fees,
            opening,
        } = whole;
        is::<Currency>(&currency);
        is::<i64>(&customers);
        is::<i64>(&under_way);
        is::<i64>(&suspense);
        is::<i64>(&orders);
        is::<i64>(&banks);
        is::<i64>(&reserve);
        is::<i64>(&fees);
        is::<i64>(&opening);
        AuditSum { currency, customers, under_way, suspense, orders, banks, reserve, fees, opening }
    }

    fn summary_line(whole: SummaryLine) -> SummaryLine {
        let SummaryLine { kind, repayment_kind, side, count, amount } = whole;
        is::<JournalKind>(&kind);
        is::<Option<RepaymentKind>>(&repayment_kind);
        is::<Side>(&side);
        is::<u64>(&count);
        is::<i64>(&amount);
        SummaryLine { kind, repayment_kind, side, count, amount }
    }

    fn statement_summary(whole: StatementSummary) -> StatementSummary {
        let StatementSummary { currency, opening, closing, lines } = whole;
        is::<Currency>(&currency);
        is::<i64>(&opening);
        is::<i64>(&closing);
        is::<Vec<SummaryLine>>(&lines);
        StatementSummary { currency, opening, closing, lines }
    }

    fn bill_kind(value: BillKind) {
        match value {
            BillKind::Trade | BillKind::Funds => {}
        }
    }

    fn bill_part(whole: BillPart) -> BillPart {
        let BillPart { csv, end } = whole;
        is::<String>(&csv);
        is::<Option<(u64, String)>>(&end);
        BillPart { csv, end }
    }

    fn pending_balance(whole: PendingBalance) -> PendingBalance {
        let PendingBalance { pending, currency, buckets } = whole;
        is::<i64>(&pending);
        is::<Currency>(&currency);
        is::<Vec<Bucket>>(&buckets);
        PendingBalance { pending, currency, buckets }
    }

    fn bucket(whole: Bucket) -> Bucket {
        let Bucket { shard, charges, pending, position } = whole;
        is::<u32>(&shard);
        is::<u32>(&charges);
        is::<i64>(&pending);
        is::<Position>(&position);
        Bucket { shard, charges, pending, position }
    }

    fn charge_state(value: ChargeState) {
        match value {
            ChargeState::Unpaid
            | ChargeState::Closed
            | ChargeState::Paid
            | ChargeState::Settled => {}
        }
    }

    fn charge(whole: Charge) -> Charge {
        let Charge {
            id,
            merchant,
            currency,
            amount,
            state,
            payer,
            refunded,
            shared,
            fee,
            expires_at,
            position,
            out_trade_no,
        } = whole;
        is::<ChargeId>(&id);
        is::<AccountId>(&merchant);
        is::<Currency>(&currency);
        is::<i64>(&amount);
        is::<ChargeState>(&state);
        is::<Option<AccountId>>(&payer);
        is::<i64>(&refunded);
        is::<i64>(&shared);
        is::<i64>(&fee);
        is::<Time>(&expires_at);
        is::<Position>(&position);
        is::<Option<String>>(&out_trade_no);
        Charge {
            id,
            merchant,
            currency,
            amount,
            state,
            payer,
            refunded,
            shared,
            fee,
            expires_at,
            position,
            out_trade_no,
        }
    }

    fn identity(whole: Identity) -> Identity {
        let Identity { class, is_name_checked, is_face_checked } = whole;
        is::<u32>(&class);
        is::<bool>(&is_name_checked);
        is::<bool>(&is_face_checked);
        Identity { class, is_name_checked, is_face_checked }
    }

    fn schedule(whole: Schedule) -> Schedule {
        let Schedule { day, hour, minute, part, or_card } = whole;
        is::<u32>(&day);
        is::<u32>(&hour);
        is::<u32>(&minute);
        is::<Part>(&part);
        is::<Option<CardId>>(&or_card);
        Schedule { day, hour, minute, part, or_card }
    }

    fn part(value: Part) {
        match value {
            Part::Full | Part::Minimum | Part::Nothing => {}
            Part::Fixed(value) => {
                is::<Amount>(&value);
            }
        }
    }

    fn autopay_end(value: AutopayEnd) {
        match value {
            AutopayEnd::Repaid
            | AutopayEnd::NothingOwed
            | AutopayEnd::Missed
            | AutopayEnd::Told => {}
        }
    }

    fn autopay(whole: Autopay) -> Autopay {
        let Autopay { schedule, next, last } = whole;
        is::<Schedule>(&schedule);
        is::<Time>(&next);
        is::<Option<(AutopayEnd, Time)>>(&last);
        Autopay { schedule, next, last }
    }

    fn card(whole: Card) -> Card {
        let Card {
            id,
            bank,
            brand,
            last_four,
            fingerprint,
            label,
            is_others,
            autopay,
            remind_days,
        } = whole;
        is::<CardId>(&id);
        is::<String>(&bank);
        is::<String>(&brand);
        is::<String>(&last_four);
        is::<String>(&fingerprint);
        is::<String>(&label);
        is::<bool>(&is_others);
        is::<Option<Autopay>>(&autopay);
        is::<u32>(&remind_days);
        Card { id, bank, brand, last_four, fingerprint, label, is_others, autopay, remind_days }
    }

    fn customer(whole: Customer) -> Customer {
        let Customer {
            account,
            currency,
            level,
            day_max,
            repaid_today,
            identity,
            pay_max,
            paid,
            cards,
            position,
        } = whole;
        is::<AccountId>(&account);
        is::<Currency>(&currency);
        is::<u32>(&level);
        is::<i64>(&day_max);
        is::<i64>(&repaid_today);
        is::<Identity>(&identity);
        is::<i64>(&pay_max);
        is::<i64>(&paid);
        is::<Vec<Card>>(&cards);
        is::<Position>(&position);
        Customer {
            account,
            currency,
            level,
            day_max,
            repaid_today,
            identity,
            pay_max,
            paid,
            cards,
            position,
        }
    }

    fn card_bill(whole: CardBill) -> CardBill {
        let CardBill { currency, full, minimum, due_date, fetched_at, value_date } = whole;
        is::<Currency>(&currency);
        is::<i64>(&full);
        is::<i64>(&minimum);
        is::<String>(&due_date);
        is::<Time>(&fetched_at);
        is::<String>(&value_date);
        CardBill { currency, full, minimum, due_date, fetched_at, value_date }
    }

    fn split(value: Split) {
        match value {
            Split::Even(value) => {
                is::<u32>(&value);
            }
            Split::Lucky(value) => {
                is::<u32>(&value);
            }
            Split::Directed(value) => {
                is::<Vec<(AccountId, Amount)>>(&value);
            }
        }
    }

    fn envelope_state(value: EnvelopeState) {
        match value {
            EnvelopeState::Unpaid
            | EnvelopeState::Open
            | EnvelopeState::Empty
            | EnvelopeState::Expired => {}
        }
    }

    fn envelope_share(whole: EnvelopeShare) -> EnvelopeShare {
        let EnvelopeShare { receiver, amount, is_luckiest } = whole;
        is::<AccountId>(&receiver);
        is::<i64>(&amount);
        is::<bool>(&is_luckiest);
        EnvelopeShare { receiver, amount, is_luckiest }
    }

    fn envelope(whole: Envelope) -> Envelope {
        let Envelope {
            id,
            sender,
            currency,
            amount,
            remaining,
            share_count,
            state,
            shares,
            expires_at,
            position,
        } = whole;
        is::<EnvelopeId>(&id);
        is::<AccountId>(&sender);
        is::<Currency>(&currency);
        is::<i64>(&amount);
        is::<i64>(&remaining);
        is::<u32>(&share_count);
        is::<EnvelopeState>(&state);
        is::<Vec<EnvelopeShare>>(&shares);
        is::<Time>(&expires_at);
        is::<Position>(&position);
        Envelope {
            id,
            sender,
            currency,
            amount,
            remaining,
            share_count,
            state,
            shares,
            expires_at,
            position,
        }
    }

    fn error(value: Error) {
        match value {
            Error::Rejected { code, message, metadata, replayed } => {
                is::<String>(&code);
                is::<String>(&message);
                is::<Vec<(String, String)>>(&metadata);
                is::<bool>(&replayed);
            }
            Error::NotProposed { code, message, retry_after } => {
                is::<String>(&code);
                is::<String>(&message);
                is::<Option<Duration>>(&retry_after);
            }
            Error::NotConnected { message } => {
                is::<String>(&message);
            }
            Error::Unknown { message } => {
                is::<String>(&message);
            }
            Error::Refused { code, message, violations } => {
                is::<String>(&code);
                is::<String>(&message);
                is::<Vec<FieldViolation>>(&violations);
            }
            Error::Unreadable(value) => {
                is::<&'static str>(&value);
            }
        }
    }

    fn event(whole: Event) -> Event {
        let Event {
            id,
            kind,
            subject,
            at,
            amount,
            payer,
            refunded,
            shared,
            fee,
            minimum,
            due_date,
            out_trade_no,
            counter,
            balance,
        } = whole;
        is::<EventId>(&id);
        is::<String>(&kind);
        is::<String>(&subject);
        is::<Time>(&at);
        is::<Option<(i64, Currency)>>(&amount);
        is::<Option<AccountId>>(&payer);
        is::<Option<(i64, Currency)>>(&refunded);
        is::<Option<(i64, Currency)>>(&shared);
        is::<Option<(i64, Currency)>>(&fee);
        is::<Option<(i64, Currency)>>(&minimum);
        is::<Option<String>>(&due_date);
        is::<Option<String>>(&out_trade_no);
        is::<Option<String>>(&counter);
        is::<Option<(i64, Currency)>>(&balance);
        Event {
            id,
            kind,
            subject,
            at,
            amount,
            payer,
            refunded,
            shared,
            fee,
            minimum,
            due_date,
            out_trade_no,
            counter,
            balance,
        }
    }

    fn endpoint_state(value: EndpointState) {
        match value {
            EndpointState::On | EndpointState::Off | EndpointState::Gone => {}
        }
    }

    fn delivery(whole: Delivery) -> Delivery {
        let Delivery { event, at, tries, status, is_given_up } = whole;
        is::<EventId>(&event);
        is::<Time>(&at);
        is::<u32>(&tries);
        is::<u32>(&status);
        is::<bool>(&is_given_up);
        Delivery { event, at, tries, status, is_given_up }
    }

    fn retry(whole: Retry) -> Retry {
        let Retry { event, tries, next } = whole;
        is::<EventId>(&event);
        is::<u32>(&tries);
        is::<Time>(&next);
        Retry { event, tries, next }
    }

    fn endpoint(whole: Endpoint) -> Endpoint {
        let Endpoint { account, url, state, filter, retries, deliveries, position } = whole;
        is::<AccountId>(&account);
        is::<String>(&url);
        is::<EndpointState>(&state);
        is::<EventFilter>(&filter);
        is::<Vec<Retry>>(&retries);
        is::<Vec<Delivery>>(&deliveries);
        is::<Position>(&position);
        Endpoint { account, url, state, filter, retries, deliveries, position }
    }

    fn endpoint_secret(whole: EndpointSecret) -> EndpointSecret {
        let EndpointSecret { signing, sealing } = whole;
        is::<Vec<String>>(&signing);
        is::<Vec<String>>(&sealing);
        EndpointSecret { signing, sealing }
    }

    fn money(whole: Money) -> Money {
        let Money { amount, currency } = whole;
        is::<Amount>(&amount);
        is::<Currency>(&currency);
        Money { amount, currency }
    }

    fn offer_state(value: OfferState) {
        match value {
            OfferState::Unpaid | OfferState::Open | OfferState::Accepted | OfferState::Returned => {
            }
        }
    }

    fn offer(whole: Offer) -> Offer {
        let Offer { id, sender, receiver, currency, amount, state, expires_at, position } = whole;
        is::<OfferId>(&id);
        is::<AccountId>(&sender);
        is::<AccountId>(&receiver);
        is::<Currency>(&currency);
        is::<i64>(&amount);
        is::<OfferState>(&state);
        is::<Time>(&expires_at);
        is::<Position>(&position);
        Offer { id, sender, receiver, currency, amount, state, expires_at, position }
    }

    fn payment_code(whole: PaymentCode) -> PaymentCode {
        let PaymentCode { code, expires_at } = whole;
        is::<String>(&code);
        is::<Time>(&expires_at);
        PaymentCode { code, expires_at }
    }

    fn posted(whole: Posted) -> Posted {
        let Posted {
            transfer,
            at,
            replayed,
            account,
            hold,
            envelope,
            offer,
            repayment,
            charge,
            card,
            share,
        } = whole;
        is::<TransferId>(&transfer);
        is::<Time>(&at);
        is::<bool>(&replayed);
        is::<Option<AccountId>>(&account);
        is::<Option<HoldId>>(&hold);
        is::<Option<EnvelopeId>>(&envelope);
        is::<Option<OfferId>>(&offer);
        is::<Option<RepaymentId>>(&repayment);
        is::<Option<ChargeId>>(&charge);
        is::<Option<(AccountId, CardId)>>(&card);
        is::<Option<Amount>>(&share);
        Posted {
            transfer,
            at,
            replayed,
            account,
            hold,
            envelope,
            offer,
            repayment,
            charge,
            card,
            share,
        }
    }

    fn found(whole: Found<Account>) -> Found<Account> {
        let Found { shard, tenant, record } = whole;
        is::<u16>(&shard);
        is::<TenantId>(&tenant);
        is::<Account>(&record);
        Found { shard, tenant, record }
    }

    fn channel_money(whole: ChannelMoney) -> ChannelMoney {
        let ChannelMoney { from, to, currency, arriving, returning } = whole;
        is::<u16>(&from);
        is::<u16>(&to);
        is::<Currency>(&currency);
        is::<i64>(&arriving);
        is::<i64>(&returning);
        ChannelMoney { from, to, currency, arriving, returning }
    }

    fn summary(whole: Summary) -> Summary {
        let Summary { accounts, holds, audit } = whole;
        is::<u64>(&accounts);
        is::<u64>(&holds);
        is::<Audit>(&audit);
        Summary { accounts, holds, audit }
    }

    fn piece(value: Piece) {
        match value {
            Piece::Accounts(value) => {
                is::<Vec<Found<Account>>>(&value);
            }
            Piece::Holds(value) => {
                is::<Vec<Found<Hold>>>(&value);
            }
            Piece::Channels(value) => {
                is::<Vec<ChannelMoney>>(&value);
            }
            Piece::Summary(value) => {
                is::<Summary>(&value);
            }
        }
    }

    fn freshness(value: Freshness) {
        match value {
            Freshness::Linearizable | Freshness::StaleOk => {}
        }
    }

    fn subject(value: Subject) {
        match value {
            Subject::Account(value) => {
                is::<AccountId>(&value);
            }
            Subject::Hold(value) => {
                is::<HoldId>(&value);
            }
            Subject::Envelope(value) => {
                is::<EnvelopeId>(&value);
            }
            Subject::Offer(value) => {
                is::<OfferId>(&value);
            }
            Subject::Charge(value) => {
                is::<ChargeId>(&value);
            }
            Subject::Customer(value) => {
                is::<AccountId>(&value);
            }
            Subject::Endpoint(value) => {
                is::<AccountId>(&value);
            }
        }
    }

    fn repayment_kind(value: RepaymentKind) {
        match value {
            RepaymentKind::Repayment
            | RepaymentKind::Withdrawal
            | RepaymentKind::TopUp
            | RepaymentKind::Payment
            | RepaymentKind::Unasked
            | RepaymentKind::Refund
            | RepaymentKind::Clearing
            | RepaymentKind::Unlisted
            | RepaymentKind::Settlement => {}
        }
    }

    fn repayment_state(value: RepaymentState) {
        match value {
            RepaymentState::Unpaid
            | RepaymentState::UnderWay
            | RepaymentState::Done
            | RepaymentState::Refunded => {}
        }
    }

    fn repayment_stage(value: RepaymentStage) {
        match value {
            RepaymentStage::Funding
            | RepaymentStage::NotFunded
            | RepaymentStage::UnderWay
            | RepaymentStage::Paying
            | RepaymentStage::Done
            | RepaymentStage::Refunded => {}
        }
    }

    fn repayment(whole: Repayment) -> Repayment {
        let Repayment {
            id,
            kind,
            payer,
            card,
            from_card,
            payee,
            currency,
            amount,
            portion,
            fee,
            state,
            paid_at,
            value_date,
            progress,
            inquiries,
            manual_since,
            position,
        } = whole;
        is::<RepaymentId>(&id);
        is::<RepaymentKind>(&kind);
        is::<Option<AccountId>>(&payer);
        is::<String>(&card);
        is::<String>(&from_card);
        is::<String>(&payee);
        is::<Currency>(&currency);
        is::<i64>(&amount);
        is::<Option<Portion>>(&portion);
        is::<i64>(&fee);
        is::<RepaymentState>(&state);
        is::<Option<Time>>(&paid_at);
        is::<String>(&value_date);
        is::<Vec<(RepaymentStage, Time)>>(&progress);
        is::<u32>(&inquiries);
        is::<Option<Time>>(&manual_since);
        is::<Position>(&position);
        Repayment {
            id,
            kind,
            payer,
            card,
            from_card,
            payee,
            currency,
            amount,
            portion,
            fee,
            state,
            paid_at,
            value_date,
            progress,
            inquiries,
            manual_since,
            position,
        }
    }

    fn repayment_page(whole: RepaymentPage) -> RepaymentPage {
        let RepaymentPage { repayments, next } = whole;
        is::<Vec<Repayment>>(&repayments);
        is::<Option<EventId>>(&next);
        RepaymentPage { repayments, next }
    }

    fn suspense_case(whole: SuspenseCase) -> SuspenseCase {
        let SuspenseCase { reference, bank, card, currency, amount, is_collected, booked_at } =
            whole;
        is::<String>(&reference);
        is::<String>(&bank);
        is::<String>(&card);
        is::<Currency>(&currency);
        is::<i64>(&amount);
        is::<bool>(&is_collected);
        is::<Time>(&booked_at);
        SuspenseCase { reference, bank, card, currency, amount, is_collected, booked_at }
    }

    fn unclaimed(whole: Unclaimed) -> Unclaimed {
        let Unclaimed { id, receiver, currency, amount, retry_at } = whole;
        is::<UnclaimedId>(&id);
        is::<AccountId>(&receiver);
        is::<Currency>(&currency);
        is::<i64>(&amount);
        is::<Option<Time>>(&retry_at);
        Unclaimed { id, receiver, currency, amount, retry_at }
    }

    fn position(whole: Position) -> Position {
        let Position { index, time } = whole;
        is::<u64>(&index);
        is::<Time>(&time);
        Position { index, time }
    }

    fn freeze(whole: Freeze) -> Freeze {
        let Freeze { authority, scope } = whole;
        is::<Authority>(&authority);
        is::<FreezeScope>(&scope);
        Freeze { authority, scope }
    }

    fn account(whole: Account) -> Account {
        let Account {
            id,
            kind,
            currency,
            posted,
            held,
            available,
            version,
            opened_at,
            freezes,
            active_holds,
            closed,
            position,
        } = whole;
        is::<AccountId>(&id);
        is::<AccountKind>(&kind);
        is::<Currency>(&currency);
        is::<i64>(&posted);
        is::<i64>(&held);
        is::<i64>(&available);
        is::<u64>(&version);
        is::<Time>(&opened_at);
        is::<Vec<Freeze>>(&freezes);
        is::<u32>(&active_holds);
        is::<bool>(&closed);
        is::<Position>(&position);
        Account {
            id,
            kind,
            currency,
            posted,
            held,
            available,
            version,
            opened_at,
            freezes,
            active_holds,
            closed,
            position,
        }
    }

    fn hold(whole: Hold) -> Hold {
        let Hold {
            id,
            debit,
            credit,
            currency,
            amount,
            posted,
            remaining,
            state,
            expires_at,
            position,
        } = whole;
        is::<HoldId>(&id);
        is::<AccountId>(&debit);
        is::<AccountId>(&credit);
        is::<Currency>(&currency);
        is::<i64>(&amount);
        is::<i64>(&posted);
        is::<i64>(&remaining);
        is::<HoldState>(&state);
        is::<Time>(&expires_at);
        is::<Position>(&position);
        Hold { id, debit, credit, currency, amount, posted, remaining, state, expires_at, position }
    }

    fn posting(whole: Posting) -> Posting {
        let Posting {
            transfer,
            leg,
            side,
            currency,
            amount,
            balance,
            counter,
            at,
            kind,
            repayment_kind,
            reverses,
        } = whole;
        is::<TransferId>(&transfer);
        is::<u32>(&leg);
        is::<Side>(&side);
        is::<Currency>(&currency);
        is::<Amount>(&amount);
        is::<i64>(&balance);
        is::<AccountId>(&counter);
        is::<Time>(&at);
        is::<JournalKind>(&kind);
        is::<Option<RepaymentKind>>(&repayment_kind);
        is::<Option<TransferId>>(&reverses);
        Posting {
            transfer,
            leg,
            side,
            currency,
            amount,
            balance,
            counter,
            at,
            kind,
            repayment_kind,
            reverses,
        }
    }

    fn journal_kind(value: JournalKind) {
        match value {
            JournalKind::Opening
            | JournalKind::Transfer
            | JournalKind::Post
            | JournalKind::Reversal
            | JournalKind::Return
            | JournalKind::Envelope
            | JournalKind::Offer
            | JournalKind::Repayment
            | JournalKind::Charge
            | JournalKind::Refund
            | JournalKind::Unclaimed => {}
        }
    }

    fn side(value: Side) {
        match value {
            Side::Debit | Side::Credit => {}
        }
    }

    fn account_kind(value: AccountKind) {
        match value {
            AccountKind::Wallet
            | AccountKind::Opening
            | AccountKind::Suspense
            | AccountKind::Envelope
            | AccountKind::Unclaimed
            | AccountKind::Offer
            | AccountKind::Repayment
            | AccountKind::Late
            | AccountKind::Charge
            | AccountKind::Fees
            | AccountKind::Customer
            | AccountKind::Endpoint => {}
            AccountKind::DueTo(value) => {
                is::<u16>(&value);
            }
            AccountKind::DueFrom(value) => {
                is::<u16>(&value);
            }
            AccountKind::BankOut(value) => {
                is::<u16>(&value);
            }
            AccountKind::BankIn(value) => {
                is::<u16>(&value);
            }
            AccountKind::Reserve(value) => {
                is::<u16>(&value);
            }
        }
    }

    fn freeze_scope(value: FreezeScope) {
        match value {
            FreezeScope::Debit | FreezeScope::All => {}
        }
    }

    fn authority(value: Authority) {
        match value {
            Authority::User | Authority::Risk | Authority::Judicial => {}
        }
    }

    fn blocker(value: Blocker) {
        match value {
            Blocker::Balance
            | Blocker::Holds
            | Blocker::Payments
            | Blocker::Charges
            | Blocker::Repayments
            | Blocker::Offers
            | Blocker::Unclaimed
            | Blocker::Buckets
            | Blocker::Sent => {}
        }
    }

    fn time(whole: Time) -> Time {
        let Time(value) = whole;
        is::<u64>(&value);
        Time(value)
    }

    fn tenant_id(whole: TenantId) -> TenantId {
        let TenantId(value) = whole;
        is::<u32>(&value);
        TenantId(value)
    }

    fn id_error(value: IdError) {
        match value {
            IdError::Digits | IdError::Transfer | IdError::Event => {}
            IdError::Prefix(value) => {
                is::<&'static str>(&value);
            }
        }
    }

    fn transfer_id(whole: TransferId) -> TransferId {
        let TransferId { shard, index, position } = whole;
        is::<u16>(&shard);
        is::<u64>(&index);
        is::<u16>(&position);
        TransferId { shard, index, position }
    }

    fn event_filter(value: EventFilter) {
        match value {
            EventFilter::All | EventFilter::WithoutPostings => {}
        }
    }

    fn event_place(whole: EventPlace) -> EventPlace {
        let EventPlace { index, number } = whole;
        is::<u64>(&index);
        is::<u32>(&number);
        EventPlace { index, number }
    }

    fn event_id(whole: EventId) -> EventId {
        let EventId { shard, place, at } = whole;
        is::<u16>(&shard);
        is::<EventPlace>(&place);
        is::<Time>(&at);
        EventId { shard, place, at }
    }

    fn rejection(value: Rejection) {
        match value {
            Rejection::InvalidAmount
            | Rejection::UnknownCurrency
            | Rejection::AccountNotFound
            | Rejection::AccountExists
            | Rejection::AccountClosed
            | Rejection::AccountFrozen
            | Rejection::SameAccount
            | Rejection::CurrencyMismatch
            | Rejection::BalanceLimit
            | Rejection::LegsTooFar
            | Rejection::HoldNotFound
            | Rejection::HoldExists
            | Rejection::HoldEnded
            | Rejection::TooManyHolds
            | Rejection::TransferNotFound
            | Rejection::AlreadyReversed
            | Rejection::NotReversible
            | Rejection::TransferTooOld
            | Rejection::KeyReused
            | Rejection::CloseBlocked
            | Rejection::NotFrozen
            | Rejection::InvalidCommand
            | Rejection::NameTaken
            | Rejection::RecordNotFound
            | Rejection::DirectoryFull
            | Rejection::OrderNotFound
            | Rejection::OrderExists
            | Rejection::OrderNotPayable
            | Rejection::EnvelopeEmpty
            | Rejection::EnvelopeExpired
            | Rejection::EnvelopeForOthers
            | Rejection::EnvelopeIndivisible
            | Rejection::OfferEnded
            | Rejection::OfferForAnother
            | Rejection::TooManyRefunds
            | Rejection::RefundTooLate
            | Rejection::TooManyShares
            | Rejection::SharingFinished
            | Rejection::ChargeUnpaid
            | Rejection::ChargePaid
            | Rejection::CardNotFound
            | Rejection::TooManyCards
            | Rejection::RiskDenied
            | Rejection::PasswordNotSet
            | Rejection::CodeExpired
            | Rejection::UnclaimedStillOwed
            | Rejection::TradeNoConflict
            | Rejection::ChargeClosed
            | Rejection::OwnerConflict
            | Rejection::PasswordNeeded => {}
            Rejection::Insufficient { available, requested } => {
                is::<u64>(&available);
                is::<u64>(&requested);
            }
            Rejection::HoldExceeded { remaining, requested } => {
                is::<u64>(&remaining);
                is::<u64>(&requested);
            }
            Rejection::KeyTooOld { cut_off } => {
                is::<Time>(&cut_off);
            }
            Rejection::Returned { why, legs } => {
                is::<Refusal>(&why);
                is::<u64>(&legs);
            }
            Rejection::TableTooSoon { earliest } => {
                is::<Time>(&earliest);
            }
            Rejection::LevelNotReady { level, node } => {
                is::<u64>(&level);
                is::<u64>(&node);
            }
            Rejection::LimitExceeded { left, limit } => {
                is::<u64>(&left);
                is::<Limit>(&limit);
            }
            Rejection::RefundExceeded { left, requested } => {
                is::<u64>(&left);
                is::<u64>(&requested);
            }
            Rejection::ShareCapExceeded { left, requested } => {
                is::<u64>(&left);
                is::<u64>(&requested);
            }
            Rejection::PasswordWrong { left } => {
                is::<u64>(&left);
            }
            Rejection::PasswordLocked { until } => {
                is::<Time>(&until);
            }
            Rejection::AccountInUse { blockers } => {
                is::<Blockers>(&blockers);
            }
            Rejection::BankMayStillPay { until } => {
                is::<Time>(&until);
            }
        }
    }

    fn limit(value: Limit) {
        match value {
            Limit::Single
            | Limit::Day
            | Limit::Month
            | Limit::Year
            | Limit::User
            | Limit::StaticQr
            | Limit::Code
            | Limit::Ever => {}
        }
    }

    fn refusal(value: Refusal) {
        match value {
            Refusal::AccountNotFound
            | Refusal::AccountClosed
            | Refusal::AccountFrozen
            | Refusal::CurrencyMismatch
            | Refusal::BalanceLimit
            | Refusal::OrderNotPayable => {}
        }
    }

    fn hold_state(value: HoldState) {
        match value {
            HoldState::Active | HoldState::Posted | HoldState::Voided | HoldState::Expired => {}
        }
    }

    fn operation(value: Operation) {
        match value {
            Operation::Open
            | Operation::Freeze
            | Operation::Unfreeze
            | Operation::Close
            | Operation::Transfer
            | Operation::Hold
            | Operation::Post
            | Operation::Void
            | Operation::Reverse
            | Operation::ForgetKeys
            | Operation::Deliver
            | Operation::Cut
            | Operation::Direct
            | Operation::Report
            | Operation::Make
            | Operation::Act
            | Operation::Challenge
            | Operation::Review => {}
        }
    }

    fn leg(whole: Leg) -> Leg {
        let Leg { debit, credit, amount } = whole;
        is::<AccountId>(&debit);
        is::<AccountId>(&credit);
        is::<Amount>(&amount);
        Leg { debit, credit, amount }
    }

    fn field_violation(whole: FieldViolation) -> FieldViolation {
        let FieldViolation { field, description } = whole;
        is::<Cow<'static, str>>(&field);
        is::<Cow<'static, str>>(&description);
        FieldViolation { field, description }
    }

    fn card_id(whole: CardId) -> CardId {
        let CardId(value) = whole;
        is::<u64>(&value);
        CardId(value)
    }

    fn portion(value: Portion) {
        match value {
            Portion::Full | Portion::Minimum | Portion::Partial | Portion::Free => {}
        }
    }
}

mod methods {
    use super::*;

    fn audit_sum_uncovered(this: &AuditSum) -> i64 {
        AuditSum::uncovered(this)
    }

    async fn client_audit(this: &Client) -> Result<Audit, Error> {
        sendable(Client::audit(this)).await
    }

    async fn client_balance_at(
        this: &Client,
        account: AccountId,
        at: Time,
    ) -> Result<(i64, Currency, Option<Time>), Error> {
        sendable(Client::balance_at(this, account, at)).await
    }

    async fn client_summary(
        this: &Client,
        account: AccountId,
        pair2: (Time, Time),
    ) -> Result<StatementSummary, Error> {
        sendable(Client::summary(this, account, pair2)).await
    }

    async fn client_bill(
        this: &Client,
        account: AccountId,
        pair2: (&str, BillKind),
    ) -> Result<impl Stream<Item = Result<BillPart, Error>> + Send + use<>, Error> {
        sendable(Client::bill(this, account, pair2)).await
    }

    async fn client_pending_balance(
        this: &Client,
        merchant: AccountId,
        freshness: Freshness,
    ) -> Result<PendingBalance, Error> {
        sendable(Client::pending_balance(this, merchant, freshness)).await
    }

    async fn client_send_charge(this: &Client, request: &ChargeRequest) -> Result<Posted, Error> {
        sendable(Client::send_charge(this, request)).await
    }

    async fn client_charge(
        this: &Client,
        id: ChargeId,
        freshness: Freshness,
    ) -> Result<Charge, Error> {
        sendable(Client::charge(this, id, freshness)).await
    }

    async fn client_connect(endpoint: impl Into<String>) -> Result<Client, Error> {
        Client::connect(endpoint).await
    }

    async fn client_connect_tls(endpoint: impl Into<String>, tls: Tls) -> Result<Client, Error> {
        Client::connect_tls(endpoint, tls).await
    }

    fn client_connect_lazy(endpoint: impl Into<String>) -> Result<Client, Error> {
        Client::connect_lazy(endpoint)
    }

    fn client_connect_lazy_tls(endpoint: impl Into<String>, tls: Tls) -> Result<Client, Error> {
        Client::connect_lazy_tls(endpoint, tls)
    }

    fn client_over(channel: Channel) -> Client {
        Client::over(channel)
    }

    fn client_with_api_key(this: Client, key: &str) -> Result<Client, Error> {
        Client::with_api_key(this, key)
    }

    fn client_for_tenant(this: Client, tenant: TenantId) -> Client {
        Client::for_tenant(this, tenant)
    }

    fn client_with_proof(this: Client, proof: &str) -> Result<Client, Error> {
        Client::with_proof(this, proof)
    }

    fn client_with_timeout(this: Client, timeout: Duration) -> Client {
        Client::with_timeout(this, timeout)
    }

    async fn client_send(this: &Client, request: &Request) -> Result<Posted, Error> {
        sendable(Client::send(this, request)).await
    }

    async fn client_send_batch(this: &Client, requests: &[Request]) -> Vec<Result<Posted, Error>> {
        sendable(Client::send_batch(this, requests)).await
    }

    fn client_session(this: &Client) -> Session {
        Client::session(this)
    }

    async fn client_bind_card(this: &Client, new: &NewCard) -> Result<Posted, Error> {
        sendable(Client::bind_card(this, new)).await
    }

    async fn client_change_customer(
        this: &Client,
        request: &CustomerRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::change_customer(this, request)).await
    }

    async fn client_customer(
        this: &Client,
        account: AccountId,
        freshness: Freshness,
    ) -> Result<Customer, Error> {
        sendable(Client::customer(this, account, freshness)).await
    }

    async fn client_card_bill(
        this: &Client,
        pair1: (AccountId, CardId),
    ) -> Result<CardBill, Error> {
        sendable(Client::card_bill(this, pair1)).await
    }

    async fn client_create_api_key(this: &Client, wanted: v1::ApiKey) -> Result<String, Error> {
        sendable(Client::create_api_key(this, wanted)).await
    }

    async fn client_alias(this: &Client, alias: &str) -> Result<AccountId, Error> {
        sendable(Client::alias(this, alias)).await
    }

    async fn client_table(this: &Client, request: v1::GetTableRequest) -> Result<v1::Table, Error> {
        sendable(Client::table(this, request)).await
    }

    async fn client_directory(this: &Client) -> Result<v1::GetDirectoryResponse, Error> {
        sendable(Client::directory(this)).await
    }

    async fn client_put_tenant(
        this: &Client,
        request: v1::PutTenantRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::put_tenant(this, request)).await
    }

    async fn client_revoke_api_key(
        this: &Client,
        request: v1::RevokeApiKeyRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::revoke_api_key(this, request)).await
    }

    async fn client_put_alias(
        this: &Client,
        request: v1::PutAliasRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::put_alias(this, request)).await
    }

    async fn client_delete_alias(
        this: &Client,
        request: v1::DeleteAliasRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::delete_alias(this, request)).await
    }

    async fn client_publish_table(
        this: &Client,
        request: v1::PublishTableRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::publish_table(this, request)).await
    }

    async fn client_withdraw_table(
        this: &Client,
        request: v1::WithdrawTableRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::withdraw_table(this, request)).await
    }

    async fn client_raise_level(
        this: &Client,
        request: v1::RaiseLevelRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::raise_level(this, request)).await
    }

    async fn client_send_envelope(this: &Client, new: &NewEnvelope) -> Result<Posted, Error> {
        sendable(Client::send_envelope(this, new)).await
    }

    async fn client_envelope(
        this: &Client,
        id: EnvelopeId,
        freshness: Freshness,
    ) -> Result<Envelope, Error> {
        sendable(Client::envelope(this, id, freshness)).await
    }

    async fn client_change_endpoint(
        this: &Client,
        request: &EndpointRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::change_endpoint(this, request)).await
    }

    async fn client_events(
        this: &Client,
        account: AccountId,
        after: Option<EventId>,
        limit: u32,
    ) -> Result<Vec<Event>, Error> {
        sendable(Client::events(this, account, after, limit)).await
    }

    async fn client_events_of(
        this: &Client,
        account: AccountId,
        after: Option<EventId>,
        pair3: (EventFilter, u32),
    ) -> Result<Vec<Event>, Error> {
        sendable(Client::events_of(this, account, after, pair3)).await
    }

    async fn client_watch_events(
        this: &Client,
        account: AccountId,
        after: Option<EventId>,
    ) -> Result<impl Stream<Item = Result<Event, Error>> + Send + use<>, Error> {
        sendable(Client::watch_events(this, account, after)).await
    }

    async fn client_endpoint(
        this: &Client,
        account: AccountId,
        freshness: Freshness,
    ) -> Result<Endpoint, Error> {
        sendable(Client::endpoint(this, account, freshness)).await
    }

    async fn client_endpoint_secret(
        this: &Client,
        account: AccountId,
    ) -> Result<EndpointSecret, Error> {
        sendable(Client::endpoint_secret(this, account)).await
    }

    async fn client_send_offer(this: &Client, new: &NewOffer) -> Result<Posted, Error> {
        sendable(Client::send_offer(this, new)).await
    }

    async fn client_offer(
        this: &Client,
        id: OfferId,
        freshness: Freshness,
    ) -> Result<Offer, Error> {
        sendable(Client::offer(this, id, freshness)).await
    }

    async fn client_ask_password(
        this: &Client,
        request: &PasswordRequest,
    ) -> Result<Posted, Error> {
        sendable(Client::ask_password(this, request)).await
    }

    async fn client_pay(this: &Client, new: &NewPayment) -> Result<Posted, Error> {
        sendable(Client::pay(this, new)).await
    }

    async fn client_payment_code(this: &Client, payer: AccountId) -> Result<PaymentCode, Error> {
        sendable(Client::payment_code(this, payer)).await
    }

    async fn client_send_payroll(this: &Client, payroll: &Payroll) -> Vec<Result<Posted, Error>> {
        sendable(Client::send_payroll(this, payroll)).await
    }

    async fn client_read_all(
        this: &Client,
        currency: Option<Currency>,
    ) -> Result<impl Stream<Item = Result<Piece, Error>> + Send + use<>, Error> {
        sendable(Client::read_all(this, currency)).await
    }

    async fn client_account(
        this: &Client,
        id: AccountId,
        freshness: Freshness,
    ) -> Result<Account, Error> {
        sendable(Client::account(this, id, freshness)).await
    }

    async fn client_hold(this: &Client, id: HoldId, freshness: Freshness) -> Result<Hold, Error> {
        sendable(Client::hold(this, id, freshness)).await
    }

    fn client_postings(
        this: &Client,
        id: AccountId,
        page_size: u32,
        freshness: Freshness,
    ) -> impl Stream<Item = Result<Posting, Error>> + Send + use<> {
        Client::postings(this, id, page_size, freshness)
    }

    async fn client_outcome(
        this: &Client,
        subject: Subject,
        operation: Operation,
        key: &str,
    ) -> Result<Posted, Error> {
        sendable(Client::outcome(this, subject, operation, key)).await
    }

    async fn client_page(
        this: &Client,
        request: v1::ListPostingsRequest,
    ) -> Result<v1::ListPostingsResponse, Error> {
        sendable(Client::page(this, request)).await
    }

    async fn client_send_repayment(this: &Client, new: &NewRepayment) -> Result<Posted, Error> {
        sendable(Client::send_repayment(this, new)).await
    }

    async fn client_resolve_repayment(
        this: &Client,
        pair1: (RepaymentId, bool),
        has_paid: bool,
    ) -> Result<Posted, Error> {
        sendable(Client::resolve_repayment(this, pair1, has_paid)).await
    }

    async fn client_write_down_payment(
        this: &Client,
        pair1: (&str, &str),
        amount: Money,
        is_funding: bool,
    ) -> Result<Posted, Error> {
        sendable(Client::write_down_payment(this, pair1, amount, is_funding)).await
    }

    async fn client_settle_bank_day(
        this: &Client,
        pair1: (&str, &str),
        amount: Money,
        is_funding: bool,
    ) -> Result<Posted, Error> {
        sendable(Client::settle_bank_day(this, pair1, amount, is_funding)).await
    }

    async fn client_correct_repayment(
        this: &Client,
        bank: &str,
        pair2: (RepaymentId, bool),
        listed_minor: u64,
    ) -> Result<Posted, Error> {
        sendable(Client::correct_repayment(this, bank, pair2, listed_minor)).await
    }

    async fn client_clear_suspense(
        this: &Client,
        pair1: (&str, &str),
        pair2: (AccountId, bool),
        key: &str,
    ) -> Result<Posted, Error> {
        sendable(Client::clear_suspense(this, pair1, pair2, key)).await
    }

    async fn client_repayments(
        this: &Client,
        account: AccountId,
        card: Option<CardId>,
        after: Option<EventId>,
    ) -> Result<RepaymentPage, Error> {
        sendable(Client::repayments(this, account, card, after)).await
    }

    async fn client_repayment(
        this: &Client,
        id: RepaymentId,
        freshness: Freshness,
    ) -> Result<Repayment, Error> {
        sendable(Client::repayment(this, id, freshness)).await
    }

    async fn client_suspense(
        this: &Client,
        currency: Currency,
    ) -> Result<Vec<SuspenseCase>, Error> {
        sendable(Client::suspense(this, currency)).await
    }

    async fn client_unclaimed(this: &Client) -> Result<Vec<Unclaimed>, Error> {
        sendable(Client::unclaimed(this)).await
    }

    async fn client_release_unclaimed(
        this: &Client,
        id: UnclaimedId,
        credit: AccountId,
        key: &str,
    ) -> Result<Posted, Error> {
        sendable(Client::release_unclaimed(this, id, credit, key)).await
    }

    fn charge_request_create(merchant: AccountId, amount: Money, is_shared: bool) -> ChargeRequest {
        ChargeRequest::create(merchant, amount, is_shared)
    }

    fn charge_request_collect(
        merchant: AccountId,
        amount: Money,
        code: impl Into<String>,
    ) -> ChargeRequest {
        ChargeRequest::collect(merchant, amount, code)
    }

    fn charge_request_shared(this: ChargeRequest) -> ChargeRequest {
        ChargeRequest::shared(this)
    }

    fn charge_request_with_out_trade_no(
        this: ChargeRequest,
        number: impl Into<String>,
    ) -> ChargeRequest {
        ChargeRequest::with_out_trade_no(this, number)
    }

    fn charge_request_pay(charge: ChargeId, payer: AccountId, amount: Money) -> ChargeRequest {
        ChargeRequest::pay(charge, payer, amount)
    }

    fn charge_request_close(charge: ChargeId) -> ChargeRequest {
        ChargeRequest::close(charge)
    }

    fn charge_request_refund(charge: ChargeId, amount: Amount) -> ChargeRequest {
        ChargeRequest::refund(charge, amount)
    }

    fn charge_request_share(charge: ChargeId, shares: &[(AccountId, Amount)]) -> ChargeRequest {
        ChargeRequest::share(charge, shares)
    }

    fn charge_request_return_share(
        charge: ChargeId,
        partner: AccountId,
        amount: Money,
    ) -> ChargeRequest {
        ChargeRequest::return_share(charge, partner, amount)
    }

    fn charge_request_settle(charge: ChargeId) -> ChargeRequest {
        ChargeRequest::settle(charge)
    }

    fn charge_request_with_key(this: ChargeRequest, key: impl Into<String>) -> ChargeRequest {
        ChargeRequest::with_key(this, key)
    }

    fn new_card_new(
        account: AccountId,
        bank: impl Into<String>,
        number: impl Into<String>,
    ) -> NewCard {
        NewCard::new(account, bank, number)
    }

    fn new_card_with_label(this: NewCard, label: impl Into<String>) -> NewCard {
        NewCard::with_label(this, label)
    }

    const fn new_card_of_somebody_else(this: NewCard) -> NewCard {
        NewCard::of_somebody_else(this)
    }

    fn new_card_with_key(this: NewCard, key: impl Into<String>) -> NewCard {
        NewCard::with_key(this, key)
    }

    fn customer_request_label(
        pair0: (AccountId, CardId),
        label: impl Into<String>,
    ) -> CustomerRequest {
        CustomerRequest::label(pair0, label)
    }

    fn customer_request_unbind(pair0: (AccountId, CardId)) -> CustomerRequest {
        CustomerRequest::unbind(pair0)
    }

    fn customer_request_autopay(pair0: (AccountId, CardId), schedule: Schedule) -> CustomerRequest {
        CustomerRequest::autopay(pair0, schedule)
    }

    fn customer_request_stop_autopay(pair0: (AccountId, CardId)) -> CustomerRequest {
        CustomerRequest::stop_autopay(pair0)
    }

    fn customer_request_remind(pair0: (AccountId, CardId), remind_days: u32) -> CustomerRequest {
        CustomerRequest::remind(pair0, remind_days)
    }

    fn customer_request_level(account: AccountId, level: u32) -> CustomerRequest {
        CustomerRequest::level(account, level)
    }

    fn customer_request_identity(account: AccountId, identity: Identity) -> CustomerRequest {
        CustomerRequest::identity(account, identity)
    }

    fn customer_request_identity_of(
        account: AccountId,
        identity: Identity,
        owner: impl Into<String>,
    ) -> CustomerRequest {
        CustomerRequest::identity_of(account, identity, owner)
    }

    fn customer_request_limit(account: AccountId, day_max: Option<Amount>) -> CustomerRequest {
        CustomerRequest::limit(account, day_max)
    }

    fn customer_request_top_up(pair0: (AccountId, CardId), amount: Money) -> CustomerRequest {
        CustomerRequest::top_up(pair0, amount)
    }

    fn customer_request_withdraw(pair0: (AccountId, CardId), amount: Money) -> CustomerRequest {
        CustomerRequest::withdraw(pair0, amount)
    }

    fn customer_request_with_key(this: CustomerRequest, key: impl Into<String>) -> CustomerRequest {
        CustomerRequest::with_key(this, key)
    }

    fn new_envelope_new(sender: AccountId, amount: Money, split: Split) -> NewEnvelope {
        NewEnvelope::new(sender, amount, split)
    }

    fn new_envelope_from_card(this: NewEnvelope, card: CardId) -> NewEnvelope {
        NewEnvelope::from_card(this, card)
    }

    const fn new_envelope_within_limits(this: NewEnvelope) -> NewEnvelope {
        NewEnvelope::within_limits(this)
    }

    fn new_envelope_expiring_in(this: NewEnvelope, ttl: Duration) -> NewEnvelope {
        NewEnvelope::expiring_in(this, ttl)
    }

    fn new_envelope_with_key(this: NewEnvelope, key: impl Into<String>) -> NewEnvelope {
        NewEnvelope::with_key(this, key)
    }

    fn error_code(this: &Error) -> Option<&str> {
        Error::code(this)
    }

    const fn error_is_unknown(this: &Error) -> bool {
        Error::is_unknown(this)
    }

    fn error_is_retryable(this: &Error) -> bool {
        Error::is_retryable(this)
    }

    const fn error_retry_after(this: &Error) -> Option<Duration> {
        Error::retry_after(this)
    }

    fn error_rejection(this: &Error) -> Option<Rejection> {
        Error::rejection(this)
    }

    fn error_exit_code(this: &Error) -> u8 {
        Error::exit_code(this)
    }

    fn endpoint_request_set(account: AccountId, url: impl Into<String>) -> EndpointRequest {
        EndpointRequest::set(account, url)
    }

    fn endpoint_request_set_for(
        account: AccountId,
        url: impl Into<String>,
        filter: EventFilter,
    ) -> EndpointRequest {
        EndpointRequest::set_for(account, url, filter)
    }

    fn endpoint_request_stop(account: AccountId) -> EndpointRequest {
        EndpointRequest::stop(account)
    }

    fn endpoint_request_rotate(account: AccountId) -> EndpointRequest {
        EndpointRequest::rotate(account)
    }

    fn endpoint_request_replay(account: AccountId, after: Option<EventId>) -> EndpointRequest {
        EndpointRequest::replay(account, after)
    }

    fn endpoint_request_with_key(this: EndpointRequest, key: impl Into<String>) -> EndpointRequest {
        EndpointRequest::with_key(this, key)
    }

    fn money_minor(units: u64, currency: Currency) -> Result<Money, Rejection> {
        Money::minor(units, currency)
    }

    fn money_parse(written: &str, currency: Currency) -> Result<Money, Rejection> {
        Money::parse(written, currency)
    }

    fn new_offer_new(sender: AccountId, receiver: AccountId, amount: Money) -> NewOffer {
        NewOffer::new(sender, receiver, amount)
    }

    const fn new_offer_within_limits(this: NewOffer) -> NewOffer {
        NewOffer::within_limits(this)
    }

    fn new_offer_with_key(this: NewOffer, key: impl Into<String>) -> NewOffer {
        NewOffer::with_key(this, key)
    }

    fn password_request_set(
        account: AccountId,
        old: Option<&str>,
        new: Option<&str>,
    ) -> PasswordRequest {
        PasswordRequest::set(account, old, new)
    }

    fn password_request_check(account: AccountId, password: &str) -> PasswordRequest {
        PasswordRequest::check(account, password)
    }

    fn password_request_with_key(this: PasswordRequest, key: impl Into<String>) -> PasswordRequest {
        PasswordRequest::with_key(this, key)
    }

    fn new_payment_new(payer: AccountId, payee: impl Into<String>, amount: Money) -> NewPayment {
        NewPayment::new(payer, payee, amount)
    }

    fn new_payment_from_card(this: NewPayment, card: CardId) -> NewPayment {
        NewPayment::from_card(this, card)
    }

    const fn new_payment_confirmed(this: NewPayment) -> NewPayment {
        NewPayment::confirmed(this)
    }

    fn new_payment_with_key(this: NewPayment, key: impl Into<String>) -> NewPayment {
        NewPayment::with_key(this, key)
    }

    fn payroll_new(payer: AccountId, batch: impl Into<String>, total: Money) -> Payroll {
        Payroll::new(payer, batch, total)
    }

    fn payroll_with_row(
        this: Payroll,
        id: impl Into<String>,
        receiver: AccountId,
        amount: Amount,
    ) -> Payroll {
        Payroll::with_row(this, id, receiver, amount)
    }

    fn new_repayment_new(payer: AccountId, card: impl Into<String>, amount: Money) -> NewRepayment {
        NewRepayment::new(payer, card, amount)
    }

    fn new_repayment_from_card(this: NewRepayment, card: CardId) -> NewRepayment {
        NewRepayment::from_card(this, card)
    }

    fn new_repayment_with_portion(this: NewRepayment, portion: Portion) -> NewRepayment {
        NewRepayment::with_portion(this, portion)
    }

    fn new_repayment_with_key(this: NewRepayment, key: impl Into<String>) -> NewRepayment {
        NewRepayment::with_key(this, key)
    }

    const fn repayment_kind_read(kind: v1::RepaymentKind) -> Option<RepaymentKind> {
        RepaymentKind::read(kind)
    }

    fn request_open_account(currency: Currency) -> Request {
        Request::open_account(currency)
    }

    fn request_transfer(debit: AccountId, credit: AccountId, money: Money) -> Request {
        Request::transfer(debit, credit, money)
    }

    fn request_multi_transfer(initiator: AccountId, currency: Currency, legs: &[Leg]) -> Request {
        Request::multi_transfer(initiator, currency, legs)
    }

    fn request_reverse_transfer(transfer: TransferId, credit: AccountId) -> Request {
        Request::reverse_transfer(transfer, credit)
    }

    fn request_place_hold(
        debit: AccountId,
        credit: AccountId,
        money: Money,
        ttl: Duration,
    ) -> Request {
        Request::place_hold(debit, credit, money, ttl)
    }

    fn request_post_hold(hold: HoldId, amount: Option<Amount>, release_rest: bool) -> Request {
        Request::post_hold(hold, amount, release_rest)
    }

    fn request_void_hold(hold: HoldId) -> Request {
        Request::void_hold(hold)
    }

    fn request_freeze_account(
        account: AccountId,
        scope: FreezeScope,
        authority: Authority,
    ) -> Request {
        Request::freeze_account(account, scope, authority)
    }

    fn request_unfreeze_account(account: AccountId, authority: Authority) -> Request {
        Request::unfreeze_account(account, authority)
    }

    fn request_close_account(account: AccountId) -> Request {
        Request::close_account(account)
    }

    fn request_claim_envelope(envelope: EnvelopeId, receiver: AccountId) -> Request {
        Request::claim_envelope(envelope, receiver)
    }

    fn request_accept_offer(offer: OfferId, receiver: AccountId) -> Request {
        Request::accept_offer(offer, receiver)
    }

    fn request_return_offer(offer: OfferId) -> Request {
        Request::return_offer(offer)
    }

    fn request_with_key(this: Request, key: impl Into<String>) -> Request {
        Request::with_key(this, key)
    }

    fn request_with_opening(this: Request, amount: Amount) -> Request {
        Request::with_opening(this, amount)
    }

    fn request_with_owner(this: Request, owner: impl Into<String>) -> Request {
        Request::with_owner(this, owner)
    }

    const fn request_with_buckets(this: Request, buckets: u32) -> Request {
        Request::with_buckets(this, buckets)
    }

    fn request_with_account(this: Request, account: AccountId) -> Request {
        Request::with_account(this, account)
    }

    fn request_with_hold(this: Request, hold: HoldId) -> Request {
        Request::with_hold(this, hold)
    }

    fn request_key(this: &Request) -> &str {
        Request::key(this)
    }

    fn session_over(dial: impl Dial, timeout: Duration) -> Session {
        Session::over(dial, timeout)
    }

    async fn session_send(this: &Session, requests: &[Request]) -> Result<Pending, Error> {
        sendable(Session::send(this, requests)).await
    }

    async fn session_send_traced(
        this: &Session,
        requests: &[Request],
        traceparent: impl Into<String>,
    ) -> Result<Pending, Error> {
        Session::send_traced(this, requests, traceparent).await
    }

    fn tls_trusting(authority: &[u8]) -> Tls {
        Tls::trusting(authority)
    }

    fn tls_showing(this: Tls, certificate: &[u8], key: &[u8]) -> Tls {
        Tls::showing(this, certificate, key)
    }

    const ACCOUNT_KIND_CONTROLS: [AccountKind; 7] = AccountKind::CONTROLS;

    const fn account_kind_side(this: AccountKind) -> Side {
        AccountKind::side(this)
    }

    const fn account_kind_is_bounded(this: AccountKind) -> bool {
        AccountKind::is_bounded(this)
    }

    const fn account_kind_is_system(this: AccountKind) -> bool {
        AccountKind::is_system(this)
    }

    const fn account_kind_control(this: AccountKind) -> Option<u8> {
        AccountKind::control(this)
    }

    fn account_kind_system_id(this: AccountKind, currency: Currency, slot: Slot) -> AccountId {
        AccountKind::system_id(this, currency, slot)
    }

    const fn account_kind_peer_of(id: AccountId) -> u16 {
        AccountKind::peer_of(id)
    }

    const fn account_kind_reserves(id: AccountId) -> bool {
        AccountKind::reserves(id)
    }

    fn amount_from_minor(minor: u64) -> Result<Amount, Rejection> {
        Amount::from_minor(minor)
    }

    fn amount_from_decimal(written: Decimal, currency: Currency) -> Result<Amount, Rejection> {
        Amount::from_decimal(written, currency)
    }

    const fn amount_minor(this: Amount) -> u64 {
        Amount::minor(this)
    }

    const CURRENCY_CNY: Currency = Currency::CNY;

    fn currency_from_code(code: &str) -> Result<Currency, Rejection> {
        Currency::from_code(code)
    }

    fn currency_from_number(number: u16) -> Result<Currency, Rejection> {
        Currency::from_number(number)
    }

    const fn currency_number(this: Currency) -> u16 {
        Currency::number(this)
    }

    fn currency_code(this: Currency) -> &'static str {
        Currency::code(this)
    }

    fn currency_exponent(this: Currency) -> u32 {
        Currency::exponent(this)
    }

    fn currency_minor_units(this: Currency) -> u64 {
        Currency::minor_units(this)
    }

    fn currency_display(this: Currency, minor: i128) -> String {
        Currency::display(this, minor)
    }

    const BLOCKER_ALL: [Blocker; 9] = Blocker::ALL;

    const fn blocker_name(this: Blocker) -> &'static str {
        Blocker::name(this)
    }

    const fn blockers_is_empty(this: Blockers) -> bool {
        Blockers::is_empty(this)
    }

    fn blockers_iter(this: Blockers) -> impl Iterator<Item = Blocker> {
        Blockers::iter(this)
    }

    const fn blockers_bits(this: Blockers) -> u16 {
        Blockers::bits(this)
    }

    const fn time_plus_ms(this: Time, ms: u64) -> Time {
        Time::plus_ms(this, ms)
    }

    const fn time_minus_ms(this: Time, ms: u64) -> Time {
        Time::minus_ms(this, ms)
    }

    const fn event_filter_new(without_postings: bool) -> EventFilter {
        EventFilter::new(without_postings)
    }

    const fn event_place_before(this: EventPlace) -> EventPlace {
        EventPlace::before(this)
    }

    const LIMIT_ALL: [Limit; 8] = Limit::ALL;

    const fn limit_name(this: Limit) -> &'static str {
        Limit::name(this)
    }

    const fn rejection_code(this: &Rejection) -> &'static str {
        Rejection::code(this)
    }

    const REFUSAL_ALL: [Refusal; 6] = Refusal::ALL;

    const fn refusal_rejection(this: Refusal) -> Rejection {
        Refusal::rejection(this)
    }

    const fn account_id_bits(bits: u128) -> u128 {
        AccountId::from_u128(bits).to_u128()
    }

    fn account_id_slot(bits: u128, slot: Slot) -> Slot {
        AccountId::in_slot(bits, slot).slot()
    }

    const fn hold_id_bits(bits: u128) -> u128 {
        HoldId::from_u128(bits).to_u128()
    }

    fn hold_id_slot(bits: u128, slot: Slot) -> Slot {
        HoldId::in_slot(bits, slot).slot()
    }

    const fn envelope_id_order(id: EnvelopeId) -> OrderId {
        id.order()
    }

    const fn offer_id_order(id: OfferId) -> OrderId {
        id.order()
    }

    const fn repayment_id_order(id: RepaymentId) -> OrderId {
        id.order()
    }

    const fn charge_id_order(id: ChargeId) -> OrderId {
        id.order()
    }

    const fn unclaimed_id_order(id: UnclaimedId) -> OrderId {
        id.order()
    }
}
