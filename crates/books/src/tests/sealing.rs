//! Replicas reach the same hash however they got their state.

use ledger::directory::{Name, Record};
use ledger::{AuditEntry, Message, Time};

use super::*;
use crate::ReadError;

#[test]
fn any_range_of_sealed_days_verifies() {
    let world = three_days();
    let [whole, head, tail] = [(0, 2), (0, 1), (2, 2)]
        .map(|(from, to)| verify(&export(&world, from, to), &[]).unwrap().remove(0));
    assert_eq!((whole.days, whole.journals, whole.audit_records), (3, 8, 4));
    assert_eq!((tail.days, tail.journals, tail.audit_records), (1, 3, 1));
    assert_eq!(whole.first, Some((date(0), Hash::default())));
    assert_eq!((tail.first.unwrap().1, tail.last), (head.last.unwrap().1, whole.last));

    let mut early = Export::new(one_shard(), date(0), date(3));
    ready(early.step(&world)).unwrap();
    assert!(matches!(ready(early.step(&world)), Err(ReadError::Unsealed(0))));
    let token = early.token().unwrap();
    assert!((0..token.len()).all(|end| Export::resume(&token[..end], one_shard()).is_none()));
}

#[test]
fn a_restarted_replica_resumes_from_the_logged_progress() {
    let (mut world, mut leader, mut restarted) =
        (group(0, 2), Sealer::default(), Sealer::default());
    apply(&mut world, [1, 2].map(|number| open(number, Currency::CNY)));
    for _ in 0..20 {
        apply(&mut world, vec![pay(1, 2, 1); 200]);
        lead(&mut leader, &mut world);
    }
    world.checkpoint();
    restarted.observe(&world.ledger);
    let steps = (0..).take_while(|_| ready(restarted.step(&world)).unwrap() == Step::More).count();
    assert!(steps < 5, "{steps} steps: it has read the day again");

    apply(&mut world, [pay(2, 1, 9), open(3, Currency::CNY)]);
    pass_days(&mut world, 1);
    let sealed = lead(&mut restarted, &mut world);
    assert_eq!(lead(&mut leader, &mut world), sealed);
    assert!(leader.has_hashed_alone() && !restarted.has_hashed_alone());
    assert_eq!(lead(&mut Sealer::default(), &mut world), sealed);
    assert_eq!(verify(&export(&world, 0, 0), &[sealed[0].own]).unwrap()[0].journals, 4_004);
}

#[test]
fn a_wrong_seal_is_noticed_and_does_not_spread() {
    let (mut world, mut sealer) = (group(0, 2), Sealer::default());
    apply(&mut world, [open(1, Currency::CNY)]);
    pass_days(&mut world, 1);
    let seal = ledger::days::Seal { number: 1, date: ledger::days::Date::at(START), hash: [7; 32] };
    apply(&mut world, [AuditEntry::Seal(seal).request(ledger::Key::from_u128(0)).command]);
    pass_days(&mut world, 1);
    let days = lead(&mut sealer, &mut world);
    assert_eq!(days.iter().map(|day| day.own == day.sealed).collect::<Vec<_>>(), [false, true]);
    assert_eq!(verify(&export(&world, 0, 1), &[]).unwrap_err().day, Some((0, date(0))));
}

#[test]
fn an_upgraded_shard_opens_with_its_balances_and_a_jump_costs_one_seal() {
    let (mut world, mut sealer) = (group(0, 1), Sealer::default());
    apply(&mut world, [1, 2].map(|number| open(number, Currency::CNY)));
    pass_days(&mut world, 1);
    assert_eq!(lead(&mut sealer, &mut world), []);
    let raise = Message::Record { name: Name::Level, version: 9, record: Record::Level(2) };
    let raise =
        Command::Deliver { books: account(0), from: 1, acked: 0, message: Some((1, raise)) };
    apply(&mut world, [pay(1, 2, 1), raise, open(3, Currency::CNY)]);
    apply(&mut world, [pay(1, 3, 50)]);
    pass_days(&mut world, 3_650);
    assert_eq!(lead(&mut sealer, &mut world).len(), 1);

    let lines = export(&world, 0, 3_000);
    assert!(lines[1].contains(r#""balance":"30000""#), "{}", lines[1]);
    let shard = verify(&lines, &[]).unwrap().remove(0);
    assert_eq!((shard.days, shard.journals, shard.audit_records), (1, 1, 1));
}

#[test]
fn the_ledger_ends_a_day_when_bills_do() {
    let midnight = date(1).start();
    for time in [Time(0), midnight.minus_ms(1), midnight] {
        assert_eq!(ledger::days::Date::at(time).start(), BusinessDate::at(time).start());
    }
}

#[test]
fn a_restarted_replica_that_cannot_read_the_last_sealed_day_seals_the_next() {
    struct Away;
    impl Source for Away {
        type Error = std::fmt::Error;

        fn shard(&self) -> u16 {
            0
        }

        async fn children(&self, _: &[ChildScan]) -> Result<Vec<Vec<Child>>, Self::Error> {
            Err(std::fmt::Error)
        }
    }

    let (mut world, mut restarted) = (three_days(), Sealer::default());
    restarted.observe(&world.ledger);
    assert!(ready(restarted.step(&Away)).is_err());
    pass_days(&mut world, 1);
    assert_eq!(lead(&mut restarted, &mut world).len(), 1, "it has read the sealed day again");
    assert_eq!(verify(&export(&world, 0, 3), &[]).unwrap()[0].days, 4);
}
