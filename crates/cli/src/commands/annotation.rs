//! `--memo` and `--metadata`, and how both are shown.

use std::collections::BTreeMap;

use app::exit::Failure;
use app::output::{Paint, Show, one_line};
use client::{Annotated, Request};
use serde::Serialize;

// A doc comment here would replace the description of each command that includes these flags.
#[derive(Debug, clap::Args)]
pub(super) struct AnnotationArgs {
    /// Text to show in statements and events, up to 256 bytes
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub(super) memo: String,
    #[command(flatten)]
    metadata: MetadataArgs,
}

impl AnnotationArgs {
    pub(super) fn metadata(&self) -> Result<BTreeMap<String, String>, Failure> {
        self.metadata.pairs()
    }

    pub(super) fn add_to(&self, request: Request) -> Result<Request, Failure> {
        Ok(request.with_memo(&self.memo).with_metadata(self.metadata()?))
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct MetadataArgs {
    /// Pair for your own use, such as order=1042. Repeat for up to 20 pairs and 2 KiB
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    metadata: Vec<(String, String)>,
}

impl MetadataArgs {
    pub(super) fn pairs(&self) -> Result<BTreeMap<String, String>, Failure> {
        let mut pairs = BTreeMap::new();
        for (key, value) in &self.metadata {
            if pairs.insert(key.clone(), value.clone()).is_some() {
                return Err(Failure::usage(format!(
                    "--metadata repeats the key {key:?}; give it once"
                )));
            }
        }
        Ok(pairs)
    }
}

fn pair(text: &str) -> Result<(String, String), &'static str> {
    let pair = text.split_once('=').filter(|(key, _)| !key.is_empty());
    let (key, value) = pair.ok_or("write KEY=VALUE, such as order=1042")?;
    Ok((key.to_owned(), value.to_owned()))
}

/// A memo and metadata for display. The memo is untrusted, so text output escapes it.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct AnnotationView {
    #[serde(skip_serializing_if = "String::is_empty")]
    memo: String,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    metadata: BTreeMap<String, String>,
}

impl AnnotationView {
    pub(super) fn new<'a>(
        memo: &str,
        metadata: impl IntoIterator<Item = (&'a String, &'a String)>,
    ) -> Self {
        let metadata = metadata.into_iter().map(|(key, value)| (key.clone(), value.clone()));
        Self { memo: memo.to_owned(), metadata: metadata.collect() }
    }

    pub(super) fn of<T>(annotated: &Annotated<T>) -> Self {
        Self::new(&annotated.memo, &annotated.metadata)
    }

    /// Labelled lines, for the view of one object.
    pub(super) fn lines(&self) -> Vec<String> {
        let memo = self.memo().map(|memo| format!("memo       {memo}"));
        memo.into_iter().chain(self.pairs().map(|pair| format!("metadata   {pair}"))).collect()
    }

    /// One line, for a row of a list: `Rent [flat=4B]`. `None` if there is nothing to show.
    pub(super) fn brief(&self) -> Option<String> {
        let pairs = self.pairs().map(|pair| format!("[{pair}]"));
        self.memo().into_iter().chain(pairs).reduce(|line, part| format!("{line} {part}"))
    }

    /// Shows `view` with this annotation below it.
    pub(super) fn below(self, view: impl Show) -> impl Show {
        Below { view, annotation: self }
    }

    fn memo(&self) -> Option<String> {
        (!self.memo.is_empty()).then(|| one_line(&self.memo))
    }

    fn pairs(&self) -> impl Iterator<Item = String> {
        self.metadata.iter().map(|(key, value)| one_line(&format!("{key}={value}")))
    }
}

#[derive(Serialize)]
struct Below<V> {
    #[serde(flatten)]
    view: V,
    #[serde(flatten)]
    annotation: AnnotationView,
}

impl<V: Show> Show for Below<V> {
    fn text(&self, paint: Paint) -> String {
        [vec![self.view.text(paint)], self.annotation.lines()].concat().join("\n")
    }
}
