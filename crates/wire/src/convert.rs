//! Conversions between the public protobuf messages and the ledger's types.
//!
//! An invalid request is refused with the names of its invalid fields. Nothing is rounded,
//! truncated, or replaced by an undocumented default.
//!
//! Converting a response can fail in only one way: a system account's balance can exceed the API's
//! 64 bits.

mod annotated;
mod annotation;
mod answers;
mod audit;
mod bookmarks;
mod buckets;
mod cards;
mod charges;
mod clock;
mod closures;
mod context;
pub mod credentials;
pub mod credit;
mod customers;
mod derive;
mod directory;
mod endpoints;
mod envelopes;
mod event_types;
mod events;
mod export;
mod fields;
mod frequent_events;
mod funding;
pub mod households;
pub mod invalid;
pub mod lending;
mod moved_aliases;
mod names;
mod new_order;
mod offers;
mod onboarding;
mod page;
mod passwords;
mod payments;
mod payroll;
mod posting_filter;
mod posting_kind;
mod posting_totals;
mod read_all;
mod reads;
mod recovery;
mod refunds;
mod refusal;
mod repayment_kinds;
mod repayments;
pub mod repeats;
mod requests;
pub mod risk;
pub mod scores;
mod security;
mod service_orders;
mod settlement;
mod statement;
mod statements;
mod suspense;
pub mod tenant_endpoint;
#[cfg(test)]
mod tests;
mod transactions;
mod transfers;
mod treasury;
mod unclaimed;
mod value_dates;
mod wallets;
mod wire_reference;
mod write_down;

pub use annotated::Annotations;
pub use annotation::{Metadata, annotation_fields, for_account_holder, read_annotation};
pub(crate) use answers::failed;
pub use answers::{Made, outcome, posted, timestamp};
pub use audit::audit;
pub use buckets::pending_balance;
pub use cards::{CardCall, HolderSecret, card_to_confirm, card_to_verify};
pub use charges::{ChargeTariff, charge, charge_by_number, charge_id, new_charge};
pub use clock::advance_target;
pub use context::{TenantContext, read_alias};
pub use products::customer::{CardId, Portion};
pub use wire_reference::WireReference;

pub use bookmarks::bookmark_id;
pub use closures::{ClosureCall, ClosureRequest, closure};
pub use customers::{
    BoundCard, CardNumber, NewCard, bill, customer, customer_intent, named_card, new_card,
    new_customer, owner_intents,
};
pub use derive::{
    clearing_id, correction_ids, customer_of, derived_account, derived_charge, derived_envelope,
    derived_hold, derived_offer, derived_owner, derived_repayment, endpoint_of, is_doubt, late_id,
    owner_slot, settlement_id, unasked_id,
};
pub(crate) use directory::direct;
pub use directory::{api_key_intent, directory, read_bound, read_time, scope, table};
pub use endpoints::{NewEndpoint, endpoint, event_id, new_endpoint};
pub use envelopes::{EnvelopeShard, envelope, envelope_id, new_envelope};
pub use event_types::check_event_types;
pub use events::{EventPage, event};
pub use export::ExportPage;
pub use funding::{FundedRefund, FundingStep};
pub use moved_aliases::{
    ALIASES_HEADER, AliasMoves, FormerAccounts, HEADER_ALIASES_MAX, MovedAliases, TrailSecret,
    is_former_account,
};
pub use names::{
    ChargeId, EnvelopeId, OfferId, RepaymentId, ServiceOrderId, UnclaimedId, account_name,
    card_name, charge_name, counter_name, envelope_name, hold_name, key, offer_name, read_counter,
    repayment_name, service_order_name, transfer_name, untimed_key,
};
pub(crate) use names::{plain_account, plain_envelope, plain_key, put_transfer_name};
pub use new_order::NewOrder;
pub use offers::{new_offer, offer, offer_id};
pub use onboarding::{
    ServiceId, abnormal_order, named_service, service, service_by_code, service_name,
};
pub use page::PageToken;
pub use passwords::{
    NewPassword, Password, PasswordIntent, PasswordOwner, new_password, shown_password,
};
pub use payments::{CODE, NewPayment, collected_charge, given_up, new_payment};
pub use payroll::{NewPayroll, PayrollRow, new_payroll, payroll_key, payroll_name, payroll_run};
pub use posting_filter::WantedPostings;
pub use posting_totals::Totals;
pub use read_all::{all_accounts, all_channels, all_holds, all_summary, wanted_currency};
pub use reads::{
    account, account_id, hold, hold_id, limited_account, money, named_account, page_size, position,
    posting, scoped_key,
};
pub use recovery::{Booked, ListedPayment, Pass, gate_opening, recover_payment};
pub use refunds::{
    NewRefund, RefundId, RefundIdError, refund, refund_id, refund_name, refund_number,
};
pub use refusal::{CredentialFault, FieldViolation, Forbidden, Refusal, ViolationBudget};
pub use repayment_kinds::RepaymentKinds;
pub use repayments::{
    Banks, KnownBank, late_payment, new_repayment, read_portion, repayment, repayment_id,
    repayment_kind, write_portion,
};
pub(crate) use requests::intent;
pub use requests::{Intent, ToIntent};
pub use security::{freeze_order, password_status, risk_decision};
pub use service_orders::{
    KnownService, authorize_service, funding_order, new_service_order, request_return,
    service_authorization, service_order, service_order_by_number, service_order_id,
    service_order_state,
};
pub use settlement::bank_settlement;
pub use statement::{Page, get_cursor, put_cursor, sixteen};
pub use statements::{WantedStatements, batch_page_size};
pub use suspense::{NewClearing, NewCorrection, recovered_case, stranded_payment, suspense_case};
pub use transactions::{
    BareIndexes, LegSet, ReversalRequest, dry_run, end_transaction, first_empty_share, forward,
    forwarded_to, forwarding_id, involves, leg_details, new_transaction, omitted_leg, post_part,
    transaction, transaction_id, transaction_name, transaction_state,
};
pub use transfers::{LegView, TransferView, transfer_id, transfer_state};
pub use treasury::{assets, overdraft_caps};
pub use unclaimed::{unclaimed, unclaimed_id};
pub use value_dates::{
    add_value_date, get_day, optional_date, put_day, value_date, value_date_text,
};
pub use wallets::{
    NewAuthorization, NewStanding, device_keys, enable_method, protection, unprotect_wallet,
};
pub use write_down::{FUNDING, repayment_with_reference, unasked_payment, unasked_payment_beside};
