//! The list of transfers: its filters, and its cursor under writes and failures.

use client::TransferState::{Pending, Posted, Returned};
use client::{JournalKind, ListQuery, Transfer, TransferId};

use super::{Tenant, account, all, assert_fails, pay, pay_each, read_costs};
use crate::support::{Cluster, until};

/// Moves history to the volumes after about 50 transfers.
const SMALL_CHECKPOINTS: &str = "\n[store]\ncheckpoint_log_bytes = 4096\n";

fn sorted<'a>(rows: impl IntoIterator<Item = &'a Transfer>) -> Vec<TransferId> {
    let mut ids: Vec<_> = rows.into_iter().map(|row| row.id).collect();
    ids.sort_unstable();
    ids
}

#[test]
fn each_filter_gives_its_part_of_the_whole_list_in_both_orders() {
    let cluster = Cluster::builder().shards(2).config(SMALL_CHECKPOINTS).start();
    let accounts @ [payer, near, far] = [account(0, 1), account(0, 2), account(1, 3)];
    let (tenant, nobody) = (Tenant::new(&cluster, 1, &accounts), account(1, 9));
    for round in 0..3 {
        tenant.post_all((0..90).map(|_| pay(payer, near)));
        tenant.post(&pay(far, near).with_metadata([("team", "red")]));
        tenant.post(&pay_each(payer, &[far, near, far, far]));
        let partly = pay_each(payer, &[nobody, near, nobody]).with_metadata([("team", "red")]);
        assert_fails(tenant.send(&partly), "PARTLY_PAID");
        if round == 1 {
            until("a volume is written", || cluster.status(1).filter(|it| it.checkpoint_index > 0));
        }
    }
    let whole = tenant.list(&all());
    assert_eq!(whole.len(), 3 * 93);
    assert!(whole.is_sorted_by(|one, next| one.at >= next.at));

    let is_red = |row: &Transfer| !row.metadata.is_empty();
    let has_far =
        |row: &Transfer| row.legs.iter().any(|leg| [leg.debit, leg.credit].contains(&far));
    let part = |keep: &dyn Fn(&Transfer) -> bool| -> Vec<_> {
        whole.iter().filter(|row| keep(row)).collect()
    };
    // The second round.
    let (since, until) = (whole[2 * 93 - 1].at, whole[93 - 1].at);
    for (filter, limit, expected, count) in [
        (all(), 37, part(&|_| true), 279),
        (all().state(Posted), 61, part(&|row| row.state == Posted), 276),
        (all().state(Pending), 1, Vec::new(), 0),
        (all().state(Returned), 1, part(&|row| row.state == Returned), 3),
        (all().metadata("team", "red"), 1, part(&is_red), 6),
        (all().account(far), 1, part(&has_far), 6),
        (all().account(payer), 50, part(&|row| row.id.shard == 0), 276),
        (
            all().account(far).metadata("team", "red"),
            2,
            part(&|row| is_red(row) && has_far(row)),
            3,
        ),
    ] {
        assert_eq!(expected.len(), count, "{filter:?}");
        let listed = |query| {
            let rows = tenant.walk(&filter, query, || {});
            sorted(rows.iter().filter(|row| row.kind != JournalKind::Opening))
        };
        for query in
            [ListQuery::default().limit(limit), ListQuery::default().limit(limit).oldest_first()]
        {
            assert_eq!(listed(query.clone()), sorted(expected.clone()), "{filter:?}, {query:?}");
            let within = expected.iter().copied().filter(|row| (since..until).contains(&row.at));
            assert_eq!(listed(query.since(since).until(until)), sorted(within), "{filter:?}");
        }
    }
    let cursor = tenant.page(&all(), &ListQuery::default()).unwrap().next_cursor.unwrap();
    let misplaced = tenant.page(&all().state(Posted), &ListQuery::default().cursor(cursor));
    assert_fails(misplaced, "PAGE_TOKEN_INVALID");
    read_costs::check(&cluster);
}

#[test]
fn paging_gives_every_transfer_once_while_writes_go_on_and_a_leader_dies() {
    let mut cluster = Cluster::builder().nodes(3).shards(2).config(SMALL_CHECKPOINTS).start();
    let accounts = [account(0, 1), account(0, 2), account(1, 3)];
    let tenant = Tenant::new(&cluster, 1, &accounts);
    let write =
        |count| tenant.post_all((0..count).map(|n| pay(accounts[n % 3], accounts[(n + 1) % 3])));
    let mut written = write(400);
    for is_oldest_first in [false, true] {
        let (before, leader, mut pages) = (written.clone(), cluster.leader(), 0);
        let query = ListQuery::default().limit(70);
        let query = if is_oldest_first { query.oldest_first() } else { query };
        let rows = tenant.walk(&all(), query, || {
            written.extend(write(9));
            pages += 1;
            if pages == 2 {
                cluster.kill_node(leader);
            }
        });
        let mut expected = if is_oldest_first { written.clone() } else { before };
        expected.sort_unstable();
        assert_eq!(sorted(&rows), expected);
        cluster.start_node(leader);
    }
    cluster.settled();
}
