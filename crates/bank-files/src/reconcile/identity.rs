//! Recognises a movement again in another file.
//!
//! No field identifies one. References are optional, differ between formats, and repeat even within a statement. So
//! entries are paired with known movements of the same amount, by the strongest evidence first, and at last by counting:
//! a statement with three such entries on a day that has two adds one. Unless something shows that two entries differ,
//! they are one movement. That can leave a wire unbooked, which the closing balance reveals, but does not double one.

use std::collections::{BTreeMap, HashMap, HashSet};

use crate::day::Day;
use crate::register::{Coverage, Known, Record, Sighting};
use crate::statement::{Entry, Format, Span, Statement};
use crate::text::{clip, contradict, digest, squeeze};

/// How far two formats may differ in a movement's date.
const DAYS_APART_MAX: i16 = 7;
/// A shorter reference may be a serial number that starts again each day.
const UNIQUE_CHARS_MIN: usize = 6;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Identity {
    Movement {
        id: String,
        is_doubtful: bool,
    },
    /// It moves no money, or regroups movements that are known.
    Redundant,
    /// It contradicts a statement that was read before.
    Unlisted,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Evidence {
    Repeated,
    BankReference,
    EndToEnd,
    ReferenceOnAnotherDay,
    EndToEndOnAnotherDay,
    SameText,
    PartOfText,
    PartyAccount,
    Date,
    ValueDate,
}

impl Evidence {
    const STRONGEST_FIRST: [Self; 10] = [
        Self::Repeated,
        Self::BankReference,
        Self::EndToEnd,
        Self::ReferenceOnAnotherDay,
        Self::SameText,
        Self::PartOfText,
        Self::PartyAccount,
        Self::Date,
        Self::ValueDate,
        Self::EndToEndOnAnotherDay,
    ];

    /// What two sightings must share.
    fn key(self, it: &Sighting) -> Option<(i128, Option<Day>, &str)> {
        let (date, text, chars_min) = match self {
            Self::Repeated => (Some(it.date), it.fingerprint.as_str(), 0),
            Self::Date => (Some(it.date), "", 0),
            Self::ValueDate => (Some(it.value_date), "", 0),
            _ if it.is_doubtful => return None,
            Self::BankReference => (Some(it.date), it.bank_reference.as_str(), 1),
            Self::EndToEnd => (Some(it.date), it.end_to_end.as_str(), 1),
            Self::ReferenceOnAnotherDay => (None, it.bank_reference.as_str(), UNIQUE_CHARS_MIN),
            Self::EndToEndOnAnotherDay => (None, it.end_to_end.as_str(), UNIQUE_CHARS_MIN),
            Self::SameText => (Some(it.date), it.text.as_str(), 1),
            Self::PartOfText => (Some(it.date), "", 0),
            Self::PartyAccount => (Some(it.date), it.party_account.as_str(), 1),
        };
        (text.len() >= chars_min).then_some((it.amount, date, text))
    }

    /// Whether a later pass sees the same candidates, and may tell them apart.
    const fn defers_to_weaker(self) -> bool {
        matches!(
            self,
            Self::BankReference
                | Self::EndToEnd
                | Self::SameText
                | Self::PartOfText
                | Self::PartyAccount
        )
    }

    fn holds(self, new: &Sighting, old: &Sighting) -> bool {
        match self {
            Self::Repeated => new.format == old.format,
            Self::PartOfText => share_text(new, old),
            Self::ValueDate => {
                [new, old].iter().any(|it| !it.has_booking_date || it.span.is_none())
            }
            Self::EndToEndOnAnotherDay => new.span.is_none() || old.span.is_none(),
            _ => true,
        }
    }
}

/// Records what is new in a statement, and returns the identity of each entry.
pub(super) fn identify(known: &mut Known, statement: &Statement) -> Vec<Identity> {
    let spans = statement.spans();
    let sight =
        |entry| sighting(statement.format, entry, spans.get(&statement.day_of(entry)).copied());
    let new: Vec<_> = statement.entries.iter().map(sight).collect();
    let (from, to) =
        (statement.dates().min().unwrap_or_default(), statement.dates().max().unwrap_or_default());
    let old = known.between(from.plus(-DAYS_APART_MAX), to.plus(DAYS_APART_MAX)).collect();
    let mut pairing = Pairing {
        known,
        old,
        taken: HashSet::new(),
        found: HashMap::new(),
        repeated: HashSet::new(),
        doubtful: HashSet::new(),
    };
    for evidence in Evidence::STRONGEST_FIRST {
        pairing.pair(&new, evidence);
    }
    pairing.explain_rest(&new);
    let Pairing { mut found, repeated, doubtful, .. } = pairing;

    let (mut serials, mut identities) = (HashMap::new(), Vec::new());
    for (index, sighting) in new.into_iter().enumerate() {
        let identity = found.remove(&index).unwrap_or_else(|| {
            let date = sighting.date;
            let serial = serials.entry(date).or_insert_with(|| known.between(date, date).count());
            *serial += 1;
            Identity::Movement {
                id: format!("{date}.{serial:04}"),
                is_doubtful: doubtful.contains(&index),
            }
        });
        if let Identity::Movement { id, is_doubtful } = &identity
            && !repeated.contains(&index)
        {
            known.add(Record::Seen(Sighting {
                movement: id.clone(),
                is_doubtful: *is_doubtful,
                ..sighting
            }));
        }
        identities.push(identity);
    }
    for span in spans.into_values() {
        let coverage = Coverage { span, format: statement.format, number: statement.number };
        if !known.coverage.contains(&coverage) {
            known.add(Record::Covered(coverage));
        }
    }
    identities
}

fn sighting(format: Format, entry: &Entry, span: Option<Span>) -> Sighting {
    // Only in MT940 is the sender's reference among the others. In camt they include a position in the file.
    let others =
        if format == Format::Mt940 { entry.other_references.concat() } else { String::new() };
    let text = format!("{} {others}", entry.text);
    let texts =
        [&entry.bank_reference, &entry.end_to_end, &entry.party_account, &text, &entry.party]
            .map(|it| squeeze(it));
    let fingerprint = digest(&texts.join("/"));
    let [bank_reference, end_to_end, party_account, text, _] =
        texts.map(|it| clip(&it, 400).to_owned());
    Sighting {
        movement: String::new(),
        format,
        date: entry.date(),
        value_date: entry.value_date,
        has_booking_date: entry.booking_date.is_some(),
        span,
        amount: entry.amount,
        fingerprint,
        bank_reference,
        end_to_end,
        // Formats differ in which party they name for a return.
        party_account: if entry.is_return { String::new() } else { party_account },
        text,
        is_doubtful: false,
    }
}

/// Entries are named by their positions in the statement, and movements by theirs in `old`.
struct Pairing<'a> {
    known: &'a Known,
    old: Vec<&'a [Sighting]>,
    taken: HashSet<usize>,
    found: HashMap<usize, Identity>,
    repeated: HashSet<usize>,
    doubtful: HashSet<usize>,
}

impl<'a> Pairing<'a> {
    fn free(&self) -> impl Iterator<Item = (usize, &'a [Sighting])> {
        self.old.iter().copied().enumerate().filter(|(at, _)| !self.taken.contains(at))
    }

    fn pair(&mut self, new: &[Sighting], evidence: Evidence) {
        let mut index = HashMap::<_, Vec<_>>::new();
        let amounts: HashSet<_> = new.iter().map(|it| it.amount).collect();
        let relevant =
            self.free().filter(|(_, it)| it.iter().any(|old| amounts.contains(&old.amount)));
        for (at, movement) in relevant {
            for (key, old) in movement.iter().filter_map(|old| Some((evidence.key(old)?, old))) {
                index.entry(key).or_default().push((at, movement, old));
            }
        }
        // Entries that read the same are interchangeable, so they are paired as a group.
        let mut groups = BTreeMap::<_, (&Sighting, Vec<usize>)>::new();
        for (at, it) in new.iter().enumerate().filter(|(at, _)| !self.found.contains_key(at)) {
            groups
                .entry((it.date, it.amount, &it.fingerprint))
                .or_insert((it, Vec::new()))
                .1
                .push(at);
        }
        let candidates = |new: &Sighting| {
            let near = evidence.key(new).and_then(|key| index.get(&key)).into_iter().flatten();
            let fitting = near.filter(|(_, movement, old)| {
                let is_same_file = evidence == Evidence::Repeated && new.span == old.span;
                evidence.holds(new, old)
                    && (is_same_file || !movement.iter().any(|old| differ(self.known, new, old)))
            });
            let mut fitting: Vec<_> = fitting.map(|(at, _, old)| (*at, *old)).collect();
            fitting.dedup_by_key(|(at, _)| *at);
            fitting.sort_by_key(|(_, old)| old.span != new.span);
            fitting
        };
        let mut rivals = HashMap::<usize, usize>::new();
        for (at, _) in groups.values().flat_map(|(new, _)| candidates(new)) {
            *rivals.entry(at).or_default() += 1;
        }
        for (new, entries) in groups.into_values() {
            let candidates = candidates(new);
            let are_alike = candidates
                .iter()
                .zip(candidates.iter().skip(1))
                .all(|(a, b)| a.1.fingerprint == b.1.fingerprint);
            let is_certain = candidates.iter().all(|(at, _)| rivals.get(at) == Some(&1))
                && (are_alike || candidates.len() <= entries.len());
            if !is_certain {
                if evidence.defers_to_weaker() {
                    continue;
                }
                self.doubtful.extend(&entries);
            }
            let free = candidates.into_iter().filter(|(at, _)| self.taken.insert(*at));
            for (entry, (_, old)) in entries.into_iter().zip(free) {
                let is_repeated = evidence == Evidence::Repeated;
                let is_doubtful = self.doubtful.contains(&entry) || is_repeated && old.is_doubtful;
                self.found
                    .insert(entry, Identity::Movement { id: old.movement.clone(), is_doubtful });
                self.repeated.extend(is_repeated.then_some(entry));
            }
        }
    }

    /// Finds the unpaired entries that are not new money, because one file has a sum where another has its parts.
    fn explain_rest(&mut self, new: &[Sighting]) {
        let side = |it: &Sighting| (it.date, it.amount > 0);
        let (mut listed, mut overdue) = (BTreeMap::new(), HashSet::new());
        let mut notified = HashMap::<_, Vec<_>>::new();
        for (_, movement) in self.free() {
            listed.extend(movement.iter().filter_map(|it| Some((it.span?, it.format))));
            if let Some(it) = movement.first()
                && movement.iter().all(|it| it.format == Format::Camt054)
            {
                notified.entry(side(it)).or_default().push(it);
                // Its own day's statement lacks it, so the bank may have booked it later.
                if self.known.spans_on(it.date).next().is_some() {
                    overdue
                        .extend((1..=DAYS_APART_MAX).map(|days| (it.date.plus(days), it.amount)));
                }
            }
        }
        let rest: Vec<_> =
            new.iter().enumerate().filter(|(at, _)| !self.found.contains_key(at)).collect();
        let is_guess = |movement: &&[Sighting]| matches!(movement, [first, later @ ..] if later.iter().any(|it| !share_text(first, it)));
        let paired: Vec<_> = self.old.iter().copied().filter(is_guess).collect();
        let mut sums = HashMap::<_, i128>::new();
        for (_, it) in &rest {
            *sums.entry(side(it)).or_default() += it.amount;
        }
        for (at, it) in rest {
            let notified =
                notified.get(&side(it)).filter(|_| it.span.is_some()).into_iter().flatten();
            let parts: i128 =
                notified.clone().filter(|old| may_include(it, old)).map(|old| old.amount).sum();
            let wholes: i128 =
                notified.filter(|old| may_include(old, it)).map(|old| old.amount).sum();
            let identity = match it.span.map(|span| (span, listed.get(&span))) {
                _ if parts == it.amount || sums.get(&side(it)) == Some(&wholes) => {
                    Identity::Redundant
                }
                None if it.format == Format::Camt054
                    && self.known.spans_on(it.date).next().is_some() =>
                {
                    Identity::Unlisted
                }
                Some((_, Some(format))) if *format != it.format => Identity::Redundant,
                Some((span, Some(_))) if span.opening != span.closing => Identity::Unlisted,
                _ => {
                    if parts != 0
                        || wholes != 0
                        || overdue.contains(&(it.date, it.amount))
                        || paired.iter().any(|old| may_be_mispaired(old, it))
                    {
                        self.doubtful.insert(at);
                    }
                    continue;
                }
            };
            self.found.insert(at, identity);
        }
    }
}

fn share_text(new: &Sighting, old: &Sighting) -> bool {
    let quotes = |one: &Sighting, other: &Sighting| {
        [&other.text, &other.end_to_end].iter().any(|it| !it.is_empty() && one.text.contains(*it))
    };
    quotes(new, old) || quotes(old, new)
}

/// Whether a movement was paired with another entry by its date alone, although this one has its text.
fn may_be_mispaired(movement: &[Sighting], new: &Sighting) -> bool {
    movement.iter().any(|old| {
        (old.amount, old.date) == (new.amount, new.date)
            && old.format != new.format
            && share_text(new, old)
            && movement.iter().any(|rival| rival.format == new.format && !share_text(rival, old))
    })
}

/// An entry that names no sender may be a sum.
fn may_include(whole: &Sighting, part: &Sighting) -> bool {
    whole.party_account.is_empty()
        && whole.end_to_end.is_empty()
        && whole.amount.abs() >= part.amount.abs()
}

/// Whether two sightings of one amount are shown to be different movements.
fn differ(known: &Known, new: &Sighting, old: &Sighting) -> bool {
    let is_contradicted = contradict(&new.end_to_end, &old.end_to_end)
        || contradict(&new.party_account, &old.party_account);
    let shares_reference =
        !new.bank_reference.is_empty() && new.bank_reference == old.bank_reference;
    if new.format != old.format {
        let is_far = new.date.distance(old.date) > DAYS_APART_MAX.unsigned_abs();
        return is_far || is_contradicted && !old.is_doubtful && !shares_reference;
    }
    match (new.span, old.span) {
        _ if new.date != old.date || is_contradicted => true,
        (Some(new), Some(old)) if follows(known, new, old) || follows(known, old, new) => true,
        // The same statement, issued again in other words.
        (Some(new), Some(old)) if new == old && new.opening != new.closing => false,
        _ => new.fingerprint != old.fingerprint && !shares_reference,
    }
}

/// Whether the balances lead from the end of one statement to the start of another.
fn follows(known: &Known, later: Span, earlier: Span) -> bool {
    if later.opening == earlier.opening || later.closing == earlier.closing {
        return false;
    }
    let (mut reached, mut next) = (HashSet::new(), vec![earlier.closing]);
    while let Some(balance) = next.pop() {
        if reached.insert(balance) {
            next.extend(
                known
                    .spans_on(earlier.date)
                    .filter(|it| it.opening == balance)
                    .map(|it| it.closing),
            );
        }
    }
    later.date == earlier.date && reached.contains(&later.opening)
}
