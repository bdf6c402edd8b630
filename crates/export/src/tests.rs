//! Whatever has happened before, a run must leave the same tables as a first run would.

#![allow(clippy::arithmetic_side_effects, reason = "a test that overflows has failed")]

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::Duration;

use objects::{Location, Objects};
use prost::Message as _;
use wire::proto::v1;

use crate::format::{Column, Value};
use crate::{Error, Export, Format, Summary, tables};

/// The log index and the date of each posting of a cluster with one shard.
type History = [(u64, u32)];

const HISTORY: &History =
    &[(1, 1), (2, 1), (3, 1), (4, 1), (5, 2), (6, 2), (7, 2), (8, 4), (9, 4), (10, 4), (11, 4)];

fn row(&(index, booking_date): &(u64, u32)) -> v1::ExportedPosting {
    v1::ExportedPosting {
        cursor: Some(v1::ExportCursor { time_ms: index, index, number: 0 }),
        account_low: index % 2,
        amount: if index % 3 == 0 { 7 } else { -5 },
        balance: index.cast_signed(),
        booking_date,
        transfer: Some(v1::ExportedTransferId::default()),
        ..Default::default()
    }
}

fn page(
    history: &History,
    after: Option<v1::ExportCursor>,
) -> Result<v1::ExportPostingsResponse, client::Error> {
    let mut rows = history.iter().map(row);
    if after.is_some() && !rows.any(|row| row.cursor == after) {
        let (code, message) = ("CURSOR_LOST".to_owned(), String::new());
        return Err(client::Error::Rejected {
            code,
            message,
            metadata: Vec::new(),
            replayed: false,
        });
    }
    let postings = v1::ExportedPostings {
        rows: rows.by_ref().take(2).collect(),
        kinds: vec!["transfer".to_owned()],
        currencies: vec!["CNY".to_owned()],
        annotations: Vec::new(),
    };
    let (postings, has_more) = (postings.encode_to_vec(), rows.next().is_some());
    Ok(v1::ExportPostingsResponse {
        postings,
        has_more,
        time_ms: u64::MAX,
        shards: 1,
        tenant: 1,
        erasure_index: 0,
    })
}

/// A page of [`HISTORY`] in which each posting has a memo, unless its index is among the erased.
fn page_with_text(erased: &[u64], after: Option<v1::ExportCursor>) -> v1::ExportPostingsResponse {
    let page = page(HISTORY, after).unwrap();
    let mut postings = v1::ExportedPostings::decode(page.postings.as_slice()).unwrap();
    postings
        .annotations
        .push(v1::ExportedAnnotation { memo: "Lin Mei".to_owned(), metadata: Vec::new() });
    for row in &mut postings.rows {
        row.annotation = (!erased.contains(&row.cursor.unwrap().index)).then_some(0);
    }
    v1::ExportPostingsResponse {
        postings: postings.encode_to_vec(),
        erasure_index: erased.len() as u64,
        ..page
    }
}

struct Folder {
    home: tempfile::TempDir,
    export: Export,
}

impl Folder {
    fn of(history: &History) -> Self {
        let home = tempfile::tempdir().unwrap();
        let mut export = Export::open(&Location::Folder(home.path().into()), Format::Csv).unwrap();
        export.part_rows = 3;
        let folder = Self { home, export };
        folder.update(history, usize::MAX).unwrap();
        folder
    }

    /// A run that is cut off after some calls.
    fn update(&self, history: &History, calls: usize) -> Result<Summary, Error> {
        let left = Cell::new(calls);
        self.export.update(&|request| {
            left.set(left.get().checked_sub(1).ok_or(client::Error::Unreadable("answer"))?);
            page(history, request.after)
        })
    }

    fn files(&self, below: &str) -> BTreeMap<String, String> {
        let objects = Objects::open(&Location::Folder(self.home.path().into()), Duration::ZERO);
        let names = objects.unwrap().list(below, "").unwrap().into_iter();
        let read = |name: &str| fs::read_to_string(self.home.path().join(name)).unwrap();
        names.map(|(name, _)| (name.clone(), read(&name))).collect()
    }

    /// The ids of the postings below a folder, which must all differ.
    fn ids(&self, below: &str) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        for (_, text) in self.files(below).iter().filter(|(name, _)| name.contains("postings/")) {
            for line in text.lines().skip(1) {
                assert!(ids.insert(line.split_once(',').unwrap().0.to_owned()), "twice: {line}");
            }
        }
        ids
    }

    fn assert_converges(&self, history: &History) {
        assert_eq!(self.update(history, usize::MAX).unwrap().postings, history.len() as u64);
        assert_eq!(self.ids("postings").len(), history.len());
        let fresh = Self::of(history);
        for table in tables::NAMES {
            assert_eq!(self.files(table), fresh.files(table));
        }
        assert_eq!(self.update(history, 2).unwrap().files_written, 0);
    }
}

#[test]
fn many_runs_leave_the_files_of_one() {
    let folder = Folder::of(&[]);
    for length in 0..=HISTORY.len() {
        folder.assert_converges(&HISTORY[..length]);
    }
    let balances = &folder.files("balances")["balances/day=1970-01-02/0000-00000.csv"];
    let totals = balances.lines().filter_map(|line| Some(line.split_once(",CNY,")?.1));
    assert_eq!(totals.collect::<Vec<_>>(), ["10,0,0.04,4", "5,7,0.03,3"]);
}

#[test]
fn an_erasure_rewrites_only_the_days_whose_text_it_has_removed() {
    let update = |folder: &Folder, erased: &[u64]| {
        folder.export.update(&|request| Ok(page_with_text(erased, request.after))).unwrap()
    };
    for (erased, is_whole) in [(&[2][..], false), (&[6], false), (&[8], false), (&[4, 7, 11], true)]
    {
        let (folder, fresh) = (Folder::of(&[]), Folder::of(&[]));
        let all = update(&folder, &[]).files_written;
        let summary = update(&folder, erased);
        assert_eq!((summary.files_written == all, summary.postings), (is_whole, 11));
        update(&fresh, erased);
        for table in tables::NAMES {
            assert_eq!(folder.files(table), fresh.files(table), "{erased:?}");
        }
        assert_eq!(update(&folder, erased).files_written, 0);
    }
}

#[test]
fn a_long_day_resumes_after_its_saved_parts() {
    let history: Vec<_> = (1..=55).map(|index| (index, 1)).collect();
    let folder = Folder::of(&[]);
    folder.update(&history, 27).unwrap_err();
    folder.update(&history, 6).unwrap();
    folder.assert_converges(&history);
}

#[test]
fn a_restore_after_an_interrupted_run_leaves_no_lost_row() {
    for calls in 2..8 {
        let folder = Folder::of(&HISTORY[..1]);
        folder.update(HISTORY, calls).unwrap_err();
        assert!(!folder.ids("postings").is_empty());
        folder.assert_converges(&HISTORY[..4]);
    }
}

#[test]
fn rows_that_a_restore_has_lost_are_set_aside() {
    for kept in 1..HISTORY.len() {
        let folder = Folder::of(HISTORY);
        let before = folder.ids("postings");
        let restored = [&HISTORY[..kept], &[(100, HISTORY[kept - 1].1), (101, 5)]].concat();
        let _maybe_interrupted = folder.update(&restored, 5 + kept);
        folder.assert_converges(&restored);
        assert!(before.is_subset(&(&folder.ids("postings") | &folder.ids("_lost"))));
    }
}

#[test]
fn a_late_write_of_a_slower_exporter_is_repaired() {
    let folder = Folder::of(HISTORY);
    for length in [1, 8] {
        for (name, text) in Folder::of(&HISTORY[..length]).files("") {
            fs::write(folder.home.path().join(name), text).unwrap();
            fs::write(folder.home.path().join("postings/day=1970-01-02/.tmpAb12Cd"), "").unwrap();
            folder.assert_converges(HISTORY);
        }
    }
}

#[test]
fn another_cluster_changes_nothing() {
    let folder = Folder::of(HISTORY);
    let before = folder.files("");
    let error = folder.update(&[(100, 1)], usize::MAX).unwrap_err();
    assert!(error.to_string().contains("shares no posting"), "{error}");
    assert_eq!(folder.files(""), before);
}

#[test]
fn a_memo_is_no_formula_in_csv_and_is_unchanged_in_parquet() {
    type Row = (&'static str, i64);
    let columns: [Column<Row>; 2] =
        [("memo", Value::Text(|it| it.0.to_owned())), ("amount", Value::Integer(|it| it.1))];
    let rows = [&("=1+1", -5), &("\0 @A1", 1), &("＋1", 2), &("a,=1", 3), &("1=1", 4)];
    let csv = String::from_utf8(Format::Csv.encode(&columns, &rows).unwrap()).unwrap();
    assert_eq!(csv, "memo,amount\n'=1+1,-5\n'\0 @A1,1\n'＋1,2\n\"a,=1\",3\n1=1,4\n");
    let parquet = Format::Parquet.encode(&columns, &[&("=1+1", -5)]).unwrap();
    let has = |text: &[u8]| parquet.windows(text.len()).any(|it| it == text);
    assert!(has(b"=1+1") && !has(b"'=1+1"));
}
