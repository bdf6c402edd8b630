//! The records that kept each file's description of a movement in plain, and a statement as one span for each day.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::looks::{Looks, Mark};
use super::record::{Movement, Origin, Step, Stretch};
use crate::day::{Day, Days};
use crate::statement::Format;
use crate::text::digest;

/// An entry without a booking day was filed under its value date, which can be this far off.
const UNDATED_DAYS: i16 = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Span {
    date: Day,
    opening: i128,
    closing: i128,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Coverage {
    span: Span,
    format: Format,
    number: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Sighting {
    movement: String,
    format: Format,
    date: Day,
    value_date: Day,
    has_booking_date: bool,
    span: Option<Span>,
    amount: i128,
    fingerprint: String,
    bank_reference: String,
    end_to_end: String,
    party_account: String,
    text: String,
    is_doubtful: bool,
}

#[derive(Debug, Default)]
pub(super) struct Earlier {
    pub(super) coverage: Vec<Coverage>,
    pub(super) sightings: Vec<Sighting>,
}

impl Earlier {
    pub(super) fn convert(&self) -> (Vec<Stretch>, Vec<Movement>) {
        let (mut listed, mut seen) = (BTreeMap::<Span, Vec<&Sighting>>::new(), BTreeSet::new());
        let mut by_movement = BTreeMap::<&str, Vec<&Sighting>>::new();
        for it in &self.sightings {
            by_movement.entry(&it.movement).or_default().push(it);
            if let Some(span) = it.span.filter(|span| seen.insert((*span, &it.movement))) {
                listed.entry(span).or_default().push(it);
            }
        }
        let (mut stretches, mut places, mut incomplete) =
            (Vec::new(), BTreeMap::new(), BTreeMap::new());
        for Coverage { span, format, number } in self.coverage.iter().copied() {
            let id = Mark::of_digest(&digest(&format!("{span:?}{format:?}{number:?}")));
            let entries = listed.get(&span).map_or(&[][..], Vec::as_slice);
            let step = |amount, value| Step { amount, booked: Some(span.date), value };
            let mut steps: Vec<_> =
                entries.iter().map(|it| step(it.amount, it.value_date)).collect();
            // Repeated and regrouped entries were not recorded.
            let net = span.closing - span.opening;
            if steps.iter().map(|it| it.amount).sum::<i128>() != net {
                steps = vec![step(net, span.date)];
                incomplete.insert(span.date, (id, 0));
            }
            for (at, it) in entries.iter().enumerate() {
                places.entry(it.movement.as_str()).or_insert((id, at.min(steps.len() - 1)));
            }
            let (days, opening) = (span.date.into(), Some(span.opening));
            stretches.push(Stretch {
                id,
                format,
                number,
                days,
                opening,
                steps,
                agrees_with: Vec::new(),
            });
        }
        let movements = by_movement.into_iter().filter_map(|(id, sightings)| {
            let first = sightings.first()?;
            let place = match places.get(id) {
                Some(place) => Some(*place),
                None if first.format == Format::TradeBill => Some((Mark::of_text(""), 0)),
                None => incomplete.get(&first.date).copied(),
            };
            movement(&sightings, place)
        });
        (stretches, movements.collect())
    }
}

fn movement(sightings: &[&Sighting], place: Option<(Mark, usize)>) -> Option<Movement> {
    let it = *sightings.iter().min_by_key(|it| (it.span.is_none(), it.is_doubtful))?;
    let origin = match place {
        Some((stretch, step)) => {
            let is_doubtful = sightings.iter().all(|it| it.is_doubtful);
            let rivals = is_doubtful.then(|| format!("another entry of {}", it.date));
            Origin::Statement { stretch, step, rivals: Vec::from_iter(rivals) }
        }
        None => Origin::Notification { batch: None },
    };
    let exact = if it.format == Format::TradeBill { &it.bank_reference } else { &it.end_to_end };
    let (reference, party) = (Mark::of_reference(exact), Looks::party_of(&it.party_account));
    let looks = Looks {
        print: Some(Mark::of_digest(&it.fingerprint)),
        text: Some(Mark::of_text(&it.text)),
        reference,
        is_exact: reference.is_some(),
        bank_reference: Mark::of_reference(&it.bank_reference),
        party,
        sender: None,
        customer: None,
        is_single: reference.is_some() || party.is_some(),
        is_batch: false,
    };
    let days = Days::from(it.date).widened(if it.has_booking_date { 0 } else { UNDATED_DAYS });
    let date = it.span.map_or(it.date, |span| span.date);
    Some(Movement { id: it.movement.clone(), amount: it.amount, date, days, looks, origin })
}
