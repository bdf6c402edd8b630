//! Planted histories of a credit line with a limit of 60.

use super::Tell;

pub(super) const SOUND: &[(&str, Tell)] = &[
    ("a fully used credit limit", |story| {
        story.buy("b1", 50);
        story.over_credit_limit("b2", 11);
        story.buy("b3", 10);
    }),
    ("refused because of a purchase in flight", |story| {
        let process = story.begin_buy("b1", 50);
        story.read_line(0);
        story.over_credit_limit("b2", 20);
        story.read_line(50);
        story.end_buy(process, 50);
    }),
];

pub(super) const MISTAKES: &[(&str, &str, Tell)] = &[
    ("credit", "two purchases at once, and room for one", |story| {
        let process = story.begin_buy("b1", 31);
        story.buy("b2", 30);
        story.end_buy(process, 31);
    }),
    ("credit", "a purchase that is owed twice", |story| {
        story.buy("b1", 20);
        story.lend(20);
    }),
    ("credit", "a purchase that is not owed", |story| {
        story.buy("b1", 20);
        story.lend(-20);
    }),
    ("credit", "a refused purchase that would have fitted", |story| {
        story.buy("b1", 20);
        story.over_credit_limit("b2", 40);
    }),
    ("credit", "refused because of a later purchase", |story| {
        story.over_credit_limit("b1", 20);
        story.buy("b2", 50);
    }),
    ("credit", "a hold that outlives its purchase", |story| {
        story.buy("b1", 20);
        story.read_line(20);
    }),
];
