//! Pages through every list in both orders, while writes continue and a leader dies.

use std::collections::BTreeSet;
use std::sync::mpsc;

use client::{Client, Error, ListFilter, ListPage, ListQuery, TransferFilter};

use super::writer::{self, Written};
use crate::support::bank::Bank;

const LISTS: [&str; 7] =
    ["accounts", "transfers", "holds", "charges", "refunds", "envelopes", "events"];
/// Rounds before the first page. Every list then has more pages than are read during the writes.
const ROUNDS: u16 = 20;
const PAGES_DURING_WRITES: usize = 8;
const PAGES_BEFORE_KILL: usize = 3;

#[test]
#[ignore = "slow; run by `make full`"]
fn every_row_comes_once_across_writes_and_a_leaders_death() {
    let (mut cluster, mut writer) = writer::start(3, ROUNDS);
    let snapshot = |writer: &writer::Writer| -> Written {
        writer.written.clone().into_iter().chain([("events", writer.events())]).collect()
    };
    let (before, bank) = (snapshot(&writer), Bank::open(&cluster.endpoint));
    let mut newest = LISTS.map(|list| Walk::new(list, ListQuery::default()));
    let mut oldest = LISTS.map(|list| Walk::new(list, ListQuery::default().oldest_first()));

    std::thread::scope(|scope| {
        let (begins, begun) = mpsc::sync_channel(0);
        let writer = &mut writer;
        scope.spawn(move || {
            while begins.send(()).is_ok() {
                (0..3).for_each(|_| writer.round());
            }
        });
        for page in 0..PAGES_DURING_WRITES {
            begun.recv().unwrap();
            if page == PAGES_BEFORE_KILL {
                cluster.kill_node(cluster.leader_of(0));
            }
            for walk in newest.iter_mut().chain(&mut oldest) {
                assert!(walk.next_page(&bank), "{} ended early", walk.list);
            }
        }
    });

    let after = snapshot(&writer);
    for (newest, oldest) in newest.into_iter().zip(oldest) {
        let list = newest.list;
        let set = |written: &Written| written[list].iter().cloned().collect::<BTreeSet<_>>();
        let all = Walk::new(list, ListQuery::default()).finish(&bank);
        if list == "transfers" {
            // Payments of charges and envelopes are transfers too.
            assert!(all.is_superset(&set(&after)));
        } else {
            assert_eq!(all, set(&after), "{list}");
        }
        assert_eq!(oldest.finish(&bank), all, "{list}, oldest first");
        let seen = newest.finish(&bank);
        assert!(seen.is_superset(&set(&before)) && seen.is_subset(&all), "{list}, newest first");
    }
}

/// One reader's progress through a list.
struct Walk {
    list: &'static str,
    query: ListQuery,
    seen: BTreeSet<String>,
}

impl Walk {
    fn new(list: &'static str, query: ListQuery) -> Self {
        let limit = if list == "events" { 23 } else { 2 };
        Self { list, query: query.limit(limit), seen: BTreeSet::new() }
    }

    /// Returns whether more pages follow.
    fn next_page(&mut self, bank: &Bank) -> bool {
        let page = bank.runtime.block_on(self.read(&bank.client)).unwrap();
        for id in page.items {
            assert!(self.seen.insert(id.clone()), "{id} came twice in {}", self.list);
        }
        let Some(cursor) = page.next_cursor else { return false };
        self.query = self.query.clone().cursor(cursor);
        true
    }

    fn finish(mut self, bank: &Bank) -> BTreeSet<String> {
        self.query = self.query.limit(29);
        while self.next_page(bank) {}
        self.seen
    }

    async fn read(&self, client: &Client) -> Result<ListPage<String>, Error> {
        let query = &self.query;
        Ok(match self.list {
            "accounts" => {
                ids(client.list_accounts(&ListFilter::accounts(), query).await?, |it| it.id)
            }
            "transfers" => {
                ids(client.list_transfers(&TransferFilter::default(), query).await?, |it| it.id)
            }
            "holds" => ids(client.list_holds(&ListFilter::holds(), query).await?, |it| it.id),
            "charges" => {
                ids(client.list_charges(&ListFilter::charges(), query).await?, |it| it.charge.id)
            }
            "refunds" => {
                ids(client.list_refunds(&ListFilter::refunds(), query).await?, |it| it.transfer)
            }
            "envelopes" => {
                ids(client.list_envelopes(&ListFilter::envelopes(), query).await?, |it| it.id)
            }
            _ => ids(client.list_events(&ListFilter::events(), query).await?, |it| it.1.id),
        })
    }
}

fn ids<T, I: ToString>(page: ListPage<T>, id: impl Fn(&T) -> I) -> ListPage<String> {
    let ids = page.items.iter().map(|item| id(item).to_string()).collect();
    ListPage::new(ids, page.next_cursor.unwrap_or_default())
}
