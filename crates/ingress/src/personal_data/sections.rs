//! The reads that make up a wallet's file.

use serde_json::Value;
use transcode::Route;

use self::Subjects::{Listed, Numbered, Wallet};

/// What a section's read is called for.
#[derive(Clone, Copy)]
pub(super) enum Subjects {
    Wallet,
    /// Each resource that the function finds in a row of one of the wallet's lists.
    Listed(&'static str, fn(&Value) -> Option<String>),
    /// Likewise, but it finds a collection whose members are numbered from 1.
    Numbered(&'static str, fn(&Value) -> Option<String>),
}

const LINES: Subjects = Listed("ListCreditLines", |line| text(line, "name").map(str::to_owned));

/// Each section's name in the file, and its read. A session's file lacks the reads that are closed to it.
pub(super) const SECTIONS: &[(&str, &str, Subjects)] = &[
    ("account", "GetAccount", Wallet),
    ("customer", "GetCustomer", Wallet),
    ("payee", "GetPayee", Wallet),
    ("security", "GetSecurityStatus", Wallet),
    ("protection", "GetProtection", Wallet),
    ("credentials", "ListCredentials", Wallet),
    ("closure", "GetClosure", Wallet),
    ("postings", "ListPostings", Wallet),
    ("events", "ListEvents", Wallet),
    ("holds", "ListHolds", Wallet),
    ("purchases", "GetCheckout", Listed("ListPostings", paid_charge)),
    ("charges", "ListCharges", Wallet),
    ("refunds", "ListRefunds", Wallet),
    ("envelopes", "ListEnvelopes", Wallet),
    ("offers", "GetOffer", Listed("ListEvents", new_offer)),
    ("repayments", "ListRepayments", Wallet),
    ("household", "GetHousehold", Wallet),
    ("score", "GetScore", Wallet),
    ("score_changes", "ListScoreChanges", Wallet),
    ("funding_order", "GetFundingOrder", Wallet),
    ("service_authorizations", "ListServiceAuthorizations", Wallet),
    ("service_orders", "ListServiceOrders", Wallet),
    ("credit_applications", "ListCreditApplications", Wallet),
    ("credit_lines", "ListCreditLines", Wallet),
    ("credit_plans", "GetCreditPlan", Numbered("ListCreditLines", plans)),
    ("credit_bills", "ListCreditBills", LINES),
    ("credit_activities", "ListCreditActivities", LINES),
    ("credit_cases", "ListCreditCases", LINES),
    ("credit_marks", "ListCreditMarks", LINES),
    ("fraud_reports", "ListFraudReports", Wallet),
    ("risk_findings", "ListRiskFindings", Wallet),
];

/// The errors which say that the wallet has no such record. Any other fails the download.
pub(super) const ABSENT: [&str; 3] = ["ORDER_NOT_FOUND", "PLAN_NOT_FOUND", "SCORE_NOT_OPENED"];

pub(super) fn route(method: &str) -> &'static Route {
    let route = transcode::routes().iter().find(|route| route.method.name() == method);
    route.expect("a test finds the route of every section")
}

/// The field of a read's request that takes its subject.
pub(super) fn subject_field(route: &Route) -> &'static str {
    let mut fields = ["account", "parent", "name", "charge", "payer_account"].into_iter();
    let field = fields.find(|field| route.method.input().get_field_by_name(field).is_some());
    field.expect("a test finds the field of every section")
}

fn text<'a>(row: &'a Value, field: &str) -> Option<&'a str> {
    row.get(field)?.as_str()
}

fn plans(line: &Value) -> Option<String> {
    Some(format!("{}/plans", text(line, "name")?))
}

fn paid_charge(posting: &Value) -> Option<String> {
    let payee = text(posting, "counter_account")?;
    (payee.starts_with("charges/") && text(posting, "side")? == "debit").then(|| payee.to_owned())
}

/// An offer's sender gets the first of these events, and its receiver the second.
fn new_offer(event: &Value) -> Option<String> {
    let is_new =
        matches!(text(event, "type")?, "paycore.offer.created.v1" | "paycore.offer.paid.v1");
    text(event, "subject").filter(|_| is_new).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use transcode::Verb;

    use super::*;

    /// The reads that are not in the file, after the reason.
    const LEFT_OUT: &str = "
        One row of a section: GetCard GetCharge GetRefund GetHold GetRepayment GetServiceOrder GetServiceAuthorization
        One row of a section: GetCreditLine GetCreditActivity GetCreditApplication GetCaller GetAlias
        Computed from sections: GetBalance GetSummary GetDayBalances ListValuePostings GetCreditDebts GetCreditBill
        The wallet's part is in its postings and events: GetTransfer ListTransfers GetTransaction ListTransactions GetEnvelope
        The wallet's rows are in sections: ListAccounts ListAliases ListTenantEvents ListUnclaimed ExportCreditReports ListLendingWork
        A quote, which is not kept: GetCardFee GetCreditQuote GetInstalmentQuote
        It asks the bank, and reminders are events: GetCardBill
        It needs the idempotency key, of which only a hash is kept: LookupOutcome
        A merchant's: FindCharge FindRefund FindServiceOrder GetPendingBalance GetMerchantFee GetEndpoint GetEndpointSecret
        A merchant's: GetService FindService ListServices ListAbnormalOrders
        The tenant's: GetTenantEndpoint GetTenantEndpointSecret GetWalletDefaults GetClosedPeriod ListAssets GetPortfolio GetTrialBalance
        The tenant's: GetRiskRules CountRiskFindings
        The operator's: GetClock GetCluster GetDirectory GetTable GetFaults ListOverdraftCaps ListSuspense ListSeals ExportBooks
        It records what staff did, and the effects are events: ListAuditRecords
    ";

    #[test]
    fn every_read_is_in_the_file_or_left_out_for_a_reason() {
        let reasoned = LEFT_OUT.lines().filter_map(|line| line.split_once(": "));
        let mut known: BTreeSet<_> = reasoned.flat_map(|(_, reads)| reads.split(' ')).collect();
        for (_, method, subjects) in SECTIONS {
            assert!(known.insert(method), "{method} is listed twice");
            subject_field(route(method));
            if let Listed(list, _) | Numbered(list, _) = subjects {
                subject_field(route(list));
            }
        }
        let reads = transcode::routes().iter().filter(|route| route.verb == Verb::Get);
        let reads: BTreeSet<_> = reads.map(|route| route.method.name()).collect();
        let differing = &reads ^ &known;
        assert!(differing.is_empty(), "add to SECTIONS or LEFT_OUT, or remove: {differing:?}");
    }
}
