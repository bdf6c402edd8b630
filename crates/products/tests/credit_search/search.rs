//! Plays many histories, and reports one short example of each broken promise.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::thread;

use crate::history::History;
use crate::promises::Promise;
use crate::trial::Trial;

pub(crate) struct Search {
    trial: Trial,
    /// The seeds that break each promise.
    pub(crate) found: BTreeMap<Promise, Vec<u64>>,
    reached: BTreeSet<&'static str>,
}

impl Search {
    pub(crate) fn run(trial: Trial, seeds: impl IntoIterator<Item = u64>) -> Self {
        let seeds = Vec::from_iter(BTreeSet::from_iter(seeds));
        let search = Mutex::new(Self { trial, found: BTreeMap::new(), reached: BTreeSet::new() });
        let play = |seed: &u64| {
            let verdict = trial.run(&trial.history(*seed), false);
            let mut search = search.lock().unwrap();
            search.reached.extend(verdict.reached);
            for promise in verdict.findings.into_keys() {
                search.found.entry(promise).or_default().push(*seed);
            }
        };
        let share = seeds.len().div_ceil(thread::available_parallelism().map_or(1, usize::from));
        thread::scope(|scope| {
            for seeds in seeds.chunks(share.max(1)) {
                scope.spawn(|| seeds.iter().for_each(play));
            }
        });
        let mut search = search.into_inner().unwrap();
        search.found.values_mut().for_each(|seeds| seeds.sort_unstable());
        eprintln!("{trial:?}: {} histories break {} promises", seeds.len(), search.found.len());
        search
    }

    pub(crate) fn assert_reached<'a>(&self, names: impl IntoIterator<Item = &'a str>) {
        let missed: Vec<_> = names.into_iter().filter(|it| !self.reached.contains(it)).collect();
        assert!(missed.is_empty(), "no history reached {missed:?}");
    }

    /// Simplifies a history that breaks a promise, for as long as it still does.
    pub(crate) fn shrink(&self, promise: Promise, seed: u64) -> History {
        let breaks = |it: &History| self.trial.run(it, false).findings.contains_key(&promise);
        let (mut history, mut place) = (self.trial.history(seed), 0);
        loop {
            let mut simpler = history.simpler();
            // Going on from the last success tries hopeless changes least often.
            let mut places = (0..simpler.len()).map(|it| (place + it) % simpler.len());
            let Some(next) = places.find(|it| breaks(&simpler[*it])) else { return history };
            (history, place) = (simpler.swap_remove(next), next);
        }
    }

    pub(crate) fn report(&self) -> String {
        let examples = self.found.iter()
.map(|(promise, seeds)| {
            let verdict = self.trial.run(&self.shrink(*promise, seeds[0]), true);
            let (Promise { rule, text }, count) = (promise, seeds.len());
            let (first, evidence) = (&seeds[..count.min(5)], &verdict.findings[promise]);
            format!("\n{rule:?}: \"{text}\" fails in {count} histories, first {first:?}\n{}\n{evidence}\n", verdict.transcript)
        });
        examples.collect()
    }
}
