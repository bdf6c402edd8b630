//! Planted histories of limits. The customer may pay 60 a day, 40 of them by static QR codes, and
//! 90 in total.

use super::Tell;

const NAMED: bool = false;
const SCANNED: bool = true;

pub(super) const SOUND: &[(&str, Tell)] = &[
    ("both daily limits fully used", |story| {
        story.spend(("l1", 30, SCANNED));
        story.exceeded(("l2", 11, SCANNED), 10);
        story.spend(("l3", 10, SCANNED));
        story.read_customer();
        story.exceeded(("l4", 21, NAMED), 20);
        story.spend(("l5", 20, NAMED));
        story.exceeded(("l6", 1, NAMED), 0);
    }),
    ("refused because of a payment in flight", |story| {
        let process = story.begin_spend(("l1", 50, NAMED));
        story.read_customer();
        let transfer = story.spent(("l1", 50, NAMED));
        story.exceeded(("l2", 20, NAMED), 10);
        story.read_customer();
        story.end_spend(process, &transfer);
    }),
    ("a payment that counts until its money is back", |story| {
        let process = story.begin_spend(("l1", 30, SCANNED));
        story.exceeded(("l2", 20, SCANNED), 10);
        story.end_returned(process, 30);
        story.spend(("l3", 40, SCANNED));
    }),
    ("daily limits reset at midnight", |story| {
        story.spend(("l1", 60, NAMED));
        story.exceeded(("l2", 1, NAMED), 0);
        story.next_day();
        story.spend(("l3", 25, SCANNED));
        story.exceeded(("l4", 6, NAMED), 5);
    }),
];

pub(super) const MISTAKES: &[(&str, &str, Tell)] = &[
    ("limits", "two at once, and room for one", |story| {
        let process = story.begin_spend(("l1", 31, NAMED));
        story.spend(("l2", 30, SCANNED));
        let transfer = story.spent(("l1", 31, NAMED));
        story.end_spend(process, &transfer);
    }),
    ("limits", "too much by static QR codes", |story| {
        story.spend(("l1", 30, SCANNED));
        story.spend(("l2", 11, SCANNED));
    }),
    ("limits", "a payment that counts twice", |story| {
        story.spend(("l1", 20, NAMED));
        story.count(20);
    }),
    ("limits", "a payment that does not count", |story| {
        story.spend(("l1", 20, NAMED));
        story.count(-20);
    }),
    ("limits", "refused, although it would have fitted", |story| {
        story.spend(("l1", 20, NAMED));
        story.exceeded(("l2", 40, NAMED), 40);
    }),
    ("limits", "refused because of a payment that came later", |story| {
        story.exceeded(("l1", 20, NAMED), 10);
        story.spend(("l2", 50, NAMED));
    }),
    ("limits", "a day's counter that has forgotten a payment", |story| {
        story.spend(("l1", 20, SCANNED));
        story.exceeded(("l2", 200, SCANNED), 40);
    }),
    ("limits", "a returned payment that still counts", |story| {
        let process = story.begin_spend(("l1", 30, SCANNED));
        story.end_returned(process, 30);
        story.exceeded(("l2", 20, SCANNED), 10);
    }),
    ("limits", "paid twice, and counted once", |story| {
        story.spend(("l1", 20, SCANNED));
        story.spent(("l1", 20, SCANNED));
        story.count(-20);
    }),
    ("limits", "acknowledged, and not in the statement", |story| {
        story.spend(("l1", 20, SCANNED));
        story.forget_last_line("a");
    }),
];
