//! Splits a batch into its payments, as far as a file lists them. A payment that was recorded keeps its id.

use std::collections::{BTreeMap, HashMap};

use super::identity::{Description, Descriptions};
use crate::register::{Known, Looks, Mark, Part, Record};
use crate::statement::Entry;
use crate::text::{clip, digest};

/// Notes that an entry describes a movement, and records those of its payments that are surely new.
pub(super) fn describe<'a>(
    known: &mut Known,
    movement: &str,
    whole: Description<'a>,
    descriptions: &mut Descriptions<'a>,
) {
    descriptions.offer(movement, whole);
    if whole.entry.parts.is_empty() {
        return;
    }
    let mut recorded: BTreeMap<_, _> =
        known.parts_of(movement).map(|it| (it.id.clone(), it.clone())).collect();
    let mut listed = parts(movement, whole);
    let mut found = |id: &str, entry| descriptions.offer(id, Description { entry, ..whole });
    listed.retain(|(it, entry)| recorded.remove(&it.id).map(|_| found(&it.id, *entry)).is_none());
    let marks: [fn(&Looks) -> Option<Mark>; 2] = [|it| it.reference, |it| it.text];
    for mark in marks {
        let mut alike = HashMap::<_, Vec<_>>::new();
        for it in recorded.values().filter(|it| mark(&it.looks).is_some()) {
            alike.entry((it.amount, mark(&it.looks))).or_default().push(it.id.clone());
        }
        listed.retain(|(it, entry)| {
            let id = alike.get_mut(&(it.amount, mark(&it.looks))).and_then(Vec::pop);
            id.and_then(|id| recorded.remove(&id)).map(|old| found(&old.id, *entry)).is_none()
        });
    }
    // A recorded payment that this file words differently could be any of the others.
    if recorded.is_empty() && !known.decisions.contains_key(movement) {
        for (part, entry) in listed {
            found(&part.id, entry);
            known.add(Record::Split(part));
        }
    }
}

/// The listed payments, with ids that do not depend on their order.
fn parts<'a>(movement: &str, whole: Description<'a>) -> Vec<(Part, &'a Entry)> {
    let mut counts = HashMap::<String, u32>::new();
    let parts = whole.entry.parts.iter().filter(|it| it.amount != 0).map(|entry| {
        let Entry { amount, end_to_end, party_account, text, .. } = entry;
        let content = format!("{amount}/{end_to_end}/{party_account}/{text}");
        let count = counts.entry(content.clone()).or_default();
        *count += 1;
        let id = format!("{movement}/{}", clip(&digest(&format!("{count}/{content}")), 16));
        let looks = Looks { is_single: true, ..Looks::of(entry, whole.format) };
        (Part { id, amount: *amount, looks }, entry)
    });
    parts.collect()
}
