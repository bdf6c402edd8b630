use std::cell::{Cell, RefCell};
use std::future::ready;

use futures::FutureExt;
use ledger::lists::Window;
use ledger::{Sequence, Time};
use proptest::collection::vec;
use proptest::prelude::*;

use super::pager::ROUNDS_MAX;
use super::{Candidate, Page, Pager};
use crate::convert::{Refusal, timestamp};
use crate::proto::v1::ListQuery;

/// Each shard's rows: their time, and their text unless a filter drops them.
type Shards = Vec<Vec<(u64, Option<String>)>>;

fn page(shards: &Shards, query: &ListQuery) -> Page<String> {
    counted_page(shards, query).0
}

/// A page, and the number of candidates in each call that completed some.
fn counted_page(shards: &Shards, query: &ListQuery) -> (Page<String>, Vec<usize>) {
    let (reads, completed) = (Cell::new(0_usize), RefCell::new(Vec::new()));
    let fetch = |group: u16, window: Window| {
        reads.set(reads.get().saturating_add(1));
        let rows = (1..u32::MAX).zip(&shards[usize::from(group)]);
        let rows =
            rows.map(|(number, (at, row))| (Sequence { at: Time(*at), index: 1, number }, row));
        let rows: Vec<_> = rows.filter(|(at, _)| window.contains(*at)).collect();
        ready(Ok(window.take(rows.into_iter()).filter_map(|_, row| Some(row.clone()))))
    };
    let complete = |all: Vec<Candidate<Option<String>>>| {
        completed.borrow_mut().push(all.len());
        ready(Ok(all.into_iter().map(|candidate| candidate.item).collect()))
    };
    let pager = Pager::new(Some(query), 0..u16::try_from(shards.len()).unwrap(), &"rows").unwrap();
    let page = pager.read_candidates(fetch, complete).now_or_never().unwrap().unwrap();
    assert!(reads.get() <= shards.len().saturating_mul(ROUNDS_MAX));
    (page, completed.into_inner())
}

fn row(at: u64) -> (u64, Option<String>) {
    (at, Some(at.to_string()))
}

proptest! {
    #[test]
    fn pages_have_every_row_once_and_in_order(
        mut drawn in vec(vec((0..40_u64, any::<bool>()), 0..60), 1..6),
        (page_size, oldest_first) in (1..40, any::<bool>()),
        (since, until) in (0..15_u64, 15..50_u64),
    ) {
        let (mut shards, mut expected) = (Shards::new(), Vec::new());
        for (shard, rows) in drawn.iter_mut().enumerate() {
            rows.sort_by_key(|(at, _)| *at);
            let rows: Vec<_> = rows.iter().enumerate()
                .map(|(n, (at, is_kept))| (*at, is_kept.then(|| format!("{at:02}/{shard}/{n:02}"))))
                .collect();
            let in_range = rows.iter().filter(|(at, _)| (since..until).contains(at));
            expected.extend(in_range.filter_map(|(_, row)| row.clone()));
            shards.push(rows);
        }
        expected.sort_by(|one, other| if oldest_first { one.cmp(other) } else { other.cmp(one) });

        let [since_time, until_time] = [since, until].map(|at| Some(timestamp(Time(at))));
        let mut query =
            ListQuery { page_size, oldest_first, since_time, until_time, ..ListQuery::default() };
        let mut seen = Vec::new();
        loop {
            let page = page(&shards, &query);
            prop_assert!(page.rows.len() <= usize::try_from(page_size).unwrap());
            seen.extend(page.rows);
            if page.next_page_token.is_empty() {
                break;
            }
            prop_assert_ne!(&query.page_token, &page.next_page_token);
            query.page_token = page.next_page_token;
        }
        prop_assert_eq!(seen, expected);
    }
}

#[test]
fn only_the_candidates_of_the_page_are_completed() {
    let mut shards: Shards = vec![(1..=100).map(row).collect(); 16];
    let query = ListQuery { page_size: 50, ..ListQuery::default() };
    let (first, completed) = counted_page(&shards, &query);
    assert_eq!((first.rows.len(), completed), (50, vec![51]));

    shards[3][99].1 = None;
    let (first, completed) = counted_page(&shards, &query);
    assert_eq!((first.rows.len(), completed), (50, vec![51, 189]));
}

#[test]
fn a_full_page_is_the_last_if_a_filter_leaves_out_the_rest() {
    let shards = vec![vec![row(8), row(9)], vec![(1, None), (2, None)]];
    let whole = page(&shards, &ListQuery { page_size: 2, ..ListQuery::default() });
    assert_eq!((whole.rows.len(), whole.next_page_token.as_str()), (2, ""));
}

#[test]
fn resuming_finds_the_new_rows_of_a_shard_whose_clock_is_behind() {
    let mut shards = vec![vec![row(9)], vec![row(2)]];
    let query = ListQuery { oldest_first: true, ..ListQuery::default() };
    let first = page(&shards, &query);
    assert_eq!(first.next_page_token, "");
    shards[1].push(row(3));
    assert_eq!(page(&shards, &ListQuery { page_token: first.resume_token, ..query }).rows, ["3"]);
}

#[test]
fn newer_rows_stay_out_of_later_pages() {
    let mut shards = vec![vec![row(9)], vec![row(2)], vec![]];
    let page_token =
        page(&shards, &ListQuery { page_size: 1, ..ListQuery::default() }).next_page_token;
    shards.iter_mut().for_each(|rows| rows.push(row(10)));
    assert_eq!(page(&shards, &ListQuery { page_token, ..ListQuery::default() }).rows, ["2"]);
}

#[test]
fn large_rows_end_a_page_early() {
    let first = page(&vec![vec![(1, Some("x".repeat(1 << 20))); 5]], &ListQuery::default());
    assert_eq!((first.rows.len(), first.next_page_token.is_empty()), (2, false));
}

#[test]
fn a_cursor_fits_only_its_own_list() {
    let mut query = ListQuery { page_size: 1, ..ListQuery::default() };
    query.page_token = page(&vec![vec![row(1), row(2)]], &query).next_page_token;
    let refusal = |query: &ListQuery, list: &str| Pager::new(Some(query), 0..1, &list).err();
    let invalid = Some(Refusal::PageTokenInvalid);
    assert_eq!(refusal(&query, "rows"), None);
    assert_eq!(refusal(&query, "others"), invalid);
    assert_eq!(refusal(&ListQuery { oldest_first: true, ..query.clone() }, "rows"), invalid);
    while query.page_token.len() > 1 {
        query.page_token.pop();
        assert_eq!(refusal(&query, "rows"), invalid);
    }
}
