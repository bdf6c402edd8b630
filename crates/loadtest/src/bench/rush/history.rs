//! Writes an envelope run as a history: the envelopes, the claims and the final books.

use std::collections::BTreeMap;

use super::{Claim, Rush};
use crate::bench::history::name;
use crate::bench::intents::Intents;
use crate::verify::{Event, Grab, JournalLine, RushRecord, Sent, envelope_account};

/// A claim in the history's format.
pub(in crate::bench) fn grab(Claim { envelope, receiver }: Claim) -> Grab {
    Grab { env: id(envelope), user: name(receiver) }
}

/// The envelopes of a rush, for a history's first line.
pub(in crate::bench) fn sent(rush: Rush, intents: Intents, count: usize) -> BTreeMap<String, Sent> {
    let sent = |envelope| Sent {
        from: name(rush.sender(envelope, intents.accounts)),
        total: rush.total(envelope),
        count: rush.shares_of(envelope),
    };
    (0..).take(count).map(|envelope| (id(envelope), sent(envelope))).collect()
}

/// The final books, for a history's last line. Each envelope's journal is in claim order.
pub(in crate::bench) fn ended(
    rush: Rush,
    intents: Intents,
    record: &RushRecord,
) -> anyhow::Result<Event> {
    let (mut balances, mut journal) = (BTreeMap::new(), Vec::new());
    for (account, balance) in &record.balances {
        balances.insert(name(*account), *balance);
    }
    for (number, envelope) in (0..).zip(&record.envelopes) {
        let account = envelope_account(&id(number));
        balances.insert(account.clone(), i64::try_from(envelope.remaining)?);
        journal.push(JournalLine {
            id: id(number),
            from: name(rush.sender(number, intents.accounts)),
            to: account.clone(),
            amount: rush.total(number),
        });
        journal.extend(envelope.shares.iter().map(|(receiver, amount)| {
            let share = grab(Claim { envelope: number, receiver: *receiver });
            JournalLine { id: share.id(), from: account.clone(), to: share.user, amount: *amount }
        }));
    }
    Ok(Event::Final { balances, journal })
}

fn id(envelope: u32) -> String {
    format!("e{envelope}")
}
