//! The text of a table of answers, in which equal answers share a row.
//!
//! ```text
//! case
//!   step | callers | entry points | levels | answer
//! ```

use std::collections::BTreeMap;

use crate::writes::script::{blocks, path};

/// Stands for every value with which the step runs.
const ANY: &str = "*";

#[derive(Clone)]
pub(super) struct Cell {
    /// The case's name and the step's label.
    pub(super) step: [String; 2],
    /// The caller, the entry point and the level.
    pub(super) place: [String; 3],
    pub(super) answer: String,
}

/// The values for each part of a [`Cell::place`], and their answer.
type Row = ([Vec<String>; 3], String);

pub(super) struct Table(BTreeMap<[String; 2], Vec<Row>>);

impl Table {
    pub(super) fn read(file: &str) -> Self {
        let mut steps = BTreeMap::<_, Vec<Row>>::new();
        for (case, rows) in blocks(file) {
            for row in rows {
                let columns: Vec<_> = row.splitn(5, " | ").collect();
                let place = [1, 2, 3].map(|at| columns[at].split(' ').map(str::to_owned).collect());
                let step = steps.entry([case.clone(), columns[0].to_owned()]).or_default();
                step.push((place, columns[4].to_owned()));
            }
        }
        Self(steps)
    }

    pub(super) fn answer(&self, cell: &Cell) -> Option<&String> {
        let covers = |(place, _): &&Row| {
            let mut parts = place.iter().zip(&cell.place);
            parts.all(|(values, value)| values == &[ANY] || values.contains(value))
        };
        self.0.get(&cell.step)?.iter().find(covers).map(|(_, answer)| answer)
    }

    /// Keeps the comment at the file's head.
    pub(super) fn rewrite(file: &str, rows: &str) {
        let old = std::fs::read_to_string(path(file)).unwrap();
        let head: String = old.split_inclusive('\n').take_while(|it| it.starts_with('#')).collect();
        std::fs::write(path(file), head + rows).unwrap();
    }
}

/// The rows for the cells that are shown. The cells of a step are adjacent.
pub(super) fn fold(cells: &[Cell], is_shown: impl Fn(&Cell) -> bool) -> String {
    let (mut text, mut last_case) = (String::new(), "");
    for cells in cells.chunk_by(|one, other| one.step == other.step) {
        let row = |cell: &Cell| (cell.place.clone().map(|it| vec![it]), cell.answer.clone());
        let rows = cells.iter().filter(|cell| is_shown(cell)).map(row).collect();
        let [case, label] = &cells[0].step;
        for (place, answer) in [2, 1, 0].into_iter().fold(rows, merge) {
            if std::mem::replace(&mut last_case, case) != case {
                text.push_str(&format!("\n{case}\n"));
            }
            let [callers, entries, levels] = [0, 1, 2].map(|at| {
                let is_all = place[at].len() > 2
                    && cells.iter().all(|cell| place[at].contains(&cell.place[at]));
                if is_all { ANY.to_owned() } else { place[at].join(" ") }
            });
            text.push_str(&format!("  {label} | {callers} | {entries} | {levels} | {answer}\n"));
        }
    }
    text
}

/// Joins the rows that differ only in one part of their place.
fn merge(rows: Vec<Row>, part: usize) -> Vec<Row> {
    let mut merged = Vec::<Row>::new();
    for (place, answer) in rows {
        let is_alike = |(other, said): &&mut Row| {
            *said == answer && (0..3).all(|at| at == part || other[at] == place[at])
        };
        match merged.iter_mut().find(is_alike) {
            Some((other, _)) => other[part].extend_from_slice(&place[part]),
            None => merged.push((place, answer)),
        }
    }
    merged
}
