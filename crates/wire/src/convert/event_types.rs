//! The list of event types. A filter may name only these, because any other would match nothing in silence.

use products::endpoint::Types;

use super::refusal::Refusal;

/// Subjects, and the changes that each of them has.
const TYPES: &[(&str, &str)] = &[
    (
        "account",
        "opened debited credited updated frozen unfrozen closed erased protected unprotected limit_set",
    ),
    ("authorization", "created used revoked"),
    ("bill_link", "autopay_ended created removed"),
    ("card", "bound changed unbound owes owes_shared autopay_missed plan_missed"),
    ("charge", "created paid closed refunded shared share_returned settled"),
    ("closure", "notified objected objection_dismissed cancelled blocked unclaimed"),
    ("credit_application", "assessing granted referred refused"),
    (
        "credit_bill",
        "issued due_soon autopay_missed overdue paid minimum_paid settled converted merged written_off disputed",
    ),
    (
        "credit_case",
        "disputed dispute_upheld dispute_rejected dispute_refunded restructuring_requested restructuring_granted \
         restructuring_refused waived credited settled_for_less fraud reclaimed rate_set bill_day_set",
    ),
    ("credit_correction", "pending done"),
    (
        "credit_line",
        "opened limit_set autopay_set autopay_blocked suspended frozen reactivated accelerated written_off closed_with_debt closed mark_amended",
    ),
    ("credit_plan", "completed settled_early cancelled written_off"),
    (
        "credit_purchase credit_draw credit_cancellation credit_refund credit_repayment credit_conversion",
        "pending done failed bounced",
    ),
    ("customer", "changed password_changed password_locked"),
    ("device_key", "created revoked"),
    ("envelope", "created paid opened emptied expired closed"),
    ("fraud_report", "requested"),
    ("hold", "placed posted released expired extended"),
    ("transaction", "held posted voided expired"),
    ("household_bill", "issued due_soon overdue autopay_missed paid closed"),
    ("offer", "created paid accepted returned expired closed"),
    (
        "repayment top_up withdrawal payment card_refund unasked unlisted clearing settlement",
        "created funding not_funded under_way paying done refunded",
    ),
    ("risk", "allowed allowed_by_default flagged challenged held denied"),
    (
        "score",
        "opened updated inputs_set zone_changed default_recorded complaint_recorded blacklisted incident_reversed \
         restricted unrestricted frozen unfrozen appeal_submitted appeal_reviewing appeal_overdue appeal_upheld \
         appeal_rejected appeal_finally_rejected",
    ),
    (
        "service",
        "applied auditing to_be_signed sandbox gray live suspended rejected offboarded configured sandbox_recorded \
         breaker_opened breaker_closed order_flagged",
    ),
    ("service_authorization", "granted withdrawn"),
    (
        "service_order",
        "created confirmed completed modified return_requested returned collection_failed overdue defaulted paid waived revoked expired",
    ),
    ("suspense", "released collected"),
    ("unclaimed", "kept paid"),
];

/// Refuses a filter that names an unknown type.
pub fn check_event_types(types: &Types) -> Result<(), Refusal> {
    for pattern in types.patterns() {
        if let Some(nearest) = nearest_if_unknown(pattern) {
            let why = format!("{pattern:?} matches no event type; the nearest is {nearest}");
            return Err(Refusal::field("types", why));
        }
    }
    Ok(())
}

/// Returns `None` for a malformed pattern, which [`Types::parse`] refuses.
fn nearest_if_unknown(pattern: &str) -> Option<String> {
    let filter = Types::parse(&[pattern.to_owned()]).ok()?;
    let mut known = Vec::new();
    for (subjects, changes) in TYPES {
        for subject in subjects.split(' ') {
            known.extend(changes.split(' ').chain(["*"]).map(|it| format!("{subject}.{it}")));
        }
    }
    let short = filter.patterns().first().filter(|short| !known.contains(short))?;
    known.into_iter().min_by_key(|name| strsim::damerau_levenshtein(name, short))
}

#[cfg(test)]
mod tests {
    use ledger::{AccountId, Currency, Event, EventId, OrderId, Time};

    use super::*;

    #[test]
    fn a_misspelt_type_gets_the_nearest() {
        assert_eq!(nearest_if_unknown("paycore.charge.payed.v1").as_deref(), Some("charge.paid"));
        assert_eq!(nearest_if_unknown("charges.*").as_deref(), Some("charge.*"));
        assert_eq!(nearest_if_unknown("charge.*"), None);
    }

    /// The layouts have a sample of every variant of a stored event.
    #[test]
    fn every_stored_event_has_a_known_type() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../products/tests/golden/layouts");
        let files = std::fs::read_dir(folder).unwrap();
        let text: String =
            files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect();
        let mut types = Vec::new();
        for hex in text.lines().filter_map(|it| it.strip_prefix("event ")?.split(' ').next()) {
            let byte = |pair: &[u8]| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();
            let what = hex.as_bytes().chunks(2).map(byte).collect();
            let event = Event { order: OrderId::from_u128(1), at: Time(0), what };
            let account = (AccountId::from_u128(1), Currency::CNY);
            types.push(crate::convert::event((EventId::default(), &event), account).r#type);
        }
        assert!(types.iter().any(|name| name == "paycore.charge.paid.v1"));
        types.retain(|name| nearest_if_unknown(name).is_some());
        assert!(types.is_empty(), "add {types:?} to TYPES");
    }
}
