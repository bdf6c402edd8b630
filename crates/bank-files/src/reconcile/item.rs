//! The units that are matched and booked: a movement, or each payment of a batch.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::identity::{Identity, identify};
use super::report::{Finding, Kind};
use crate::register::Known;
use crate::statement::{Entry, Format, Statement};
use crate::text::{clip, digest, tidy};

#[derive(Clone, Debug)]
pub(super) struct Item<'a> {
    pub(super) id: String,
    pub(super) file: &'a str,
    pub(super) entry: &'a Entry,
    pub(super) is_doubtful: bool,
}

impl Item<'_> {
    pub(super) fn finding(&self, kind: Kind, why: &str) -> Finding {
        let Entry { party, text, line, .. } = self.entry;
        let about =
            tidy(&format!("{} {party} {text}", self.entry.references().next().unwrap_or_default()));
        Finding {
            kind,
            id: Some(self.id.clone()).filter(|id| !id.is_empty()),
            date: Some(self.entry.date().to_string()),
            amount: Some(self.entry.amount),
            source: Some(format!("{}, line {line}", self.file)),
            detail: if about.is_empty() {
                why.to_owned()
            } else {
                format!("{why} ({})", clip(&about, 200))
            },
        }
    }

    /// Its parts, with ids that do not depend on their order, or else itself.
    fn split(&self) -> Vec<Self> {
        let mut counts = HashMap::<String, u32>::new();
        let parts = self.entry.parts.iter().filter(|part| part.amount != 0).map(|entry| {
            let Entry { amount, end_to_end, party_account, text, .. } = entry;
            let content = format!("{amount}/{end_to_end}/{party_account}/{text}");
            let count = counts.entry(content.clone()).or_default();
            *count += 1;
            let id = format!("{}/{}", self.id, clip(&digest(&format!("{count}/{content}")), 16));
            Self { id, entry, ..*self }
        });
        if self.entry.parts.is_empty() { vec![self.clone()] } else { parts.collect() }
    }
}

/// The movements in a run's files, each in its most detailed description.
pub(super) struct Movements<'a>(pub(super) Vec<Item<'a>>);

impl<'a> Movements<'a> {
    pub(super) fn identify(
        known: &mut Known,
        statements: &[(&'a str, &'a Statement)],
    ) -> (Self, Vec<Finding>) {
        let (mut best, mut findings) = (BTreeMap::new(), Vec::new());
        for &(file, statement) in statements {
            for (entry, identity) in statement.entries.iter().zip(identify(known, statement)) {
                match identity {
                    Identity::Movement { id, is_doubtful } => {
                        let rank = (
                            !is_doubtful,
                            entry.parts.len(),
                            statement.format != Format::Mt940,
                            entry.text.len(),
                        );
                        if best.get(&id).is_none_or(|(other, _)| rank > *other) {
                            best.insert(id.clone(), (rank, Item { id, file, entry, is_doubtful }));
                        }
                    }
                    Identity::Redundant => {}
                    Identity::Unlisted => {
                        let item = Item { id: String::new(), file, entry, is_doubtful: true };
                        findings.push(item.finding(
                            Kind::Different,
                            "the statement that was read for this day does not list it",
                        ));
                    }
                }
            }
        }
        (Self(best.into_values().map(|(_, item)| item).collect()), findings)
    }

    /// The items without a decision, and the unfinished batches that another file has split differently.
    pub(super) fn open(&self, known: &Known) -> (Vec<Item<'a>>, Vec<Finding>) {
        let (mut open, mut findings) = (Vec::new(), Vec::new());
        for movement in &self.0 {
            let items = movement.split();
            let ids: HashSet<_> = items.iter().map(|item| &item.id).collect();
            if known.decisions_of(&movement.id).all(|it| ids.contains(&it.item)) {
                open.extend(
                    items.into_iter().filter(|item| !known.decisions.contains_key(&item.id)),
                );
            } else if known.decisions_of(&movement.id).map(|it| it.amount).sum::<i128>()
                != movement.entry.amount
            {
                findings.push(movement.finding(
                    Kind::OnlyAtBank,
                    "only a part of this batch is booked; run the file that lists its payments",
                ));
            }
        }
        (open, findings)
    }
}
