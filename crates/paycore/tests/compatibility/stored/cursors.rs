//! Cursors that callers keep. The level-2 fixture also has a real cursor of each list.

use std::collections::BTreeSet;

use futures::FutureExt as _;
use jiff::SignedDuration;
use ledger::lists::{Slice, Window};
use ledger::{AccountId, PostingKey, Sequence, TenantId, Time};
use wire::convert::{PageToken, get_cursor};
use wire::lists::{FeedCursor, Pager};
use wire::proto::v1;

use super::backfill::rows;
use super::fixture::{Fixture, Source};
use super::release::Release;
use crate::support::sample;

const POSITION: Sequence = Sequence { at: Time(1_767_225_600_123), index: 70_001, number: 302 };

#[test]
fn a_feed_cursor_keeps_its_text_and_positions() {
    let text = "AQIAAf17qNp2mwEAAPxxEQEA-y4BzdRm7XNfm0E";
    let request = v1::WatchFeedRequest { cursor: text.into(), ..Default::default() };
    let cursor = FeedCursor::start(&request, TenantId(7), 2).unwrap();
    assert_eq!([cursor.position(0), cursor.position(1)], [Sequence::MIN, POSITION]);
    assert_eq!(cursor.text(), text);
}

#[test]
fn a_list_cursor_keeps_its_text_and_position() {
    let text = "AQEB_Xuo2nabAQAA_HERAQD7LgF4oosrc2fPnw";
    let query = v1::ListQuery { page_token: text.into(), oldest_first: true, ..Default::default() };
    let pager = Pager::new(Some(&query), 0..1, &"seals").unwrap();
    let page = pager.read(|_, window: Window| async move {
        assert_eq!(window.after, POSITION);
        Ok(Slice::<v1::DaySeal> { rows: Vec::new(), scanned_to: None })
    });
    assert_eq!(page.now_or_never().unwrap().unwrap().resume_token, text);
}

#[test]
fn a_statement_cursor_keeps_its_text_and_position() {
    let (text, account) =
        ("0198a5a6f92c696b930000000000011171012e03", AccountId::from_u128(0x1234));
    let token = PageToken::read(text, account).unwrap();
    let posting = PostingKey { account, index: 70_001, position: 302, line: 3 };
    assert_eq!(get_cursor(account, &token.cursor), Some(posting));
    assert_eq!(token.text(), text);
}

/// The fixture has events of every product, in volumes and in memory.
#[test]
fn no_cursor_is_lost_without_a_restore() {
    let mut fixture = Fixture::unpack(Release::V0_2);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let deployment = fixture.start(Source::DataDirectory);
    let api = &deployment.api;
    fixture.manifest.recording.await_directory(api);
    let all = rows(api, "events?limit=1000");
    let paged = rows(api, &format!("events?oldest_first=true&limit={}", sample::size(23, 1)));
    assert!(all.keys().all(|id| paged.contains_key(id)));
    let accounts: BTreeSet<_> =
        all.values().map(|event| event["source"].as_str().unwrap()).collect();
    for account in sample::choose(5, accounts) {
        let paged = rows(api, &format!("events?oldest_first=true&limit=1&account={account}"));
        let mut expected = all.iter().filter(|(_, event)| event["source"] == account);
        assert!(expected.all(|(id, _)| paged.contains_key(id)), "{account}");
    }
}
