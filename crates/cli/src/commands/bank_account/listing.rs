//! The output of `paycore bank read`. It is written as it is made, because a file can have millions.

use std::io::{self, BufWriter, Write};

use app::exit::Failure;
use app::output::{Format, Screen, one_line};
use bank_files::{BankFile, Entry, Statement};
use client::Currency;
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};
use serde_json::json;

pub(super) fn show(files: &[BankFile], screen: &Screen) -> Result<(), Failure> {
    let mut out = BufWriter::new(Escaped { screen, failure: None });
    let mut write = || {
        match screen.format() {
            Format::Table => return text(files, &mut out),
            Format::Json => serde_json::to_writer_pretty(&mut out, &Listing(files))?,
            Format::Jsonl => serde_json::to_writer(&mut out, &Listing(files))?,
        }
        writeln!(out)
    };
    match (write().and_then(|()| out.flush()), out.get_mut().failure.take()) {
        (_, Some(failure)) if failure == Failure::closed_pipe() => Ok(()),
        (_, Some(failure)) => Err(failure),
        (result, None) => result.map_err(|why| Failure::io("standard output", &why)),
    }
}

/// Passes text on to the screen, without the control characters that a file may have.
struct Escaped<'a> {
    screen: &'a Screen,
    failure: Option<Failure>,
}

impl Write for Escaped<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let lines: Vec<_> = String::from_utf8_lossy(bytes).split('\n').map(one_line).collect();
        self.failure = self.screen.write(lines.join("\n").as_bytes()).err();
        self.failure.as_ref().map_or(Ok(bytes.len()), |_| Err(io::ErrorKind::Other.into()))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn text(files: &[BankFile], out: &mut impl Write) -> io::Result<()> {
    let mut add = |line: String| writeln!(out, "{}", one_line(line.trim_end()));
    for file in files {
        file.content.statements.iter().try_for_each(|it| statement(it, &mut add))?;
        for it in
            file.content.statuses.iter().flat_map(|it| [&it.order].into_iter().chain(&it.payments))
        {
            add(format!("pain.002 · {} {} {}", it.reference, it.code, it.reason))?;
        }
    }
    Ok(())
}

fn statement(it: &Statement, add: &mut impl FnMut(String) -> io::Result<()>) -> io::Result<()> {
    let Statement { format, account, currency, balances, entries, .. } = it;
    let range = balances.map(|both| {
        let [from, to] = both.map(|it| format!("{} on {}", currency.display(it.amount), it.date));
        format!(" · from {from} to {to}")
    });
    add(format!("{} · {account} · {currency}{}", format.name(), range.unwrap_or_default()))?;
    for whole in entries {
        add(entry(whole, &whole.date().to_string(), *currency))?;
        whole.parts.iter().try_for_each(|part| add(entry(part, "of which", *currency)))?;
    }
    Ok(())
}

fn entry(it: &Entry, label: &str, currency: Currency) -> String {
    let about =
        it.references().take(1).chain([&it.party, &it.party_account, &it.text].map(String::as_str));
    let about: Vec<_> = about.filter(|text| !text.is_empty()).collect();
    format!("  {label:>10} {:>14}  {}", currency.display(it.amount), about.join(" · "))
}

struct Listing<'a>(&'a [BankFile]);

impl Serialize for Listing<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (mut statements, mut statuses) = (Vec::new(), Vec::new());
        for file in self.0 {
            statements.extend(file.content.statements.iter().map(StatementJson));
            let all = file
                .content
                .statuses
                .iter()
                .flat_map(|it| [&it.order].into_iter().chain(&it.payments));
            statuses.extend(all.map(
                |it| json!({"reference": it.reference, "status": it.code, "reason": it.reason}),
            ));
        }
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("statements", &statements)?;
        map.serialize_entry("statuses", &statuses)?;
        map.end()
    }
}

struct StatementJson<'a>(&'a Statement);

impl Serialize for StatementJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Statement { format, account, currency, number, balances, entries, .. } = self.0;
        let balances = balances
            .map(|both| both.map(|it| json!({"date": it.date.to_string(), "amount": it.amount})));
        let [opening, closing] = balances.unwrap_or_default();
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("format", format.name())?;
        map.serialize_entry("account", account)?;
        map.serialize_entry("currency", currency.code())?;
        map.serialize_entry("number", number)?;
        map.serialize_entry("opening", &opening)?;
        map.serialize_entry("closing", &closing)?;
        map.serialize_entry("entries", &EntriesJson(entries))?;
        map.end()
    }
}

struct EntriesJson<'a>(&'a [Entry]);

#[derive(Serialize)]
struct EntryJson<'a> {
    date: String,
    value_date: String,
    amount: i128,
    references: Vec<&'a str>,
    name: &'a str,
    counterparty: &'a str,
    text: &'a str,
    is_return: bool,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    unknown: &'a [String],
    parts: EntriesJson<'a>,
}

impl Serialize for EntriesJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter().map(|it| EntryJson {
            date: it.date().to_string(),
            value_date: it.value_date.to_string(),
            amount: it.amount,
            references: it.references().collect(),
            name: &it.party,
            counterparty: &it.party_account,
            text: &it.text,
            is_return: it.is_return,
            unknown: &it.unknown,
            parts: EntriesJson(&it.parts),
        }))
    }
}
