//! Decodes a file, and recognises its format by its content.

use std::io;
use std::path::Path;

use app::exit::Failure;
use app::{input, text};
use encoding_rs::Encoding;
use quick_xml::events::Event;

use super::fields::Fault;
use super::pain002::{self, StatusReport};
use super::xml::Xml;
use super::{camt, codes, mt940, trade_bill};
use crate::statement::{Nature, Statement};

/// A file is read in memory. This holds about 50,000 entries of camt.
const FILE_BYTES_MAX: u64 = 64 << 20;

#[derive(Debug)]
pub struct BankFile {
    pub name: String,
    pub content: Content,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Content {
    pub statements: Vec<Statement>,
    pub statuses: Vec<StatusReport>,
}

impl BankFile {
    /// `encoding` applies to a file that does not name its own.
    pub fn read(path: &Path, encoding: Option<&'static Encoding>) -> Result<Self, Failure> {
        let name = path.display().to_string();
        let bytes =
            input::read_bytes(path, FILE_BYTES_MAX).map_err(|why| Failure::io(&name, &why))?;
        Self::parse(name, &bytes, encoding)
    }

    pub fn parse(
        name: String,
        bytes: &[u8],
        encoding: Option<&'static Encoding>,
    ) -> Result<Self, Failure> {
        Ok(Self { content: parse(&name, bytes, encoding)?, name })
    }
}

pub(super) fn parse(
    name: &str,
    bytes: &[u8],
    encoding: Option<&'static Encoding>,
) -> Result<Content, Failure> {
    let refuse = |Fault { line, cause }| {
        Failure::coded("INVALID_FIELD", format!("{name}, line {line}: {cause}"))
            .with_hint("nothing was booked; use the file exactly as the bank issued it")
    };
    if bytes.starts_with(b"PK\x03\x04") {
        return Err(Failure::coded("INVALID_FIELD", format!("{name} is a ZIP archive"))
            .with_hint("nothing was booked; unpack it, and give the files that it contains"));
    }
    let text = decode(name, bytes, encoding)?;
    let only = |statements| Content { statements, statuses: Vec::new() };
    let content = if text.trim_start().starts_with('<') {
        read_xml(&text)
    } else if mt940::is_in(&text) {
        mt940::read(&text).map(only)
    } else if text.contains(trade_bill::TIME) {
        trade_bill::read(&trade_bill::rows(name, &text)?).map(only)
    } else {
        Err(unknown_format(1))
    };
    let mut content = content.map_err(refuse)?;
    for statement in &mut content.statements {
        doubt_continued_texts(statement);
        statement.entries.iter_mut().for_each(codes::doubt_unmarked_return);
    }
    Ok(content)
}

/// Some banks continue a long text in entries without an amount.
fn doubt_continued_texts(statement: &mut Statement) {
    let mut goes_on = false;
    for entry in statement.entries.iter_mut().rev() {
        if entry.amount == 0 {
            goes_on |= !entry.text.is_empty();
        } else if std::mem::take(&mut goes_on) && entry.nature != Nature::Charge {
            entry
                .contradiction
                .get_or_insert("its text may go on in the next entry, which has no amount");
        }
    }
}

fn unknown_format(line: u64) -> Fault {
    Fault::at(
        line,
        "this is not a camt.052, camt.053, camt.054, pain.002, MT940 or WeChat Pay trade bill file",
    )
}

fn read_xml(text: &str) -> Result<Content, Fault> {
    let mut content = Content::default();
    for xml in Xml::parse_all(text)? {
        let (mut is_known, mut is_test) = (false, false);
        // Some banks put the documents into an envelope.
        for element in xml.elements() {
            match element.name() {
                "Stmt" | "Rpt" | "Ntfctn" => {
                    content.statements.extend(camt::read(element, is_test)?);
                }
                "CstmrPmtStsRpt" => content.statuses.push(pain002::read(element)?),
                "GrpHdr" => {
                    is_test = element.text(&["AddtlInf"]).rsplit('/').next() == Some("TEST");
                    continue;
                }
                _ => continue,
            }
            is_known = true;
        }
        if !is_known {
            return Err(unknown_format(xml.elements().next().map_or(1, |it| it.line())));
        }
    }
    Ok(content)
}

/// The text, with LF as its line end.
fn decode(name: &str, bytes: &[u8], named: Option<&'static Encoding>) -> Result<String, Failure> {
    let declared = declared_encoding(bytes);
    let text = io::read_to_string(text::decode(bytes, declared.or(named))).map_err(|why| {
        let failure = text::failure(name, &why);
        match declared {
            Some(_) => failure.with_hint("correct the encoding in the XML declaration"),
            None => failure,
        }
    })?;
    let text = text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n");
    // Joined files have byte order marks inside, and DOS programs end a file with Ctrl-Z.
    Ok(text.trim_end_matches(['\u{1a}', '\0']).replace('\u{feff}', ""))
}

fn declared_encoding(bytes: &[u8]) -> Option<&'static Encoding> {
    let mut reader = quick_xml::Reader::from_reader(bytes.trim_ascii_start());
    let Ok(Event::Decl(declaration)) = reader.read_event() else { return None };
    let label = declaration.encoding()?.ok()?;
    // A declaration that could be read as ASCII is not in UTF-16, whatever it says.
    Encoding::for_label_no_replacement(label.as_bytes()).map(Encoding::output_encoding)
}
