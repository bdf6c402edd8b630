//! The query and the page that all lists across shards share.

use ledger::Time;
use wire::convert::timestamp;
use wire::proto::v1;

/// The time range, order and page of a list. The default is the newest 100 results.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct ListQuery(v1::ListQuery);

impl ListQuery {
    /// Sets the maximum number of results in a page, up to 1,000.
    pub fn limit(mut self, limit: u32) -> Self {
        self.0.page_size = i32::try_from(limit).unwrap_or(i32::MAX);
        self
    }

    /// Continues from a page's cursor. The filters and the order must stay the same.
    pub fn cursor(mut self, cursor: impl Into<String>) -> Self {
        self.0.page_token = cursor.into();
        self
    }

    /// Keeps the results created at or after a time.
    pub fn since(mut self, time: Time) -> Self {
        self.0.since_time = Some(timestamp(time));
        self
    }

    /// Keeps the results created before a time.
    pub fn until(mut self, time: Time) -> Self {
        self.0.until_time = Some(timestamp(time));
        self
    }

    /// Starts with the oldest result.
    pub const fn oldest_first(mut self) -> Self {
        self.0.oldest_first = true;
        self
    }

    /// Converts the query to its protobuf message.
    #[must_use]
    pub fn to_proto(&self) -> v1::ListQuery {
        self.0.clone()
    }
}

impl From<v1::ListQuery> for ListQuery {
    fn from(query: v1::ListQuery) -> Self {
        Self(query)
    }
}

/// One page of a list. It can be short or empty even if more pages follow.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListPage<T> {
    /// The results.
    pub items: Vec<T>,
    /// The cursor for the next page. `None` on the last page.
    pub next_cursor: Option<String>,
    /// A cursor for reading later events, present even on the last page. Set only for events listed
    /// oldest first.
    pub resume_cursor: Option<String>,
}

impl<T> ListPage<T> {
    /// A page from the fields of a response.
    #[must_use]
    pub fn new(items: Vec<T>, next_page_token: String) -> Self {
        let next_cursor = Some(next_page_token).filter(|token| !token.is_empty());
        Self { items, next_cursor, resume_cursor: None }
    }
}
