//! A month of wires and payouts, with returns, repeated files, kills and runs that race.

use std::process::Stdio;
use std::time::{Duration, Instant};

use super::model::{Entry, camt053, camt054, entry, mt940, pain002, values};
use super::tenant::{FAR, NEAR, Tenant};

/// Runs each command twice: every fifth time at once, and otherwise with the first copy killed.
#[derive(Default)]
struct Faults {
    runs: u32,
    whole_run: Duration,
}

impl Faults {
    fn run(&mut self, tenant: &Tenant, words: &str) {
        let began = Instant::now();
        let mut first =
            tenant.0.command(words).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let races = self.runs.is_multiple_of(5);
        if !races {
            // This waits for nothing: the result must be the same wherever the kill lands.
            std::thread::sleep(self.whole_run * self.runs / 6);
            first.kill().unwrap();
        }
        let (code, out, err) = tenant.0.run(words);
        first.wait().unwrap();
        assert_eq!(code, 0, "{words}: {out}{err}");
        if races {
            self.whole_run = began.elapsed();
        }
        self.runs += 1;
    }
}

#[test]
fn a_month_ends_with_the_mirror_equal_to_the_bank() {
    let tenant = Tenant::new();
    let (mut reading, mut paying) = (Faults::default(), Faults::default());
    let (mut month, mut files) = (Vec::<Entry>::new(), Vec::new());
    let (mut near, mut far, mut coming_back) = (0, 0, None::<String>);
    // Each turn is the six days that end on `day`.
    for day in (6..=30).step_by(6) {
        let (opening, mut entries, mut new) = (near + far, Vec::new(), Vec::new());
        for day in [day - 5, day] {
            let twin = entry(day, 50, "", NEAR);
            entries.extend([twin.clone(), twin, entry(day, 50, &format!("INV-{day}"), FAR)]);
            (near, far) = (near + 100, far + 50);
        }
        if let Some(reference) = coming_back.take() {
            entries.push(entry(day, 30, &reference, "Return"));
            far += 30;
        }
        if day > 6 {
            let rows = format!("a{day},acc_near,30 b{day},acc_far,30 c{day},acc_near,11");
            paying.run(&tenant, &tenant.paying(&rows));
            let xml = tenant.upload().concat();
            let order = values(&xml, "<MsgId>")[0];
            let [paid, returned, rejected] = values(&xml, "<EndToEndId>")[..] else {
                panic!("{xml}")
            };
            tenant.reconcile(&[&pain002(order, Some(rejected), "RJCT", "AC01")], &[]);
            if day % 18 == 0 {
                entries.push(entry(day, -60, "", &format!("Batch {order}")));
            } else {
                new.push(pain002(order, Some(paid), "ACSC", ""));
                entries.extend([paid, returned].map(|it| entry(day, -30, it, "Payment")));
            }
            (near, far, coming_back) = (near - 30, far - 30, Some(returned.to_owned()));
        }
        let mut statements = [camt053(opening, &entries), mt940(opening, &entries)];
        statements.rotate_left(usize::from(day % 12 == 0));
        let [now, later] = statements;
        new.extend([camt054(&entries[1..3]), now]);
        new.extend(files.last().cloned());
        reading.run(&tenant, &tenant.reconciling(&Vec::from_iter(new.iter().map(String::as_str))));
        files.extend(new.into_iter().chain([later]));
        month.extend(entries);
    }
    files.push(camt053(0, &month));
    let report = tenant.reconcile(&Vec::from_iter(files.iter().rev().map(String::as_str)), &[]);
    assert_eq!([&report["matched"], &report["booked"]], [month.len(), 0]);
    assert_eq!(report["closing"]["books"], (near + far) * 100);
    assert_eq!(
        ["acc_bank", "acc_near", "acc_far"].map(|it| tenant.balance(it)),
        [[-near - far, 0], [near, 0], [far, 0]]
    );
}
