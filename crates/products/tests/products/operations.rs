//! The operations that move money. Each function sets the scene, and returns the step that moves
//! [`UNITS`] from the payer to the payee.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

use ledger::{
    AccountId, AccountKind, Command, Currency, HoldId, Leg, OrderId, TenantId, TransferId,
};
use products::customer::{self, Card, CardId, Part, Payment, Schedule, Wanted, Way};
use products::repayment::{self, BankCard, Kind};
use products::{Rate, envelope, merchant, offer};

use super::scene::{BANK, OPERATOR, Party, Scene, minor};

pub(super) const UNITS: u64 = 100;
const CHARGED: u64 = 10 * UNITS;
const DAY_MS: u64 = 24 * 3_600_000;
const CNY: Currency = Currency::CNY;
pub(super) const CARD: Option<CardId> = Some(CardId(2));

#[allow(clippy::large_enum_variant, reason = "a test has one at a time")]
pub(super) enum Step {
    Ask(TenantId, Command),
    Wait(u64),
}

pub(super) fn pays(from: Party, credit: AccountId, units: u64) -> Command {
    Command::Transfer { debit: from.account, credit, amount: minor(units), currency: CNY }
}

fn act(party: Party, order: OrderId, action: Vec<u8>) -> Step {
    Step::Ask(party.tenant, Command::Act { order, action })
}

fn make(
    scene: &mut Scene,
    tenant: TenantId,
    kind: AccountKind,
    beside: AccountId,
    terms: Vec<u8>,
) -> OrderId {
    let order = OrderId::new(kind, beside.to_u128(), beside.slot());
    scene.submit(tenant, Command::Make { order, currency: CNY, terms, seed: [0; 32] });
    order
}

fn payer_pays(scene: &Scene, credit: AccountId) -> Step {
    Step::Ask(scene.payer.tenant, pays(scene.payer, credit, UNITS))
}

/// Takes a step now, and leaves only the bank's answer to come.
pub(super) fn begun(scene: &mut Scene, prepare: fn(&mut Scene) -> Step) -> Step {
    let Step::Ask(tenant, command) = prepare(scene) else { panic!("not a request") };
    scene.ask(tenant, command).unwrap();
    Step::Wait(1)
}

pub(super) fn transfer(scene: &mut Scene) -> Step {
    payer_pays(scene, scene.payee.account)
}

pub(super) fn multi_transfer(scene: &mut Scene) -> Step {
    let (debit, credit) = (scene.payer.account, scene.payee.account);
    let legs = vec![Leg { debit, credit, amount: minor(UNITS / 2) }; 2];
    Step::Ask(scene.payer.tenant, Command::MultiTransfer { initiator: debit, currency: CNY, legs })
}

fn hold(scene: &Scene) -> (HoldId, Command) {
    let (debit, credit, amount) = (scene.payer.account, scene.payee.account, minor(UNITS));
    let hold = HoldId::from_u128(debit.to_u128());
    (hold, Command::Hold { debit, hold, credit, amount, currency: CNY, timeout_ms: DAY_MS })
}

pub(super) fn place_hold(scene: &mut Scene) -> Step {
    Step::Ask(scene.payer.tenant, hold(scene).1)
}

pub(super) fn post_hold(scene: &mut Scene) -> Step {
    let (hold, place) = hold(scene);
    scene.attempt(scene.payer, place);
    Step::Ask(scene.payer.tenant, Command::Post { hold, amount: None, release_rest: true })
}

pub(super) fn reverse(scene: &mut Scene) -> Step {
    let credit = scene.payer.account;
    let paid = scene.ask(scene.payee.tenant, pays(scene.payee, credit, UNITS));
    let none = TransferId { shard: 0, index: 1, position: 9 };
    let transfer = paid.map_or(none, |posted| posted.transfer);
    Step::Ask(scene.payer.tenant, Command::Reverse { credit, transfer })
}

pub(super) fn charge(scene: &mut Scene, of: Party, units: u64) -> OrderId {
    let (merchant, amount) = (of.account, minor(units));
    let share_cap = Rate::from_ppm(300_000).unwrap();
    let terms = merchant::Terms { merchant, amount, fee: Rate::ZERO, share_cap };
    make(scene, of.tenant, AccountKind::Charge, merchant.bucket(2), terms.encode())
}

/// A charge that a third account, of the merchant's own tenant, has paid.
fn paid_charge(scene: &mut Scene, of: Party, units: u64) -> OrderId {
    let (order, buyer) =
        (charge(scene, of, units), Party { account: crate::cluster::person(2), ..of });
    scene.open(buyer, units);
    scene.attempt(buyer, pays(buyer, order.payee(), units));
    order
}

pub(super) fn pay_charge(scene: &mut Scene) -> Step {
    let order = charge(scene, scene.payee, UNITS);
    payer_pays(scene, order.payee())
}

pub(super) fn share(scene: &mut Scene) -> Step {
    let order = paid_charge(scene, scene.payer, CHARGED);
    act(
        scene.payer,
        order,
        merchant::Action::Share(vec![(scene.payee.account, minor(UNITS))]).encode(),
    )
}

pub(super) fn return_share(scene: &mut Scene) -> Step {
    let order = paid_charge(scene, scene.payee, CHARGED);
    let action = merchant::Action::Share(vec![(scene.payer.account, minor(UNITS))]).encode();
    scene.attempt(scene.payee, Command::Act { order, action });
    payer_pays(scene, order.return_payee())
}

pub(super) fn refund(scene: &mut Scene, is_settled: bool) -> Step {
    let order = charge(scene, scene.payer, CHARGED);
    scene.attempt(scene.payee, pays(scene.payee, order.payee(), CHARGED));
    if is_settled {
        scene.attempt(
            scene.payer,
            Command::Act { order, action: merchant::Action::Settle.encode() },
        );
        if order.slot() != scene.payer.account.slot() {
            return payer_pays(scene, order.refund_payee());
        }
    }
    act(scene.payer, order, merchant::Action::Refund(minor(UNITS)).encode())
}

pub(super) fn settle(scene: &mut Scene) -> Step {
    let order = paid_charge(scene, scene.payee, UNITS);
    act(scene.payee, order, merchant::Action::Settle.encode())
}

pub(super) fn settle_when_due(scene: &mut Scene) -> Step {
    paid_charge(scene, scene.payee, UNITS);
    Step::Wait(31 * DAY_MS)
}

fn envelope(scene: &mut Scene, from: Party) -> OrderId {
    let (sender, split) = (from.account, envelope::Split::Even);
    let terms = envelope::Terms { sender, total: minor(UNITS), shares: 1, split };
    make(
        scene,
        from.tenant,
        AccountKind::Envelope,
        scene.payer.account,
        terms.encode_lasting(60_000),
    )
}

pub(super) fn send_envelope(scene: &mut Scene) -> Step {
    let order = envelope(scene, scene.payer);
    payer_pays(scene, order.payee())
}

pub(super) fn claim_envelope(scene: &mut Scene) -> Step {
    let order = envelope(scene, scene.payer);
    scene.attempt(scene.payer, pays(scene.payer, order.payee(), UNITS));
    act(scene.payer, order, envelope::Action::Open { receiver: scene.payee.account }.encode())
}

pub(super) fn expire_envelope(scene: &mut Scene) -> Step {
    let order = envelope(scene, scene.payee);
    scene.attempt(scene.payee, pays(scene.payee, order.payee(), UNITS));
    Step::Wait(DAY_MS)
}

fn offer(scene: &mut Scene, from: Party, to: Party) -> OrderId {
    let terms = offer::Terms { sender: from.account, receiver: to.account, amount: minor(UNITS) };
    make(scene, from.tenant, AccountKind::Offer, to.account, terms.encode())
}

pub(super) fn send_offer(scene: &mut Scene) -> Step {
    let order = offer(scene, scene.payer, scene.payee);
    payer_pays(scene, order.payee())
}

pub(super) fn accept_offer(scene: &mut Scene) -> Step {
    let order = offer(scene, scene.payer, scene.payee);
    scene.attempt(scene.payer, pays(scene.payer, order.payee(), UNITS));
    act(scene.payer, order, offer::Action::Accept { receiver: scene.payee.account }.encode())
}

pub(super) fn return_offer(scene: &mut Scene) -> Step {
    let order = offer(scene, scene.payee, scene.payer);
    scene.attempt(scene.payee, pays(scene.payee, order.payee(), UNITS));
    act(scene.payee, order, offer::Action::Return.encode())
}

/// A customer with cards 1 and 2.
pub(super) fn customer(scene: &mut Scene, Party { account, tenant }: Party) -> OrderId {
    let (order, terms) =
        (customer::wallet::record_id(tenant, account), customer::Terms { account }.encode());
    scene.submit(tenant, Command::Make { order, currency: CNY, terms, seed: [0; 32] });
    for number in [1, 2] {
        let card = Card {
            id: CardId(number),
            bank: BANK,
            token: format!("tok_{number}"),
            window_ms: 60_000,
            brand: String::new(),
            last_four: 0,
            fingerprint: None,
            is_others: false,
            label: String::new(),
        };
        scene.submit(tenant, Command::Act { order, action: customer::Action::Bind(card).encode() });
    }
    order
}

fn customer_pays(scene: &mut Scene, payee: AccountId, from: Option<CardId>) -> Step {
    let (amount, way, is_confirmed, until) = (minor(UNITS), Way::Online, false, None);
    let payment = Payment { payee, amount, currency: CNY, way, is_confirmed, from, until };
    act(scene.payer, customer(scene, scene.payer), customer::Action::Pay(payment).encode())
}

pub(super) fn pay(scene: &mut Scene, from: Option<CardId>) -> Step {
    customer_pays(scene, scene.payee.account, from)
}

pub(super) fn pay_charge_by_card(scene: &mut Scene) -> Step {
    let order = charge(scene, scene.payee, UNITS);
    customer_pays(scene, order.payee(), CARD)
}

pub(super) fn card_order(scene: &mut Scene, kind: Kind, from: Option<CardId>) -> Step {
    let party = if kind == Kind::TopUp { scene.payee } else { scene.payer };
    let wanted = Wanted { kind, card: CardId(1), from, amount: minor(UNITS), currency: CNY };
    act(party, customer(scene, party), customer::Action::Move(wanted).encode())
}

/// The second card steps in if the account cannot pay.
pub(super) fn autopay(scene: &mut Scene) -> Step {
    let order = customer(scene, scene.payer);
    let schedule = Schedule { day: 2, minute: 0, part: Part::Fixed(minor(UNITS)), or_card: CARD };
    let action = customer::Action::Autopay(CardId(1), Some(schedule)).encode();
    scene.ask(scene.payer.tenant, Command::Act { order, action }).unwrap();
    Step::Wait(DAY_MS)
}

/// The operator's order that clears a bank payment out of suspense.
pub(super) fn clear_suspense(scene: &mut Scene, is_collected: bool) -> Step {
    let card = Some(BankCard { bank: BANK, card: "tok_1".to_owned(), window_ms: 1 });
    let (from, to) = if is_collected { (None, card) } else { (card, None) };
    let account = if is_collected { scene.payee.account } else { scene.payer.account };
    let (kind, amount, fee, payee, counted) = (Kind::Clearing, minor(UNITS), 0, None, None);
    let terms = repayment::Terms { kind, account, amount, fee, from, to, payee, counted };
    let order = make(scene, OPERATOR, AccountKind::Repayment, account, terms.encode());
    if is_collected {
        return payer_pays(scene, order.payee());
    }
    let action = repayment::Action::Release(scene.payee.account).encode();
    Step::Ask(OPERATOR, Command::Act { order, action })
}
