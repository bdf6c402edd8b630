//! Messages between orders, and dormancy, with a product that runs its input as a script.

use bincode::{Decode, Encode};
use ledger::directory::LEVEL_2;
use ledger::lists::{ListKind, ListState, Listing, Selection, Window};
use ledger::{
    AccountId, AccountKind, Amount, Books, Command, Currency, Direction, Effect, EventRules, Input,
    MESSAGES_MAX, Order, OrderId, OrderKind, Outcome, Present, Product, Products, Rejection,
    Request, RequestResult, Restore, Spending, Step, SubKind, TenantId, Time, TransferId, Trigger,
    codec,
};

use crate::world::{BOOKS, START, World, request};

const LIST: ListKind = ListKind(83);
const HOUR_MS: u64 = 3_600_000;

#[derive(Clone, Debug, PartialEq, Encode, Decode)]
enum Do {
    Note(u8),
    Send(OrderId, Vec<Do>),
    /// Makes the caller wait until the other order has sent this result back.
    Consult(OrderId, Result<(), Rejection>),
    Answer(TransferId, Result<(), Rejection>),
    /// Pays one minor unit from the wallet of shard 0 to that of a shard.
    Spend(u16),
    At(Time, Vec<Do>),
    Reject,
    End,
}

#[derive(Debug, Default, Encode, Decode)]
struct Body {
    notes: Vec<u8>,
    returned: Vec<Rejection>,
    spent: u8,
    when_due: Vec<Do>,
}

fn encode(value: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec::put_cold(value, &mut bytes);
    bytes
}

fn body(order: &Order) -> Body {
    codec::get_cold(&order.body).unwrap_or_default()
}

#[derive(Debug)]
struct Scripted {
    is_made_by_message: bool,
}

impl EventRules for Scripted {}

impl Products for Scripted {
    fn product(&self, _: OrderKind) -> Option<&dyn Product> {
        Some(self)
    }
}

impl Product for Scripted {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let (mut body, mut step, mut script) = (body(order), Step::unchanged(order), Vec::new());
        match trigger {
            Trigger::Made { terms: bytes, .. }
            | Trigger::Asked(bytes)
            | Trigger::Received { message: bytes, .. } => {
                script = codec::get_cold(bytes).unwrap();
            }
            Trigger::Due => (step, script) = (Step::wait(None), body.when_due.clone()),
            Trigger::Undelivered { why, .. } => body.returned.push(why),
            Trigger::Spent { .. } => body.spent += 1,
            Trigger::Paid { .. } | Trigger::Told(_) | Trigger::Refused(_) => unreachable!(),
        }
        for next in script {
            match next {
                Do::Note(note) => body.notes.push(note),
                Do::Send(to, script) => step.effects.push(Effect::Send(to, encode(&script))),
                Do::Consult(other, result) => {
                    let reply =
                        vec![Do::Send(order.id, vec![Do::Answer(present.transfer(), result)])];
                    step.effects.extend([Effect::AnswerLater, Effect::Send(other, encode(&reply))]);
                }
                Do::Answer(request, result) => step.effects.push(Effect::Answer(request, result)),
                Do::Spend(shard) => step.effects.push(Effect::Spend(Spending {
                    payer: wallet(0),
                    payee: wallet(shard),
                    amount: Amount::from_minor(1).unwrap(),
                    agreed_at: None,
                    is_collection: false,
                    note: Vec::new(),
                })),
                Do::At(due, script) => (step, body.when_due) = (Step::wait(due), script),
                Do::Reject => return Err(Rejection::OfferEnded),
                Do::End => step = step.end(),
            }
        }
        Ok(Step { body: Some(encode(&body)), ..step })
    }

    fn level(&self, _: Input<'_>) -> u32 {
        LEVEL_2
    }

    fn may_sleep(&self, _: &Order) -> bool {
        true
    }

    fn is_made_by_message(&self) -> bool {
        self.is_made_by_message
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        let live = ListState::Live(*body(order).notes.last()?);
        let state = order.ended_at.map_or(live, |_| ListState::Final(0));
        Some(Listing { kind: LIST, state, accounts: [wallet(0); 2] })
    }
}

fn wallet(shard: u16) -> AccountId {
    AccountId::in_slot(0x0192_0000_0000_7000_8000_0000_0000_0000, BOOKS().shards.first_slot(shard))
}

fn id(shard: u16, number: u128) -> OrderId {
    OrderId::of_kind(SubKind::Bookmark.into(), number << 16, wallet(shard).slot())
}

fn make(order: OrderId, script: &[Do]) -> Command {
    Command::Make { order, currency: Currency::CNY, terms: encode(&script), seed: [0; 32] }
}

fn act(order: OrderId, script: &[Do]) -> Command {
    Command::Act { order, action: encode(&script) }
}

fn note(to: OrderId, note: u8) -> Do {
    Do::Send(to, vec![Do::Note(note)])
}

/// Two shards, each with a wallet and the dormant orders 1 and 2.
struct Pair {
    shards: [World; 2],
    keys: u64,
}

impl Pair {
    fn new() -> Self {
        Self::of(&Scripted { is_made_by_message: false })
    }

    fn of(product: &'static Scripted) -> Self {
        let shards = [0, 1].map(|shard| World::with_products(Books { shard, ..BOOKS() }, product));
        let mut pair = Self { shards, keys: 0 };
        for shard in [0, 1] {
            pair.shards[usize::from(shard)].ledger.start_at_level(LEVEL_2).unwrap();
            let (currency, kind, opening) =
                (Currency::CNY, AccountKind::Wallet, Amount::from_minor(9).ok());
            let open = Command::Open { account: wallet(shard), currency, kind, opening };
            pair.submit([open, make(id(shard, 1), &[]), make(id(shard, 2), &[])]);
        }
        pair.settle();
        pair
    }

    fn home(&mut self, subject: u128) -> &mut World {
        &mut self.shards[usize::from(BOOKS().shards.shard(AccountId::from_u128(subject).slot()))]
    }

    /// Applies one entry.
    fn submit(&mut self, commands: impl IntoIterator<Item = Command>) {
        let requests: Vec<_> =
            (self.keys + 1..).zip(commands).map(|(key, it)| request(key, it)).collect();
        self.keys += u64::try_from(requests.len()).unwrap();
        for answer in self.home(requests[0].command.subject()).apply(requests) {
            answer.outcome.unwrap();
        }
    }

    /// Delivers everything twice, with a restart from a checkpoint before each entry. Returns the late outcomes.
    fn settle(&mut self) -> Vec<Outcome> {
        let mut finals = Vec::new();
        for (from, to) in [(0_u16, 1_u16), (1, 0)].repeat(4) {
            let sender = &self.shards[usize::from(from)].ledger;
            let deliveries = sender.outbox(to, 0).chain(sender.outbox(to, 0)).map(|sent| {
                let message = Some((sent.number, sent.message));
                request(
                    0,
                    Command::Deliver { books: wallet(to), from, acked: sender.inbox(to), message },
                )
            });
            let deliveries = deliveries.collect();
            let receiver = &mut self.shards[usize::from(to)];
            receiver.checkpoint();
            finals.extend(receiver.decide(deliveries).finals.into_iter().map(|(_, it)| it));
        }
        assert!(self.shards.iter().all(|it| it.ledger.order_messages() == 0));
        finals
    }

    fn body(&mut self, id: OrderId) -> Body {
        body(&self.home(id.to_u128()).order(&id).unwrap())
    }

    /// Runs the timers of shard 0 up to a time. Returns the most orders that were in memory between entries.
    fn run_timers(&mut self, until: Time) -> u64 {
        let (world, mut awake) = (&mut self.shards[0], 0);
        world.at = until;
        while world.ledger.next_timer().is_some_and(|due| due <= until) {
            world.decide(Vec::new());
            awake = awake.max(world.ledger.open_orders().0);
        }
        world.checkpoint();
        awake
    }
}

#[test]
fn messages_reach_a_dormant_order_once_and_in_order() {
    for target in [id(0, 2), id(1, 2)] {
        let mut pair = Pair::new();
        // More than a page of a checkpoint.
        pair.submit((0..150).map(|number| act(id(0, 1), &[note(target, number)])));
        pair.settle();
        assert_eq!(pair.body(target).notes, (0..150).collect::<Vec<_>>());
        assert_eq!(pair.home(target.to_u128()).ledger.open_orders(), (0, 2));
    }
}

#[test]
fn an_order_in_memory_gets_its_message_in_the_same_entry() {
    let mut pair = Pair::new();
    pair.submit([act(id(0, 1), &[note(id(0, 2), 1), note(id(0, 1), 2)])]);
    assert_eq!([1, 2].map(|it| pair.body(id(0, it)).notes), [vec![2], vec![]]);
    assert_eq!(pair.shards[0].ledger.next_timer(), Some(START));
}

#[test]
fn a_message_that_changes_nothing_comes_back() {
    for shard in [0, 1] {
        let mut pair = Pair::new();
        let [rejecting, ended, foreign, missing] = [2, 3, 4, 5].map(|number| id(shard, number));
        pair.submit([make(ended, &[Do::End])]);
        let other_tenant = Request { tenant: TenantId(7), ..request(0, make(foreign, &[])) };
        pair.home(foreign.to_u128()).apply(vec![other_tenant]);
        let overdone = vec![Do::Note(1), Do::Spend(1), Do::Spend(1)];
        pair.submit([
            act(id(0, 1), &[Do::Send(rejecting, vec![Do::Reject]), Do::Send(rejecting, overdone)]),
            act(id(0, 1), &[ended, foreign, missing].map(|to| note(to, 1))),
        ]);
        pair.settle();
        let returned = pair.body(id(0, 1)).returned;
        assert_eq!(returned[..2], [Rejection::OfferEnded, Rejection::InvalidCommand]);
        assert_eq!(returned[2..], [Rejection::OrderNotFound; 3]);
        assert!([rejecting, foreign].iter().all(|it| pair.body(*it).notes.is_empty()));
    }
}

#[test]
fn a_message_can_create_its_target_but_not_revive_it() {
    let (mut pair, new) = (Pair::of(&Scripted { is_made_by_message: true }), id(1, 3));
    for message in [note(new, 1), note(new, 2), Do::Send(new, vec![Do::End]), note(new, 3)] {
        pair.submit([act(id(0, 1), &[message])]);
        pair.settle();
    }
    assert_eq!(pair.body(new).notes, [1, 2]);
    assert_eq!(pair.body(id(0, 1)).returned, [Rejection::OrderNotFound]);
}

#[test]
fn a_key_waits_for_the_answer_of_its_own_order() {
    for result in [Ok(()), Err(Rejection::OfferEnded)] {
        let script = [Do::Consult(id(1, 1), result)];
        for command in [act(id(0, 1), &script), make(id(0, 3), &script)] {
            let (mut pair, asked) = (Pair::new(), request(0, command));
            let said = pair.shards[0].decide(vec![asked.clone(); 2]).answers;
            assert_eq!(said, [false, true].map(|replayed| RequestResult::Later { replayed }));
            let pending = pair.shards[0].ledger.pending(&asked.scoped_key()).unwrap();
            pair.submit([act(id(0, 2), &[Do::Answer(pending, Err(Rejection::RiskDenied))])]);

            let finals = pair.settle();
            assert_eq!(finals, [pair.shards[0].apply(vec![asked])[0].outcome]);
            assert_eq!(finals[0].map(|it| it.transfer), result.map(|()| pending));
            assert_eq!(pair.shards[0].ledger.open_orders().0, 0);
        }
    }
}

#[test]
fn an_order_stays_awake_until_it_has_heard_of_each_transfer() {
    let mut pair = Pair::new();
    pair.submit([act(id(1, 1), &[1, 1, 0].map(|to| Do::Send(id(0, 1), vec![Do::Spend(to)])))]);
    pair.settle();
    assert_eq!(pair.body(id(0, 1)).spent, 2);
    assert_eq!(pair.body(id(1, 1)).returned, [Rejection::SameAccount]);
    assert_eq!(pair.shards[1].ledger.account(&wallet(1)).unwrap().posted, 11);
    assert_eq!(pair.shards[0].ledger.open_orders(), (0, 2));
}

#[test]
fn a_backup_in_the_middle_of_an_entry_keeps_its_messages() {
    let mut pair = Pair::new();
    let send = act(id(0, 1), &[note(id(0, 1), 1), note(id(1, 1), 1)]);
    pair.submit([send, Command::StateCut { books: wallet(0), cut: 1 }]);
    let (_, image) = pair.shards[0].ledger.take_state_image().unwrap();
    let mut restore = Restore::new(BOOKS());
    image.pages().for_each(|(name, value)| restore.page(&name, &value).unwrap());
    assert_eq!(restore.finish().unwrap().order_messages(), 2);
}

#[test]
fn a_mass_deadline_wakes_orders_only_as_they_are_run() {
    let (mut pair, hour) = (Pair::new(), START.plus_ms(HOUR_MS));
    let due = hour.plus_ms(61_001);
    pair.submit((3..600).map(|number| make(id(0, number), &[Do::At(due, vec![Do::Note(1)])])));
    // Two are woken early. One keeps its deadline.
    pair.submit([act(id(0, 3), &[]), act(id(0, 4), &[Do::At(hour, vec![Do::Note(1)])])]);
    for early in [0, 60_000, 61_000] {
        assert_eq!(pair.run_timers(hour.plus_ms(early)), 0);
    }
    let done = |pair: &mut Pair| (3..600).filter(|it| pair.body(id(0, *it)).notes == [1]).count();
    assert_eq!(done(&mut pair), 1);
    pair.shards[0].at = due;
    pair.submit([act(id(0, 1), &[])]);
    assert!((2..=11).contains(&done(&mut pair)), "a request waits for few of them");
    let before = done(&mut pair);
    pair.shards[0].at = due.plus_ms(2);
    pair.submit(vec![act(id(0, 1), &[]); 10]);
    assert_eq!(done(&mut pair) - before, 2, "the pace is set by time, and not by requests");
    assert_eq!(pair.run_timers(due.plus_ms(2)), 0);
    assert_eq!(done(&mut pair), 597);
}

#[test]
fn deadlines_wait_on_disk_while_a_peer_takes_no_messages() {
    let (mut pair, due) = (Pair::new(), START.plus_ms(HOUR_MS));
    let script = [Do::At(due, vec![note(id(1, 1), 1); 16])];
    pair.submit((3..1_700).map(|number| make(id(0, number), &script)));
    assert_eq!(pair.run_timers(due), 0);
    assert_eq!(pair.shards[0].ledger.order_messages(), MESSAGES_MAX / 4 * 3);
    assert_eq!(pair.shards[0].ledger.next_timer(), Some(due.plus_ms(60_000)));
}

#[test]
fn a_dormant_order_is_listed_from_disk_and_keeps_its_position() {
    let (mut pair, window) = (Pair::new(), Window::new(Direction::OldestFirst, 10));
    let mut first = None;
    let live = [1, 2, 1].map(|state| (Do::Note(state), ListState::Live(state)));
    for (change, state) in live.into_iter().chain([(Do::End, ListState::Final(0))]) {
        pair.submit([act(id(0, 1), &[change])]);
        let world = &mut pair.shards[0];
        world.checkpoint();
        let selection =
            Selection { tenant: TenantId(0), kind: LIST, states: vec![state], account: None };
        let in_memory = world.ledger.live_ids(&selection, window);
        assert!(in_memory.rows.is_empty());
        let stored = selection.scans(window).iter().map(|scan| world.children(scan)).collect();
        let rows = window.ids(in_memory, stored).rows;
        assert_eq!(rows, [(*first.get_or_insert(rows[0].0), id(0, 1).to_u128())]);
    }
}
