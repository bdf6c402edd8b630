//! The answers to `cases.txt` are those that release 0.5.0 gave, apart from the corrections that are listed.

mod table;

use std::collections::BTreeMap;

use self::table::{Cell, Table};
use super::entry::{Answer, Entry};
use super::scene::{Client, Scene, keyed, moved};
use super::script::{Call, blocks};
use super::site::{Phase, Site};
use crate::stored::release::Release;
use crate::support::sample;

const RECORDED: &str = "answers/0.5.0.txt";
const CORRECTED: &str = "answers/corrected.txt";

/// `record` rewrites [`RECORDED`], and `correct` rewrites [`CORRECTED`]. Both run every case.
const REWRITE: &str = "PAYCORE_ANSWERS";

/// Sessions and merchant keys may not send batches.
const RESTRICTED: [&str; 2] = ["session", "merchant"];

#[test]
fn writes_get_the_released_answers() {
    let rewrite = std::env::var(REWRITE).ok();
    let mut seen = observe(Release::V0_5, &Case::all(), rewrite.is_some());
    seen.sort_by_key(|(place, _)| *place);
    let seen: Vec<Cell> = seen.into_iter().map(|(_, cell)| cell).collect();
    match rewrite.as_deref() {
        None => {}
        Some("record") => {
            let is_released = std::env::var_os("PAYCORE_TEST_BINARY").is_some();
            assert!(is_released, "set PAYCORE_TEST_BINARY to a test build of release 0.5.0");
            return Table::rewrite(RECORDED, &table::fold(&seen, |_| true));
        }
        Some("correct") => {
            let recorded = Table::read(RECORDED);
            let differs = |cell: &Cell| recorded.answer(cell) != Some(&cell.answer);
            Table::rewrite(CORRECTED, &table::fold(&seen, differs));
        }
        Some(other) => panic!("{REWRITE} is {other}; set it to record or correct"),
    }
    let (recorded, corrected) = (Table::read(RECORDED), Table::read(CORRECTED));
    let expected = |cell: &Cell| corrected.answer(cell).or(recorded.answer(cell)).cloned();
    let differs = |cell: &Cell| expected(cell).as_ref() != Some(&cell.answer);
    let with_both = |cell: &Cell| {
        let was = expected(cell).unwrap_or_else(|| "no row".to_owned());
        let both = format!("{}\n      expected: {was}", cell.answer);
        Cell { answer: if differs(cell) { both } else { String::new() }, ..cell.clone() }
    };
    let compared: Vec<_> = seen.iter().map(with_both).collect();
    let differences = table::fold(&compared, |cell| !cell.answer.is_empty());
    assert!(differences.is_empty(), "see the head of writes/{CORRECTED}:\n{differences}");
}

/// Every answer on one release's cluster, with its case's and its step's place in the script.
fn observe(release: Release, cases: &[Case], is_whole: bool) -> Vec<((usize, usize), Cell)> {
    let mut runs = Vec::new();
    for (place, case) in cases.iter().enumerate() {
        for caller in &case.callers {
            for entry in Entry::ALL.into_iter().filter(|entry| case.concerns(*entry)) {
                for (begins, mark) in [(Phase::Stored, ""), (Phase::Raised, "+")] {
                    let (level, scene) =
                        (format!("{}{mark}", release.level), Scene::new(runs.len() + 1));
                    let (next, ids, seen) = Default::default();
                    runs.push(Run {
                        place,
                        case,
                        caller,
                        entry,
                        level,
                        begins,
                        scene,
                        next,
                        ids,
                        seen,
                    });
                }
            }
        }
    }
    if !is_whole {
        runs = sample::choose(runs.len() / 2, runs);
    }
    let site = Site::start(release).with_risk_engine();
    for phase in Phase::ALL {
        site.enter(phase);
        site.each(&mut runs, |run, client| run.advance(client, phase));
    }
    runs.into_iter().flat_map(|run| run.seen).collect()
}

struct Case {
    name: String,
    callers: Vec<String>,
    steps: Vec<Step>,
}

enum Step {
    Await(Phase),
    Verdict(String),
    Prepare(String),
    Record(Recorded),
}

struct Recorded {
    label: String,
    /// `None` for each of the case's callers.
    caller: Option<String>,
    call: Call,
    copies: usize,
    /// Whether money may still be between shards when the answer comes.
    is_flushed: bool,
}

impl Recorded {
    /// The flags come before the method, or before `again`, which repeats the last call that was written out.
    fn parse(label: &str, mut text: &str, written: &mut Option<Call>) -> Self {
        let (mut caller, mut copies, mut is_flushed) = (None, 1, false);
        let call = loop {
            let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
            match (word, word.strip_suffix('x').and_then(|it| it.parse().ok())) {
                ("again", _) => break written.as_ref().unwrap().with(rest),
                _ if word.starts_with(char::is_uppercase) => {
                    break written.insert(keyed(text, "$key")).clone();
                }
                ("~", _) => is_flushed = true,
                (_, Some(count)) => copies = count,
                (_, None) => caller = Some(word.to_owned()),
            }
            text = rest;
        };
        Self { label: label.to_owned(), caller, call, copies, is_flushed }
    }

    /// If not, the step goes through the entry point for single calls, and only prepares the steps that do.
    fn takes(&self, entry: Entry) -> bool {
        if entry == entry.single() {
            return self.copies == 1;
        }
        entry.carries(&self.call)
            && !self.caller.as_deref().is_some_and(|it| RESTRICTED.contains(&it))
    }
}

impl Case {
    fn all() -> Vec<Self> {
        let case = |(head, steps): (String, Vec<String>)| {
            let (name, callers) = head.split_once(" | ").unwrap_or((&head, "tenant"));
            let mut written = None;
            let step = |text: String| match (text.split_once(": "), text.strip_prefix("risk ")) {
                (Some((label, call)), _) => {
                    Step::Record(Recorded::parse(label, call, &mut written))
                }
                (None, Some(verdict)) => Step::Verdict(verdict.to_owned()),
                _ if text == "raise" => Step::Await(Phase::Raised),
                _ if text == "day" => Step::Await(Phase::NextDay),
                _ => Step::Prepare(text),
            };
            let callers = callers.split(' ').map(str::to_owned).collect();
            Self { name: name.to_owned(), callers, steps: steps.into_iter().map(step).collect() }
        };
        blocks("answers/cases.txt").into_iter().map(case).collect()
    }

    fn concerns(&self, entry: Entry) -> bool {
        self.steps.iter().any(|step| matches!(step, Step::Record(it) if it.takes(entry)))
    }
}

/// A case with one caller and one entry point, at one level.
struct Run<'a> {
    place: usize,
    case: &'a Case,
    caller: &'a str,
    entry: Entry,
    level: String,
    begins: Phase,
    scene: Scene,
    next: usize,
    /// The ids in the answers so far.
    ids: Vec<String>,
    seen: Vec<((usize, usize), Cell)>,
}

impl Run<'_> {
    /// Runs the steps up to one that waits for a later phase.
    fn advance(&mut self, client: &Client, phase: Phase) {
        if phase < self.begins {
            return;
        }
        if phase == self.begins {
            self.scene.open(client);
        }
        let (case, mut balances) = (self.case, None);
        while let Some(step) = case.steps.get(self.next) {
            match step {
                Step::Await(awaited) if phase < *awaited => return,
                Step::Await(_) => {}
                Step::Verdict(verdict) => {
                    self.scene.is_screened = true;
                    let payer = self.scene.variables()["a"].clone();
                    client.verdicts.lock().unwrap().insert(payer, verdict.clone());
                }
                Step::Prepare(text) if text == "~" => client.flush(),
                Step::Prepare(text) => {
                    if let Err(why) = self.scene.run(client, text) {
                        self.note("cannot be set up", &why);
                        self.next = case.steps.len();
                    }
                }
                Step::Record(step) => {
                    let before = balances.unwrap_or_else(|| self.scene.balances(client));
                    balances = Some(self.record(client, step, &before));
                }
            }
            balances.take_if(|_| matches!(step, Step::Prepare(_)));
            self.next += 1;
        }
    }

    /// Returns the balances after the step.
    fn record(
        &mut self,
        client: &Client,
        step: &Recorded,
        before: &BTreeMap<String, i64>,
    ) -> BTreeMap<String, i64> {
        let caller = step.caller.as_deref().unwrap_or(self.caller);
        let entry = if step.takes(self.entry) { self.entry } else { self.entry.single() };
        let answer = self.scene.send(client, caller, entry, &step.call, step.copies);
        if step.is_flushed {
            client.flush();
        }
        let after = self.scene.balances(client);
        if step.takes(self.entry) {
            self.note(&step.label, &describe(&answer, &moved(before, &after)));
        } else {
            self.normalise(&describe(&answer, ""));
        }
        after
    }

    fn note(&mut self, step: &str, answer: &str) {
        let cell = Cell {
            step: [self.case.name.clone(), step.to_owned()],
            place: [self.caller, self.entry.name(), &self.level].map(str::to_owned),
            answer: self.normalise(answer),
        };
        self.seen.push(((self.place, self.next), cell));
    }

    /// Replaces an id by its variable, or else by its kind and its rank among the run's ids, such as `tr#1`.
    fn normalise(&mut self, text: &str) -> String {
        let is_in_word = |it: char| it.is_ascii_alphanumeric() || "_/-".contains(it);
        let mut normal = String::new();
        for piece in text.split_inclusive(|it| !is_in_word(it)) {
            let (word, end) = piece.split_at(piece.trim_end_matches(|it| !is_in_word(it)).len());
            let id = word.rsplit('/').next().unwrap();
            let is_id = |(_, digits): &(&str, &str)| {
                digits.len() > 4 && digits.chars().all(|it| it.is_ascii_hexdigit() || it == '-')
            };
            let named =
                self.scene.variables().iter().find(|(_, it)| it.rsplit('/').next() == Some(id));
            match (id.split_once('_').filter(is_id), named) {
                (None, _) => normal.push_str(word),
                (Some(_), Some((name, _))) => normal.push_str(&format!("${name}")),
                (Some((kind, _)), None) => {
                    if !self.ids.iter().any(|it| it == id) {
                        self.ids.push(id.to_owned());
                    }
                    let of_kind = self.ids.iter().filter(|it| it.starts_with(kind));
                    let rank = of_kind.take_while(|it| *it != id).count() + 1;
                    normal.push_str(&format!("{kind}#{rank}"));
                }
            }
            normal.push_str(end);
        }
        normal
    }
}

fn describe(answer: &Answer, moved: &str) -> String {
    let mut words = Vec::new();
    words.extend(answer.odd_status.as_ref().map(|status| format!("({})", status.trim())));
    words.extend(answer.is_replayed.then(|| "replayed".to_owned()));
    if let Some((code, message)) = &answer.error {
        words.push(format!("{code}: {message}"));
    } else {
        words.push("ok".to_owned());
        let names = ["transfer", "resource"].map(|field| answer.body[field].as_str());
        words.extend(names.into_iter().flatten().filter(|it| !it.is_empty()).map(str::to_owned));
        words.extend(answer.body["share_minor"].as_i64().map(|share| format!("share {share}")));
    }
    words.extend((!moved.is_empty()).then(|| format!("[{moved}]")));
    words.join(" ")
}
