//! An account's own events: its opening, postings and holds, in the order in which they happened.

use ledger::{HoldChange, HoldId, JournalKind};

use super::*;

const OTHER: AccountId = person(2);

pub(super) fn transfer(debit: AccountId, credit: AccountId, units: u64) -> Command {
    Command::Transfer { debit, credit, amount: minor(units), currency: Currency::CNY }
}

fn open(account: AccountId) -> Command {
    Command::Open { account, currency: Currency::CNY, kind: AccountKind::Wallet, opening: None }
}

fn hold_id(number: u128) -> HoldId {
    HoldId::from_u128(person(9).to_u128() + (number << 20))
}

fn hold(number: u128, units: u64) -> Command {
    let (hold, amount, currency) = (hold_id(number), minor(units), Currency::CNY);
    Command::Hold { debit: OTHER, hold, credit: SHOP, amount, currency, timeout_ms: 1_000 }
}

impl Run {
    fn at_once(&mut self, commands: Vec<Command>) {
        let requests = commands.into_iter().map(|command| {
            self.asked += 1;
            request(self.asked, command)
        });
        let requests = requests.collect();
        self.world.decide(requests);
    }

    fn heard(&self, account: AccountId) -> Vec<String> {
        let say = |(_, event): (EventPlace, Event)| {
            let event_kind = EventKind::read(&event.what).unwrap();
            if let EventKind::Posted { kind, is_credit, amount, balance, .. } = event_kind {
                format!("{kind:?} {}{amount} = {balance}", if is_credit { '+' } else { '-' })
            } else if let EventKind::Hold { change, amount, .. } = event_kind {
                format!("{change:?} {}", amount.minor())
            } else {
                format!("{event_kind:?}")
            }
        };
        self.all(account).into_iter().map(say).collect()
    }
}

#[test]
fn the_events_of_one_entry_are_in_order_and_rejections_have_none() {
    let mut run = Run::new();
    let post = |units, release_rest| Command::Post {
        hold: hold_id(1),
        amount: Some(minor(units)),
        release_rest,
    };
    run.at_once(vec![
        open(OTHER),
        open(OTHER),
        transfer(CUSTOMER, OTHER, 100),
        hold(1, 30),
        transfer(OTHER, SHOP, 71),
        post(10, false),
        post(5, true),
        hold(2, 7),
        Command::Void { hold: hold_id(2) },
        Command::Void { hold: hold_id(2) },
        hold(3, 80),
    ]);
    run.world.at = run.world.at.plus_ms(1_000);
    run.at_once(vec![transfer(OTHER, SHOP, 85), Command::Close { account: OTHER }]);
    let expected = [
        "AccountOpened",
        "Transfer +100 = 100",
        "Placed 30",
        "Post -10 = 90",
        "Posted 10",
        "Post -5 = 85",
        "Posted 5",
        "Released 15",
        "Placed 7",
        "Released 7",
        "Placed 80",
        "Expired 80",
        "Transfer -85 = 0",
        "AccountClosed",
    ];
    assert_eq!(run.heard(OTHER), expected);
    run.world.checkpoint();
    assert_eq!(run.heard(OTHER), expected, "from a volume");

    let first = |account| EventKind::read(&run.all(account)[0].1.what);
    assert!(matches!(first(SHOP), Some(EventKind::Posted { kind: JournalKind::Opening, .. })));
    let placed =
        EventKind::Hold { hold: hold_id(1), change: HoldChange::Placed, amount: minor(30) };
    assert_eq!(EventKind::read(&run.all(OTHER)[2].1.what), Some(placed));
}

#[test]
fn a_posting_wakes_the_leader_only_if_an_endpoint_wants_it() {
    let mut run = Run::new();
    let url = || "https://shop.example/".to_owned();
    let is_heard = |run: &mut Run| {
        let reported = run.decide(transfer(CUSTOMER, SHOP, 1)).reported;
        assert!(reported.iter().all(|(_, account)| *account == SHOP));
        !reported.is_empty()
    };
    assert!(is_heard(&mut run));
    run.world.checkpoint();
    assert!(is_heard(&mut run), "after a restart");
    assert!(run.round(&[200]));
    assert_eq!(run.taken.len(), 2);

    run.act(&Action::SetWithoutPostings(url())).unwrap();
    assert!(!is_heard(&mut run) && !run.round(&[200]));
    run.charge(1);
    assert!(run.round(&[200]));
    assert_eq!(run.taken.len(), 4, "the charge, and no posting");

    run.act(&Action::Set(url())).unwrap();
    assert!(is_heard(&mut run));
    run.act(&Action::Stop).unwrap();
    assert!(!is_heard(&mut run));
}

proptest! {
    #![proptest_config(crate::properties::sampled(48))]

    /// Covers accounts with many postings and with few, in memory and in volumes.
    #[test]
    fn pages_of_any_size_have_each_line_and_report_once(
        entries in vec((vec(0..24_u8, 1..60), 0..6_u8), 1..8),
        limit in 1..12_usize,
    ) {
        let mut run = Run::new();
        run.at_once(vec![open(OTHER), transfer(CUSTOMER, OTHER, 10_000)]);
        let mut holds = 0;
        for (commands, then) in entries {
            let commands = commands.into_iter().map(|which| match which {
                0 => transfer(OTHER, SHOP, 1),
                1 => {
                    holds += 1;
                    hold(holds, 1)
                }
                _ => transfer(CUSTOMER, SHOP, 1),
            });
            run.at_once(commands.collect());
            match then {
                0 => run.world.checkpoint(),
                1 => run.world.freeze(),
                _ => {}
            }
        }
        for account in [SHOP, OTHER] {
            let lines = run.world.statement(account);
            let mut all: Vec<_> = lines.iter().map(|line| run.world.ledger.event_of(line)).collect();
            all.extend(run.world.events(account, EventPlace::default()));
            all.sort_by_key(|(place, _)| *place);
            let mut after = EventPlace::default();
            for expected in all.chunks(limit).chain([&[][..]]) {
                let page = run.world.events_of(account, after, EventFilter::All, limit);
                prop_assert_eq!(&page[..], expected);
                after = page.last().map_or(after, |(place, _)| *place);
            }
        }
    }
}
