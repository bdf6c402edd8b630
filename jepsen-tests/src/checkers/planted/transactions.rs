//! Planted histories of transactions. Each has a leg of 30 and one of 5, from a payer with a limit of 100.

use super::Tell;

const HELD: Option<u64> = Some(1_000);

pub(super) const SOUND: &[(&str, Tell)] = &[
    ("a transaction that is reversed in two parts", |story| {
        story.posted_transaction("x1");
        story.picture();
        story.reverse_transaction("x2", "x1", 20);
        story.reverse_transaction("x3", "x1", 10);
    }),
    ("a held transaction that is posted during a freeze, and one that is voided", |story| {
        let name = story.transaction("x1", HELD);
        story.transaction("x2", HELD);
        story.prepare(70);
        story.picture();
        story.set_frozen("k1", true);
        story.rejected_transaction("x3");
        story.post_transaction("x4", "x1");
        story.post_legs(&name, 2);
        story.void_transaction("x5", "x2");
        story.prepare(0);
        story.set_frozen("k2", false);
        story.posted_transaction("x6");
    }),
    ("a transaction that finds its payee closed", |story| {
        story.close_payee("k1");
        story.rejected_transaction("x1");
    }),
];

pub(super) const MISTAKES: &[(&str, &str, Tell)] = &[
    ("transactions", "a transaction that is posted in part", |story| {
        let name = story.transaction("x1", None);
        story.post_legs(&name, 1);
    }),
    ("transactions", "a transaction that is posted twice", |story| {
        let name = story.transaction("x1", None);
        story.post_legs(&name, 2);
        story.post_legs(&name, 2);
    }),
    ("transactions", "a leg of a rejected transaction", |story| {
        story.rejected_transaction("x1");
        story.post_legs("tr_0-9-9", 1);
    }),
    ("transactions", "a transaction that is posted and voided", |story| {
        let name = story.transaction("x1", HELD);
        story.post_transaction("x2", "x1");
        story.post_legs(&name, 2);
        story.void_transaction("x3", "x1");
    }),
    ("transactions", "a part that stays prepared", |story| {
        story.rejected_transaction("x1");
        story.prepare(35);
    }),
    ("transactions", "reversals of more than was paid", |story| {
        story.posted_transaction("x1");
        story.posted_transaction("x2");
        story.reverse_transaction("x3", "x1", 20);
        story.reverse_transaction("x4", "x1", 11);
    }),
    ("transactions", "a currency that does not sum to zero", |story| {
        story.posted_transaction("x1");
        story.picture_with_dollars(5);
    }),
    ("transactions", "a payer beyond its limit", |story| {
        ["x1", "x2", "x3"].into_iter().for_each(|id| story.posted_transaction(id));
    }),
    ("transactions", "a frozen payer", |story| {
        story.set_frozen("k1", true);
        story.posted_transaction("x1");
    }),
    ("transactions", "a payee that is closed while its leg is prepared", |story| {
        let name = story.transaction("x1", HELD);
        story.close_payee("k1");
        story.post_transaction("x2", "x1");
        story.post_legs(&name, 2);
    }),
];
