//! Divides the feed, and reads its parts.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::Context;
use client::feed::{DivideFeedRequest, WatchFeedBatchesRequest};
use client::{Client, Error};
use futures::TryStreamExt as _;
use wire::convert::{account_id, transfer_id};

use super::{Book, READ_MAX};
use crate::history::{Answer, FeedLine};

/// How long a stream is read after its first batch. A new event can take a second on a quiet feed.
const READ_FOR: Duration = Duration::from_millis(1_200);

/// Regroups the stored cursors. After a failure, the old parts stay.
pub(crate) async fn divide_feed(client: &Client, book: &RefCell<Book>, parts: u32) -> usize {
    let cursors = book.borrow().cursors.clone();
    let request = DivideFeedRequest { parts, cursors, since_time: None };
    if let Ok(cursors) = client.clone().with_timeout(READ_MAX).divide_feed(request).await {
        book.borrow_mut().cursors = cursors;
    }
    book.borrow().cursors.len()
}

/// Opens a part at its stored cursor, reads it for a while, and stores the new cursor.
pub(super) async fn read(
    client: &Client,
    book: &RefCell<Book>,
    part: usize,
) -> anyhow::Result<Result<Answer, Error>> {
    let cursor = book.borrow().cursors.get(part).cloned().context("no such part")?;
    let types = ["account.debited", "account.credited"].map(str::to_owned).into();
    let mut stream =
        client.feed_batches(WatchFeedBatchesRequest { cursor, since_time: None, types });
    let mut batches = match stream.try_next().await {
        Ok(first) => Vec::from_iter(first),
        Err(error) => return Ok(Err(error)),
    };
    let more = async {
        while let Ok(Some(batch)) = stream.try_next().await {
            batches.push(batch);
        }
    };
    let _is_over = tokio::time::timeout(READ_FOR, more).await;
    let (mut book, mut lines) = (book.borrow_mut(), Vec::new());
    for batch in batches {
        for event in batch.events {
            let account = account_id("account", &event.account).ok();
            let Some(account) = account.and_then(|id| book.names.get(&id).cloned()) else {
                continue;
            };
            let transfer = transfer_id("subject", &event.subject);
            let transfer = transfer.map_or(event.subject, |id| id.to_string());
            let balance = event.balance.map_or(0, |money| money.units_minor);
            lines.push(FeedLine { account, transfer, balance });
        }
        *book.cursors.get_mut(part).context("no such part")? = batch.cursor;
    }
    Ok(Ok(Answer::ReadFeed(lines)))
}
