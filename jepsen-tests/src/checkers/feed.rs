//! Checks the divided feed. Its parts together deliver each account's postings once and in order,
//! across resumptions and regroupings.

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{Answer, End, History, LineKind, Product};

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::new("feed", "the feed's parts have each posting once, in order");
    let mut delivered: BTreeMap<&str, Vec<(&str, i64)>> = BTreeMap::new();
    let mut is_read = false;
    for op in &history.ops {
        let End::Ok(Answer::ReadFeed(lines)) = &op.end else { continue };
        is_read = true;
        for line in lines {
            delivered.entry(&line.account).or_default().push((&line.transfer, line.balance));
        }
    }
    let customers = history.customers();
    for (account, lines) in history.last_statements().into_iter().filter(|_| is_read) {
        let posted = lines.iter().filter(|line| line.kind != LineKind::Opening);
        let posted: Vec<_> = posted.map(|line| (line.transfer.as_str(), line.balance)).collect();
        let mut delivered = delivered.remove(account).unwrap_or_default();
        // The feed is read after the statements, and a merchant may be settled in between.
        if customers.get(account) == Some(&Product::Payment) {
            delivered.truncate(posted.len());
        }
        for place in 0..posted.len().max(delivered.len()) {
            let (posted, delivered) = (posted.get(place), delivered.get(place));
            verdict.expect(posted == delivered, || {
                format!("{account}: posting {place} is {posted:?}, but the feed has {delivered:?}")
            });
        }
    }
    verdict
}
