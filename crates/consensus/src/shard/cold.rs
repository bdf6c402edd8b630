//! Finds records that have left memory. Filters rule out most look-ups.

use ledger::archive::is_archivable;
use ledger::{AccountId, ChildScan, ColdName, ColdValue, ScopedKey, made_at, posting_filter};
use storage::store::Runs;
use storage::store::{Cold, FilterItem, MadeMs, Sought, StoreError, Volume};
use xxhash_rust::xxh3::xxh3_64;

use crate::failpoint::Plant;

/// How the ledger packs records.
pub(crate) const RUNS: Runs =
    Runs { records: ledger::runs::unpack, filter_keys: ledger::runs::filter_keys };

/// A record's filter item. All postings and events of an account share one item, so that a
/// statement can skip volumes. So do all children of a parent.
pub(crate) fn filter_of(key: &[u8], value: &[u8]) -> Option<Sought> {
    let history = key.strip_prefix(b"p").or_else(|| key.strip_prefix(b"e"));
    let account = history.and_then(|rest| rest.first_chunk::<16>());
    let mut sought = match account {
        Some(account) => of_account(AccountId::from_u128(u128::from_be_bytes(*account))),
        None => by_name(ledger::parent_key(key).unwrap_or(key)),
    };
    if Plant::SkewedKeys.is_on() && sought.made.is_some() {
        sought.made = executed_at(key, value);
    }
    Some(sought)
}

/// The filter item of a record that is looked up by its whole key.
fn by_name(key: &[u8]) -> Sought {
    Sought {
        item: FilterItem(xxh3_64(key)),
        made: made_at(key).map(|made| MadeMs(made.0)),
        is_archivable: is_archivable(key),
    }
}

/// For a planted bug: the time at which a key was used, instead of the time at which it was
/// created.
fn executed_at(key: &[u8], value: &[u8]) -> Option<MadeMs> {
    match ColdValue::read(&ColdName::parse(key).ok()?, value).ok()? {
        ColdValue::Outcome(kept) => Some(MadeMs(kept.at.0)),
        ColdValue::Hold(_)
        | ColdValue::Reversal(_)
        | ColdValue::Legs(..)
        | ColdValue::Reference
        | ColdValue::Posting(_)
        | ColdValue::Incoming(_)
        | ColdValue::Order(_)
        | ColdValue::Child(_)
        | ColdValue::Event(_) => None,
    }
}

/// The filter item of all postings and events of an account.
pub(crate) fn of_account(account: AccountId) -> Sought {
    Sought { item: FilterItem(posting_filter(account)), made: None, is_archivable: true }
}

/// Like [`filter_of`], from a record's name.
pub(crate) fn filter_of_name(name: &ColdName) -> Sought {
    match name {
        ColdName::Posting(posting) => of_account(posting.account),
        ColdName::Event(event) => of_account(event.account),
        ColdName::Child(parent, _) => by_name(&ColdName::Newest(*parent).key()),
        ColdName::Outcome(_)
        | ColdName::Newest(_)
        | ColdName::Hold(_)
        | ColdName::Reversal(_)
        | ColdName::Legs(_)
        | ColdName::Incoming(_)
        | ColdName::Order(_) => by_name(&name.key()),
    }
}

/// Whether the volumes may have a key's outcome. `newest` is the creation time of their newest key.
/// `false` is certain.
#[inline]
pub(crate) fn may_have_outcome(cold: &Cold, newest: Option<MadeMs>, scoped: &ScopedKey) -> bool {
    let is_younger = scoped.key.time().is_some_and(|made| newest < Some(MadeMs(made.0)));
    !is_younger && cold.maybe(filter_of_name(&ColdName::Outcome(*scoped)))
}

/// Where a lookup may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    /// Archived records count as absent. Apply ignores them anyway, and must not wait for them.
    Disk,
    Archive,
}

pub(crate) type Found = Result<Vec<(ColdName, Vec<u8>)>, StoreError>;

/// Reads records; those that do not exist are left out.
pub(crate) fn look_up(cold: &Cold, names: Vec<ColdName>, reach: Reach) -> Found {
    if reach == Reach::Archive {
        read_ahead(cold, &names);
    }
    let mut found = Vec::new();
    for name in names {
        let (sought, step) = (filter_of_name(&name), step_of(&name));
        let is_wanted = |volume: &Volume| {
            let steps = volume.facts().interval.first.0..=volume.facts().interval.last.0;
            step.is_none_or(|step| steps.contains(&step))
                && (reach == Reach::Archive || !(sought.is_archivable && volume.is_archived()))
        };
        let value = cold.find(sought, is_wanted, |volume| {
            let ColdName::Newest(parent) = name else { return volume.get(&name.key()) };
            let (lower, upper) = ChildScan::newest(parent).key_range();
            Ok(volume.range_rev(&upper, &lower).next().transpose()?.map(|(_, value)| value))
        })?;
        found.extend(value.map(|value| (name, value)));
    }
    Ok(found)
}

/// The value of each event. The keys must ascend, and be those of one page: an account's events lie together, so one scan
/// from its first key to its last replaces a look-up for each.
pub(crate) fn events(
    cold: &Cold,
    keys: &[ledger::EventKey],
) -> Result<Vec<Option<Vec<u8>>>, StoreError> {
    read_ahead(cold, &keys.iter().copied().map(ColdName::Event).collect::<Vec<_>>());
    let mut values = Vec::with_capacity(keys.len());
    for own in keys.chunk_by(|one, next| one.account == next.account) {
        let Some((first, last)) = own.first().zip(own.last()) else { continue };
        let (lower, mut upper) = (ColdName::Event(*first).key(), ColdName::Event(*last).key());
        upper.push(0);
        let steps = first.place.index..=last.place.index;
        let mut records =
            cold.scan(&lower..&upper, steps, of_account(first.account), usize::MAX)?;
        values.extend(own.iter().map(|event| {
            let wanted = ColdName::Event(*event).key();
            let place = records.binary_search_by(|(key, _)| key.cmp(&wanted)).ok()?;
            records.get_mut(place).map(|(_, value)| std::mem::take(value))
        }));
    }
    Ok(values)
}

/// Asks the archive at once for all records whose names tell their volume.
fn read_ahead(cold: &Cold, names: &[ColdName]) {
    for (name, step) in names.iter().filter_map(|name| Some((name, step_of(name)?))) {
        let volumes = cold.volumes();
        let place = volumes.partition_point(|volume| volume.facts().interval.last.0 < step);
        if let Some(volume) = volumes.get(place).filter(|volume| volume.is_archived()) {
            volume.read_ahead(&name.key(), filter_of_name(name));
        }
    }
}

/// The step that wrote a record, if its name tells.
const fn step_of(name: &ColdName) -> Option<u64> {
    match name {
        ColdName::Posting(posting) => Some(posting.index),
        ColdName::Event(event) => Some(event.place.index),
        ColdName::Legs(transfer) => Some(transfer.index),
        _ => None,
    }
}
