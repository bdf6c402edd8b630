//! Jitter, pauses, failure reasons and headers, and that none of them exists at level 1.

use ledger::batch::put_record;
use ledger::directory::LEVEL_2;
use ledger::feature::{LEVEL_5, LEVEL_6};
use products::endpoint::Clear;
use products::endpoint::{
    DeliveryFailure, DeliveryResult, HEADER_ENCRYPTED_BYTES_MAX, HEADER_NAME_BYTES_MAX, Header,
    Round, URL_BYTES_MAX,
};

use super::*;

type Status = Result<u16, DeliveryFailure>;

impl Run {
    fn raise(&mut self) {
        self.world.ledger.start_at_level(LEVEL_2).unwrap();
    }

    /// The report of a round in which the events that are due get these results in turn.
    fn report(&self, statuses: &[Status], pause_s: u32) -> Action {
        let due = self.attempts(&[0]).into_iter().zip(statuses.iter().cycle());
        let results = due.map(|(Attempt { event, .. }, &status)| DeliveryResult { event, status });
        Action::Record(Round { number: self.body().round, results: results.collect(), pause_s })
    }

    fn record(&mut self, statuses: &[Status], pause_s: u32) {
        self.act(&self.report(statuses, pause_s)).unwrap();
    }

    fn waits_ms(&self) -> BTreeSet<u64> {
        self.body().late.iter().map(|late| late.next.0 - self.world.at.0).collect()
    }
}

fn header(value_bytes: usize) -> Header {
    Header { name: "n".repeat(HEADER_NAME_BYTES_MAX), encrypted_value: vec![7; value_bytes] }
}

fn set_with(header: Header) -> Action {
    Action::SetWithHeader { url: "u".repeat(URL_BYTES_MAX), without_postings: false, header }
}

#[test]
fn level_1_has_no_jitter_pause_or_header() {
    let mut run = Run::new();
    run.charge(4);
    for action in [run.report(&[Ok(500)], 0), set_with(header(40))] {
        assert_eq!(run.act(&action), Err(Rejection::InvalidCommand));
    }
    let terms = Terms { account: CUSTOMER, url: "u".to_owned() };
    let terms = terms.encode_with(EventFilter::All, Some(&header(40)));
    let order = OrderId::new(AccountKind::Endpoint, 1 << 64, CUSTOMER.slot());
    let make = Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] };
    assert_eq!(run.ask(make.clone()), Err(Rejection::InvalidCommand));

    let mut attempts = run.attempts(&[429]);
    attempts[0].pause_s = 60;
    run.act(&Action::Sent { round: run.body().round, attempts }).unwrap();
    assert_eq!(run.waits_ms(), [15_000, 60_000].into());
    assert_eq!(run.body().paused_until(run.world.at), None);

    run.raise();
    run.ask(make).unwrap();
    assert_eq!(Body::of(run.world.ledger.order(&order).unwrap()).header(), Some(&header(40)));
}

#[test]
fn jitter_spreads_every_retry_by_up_to_a_fifth() {
    let mut run = Run::new();
    run.raise();
    run.charge(16);
    for again_s in AGAIN_S {
        run.record(&[Ok(500)], 0);
        let (waits, allowed) = (run.waits_ms(), again_s * 1_000..again_s * 1_200);
        assert!(waits.len() > 24 && waits.iter().all(|wait| allowed.contains(wait)), "{waits:?}");
        run.pass(allowed.end);
    }
    run.record(&[Ok(500)], 0);
    assert!(run.body().late.is_empty() && run.body().log.iter().all(|sent| sent.is_given_up));
}

#[test]
fn a_pause_holds_back_every_event_until_it_ends_or_the_endpoint_is_set() {
    let mut run = Run::new();
    run.raise();
    run.charge(1);
    run.record(&[Ok(429)], 3_600);
    run.charge(1);
    assert!(run.pass(3_599_999).external_calls.is_empty() && run.attempts(&[0]).is_empty());
    assert_eq!(run.pass(1).external_calls, [endpoint()]);
    assert_eq!(run.attempts(&[0]).len(), 4);

    run.record(&[Ok(429)], 3_600);
    run.pass(60_000);
    run.act(&Action::Set("https://new.example/".to_owned())).unwrap();
    assert_eq!(run.attempts(&[0]).len(), 4);
}

fn at_level(level: u32) -> Run {
    let mut run = Run::new();
    run.world.ledger.start_at_level(level).unwrap();
    run
}

#[test]
fn a_second_rotation_waits_unless_it_revokes() {
    let mut old = at_level(LEVEL_5);
    old.act(&Action::Rotate).unwrap();
    old.act(&Action::Rotate).unwrap();
    assert_eq!(old.act(&Action::Revoke), Err(Rejection::InvalidCommand));

    let mut run = at_level(LEVEL_6);
    run.act(&Action::Rotate).unwrap();
    let until = run.body().old_until;
    assert_eq!(run.act(&Action::Rotate), Err(Rejection::RotationInProgress { until }));
    run.pass(DAY_MS);
    run.act(&Action::Rotate).unwrap();
    run.act(&Action::Revoke).unwrap();
    assert!(run.body().secret == 3 && run.body().old_until <= run.world.at);
}

#[test]
fn a_change_keeps_what_it_omits_and_a_header_stays_with_its_url() {
    let settings = |run: &Run| (run.body().header().is_some(), run.body().filter());
    let set_twice = |level| {
        let (mut run, url) = (at_level(level), "a".to_owned());
        run.act(&Action::SetWithHeader { url, without_postings: true, header: header(40) })
            .unwrap();
        run.act(&Action::Set("a".to_owned())).unwrap();
        run
    };
    assert_eq!(settings(&set_twice(LEVEL_5)), (false, EventFilter::All));

    let mut run = set_twice(LEVEL_6);
    assert_eq!(settings(&run), (true, EventFilter::WithoutPostings));
    assert_eq!(run.act(&Action::Set("b".to_owned())), Err(Rejection::HeaderOmitted));
    for (filter, left) in [(false, EventFilter::WithoutPostings), (true, EventFilter::All)] {
        let (url, clear) = ("b".to_owned(), Clear { header: true, filter });
        run.act(&Action::SetAndClear { url, without_postings: false, header: None, clear })
            .unwrap();
        assert_eq!(settings(&run), (false, left));
    }
}

#[test]
fn reasons_stay_with_their_deliveries_across_the_upgrade() {
    let mut run = Run::new();
    run.charge(1);
    assert!(run.round(&[500]));
    run.raise();
    for _ in 0..LOG_MAX {
        run.charge(2);
        run.record(&[Ok(200), Err(DeliveryFailure::Tls), Ok(503)], 0);
        let body = run.body();
        assert_eq!(body.deliveries().count(), body.log.len());
        for (delivery, cause) in body.deliveries() {
            assert_eq!(cause, (delivery.status == 0).then_some(DeliveryFailure::Tls));
        }
    }
}

#[test]
fn the_largest_endpoint_and_the_largest_round_fit() {
    let mut run = Run::new();
    run.raise();
    let too_long = set_with(header(HEADER_ENCRYPTED_BYTES_MAX + 1));
    assert_eq!(run.act(&too_long), Err(Rejection::InvalidCommand));
    run.act(&set_with(header(HEADER_ENCRYPTED_BYTES_MAX))).unwrap();
    run.charge(LATE_MAX / 2);
    while run.body().late.len() < LATE_MAX {
        run.record(&[Err(DeliveryFailure::Timeout)], 0);
    }
    run.pass(60_000);
    let action = run.report(&[Err(DeliveryFailure::Timeout)], 1).encode();
    let command = Command::Act { order: endpoint(), action };
    put_record(&request(0, command.clone()), &mut Vec::new()).unwrap();
    run.ask(command).unwrap();
    assert!(run.body().late.iter().all(|late| late.tries == 2));
    assert!(run.world.ledger.order(&endpoint()).unwrap().body.len() <= ledger::BODY_BYTES_MAX);
}
