use ledger::Time;

use super::*;

const TENANT: TenantId = TenantId(7);

fn divide(parts: u32, cursors: &[&String], shards: u16) -> Result<Vec<String>, Refusal> {
    let cursors = cursors.iter().copied().cloned().collect();
    let request = v1::DivideFeedRequest { parts, cursors, since_time: None };
    Ok(FeedCursor::divide(&request, TENANT, shards)?.iter().map(FeedCursor::text).collect())
}

fn open(text: &str, shards: u16) -> FeedCursor {
    let request = v1::WatchFeedRequest { cursor: text.into(), ..Default::default() };
    FeedCursor::start(&request, TENANT, shards).unwrap()
}

fn position(shard: u16, step: u32) -> Sequence {
    Sequence { at: Time(step.into()), index: shard.into(), number: step }
}

/// The cursor after each of its shards was read up to a step.
fn read_to(text: &str, step: u32, shards: u16) -> String {
    let mut cursor = open(text, shards);
    cursor.shards().for_each(|shard| cursor.advance(shard, position(shard, step)));
    cursor.text()
}

#[test]
fn any_number_of_parts_covers_each_shard_once_from_where_it_was_read() {
    for shards in [1, 3, 16, 64] {
        let mut cursors = divide(1, &[], shards).unwrap();
        for (step, parts) in (1..).zip((1..=shards).chain([1])) {
            let read: Vec<_> = cursors.iter().map(|it| read_to(it, step, shards)).collect();
            cursors = divide(parts.into(), &read.iter().rev().collect::<Vec<_>>(), shards).unwrap();
            assert_eq!(cursors.len(), usize::from(parts));
            let mut covered = Vec::new();
            for cursor in cursors.iter().map(|it| open(it, shards)) {
                assert!(!cursor.shards().is_empty());
                assert!(cursor.shards().all(|it| cursor.position(it) == position(it, step)));
                covered.extend(cursor.shards());
            }
            assert!(covered.into_iter().eq(0..shards), "{parts} parts of {shards} shards");
        }
    }
}

#[test]
fn cursors_that_would_lose_or_repeat_events_are_refused() {
    let whole = divide(1, &[], 4).unwrap().remove(0);
    let [one, two] = &divide(2, &[], 4).unwrap()[..] else { panic!("two parts") };
    let later = divide(2, &[&read_to(one, 1, 4), two], 4).unwrap();
    let thirds = divide(3, &[], 4).unwrap();
    let request = v1::DivideFeedRequest { parts: 2, ..Default::default() };
    let foreign = FeedCursor::divide(&request, TenantId(8), 4).unwrap()[1].text();
    let (larger, cut) = (divide(2, &[], 8).unwrap(), two[1..].to_owned());
    let cases: [(u32, &[&String], &str); 12] = [
        (0, &[], "is 0; use 1 to 4"),
        (5, &[], "is 5; use 1 to 4"),
        (1, &[two], "lacks part 1 of 2"),
        (1, &[one, two, &read_to(one, 1, 4)], "is part 1 of 2, and so is cursors[0]"),
        (2, &[&whole, &whole], "is the whole feed, and so is cursors[0]"),
        (1, &[&whole, two], "another division"),
        (1, &[one, &later[1]], "another division"),
        (1, &[one, &thirds[1], &thirds[2]], "another division"),
        (1, &[one, &foreign], "not from this tenant's feed"),
        (1, &[one, &larger[1]], "not from this tenant's feed"),
        (1, &[one, &cut], "is damaged"),
        (1, &[&String::new()], "is damaged"),
    ];
    for (parts, cursors, said) in cases {
        let refusal = format!("{:?}", divide(parts, cursors, 4));
        assert!(refusal.contains("InvalidField") && refusal.contains(said), "{said}: {refusal}");
    }
}

#[test]
fn an_older_gateway_reads_the_whole_feeds_cursor_and_refuses_a_parts() {
    let identity = open("", 4).identity;
    assert!(cursor::read(&identity, &divide(1, &[], 4).unwrap()[0]).is_some());
    assert!(divide(2, &[], 4).unwrap().iter().all(|it| cursor::read(&identity, it).is_none()));
}
