//! `errors.md`: the error catalogue and the exit codes.

use wire::catalogue::{CATALOGUE, Entry, Kind};

use super::page::Page;

pub(super) fn page() -> Page {
    let mut page = Page::new("Error reference");
    page.add(
        "Match on the code, which never changes, and not on the message. Later releases may add codes.\n\
         Retry says whether a client should resend automatically, with the same idempotency key.",
    );
    for kind in [Kind::Rejection, Kind::PartlyPaid, Kind::Refusal, Kind::NotProposed, Kind::Unknown]
    {
        page.add(introduction(kind));
        let entries = CATALOGUE.iter().filter(|entry| entry.kind == kind);
        page.table(["Code", "HTTP", "gRPC", "Exit", "Retry", "What to do"], entries.map(row));
    }
    page.add("## Exit codes");
    let exits =
        app::exit::MEANINGS.iter().map(|&(code, meaning)| [code.to_string(), meaning.to_owned()]);
    page.table(["Exit", "Meaning"], exits);
    page
}

const fn introduction(kind: Kind) -> &'static str {
    match kind {
        Kind::Rejection => {
            "## Rejections\n\nThe request was rejected, and moved no money. Unless its row says that the key \
             stays free, the outcome is final: the same idempotency key returns it again. \
             `KEY_REUSED` and `KEY_TOO_OLD` are about another request with that key, which may have moved money."
        }
        Kind::PartlyPaid => {
            "## Partly paid\n\nSome legs of a multi-leg transfer are paid. The outcome is final."
        }
        Kind::Refusal => {
            "## Refusals\n\nThe request is invalid, is not allowed, or names something that \
             does not exist. It did not reach the ledger."
        }
        Kind::NotProposed => {
            "## Not proposed\n\nThis attempt reached no Raft log. \
             The request can be sent again with the same key."
        }
        Kind::Unknown => {
            "## Outcome unknown\n\nThe request may have taken effect. \
             Send it again with the same key to learn its outcome."
        }
    }
}

fn row(entry: &Entry) -> [String; 6] {
    let retry = match (entry.retryable, entry.retry_after_ms) {
        (false, _) => "no".to_owned(),
        (true, None | Some(0)) => "yes".to_owned(),
        (true, Some(ms)) => format!("after {ms} ms"),
    };
    [
        format!("`{}`", entry.code),
        entry.http.to_string(),
        entry.grpc.to_owned(),
        entry.exit.to_string(),
        retry,
        entry.action.to_owned(),
    ]
}
