//! One table, written in random combinations of the forms that the reader accepts.
//!
//! The clean table is paid first. Each variant then runs with `--skip-paid`, so a misread name or amount is a new payment.

use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use super::saved::{gb18030, utf16, workbook};
use super::{IMPORT, Workspace};
use crate::support::sample;

/// On its own, the first row is ambiguous: its amount can be `2,500`.
const ROWS: [(&str, u64); 5] =
    [("谢强", 250_000), ("陈静", 123_456_789), ("O'Neil, Zoé", 7), ("mei", 1_990), ("mei", 1_990)];

#[test]
fn every_form_of_a_table_gives_the_clean_result_or_names_the_cause() {
    let home = Workspace::start();
    let clean =
        ROWS.map(|(to, minor)| format!("till,\"{to}\",{}.{:02}\n", minor / 100, minor % 100));
    home.write("in.csv", format!("from,to,amount\n{}", clean.concat()));
    let total = |rows: &[(&str, u64)]| {
        let minor: u64 = rows.iter().map(|row| row.1).sum();
        format!("--total {}.{:02}", minor / 100, minor % 100)
    };
    home.import(&format!("{} --allow-repeats", total(&ROWS)));
    let seeds = match std::env::var("PAYCORE_FILE_SEEDS") {
        Ok(count) => (0..count.parse().unwrap()).collect(),
        Err(_) => sample::choose(20, 0..100),
    };
    for seed in seeds {
        let mut form = Form::new(seed);
        let rows = &ROWS[..form.pick(&[1, 5, 5])];
        home.write("in.csv", form.file(rows));
        let flags = format!("--skip-paid --encoding {} {}", form.encoding, total(rows));
        let (code, out, err) = home.0.run(&format!("{IMPORT} {flags} -o json"));
        if code != 0 {
            // Damaged rows and a workbook's numbers say nothing about the decimal mark of text.
            let is_ambiguous = (rows.len() == 1 || form.is_damaged || form.is_workbook)
                && err.contains("--decimal");
            let is_named = is_ambiguous || form.is_damaged && err.contains("EXTRA_FIELDS");
            assert!(code == 2 && is_named && err.contains("in.csv, row "), "seed {seed}: {err}");
            continue;
        }
        let summary: Value = serde_json::from_str(&out).unwrap();
        let seen = ["posted", "accounts_opened", "paid_minor"]
            .map(|field| summary[field].as_u64().unwrap());
        assert_eq!(seen, [0, 0, rows.iter().map(|row| row.1).sum()], "seed {seed}: {out}");
    }
}

struct Form {
    rng: StdRng,
    is_workbook: bool,
    /// The thousands separator and the decimal mark.
    marks: (&'static str, &'static str),
    /// Whether a value with the delimiter in it was left without quotes.
    is_damaged: bool,
    encoding: &'static str,
}

impl Form {
    fn new(seed: u64) -> Self {
        let mut rng = StdRng::seed_from_u64(seed);
        let marks = [("", "."), (",", "."), ("'", "."), ("", ","), (".", ","), ("\u{a0}", ",")];
        let marks = *marks.choose(&mut rng).unwrap();
        Self {
            is_workbook: rng.random_ratio(1, 5),
            rng,
            marks,
            is_damaged: false,
            encoding: "utf-8",
        }
    }

    fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        *options.choose(&mut self.rng).unwrap()
    }

    fn amount(&mut self, minor: u64) -> String {
        let (mut text, cents) = ((minor / 100).to_string(), minor % 100);
        if self.is_workbook && self.rng.random() {
            // Excel writes 17 digits of the nearest double.
            return format!("#{:.16E}", format!("{text}.{cents:02}").parse::<f64>().unwrap());
        }
        for at in (1..text.len()).rev().skip(2).step_by(3) {
            text.insert_str(at, self.marks.0);
        }
        if cents > 0 || self.rng.random() {
            text = format!("{text}{}{cents:02}", self.marks.1);
        }
        if self.rng.random_ratio(1, 5) {
            let wide = |c: char| {
                char::from_u32(u32::from(c) + 0xfee0).filter(|_| c.is_ascii()).unwrap_or(c)
            };
            text = text.chars().map(wide).collect();
        }
        self.pick(&["_", "_", " _ ", "¥_", "￥ _", "_元", "CNY _"]).replace('_', &text)
    }

    fn table(&mut self, payments: &[(&str, u64)]) -> Vec<Vec<String>> {
        let mut rows = Vec::new();
        for (to, minor) in payments {
            let to = &to.replace('é', self.pick(&["é", "e\u{301}"]));
            let note = self.pick(&["", "ok", "5\" disk", "a;b", "two\nlines"]);
            rows.push(
                [self.pick(&["till", " till "]), to, &self.amount(*minor), note].map(str::to_owned),
            );
        }
        rows.shuffle(&mut self.rng);
        let header =
            self.pick(&[["from", "to", "amount", "note"], [" From", "TO ", " Amount ", "Note"]]);
        rows.insert(0, header.map(str::to_owned));
        if self.rng.random() {
            let sum = self.amount(payments.iter().map(|row| row.1).sum());
            rows.push([self.pick(&["Total", "合 计：", ""]), "", &sum, ""].map(str::to_owned));
        }
        let mut order: Vec<usize> = (0..self.pick(&[3, 4])).collect();
        order.shuffle(&mut self.rng);
        let mut rows: Vec<Vec<String>> =
            rows.iter().map(|row| order.iter().map(|at| row[*at].clone()).collect()).collect();
        for _ in 0..self.pick(&[0, 1, 2]) {
            rows.insert(0, vec![self.pick(&["Refunds, March", "三月退款"]).to_owned()]);
        }
        for _ in 0..self.pick(&[0, 3]) {
            rows.insert(
                self.rng.random_range(0..=rows.len()),
                vec![String::new(); self.pick(&[0, 4])],
            );
        }
        rows
    }

    fn file(&mut self, payments: &[(&str, u64)]) -> Vec<u8> {
        let rows = self.table(payments);
        if self.is_workbook {
            return workbook(&rows, 1);
        }
        let (delimiter, end) =
            (self.pick(&[",", ",", ";", "\t"]), self.pick(&["\n", "\r\n", "\r"]));
        let (quotes_all, forgets_quotes) =
            self.pick(&[(false, false), (false, false), (true, false), (false, true)]);
        let mut lines =
            Vec::from_iter(self.rng.random_ratio(1, 4).then(|| format!("sep={delimiter}")));
        for row in rows {
            let cells = row.into_iter().map(|cell| {
                if quotes_all
                    || cell.contains(['"', '\n'])
                    || cell.contains(delimiter) && !forgets_quotes
                {
                    return format!("\"{}\"", cell.replace('"', "\"\""));
                }
                self.is_damaged |= cell.contains(delimiter);
                cell
            });
            lines.push(cells.collect::<Vec<_>>().join(delimiter));
        }
        let text = lines.join(end) + self.pick(&["", end]);
        let marked = format!("{}{text}", self.pick(&["", "\u{feff}"]));
        self.encoding = self.pick(&["utf-8", "utf-16le", "utf-16be", "gb18030"]);
        match self.encoding {
            "utf-8" => marked.into_bytes(),
            "utf-16le" => utf16(&marked),
            "utf-16be" => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            _ => gb18030(&text),
        }
    }
}
