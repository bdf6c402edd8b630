//! Output views of transactions. Their JSON matches the HTTP API.

use client::{AccountId, Transaction, TransactionLegDetails, TransferId};
use serde_json::json;
use wire::proto::v1;

use crate::commands::annotation::AnnotationView;
use crate::commands::api_view::{View, field, id, money};
use crate::commands::context::{CliContext, READ_BACK_MAX, Sent};
use crate::commands::tables::when;

pub(in crate::commands) const HEADER: [&str; 5] = ["TIME", "TRANSACTION", "STATE", "LEGS", "MEMO"];

fn leg(leg: &TransactionLegDetails, context: &CliContext<'_>) -> String {
    let [from, to, debtor] = [&leg.debit_account, &leg.credit_account, &leg.owed_by].map(|name| {
        id(name).parse::<AccountId>().map_or_else(|_| name.clone(), |it| context.name(it))
    });
    let reversed = leg.reversed.as_ref().map(|it| format!(", {} reversed", money(Some(it))));
    let note = reversed.or_else(|| (!debtor.is_empty()).then(|| format!(", owed by {debtor}")));
    format!("{} from {from} to {to}{}", money(leg.amount.as_ref()), note.unwrap_or_default())
}

fn leg_lines(legs: &[TransactionLegDetails], context: &CliContext<'_>) -> Vec<String> {
    (0..=u8::MAX)
        .zip(legs)
        .map(|(number, it)| format!("leg {number:<6} {}", leg(it, context)))
        .collect()
}

pub(super) fn whole(transaction: &Transaction, context: &CliContext<'_>) -> View {
    let json = transcode::to_json(transaction);
    let mut lines = vec![
        format!("id         {}", id(&transaction.name)),
        format!("state      {}", field(&json, "state")),
        format!("time       {}", when(transaction.create_time.as_ref())),
    ];
    let date = Some(&transaction.value_date).filter(|date| !date.is_empty());
    lines.extend(date.map(|date| format!("value date {date}")));
    let expiry = transaction.expire_time.iter().filter(|_| transaction.end_time.is_none());
    lines.extend(expiry.map(|at| format!("expires    {}", when(Some(at)))));
    let original = Some(id(&transaction.reverses)).filter(|it| !it.is_empty());
    lines.extend(original.map(|it| format!("reverses   {it}")));
    lines.extend(leg_lines(&transaction.legs, context));
    lines.extend(transaction.held_legs.iter().map(|it| format!("was held   {}", leg(it, context))));
    lines.extend(transaction.reversals.iter().map(|it| format!("reversal   {}", id(it))));
    lines.extend(AnnotationView::new(&transaction.memo, &transaction.metadata).lines());
    View { json, text: lines.join("\n") }
}

/// A transaction's JSON, and its cells under [`HEADER`].
pub(in crate::commands) fn row(
    transaction: &Transaction,
    context: &CliContext<'_>,
) -> (serde_json::Value, [String; 5]) {
    let json = transcode::to_json(transaction);
    let legs = match transaction.legs.as_slice() {
        [] => String::new(),
        [only] => leg(only, context),
        [first, others @ ..] => format!("{}, and {} more", leg(first, context), others.len()),
    };
    let memo = AnnotationView::new(&transaction.memo, &transaction.metadata).brief();
    let (time, state) = (when(transaction.create_time.as_ref()), field(&json, "state").to_owned());
    (json, [time, id(&transaction.name).to_owned(), state, legs, memo.unwrap_or_default()])
}

pub(super) fn dry_run(legs: Vec<TransactionLegDetails>, context: &CliContext<'_>) -> View {
    let lines = [vec!["dry run: these legs would be posted".to_owned()], leg_lines(&legs, context)];
    View {
        json: transcode::to_json(&v1::CheckTransactionResponse { legs }),
        text: lines.concat().join("\n"),
    }
}

/// A write's result, with the transaction's legs if they can be read back. The write is final either way.
pub(in crate::commands) async fn written(
    what: &str,
    id: TransferId,
    sent: &Sent,
    context: &CliContext<'_>,
) -> View {
    let client = sent.client.clone().with_timeout(READ_BACK_MAX);
    let read = Box::pin(client.transaction(id)).await.ok();
    let replayed = if sent.posted.replayed { " (replayed: this key was used before)" } else { "" };
    let mut lines = vec![format!("{what} {id}{replayed}")];
    lines.extend(read.iter().flat_map(|it| leg_lines(&it.legs, context)));
    let json = json!({
        "id": id.to_string(),
        "post_time": app::output::time(sent.posted.at),
        "replayed": sent.posted.replayed,
        "idempotency_key": sent.key,
        "transaction": read.as_ref().map(transcode::to_json),
    });
    View { json, text: lines.join("\n") }
}
