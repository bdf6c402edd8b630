//! Reads `table.txt`, whose header explains the format.

use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct Table {
    pub(super) rows: Vec<Row>,
    pub(super) exempt: Vec<String>,
}

/// A write or a story.
pub(super) struct Row {
    pub(super) line: usize,
    /// Each account's variable, and which of its freezes stop the write.
    pub(super) parties: Vec<(String, String)>,
    /// The expected audit records. `None` for a story.
    pub(super) records: Option<String>,
    /// The steps before the clock is advanced.
    pub(super) earlier: Vec<String>,
    pub(super) steps: Vec<String>,
}

impl Table {
    pub(super) fn read() -> Self {
        let text = std::fs::read_to_string("tests/system/writes/table.txt").unwrap();
        let lines = text.lines().zip(1_usize..);
        let mut lines = lines.filter(|(it, _)| !it.is_empty() && !it.starts_with('#')).peekable();
        let (mut table, mut setups) = (Self::default(), BTreeMap::<&str, Vec<String>>::new());
        while let Some((head, line)) = lines.next() {
            let mut steps = Vec::new();
            while let Some((step, _)) = lines.next_if(|(it, _)| it.starts_with(' ')) {
                match step.trim().strip_prefix("use ") {
                    Some(names) => steps.extend(names.split(' ').flat_map(|it| setups[it].clone())),
                    None => steps.push(step.trim().to_owned()),
                }
            }
            match head.split_once(' ').unwrap() {
                ("setup", name) => drop(setups.insert(name, steps)),
                ("exempt", names) => table.exempt.extend(names.split(' ').map(str::to_owned)),
                ("story", parties) => table.rows.push(Row::new(line, parties, None, steps)),
                ("write", rest) => {
                    let (parties, records) = rest.split_once("=> ").unwrap();
                    table.rows.push(Row::new(line, parties, Some(records), steps));
                }
                (word, _) => panic!("line {line}: unknown word {word}"),
            }
        }
        table
    }
}

impl Row {
    fn new(line: usize, parties: &str, records: Option<&str>, mut steps: Vec<String>) -> Self {
        let parties = parties.split_whitespace().map(|it| it.split_once(':').unwrap_or((it, "")));
        let parties = parties.map(|(name, stop)| (name.to_owned(), stop.to_owned())).collect();
        let split = steps.iter().position(|step| step == "later").unwrap_or(0);
        let earlier = steps.drain(..split).collect();
        steps.retain(|step| step != "later");
        Self { line, parties, records: records.map(str::to_owned), earlier, steps }
    }

    /// The index of the write among the steps. Steps that wait for its result may follow it.
    pub(super) fn write(&self) -> usize {
        self.steps.iter().rposition(|step| !step.contains(" ~> ")).unwrap()
    }

    pub(super) fn method(&self) -> &str {
        self.steps[self.write()].split(' ').find(|it| it.starts_with(char::is_uppercase)).unwrap()
    }
}
