//! What the risk rules cost one payment of a busy wallet: its features, its score, and the change of its profile.

use std::fmt::Write as _;
use std::hint::black_box;

use ledger::Currency;
use products::risk::{
    DEFAULT_RULES, Features, Kind, Method, PayeeReports, Payment, Profile, Rules, Source, Verdict,
};

use crate::callgrind::{count, end_part};
use crate::work::NOW;
use crate::workloads::OPERATIONS;

/// A payment every 20 minutes keeps the profile full.
const APART_MS: u64 = 20 * 60 * 1_000;

pub(crate) fn screen() {
    for (name, text) in [("default-rules", DEFAULT_RULES), ("50-trees", &trees())] {
        let (rules, mut profile) =
            (Rules::parse(text).expect("the rules are valid"), Profile::default());
        for number in 0..OPERATIONS {
            let payment = payment(number);
            let score = count(|| {
                let score = black_box(&rules).score(&Features::of(&payment, &profile));
                profile.observe(payment.minor, payment.at);
                score
            });
            assert_eq!(
                (score.verdict, score.points),
                (Verdict::Allow, if name == "50-trees" { 50 } else { 0 })
            );
        }
        end_part(&format!("{name}/screen"));
    }
}

/// Each tree has eight leaves, of which one matches.
fn trees() -> String {
    let mut text = "flag at 100\n".to_owned();
    for (tree, leaf) in (0..50_u64).flat_map(|tree| (0..8).map(move |leaf| (tree, leaf))) {
        let [first, second, third] = [1, 2, 4].map(|bit| if leaf & bit == 0 { "<=" } else { ">" });
        let amount = tree.saturating_add(1).saturating_mul(200);
        let conditions = format!(
            "amount_minor {first} {amount} and percent_of_usual {second} 120 and payee_reporters {third} 0"
        );
        writeln!(text, "rule model: 1 if {conditions}").expect("a string takes any text");
    }
    text
}

fn payment(number: u64) -> Payment {
    let minor = (number.wrapping_mul(7_919) % 10_000).saturating_add(1);
    Payment {
        at: NOW.plus_ms(number.saturating_mul(APART_MS)),
        minor,
        currency: Currency::CNY,
        cny_minor: minor,
        kind: Kind::Transfer,
        source: Source::Balance,
        method: Method::DeviceKey,
        wallet_opened: Some(NOW),
        device_enrolled: Some(NOW),
        payee: PayeeReports::default(),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_payment_is_scored() {
        super::screen();
    }
}
