//! Command output: data on stdout, messages on stderr.
//!
//! A command builds a record once, and it is printed in the chosen format: text (`table`), JSON, or
//! JSON lines. A pipe therefore receives only data. `--quiet` suppresses all messages except
//! warnings and errors. Colour is used only on terminals, and `NO_COLOR` or `--no-color` turns it
//! off.

use std::fmt;
use std::fs::File;
use std::io::{self, IsTerminal, Write};

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::exit::Failure;

pub(crate) mod amounts;
mod escape;
mod money;
mod paint;

pub use amounts::in_currency;
pub use escape::one_line;
pub use money::{duration, money, time};
pub use paint::Paint;

/// How data is written on stdout.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize, ToSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    /// Text and tables. The layout may change with any release.
    #[default]
    Table,
    /// One JSON document. Fields are added, never renamed.
    Json,
    /// One JSON object per line; a list prints one line per item.
    Jsonl,
}

/// When output is coloured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Color {
    /// On a terminal, unless `NO_COLOR` is set.
    #[default]
    Auto,
    /// Always.
    Always,
    /// Never.
    Never,
}

/// A record that a command can print.
pub trait Show: Serialize {
    /// The record as human-readable text, without a trailing newline.
    fn text(&self, paint: Paint) -> String;

    /// The record as lines of JSON. A list gives a line for each of its items.
    fn lines(&self) -> serde_json::Result<Vec<String>> {
        Ok(vec![serde_json::to_string(self)?])
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Streams {
    pub out_is_tty: bool,
    pub err_is_tty: bool,
    /// Whether `NO_COLOR` is set and not empty.
    pub no_color: bool,
}

impl Streams {
    pub fn of_process() -> Self {
        Self {
            out_is_tty: io::stdout().is_terminal(),
            err_is_tty: io::stderr().is_terminal(),
            no_color: std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty()),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Screen {
    format: Format,
    quiet: bool,
    out: Paint,
    err: Paint,
    streams: Streams,
    transcript: Option<&'static File>,
}

impl Screen {
    pub fn new(format: Format, color: Color, quiet: bool, streams: Streams) -> Self {
        let on = |is_tty: bool| match color {
            Color::Always => true,
            Color::Never => false,
            Color::Auto => is_tty && !streams.no_color,
        };
        let (out, err) = (Paint::new(on(streams.out_is_tty)), Paint::new(on(streams.err_is_tty)));
        Self { format, quiet, out, err, streams, transcript: None }
    }

    /// Also copies records and messages to a file, as plain text, regardless of the format and of
    /// `--quiet`.
    pub const fn with_transcript(self, file: &'static File) -> Self {
        Self { transcript: Some(file), ..self }
    }

    /// Writes to the transcript only. Write errors are ignored.
    pub fn record(&self, words: fmt::Arguments<'_>) {
        if let Some(mut file) = self.transcript {
            drop(file.write_all(format!("{words}\n").as_bytes()));
        }
    }

    pub const fn format(&self) -> Format {
        self.format
    }

    /// Whether progress can be redrawn in place on stderr.
    pub const fn progress_is_live(&self) -> bool {
        self.streams.err_is_tty && !self.quiet
    }

    /// Colours for stdout.
    pub const fn paint(&self) -> Paint {
        self.out
    }

    /// Prints a result. A closed pipe is ignored, so that the command still exits with its own verdict.
    ///
    /// # Errors
    /// When stdout fails for another reason.
    pub fn show(&self, record: &impl Show) -> Result<(), Failure> {
        match self.stream(record) {
            Err(failure) if failure == Failure::closed_pipe() => Ok(()),
            shown => shown,
        }
    }

    /// Prints one record of a stream. A closed pipe ends the command, as in [`Self::write`].
    pub fn stream(&self, record: &impl Show) -> Result<(), Failure> {
        if self.transcript.is_some() {
            self.record(format_args!("{}", record.text(Paint::new(false))));
        }
        match self.format {
            Format::Table => {
                // A colour sequence inside a value would be indistinguishable from our own, so such
                // a record is printed without colours.
                let text = record.text(Paint::new(false));
                let is_painted = self.out.is_on() && !text.contains('\x1b');
                self.line(&if is_painted { record.text(self.out) } else { escape::plain(&text) })
            }
            Format::Json => {
                self.line(&serde_json::to_string_pretty(record).map_err(|why| unwritable(&why))?)
            }
            Format::Jsonl => {
                for line in record.lines().map_err(|why| unwritable(&why))? {
                    self.line(&line)?;
                }
                Ok(())
            }
        }
    }

    /// Writes one line to stdout, whatever the format, with control characters escaped.
    pub fn line(&self, line: &str) -> Result<(), Failure> {
        let line = if self.out.is_on() { escape::coloured(line) } else { escape::plain(line) };
        self.write(format!("{line}\n").as_bytes())
    }

    /// Writes bytes to stdout, whatever the format.
    ///
    /// # Errors
    /// When stdout fails. [`Failure::closed_pipe`] ends the command quietly.
    pub fn write(&self, bytes: &[u8]) -> Result<(), Failure> {
        let mut out = io::stdout().lock();
        out.write_all(bytes).and_then(|()| out.flush()).map_err(|why| {
            if why.kind() == io::ErrorKind::BrokenPipe {
                Failure::closed_pipe()
            } else {
                Failure::io("standard output", &why)
            }
        })
    }

    /// Prints a message to stderr, unless `--quiet` is set.
    pub fn say(&self, words: fmt::Arguments<'_>) {
        self.record(words);
        if !self.quiet {
            tell(format_args!("{}", escape::plain(&words.to_string())));
        }
    }

    /// Draws [live](Self::progress_is_live) progress. The transcript gets `line` instead of
    /// `picture`.
    pub fn draw(&self, picture: &str, line: &str) {
        self.record(format_args!("{line}"));
        tell(format_args!("{picture}"));
    }

    /// Prints a warning, even with `--quiet`.
    pub fn warn(&self, words: fmt::Arguments<'_>) {
        let words = escape::plain(&words.to_string());
        self.record(format_args!("warning: {words}"));
        tell(format_args!("{} {words}", self.err.warn("warning:")));
    }

    /// Prints a command's error to stderr, in the selected output format.
    pub fn fail(&self, failure: &Failure) {
        match (self.format, failure.json()) {
            (Format::Json | Format::Jsonl, Ok(json)) => {
                tell(format_args!("{}", escape::plain(&json)));
            }
            (Format::Table, _) | (_, Err(_)) => {
                let message = escape::plain(&failure.to_string());
                tell(format_args!("{} {message}", self.err.bad("error:")));
                if let Some(hint) = failure.hint().map(escape::plain) {
                    tell(format_args!("  {} {hint}", self.err.dim("→")));
                }
            }
        }
    }
}

/// Writes a line to stderr. A write error is ignored, because it cannot be reported anywhere.
fn tell(words: fmt::Arguments<'_>) {
    if cfg!(test) {
        // The test harness captures only output from the print macros.
        eprintln!("{words}");
    } else {
        drop(writeln!(io::stderr().lock(), "{words}"));
    }
}

fn unwritable(why: &serde_json::Error) -> Failure {
    Failure::internal(format!("cannot encode the result as JSON: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn colours(color: Color, out_is_tty: bool, no_color: bool) -> bool {
        let streams = Streams { out_is_tty, err_is_tty: false, no_color };
        Screen::new(Format::Table, color, false, streams).paint().is_on()
    }

    #[test]
    fn colour_is_for_terminals_that_want_it() {
        assert!(colours(Color::Auto, true, false));
        assert!(!colours(Color::Auto, false, false), "a pipe");
        assert!(!colours(Color::Auto, true, true), "NO_COLOR");
        assert!(!colours(Color::Never, true, false), "--no-color");
        assert!(colours(Color::Always, false, true), "set explicitly");
    }

    #[test]
    fn progress_is_drawn_only_on_a_terminal() {
        let screen = |err_is_tty, quiet| {
            let streams = Streams { out_is_tty: false, err_is_tty, no_color: false };
            Screen::new(Format::Table, Color::Auto, quiet, streams)
        };
        assert!(screen(true, false).progress_is_live());
        assert!(!screen(false, false).progress_is_live());
        assert!(!screen(true, true).progress_is_live());
    }
}
