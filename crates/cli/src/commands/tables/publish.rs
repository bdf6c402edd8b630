//! `paycore tables publish`: builds the new table, and compares it with what would apply without it.

use std::path::{Path, PathBuf};

use client::Client;
use jiff::Timestamp;
use ledger::directory::TABLE_BYTES_MAX;
use products::Rate;
use products::tables::{self, BANK_DAYS, CARDS, CHARGES, PAYMENTS};
use serde::Serialize;
use serde_json::Value;
use wire::proto::v1;

use super::changes::{self, Change};
use crate::commands::context::{Asked, CliContext};
use app::exit::Failure;
use app::input;
use app::options::KeyArg;
use app::output::{Paint, Show};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Table name: cards, payments, charges, bank_days, or one of your own
    #[arg(value_name = "NAME")]
    name: String,
    /// When it takes effect, with a time zone; at least an hour from now
    #[arg(long, value_name = "TIME")]
    effective: Timestamp,
    /// JSON file, up to 3,072 bytes. Values that it leaves out are kept, but a table of your own is replaced whole
    #[arg(long, value_name = "FILE", required_unless_present = "set", conflicts_with = "set")]
    file: Option<PathBuf>,
    /// Change one value and keep the rest, such as withdrawal.fee_ppm=2000. Can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    set: Vec<(String, Value)>,
    /// Show what would change, without publishing
    #[arg(long)]
    dry_run: bool,
    /// Publish a table of your own although its name resembles a built-in one
    #[arg(long)]
    custom: bool,
    #[command(flatten)]
    key: KeyArg,
}

fn assignment(text: &str) -> Result<(String, Value), &'static str> {
    let is_name = |(name, _): &(&str, &str)| (1..=128).contains(&name.len());
    let (name, value) =
        text.split_once('=').filter(is_name).ok_or("write NAME=VALUE, such as fee_ppm=6000")?;
    Ok((name.to_owned(), serde_json::from_str(value).unwrap_or_else(|_| value.into())))
}

pub(super) async fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let from_file = args.file.as_deref().map(read).transpose()?;
    let key = args.key.idempotency_key.clone().unwrap_or_else(client::new_key);
    let client = context.connect().await.map_err(|failure| failure.with_key(&key))?;
    let (before, version) = args.applied_before(&client).await?;
    let (mut content, mut written) = match from_file {
        Some(file) => file,
        None => args.edited(before.clone(), &args.set)?,
    };
    let before = tables::complete(&args.name, before);
    let mut after = args.applied_after(&content, &written)?;
    let resets = tables::resets(&before, &after, &written);
    if !resets.is_empty() {
        let kept: Vec<_> = resets.into_iter().map(|reset| (reset.path, reset.from)).collect();
        (content, written) = args.edited(written, &kept)?;
        after = args.applied_after(&content, &written)?;
    }
    let changes = changes::between(&before, &after, &written);
    if changes.iter().any(|change| change.is_omitted) {
        context.screen().warn(format_args!("published values that the file leaves out are not kept; --set NAME=VALUE changes one value alone"));
    }
    let mut asked = None;
    if !args.dry_run {
        let (name, effective_time) = (args.name.clone(), Some(args.time()));
        let table = Some(v1::Table { name, effective_time, content, ..v1::Table::default() });
        let (idempotency_key, previous_version) = (key.clone(), Some(version));
        let request = v1::PublishTableRequest { idempotency_key, table, previous_version };
        let posted = client.publish_table(request).await;
        let posted = posted.map_err(|why| Failure::from(why).with_key(&key))?;
        asked = Some(Asked {
            transfer: posted.transfer.to_string(),
            replayed: posted.replayed,
            idempotency_key: key,
        });
    }
    context.screen().show(&Published { asked, dry_run: args.dry_run, changes })
}

fn read(path: &Path) -> Result<(String, Value), Failure> {
    let text = input::read_text(path).map_err(|why| Failure::io(path.display(), &why))?;
    let value = input::parse_json(path, &text)
        .map_err(|why| Failure::coded("INVALID_FIELD", why).with_hint("correct the JSON"))?;
    Ok((text, value))
}

/// The built-in table whose name is within two typing errors of this one.
pub(super) fn near_miss(name: &str) -> Option<&'static str> {
    let is_near = |known: &&str| strsim::damerau_levenshtein(&name.to_lowercase(), known) <= 2;
    [CARDS, PAYMENTS, CHARGES, BANK_DAYS].into_iter().find(is_near)
}

impl Args {
    fn time(&self) -> prost_types::Timestamp {
        app::system_time(self.effective).into()
    }

    /// The values that would apply at the effective time without this table, and their version. Null for a new table.
    async fn applied_before(&self, client: &Client) -> Result<(Value, u64), Failure> {
        let name = &self.name;
        let found = client
            .table(v1::GetTableRequest { name: name.clone(), at_time: Some(self.time()) })
            .await;
        match (found, near_miss(name).filter(|_| !self.custom)) {
            (Ok(table), _) => {
                let text = if table.applied_content.is_empty() {
                    table.content
                } else {
                    table.applied_content
                };
                let values =
                    serde_json::from_str(&text).map_err(|_| client::Error::Unreadable("table"))?;
                Ok((values, table.version))
            }
            (Err(why), Some(near))
                if matches!(why.code(), Some("TABLE_NOT_FOUND" | "INVALID_FIELD"))
                    && near != name =>
            {
                Err(Failure::usage(format!(
                    "no product reads a table `{name}`; did you mean `{near}`?"
                ))
                .with_hint("correct the name, or add --custom to publish a table of your own"))
            }
            (Err(why), _) if why.code() == Some("TABLE_NOT_FOUND") => Ok((Value::Null, 0)),
            (Err(why), _) => {
                let failure = Failure::from(why);
                let message = failure.message().replace("at_time", "--effective");
                Err(failure.saying(message))
            }
        }
    }

    fn edited(
        &self,
        mut table: Value,
        values: &[(String, Value)],
    ) -> Result<(String, Value), Failure> {
        for (name, value) in values {
            changes::set(&mut table, name, value)
                .ok_or_else(|| self.invalid(&format!("the table has no value `{name}`")))?;
        }
        Ok((table.to_string(), table))
    }

    /// Checks the new table, and adds the built-in values that it leaves out.
    fn applied_after(&self, content: &str, written: &Value) -> Result<Value, Failure> {
        if content.len() > TABLE_BYTES_MAX {
            return Err(self.invalid(&format!(
                "the table has {} bytes, and the limit is {TABLE_BYTES_MAX}",
                content.len()
            )));
        }
        let at = wire::convert::read_time(&self.time()).unwrap_or_default();
        // A published `charges` table always has both values, so their defaults do not matter.
        let applied = |content| {
            serde_json::from_str::<Value>(&tables::applied(
                &self.name,
                content,
                at,
                Rate::ZERO,
                Rate::ZERO,
            )?)
            .ok()
        };
        if let Some(built_in) = applied(None)
            && let Err(why) = tables::check(&self.name, content)
        {
            let clearer = changes::check_names(written, &built_in)
                .and_then(|()| changes::check_numbers(written, &built_in));
            return Err(self.invalid(&clearer.err().unwrap_or(why)));
        }
        Ok(tables::complete(&self.name, applied(Some(content)).unwrap_or_else(|| written.clone())))
    }

    fn invalid(&self, cause: &str) -> Failure {
        let place = self.file.as_deref().unwrap_or(Path::new("--set")).display();
        Failure::coded("INVALID_FIELD", format!("{place}: {cause}"))
            .with_hint(format!("`paycore tables show {}` prints the table in force", self.name))
    }
}

#[derive(Serialize)]
struct Published {
    #[serde(flatten)]
    asked: Option<Asked>,
    dry_run: bool,
    changes: Vec<Change>,
}

impl Show for Published {
    fn text(&self, paint: Paint) -> String {
        let mut lines: Vec<String> = self.changes.iter().map(ToString::to_string).collect();
        if lines.is_empty() {
            lines.push("no value changes".to_owned());
        }
        lines.push(match &self.asked {
            Some(asked) => asked.text(paint),
            None => "dry run: nothing was published".to_owned(),
        });
        lines.join("\n")
    }
}
