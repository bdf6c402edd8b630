//! The flags and the output that all lists across shards share.

use app::exit::Failure;
use app::output::{Format, Paint, Screen, Show, one_line};
use client::{ListPage, ListQuery};
use comfy_table::{Table, presets};
use jiff::Timestamp;
use serde::Serialize;
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::v1;

const LIMIT_DEFAULT: i32 = 20;

/// The time range, order and page of a list.
#[derive(Debug, clap::Args)]
pub struct ListFlags {
    /// Maximum number of results
    #[arg(long, value_name = "N", default_value_t = LIMIT_DEFAULT, value_parser = clap::value_parser!(i32).range(1..=i64::from(PAGE_SIZE_MAX)))]
    limit: i32,
    /// Continue from this cursor, printed with the previous page
    #[arg(long, value_name = "CURSOR")]
    cursor: Option<String>,
    /// List only results created at or after this time, such as 2026-12-01T00:00:00+08:00
    #[arg(long, value_name = "TIME")]
    since: Option<Timestamp>,
    /// List only results created before this time
    #[arg(long, value_name = "TIME")]
    until: Option<Timestamp>,
    /// Start with the oldest result instead of the newest
    #[arg(long)]
    oldest_first: bool,
}

impl ListFlags {
    pub fn query(&self) -> ListQuery {
        ListQuery::from(v1::ListQuery {
            page_size: self.limit,
            page_token: self.cursor.clone().unwrap_or_default(),
            since_time: self.since.map(|time| app::system_time(time).into()),
            until_time: self.until.map(|time| app::system_time(time).into()),
            oldest_first: self.oldest_first,
        })
    }

    pub const fn has_default_limit(&self) -> bool {
        self.limit == LIMIT_DEFAULT
    }

    /// Reads the first page that has results, or else the last page. A filter can leave any number of pages empty.
    pub async fn search<T>(
        &self,
        read: impl AsyncFn(&ListQuery) -> Result<ListPage<T>, client::Error>,
    ) -> Result<ListPage<T>, client::Error> {
        let mut query = self.query();
        loop {
            let page = read(&query).await?;
            match &page.next_cursor {
                Some(cursor) if page.items.is_empty() => query = query.cursor(cursor),
                Some(_) | None => return Ok(page),
            }
        }
    }

    /// Prints a page. `row` gives an item's JSON form and its cells under `header`.
    pub fn show<T, J: Serialize, const N: usize>(
        screen: &Screen,
        page: &ListPage<T>,
        header: [&str; N],
        row: impl Fn(&T) -> (J, [String; N]),
    ) -> Result<(), Failure> {
        let (data, cells): (Vec<J>, Vec<_>) = page.items.iter().map(row).unzip();
        let mut table = Table::new();
        table.load_style(presets::NOTHING).set_header(header);
        table.add_rows(cells.into_iter().map(|row| row.map(|cell| one_line(&cell))));
        let (next_cursor, resume_cursor) =
            (page.next_cursor.as_deref(), page.resume_cursor.as_deref());
        screen.show(&Shown {
            data,
            next_cursor,
            has_more: next_cursor.is_some(),
            resume_cursor,
            table,
        })?;
        match (screen.format(), next_cursor, resume_cursor) {
            (Format::Json, ..) | (_, None, None) => {}
            (_, Some(cursor), _) => screen.say(format_args!("next page: --cursor {cursor}")),
            (_, None, Some(cursor)) => screen.say(format_args!("later results: --cursor {cursor}")),
        }
        Ok(())
    }
}

/// Parses the `KEY=VALUE` of a list's `--metadata` flag.
pub fn metadata_pair(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE, such as order=1042")?;
    Ok((key.to_owned(), value.to_owned()))
}

#[derive(Serialize)]
struct Shown<'a, J> {
    data: Vec<J>,
    next_cursor: Option<&'a str>,
    has_more: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    resume_cursor: Option<&'a str>,
    #[serde(skip)]
    table: Table,
}

impl<J: Serialize> Show for Shown<'_, J> {
    fn text(&self, _: Paint) -> String {
        match (self.data.is_empty(), self.has_more) {
            (true, true) => "no results on this page".to_owned(),
            (true, false) => "no results".to_owned(),
            (false, _) => self.table.trim_fmt(),
        }
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.data.iter().map(serde_json::to_string).collect()
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_search_goes_past_empty_pages() {
        let flags =
            ListFlags { limit: 20, cursor: None, since: None, until: None, oldest_first: false };
        let read = async |query: &ListQuery| {
            Ok(if *query == flags.query().cursor("second") {
                ListPage::new(vec![7], "third".to_owned())
            } else {
                assert_eq!(*query, flags.query());
                ListPage::new(Vec::new(), "second".to_owned())
            })
        };
        let page = flags.search(read).now_or_never().unwrap().unwrap();
        assert_eq!((page.items, page.next_cursor.as_deref()), (vec![7], Some("third")));
    }
}
