//! Planted histories of cached views, late claims, device keys and the feed.

use super::Tell;

pub(super) const SOUND: &[(&str, Tell)] = &[
    ("a stale view of an envelope", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.view("e1", |seen| (seen.remaining, seen.shares) = (10, Vec::new()));
    }),
    ("a signed payment before and after the revocation", |story| {
        story.signed("k1", true);
        story.revoke();
        story.signed("k2", false);
    }),
    ("a feed that is read in two steps", |story| {
        story.transfer("t1", "a", "b", 30);
        story.feed(&[1]);
        story.transfer("t2", "a", "b", 5);
        story.feed(&[2]);
    }),
];

pub(super) const MISTAKES: &[(&str, &str, Tell)] = &[
    ("envelopes", "a view that is empty too early", |story| {
        story.envelope("e1", "a", 10, 1);
        story.view("e1", |seen| (seen.remaining, seen.shares) = (0, vec![("b".into(), 10)]));
    }),
    ("envelopes", "a view of an expiry that never came", |story| {
        story.envelope("e1", "a", 10, 1);
        story.view("e1", |seen| seen.is_expired = true);
    }),
    ("envelopes", "a late claim that forgets the claimant's share", |story| {
        story.envelope("e1", "a", 10, 1);
        story.grab("g1", "e1", "b", 10);
        story.empty("g2", "e1", "b");
    }),
    ("devices", "a revoked key that pays", |story| {
        story.revoke();
        story.signed("k1", true);
    }),
    ("devices", "a valid key that is refused", |story| story.signed("k1", false)),
    ("feed", "a posting that is skipped", |story| {
        story.transfer("t1", "a", "b", 30);
        story.transfer("t2", "a", "b", 5);
        story.feed(&[2]);
    }),
    ("feed", "a posting that is repeated after a resumption", |story| {
        story.transfer("t1", "a", "b", 30);
        story.feed(&[1]);
        story.feed(&[1]);
    }),
    ("feed", "postings out of order", |story| {
        story.transfer("t1", "a", "b", 30);
        story.transfer("t2", "a", "b", 5);
        story.feed(&[2, 1]);
    }),
];
