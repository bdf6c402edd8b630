//! Checks the events of an appeal that raced a freeze: each default counts once, nothing is frozen
//! during the appeal, and the customer ends up frozen if and only if the appeal was rejected.

use products::EventKind;
use products::score::AppealState::{Rejected, Submitted, Upheld};
use products::score::ScoreEvent::{self, Appeal, Defaulted, Frozen, Unfrozen};

use super::View;
use crate::work::Work;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let mut broken = Vec::new();
    for (account, events) in view.events.iter().filter(|_| view.effects.is_some()) {
        let story = events.iter().filter_map(|(_, event)| {
            let EventKind::Score(event) = EventKind::read(&event.what)? else { return None };
            matches!(event, Appeal { .. } | Defaulted(..) | Frozen(_) | Unfrozen).then_some(event)
        });
        let story: Vec<_> = story.collect();
        match ending(&story) {
            Some(how) => view.oracle.ended(Work::Appeal, how),
            None if story.is_empty() => {}
            None => broken.push(format!("appeal: {account:?} has the events {story:?}")),
        }
    }
    broken
}

const fn ending(story: &[ScoreEvent]) -> Option<&'static str> {
    let [Defaulted(1, _), race @ ..] = story else { return None };
    match race {
        [Appeal { state: Submitted, .. }, Defaulted(2, _), end @ ..] => match end {
            [Appeal { state: Upheld, .. }] => Some("upheld-before-freeze"),
            [Appeal { state: Rejected, .. }, Frozen(_)] => Some("rejected-before-freeze"),
            _ => None,
        },
        [Defaulted(2, _), Frozen(_), Appeal { state: Submitted, .. }, end @ ..] => match end {
            [Appeal { state: Upheld, .. }, Unfrozen] => Some("upheld-after-freeze"),
            [Appeal { state: Rejected, .. }] => Some("rejected-after-freeze"),
            _ => None,
        },
        _ => None,
    }
}
