//! The scenes whose logs `replay` pins. They write every kind of page and record of level 2.

use ledger::days::{Date, Seal};
use ledger::directory::{LEVEL_2, LEVEL_FIRST, Name, Record};
use ledger::{Annotation, AuditEntry, Command, FreezeScope, Key, Operation, OrderId, SubKind};
use products::bank::Word;
use products::credit::line::Pricing;
use products::credit::order as credit;
use products::customer::{self, ServiceAction};
use products::service_order::{Action, Source, charge_of};
use products::{bookmark, closure, merchant, service};

use super::{CARD, Shop, TENANT, lines, make};
use crate::cluster::person;
use crate::operations::{self as op, Step};
use crate::scene::{Layout, OPERATOR, Party, Scene, minor};
use crate::world::request;

const DAY_MS: u64 = 24 * 3_600_000;

/// Each scene, with the level that it starts at.
pub(crate) fn scenes() -> [(u32, Scene); 2] {
    let mut shop = Shop::new(Layout::CrossShard);
    rent(&mut shop);
    borrow_and_close(&mut shop);
    [(LEVEL_FIRST, upgraded()), (LEVEL_2, shop.scene)]
}

/// Orders that a deposit, a card, credit and the wallet pay. The fifth is flagged as a burst.
fn rent(shop: &mut Shop) {
    let confirm = |shop: &mut Shop, number: &str| {
        shop.create(&shop.terms(number, 9_900)).unwrap();
        shop.act(&Action::Confirm(shop.customer)).unwrap();
    };
    let complete = Action::Complete { lines: lines(450), total: 450 };
    confirm(shop, "deposit");
    shop.act(&complete).unwrap();
    shop.open_score(700);
    shop.bind_card();
    shop.open_line(100_000);
    let Shop { service, merchant, .. } = *shop;
    let authorize = ServiceAction::Authorize { service, merchant, code: "A-1".into() };
    shop.tell_customer(&customer::Action::Service(authorize)).unwrap();
    for (number, source, word) in [
        ("card", Source::Card(CARD), Word::Paid),
        ("credit", Source::Credit, Word::Paid),
        ("wallet", Source::Card(CARD), Word::Declined),
    ] {
        shop.tell_customer(&customer::Action::Service(ServiceAction::Prefer(vec![source])))
            .unwrap();
        confirm(shop, number);
        shop.act(&complete).unwrap();
        shop.scene.bank_says(word);
        shop.settle();
        let number = Some(merchant::RefundNumber { merchant, out_refund_no: number.into() });
        let refund = merchant::RefundRequest { amount: minor(50), number, reason: "Late".into() };
        let action = merchant::Action::RefundWith(refund).encode();
        shop.ask(Command::Act { order: charge_of(shop.order), action }).unwrap();
        shop.scene.bank_says(Word::Paid);
    }
    confirm(shop, "open");
}

fn borrow_and_close(shop: &mut Shop) {
    let account = shop.customer;
    let plan = Some(credit::Instalments { periods: 3, pricing: Pricing::Listed });
    let loan = credit::Action::Draw { amount: minor(30_000), card: None, plan };
    let closure = closure::Wallet { tenant: TENANT, account }.closure();
    for command in [
        Command::Act { order: shop.line(), action: loan.encode() },
        Command::Act { order: shop.service, action: service::Action::Offboard.encode() },
        make(closure, closure::Terms { account }.encode()),
        Command::Act { order: closure, action: closure::Action::ForceClose.encode() },
        make(
            OrderId::of_kind(SubKind::Bookmark.into(), 0, account.slot()),
            bookmark::terms("run 1"),
        ),
    ] {
        shop.ask(command).unwrap();
    }
    let seal = Seal { number: 1, date: Date::at(shop.now()), hash: [9; 32] };
    for days in [1, 31, 20] {
        shop.scene.pass(days * DAY_MS);
        shop.settle();
    }
    shop.scene.groups[0].apply(vec![AuditEntry::Seal(seal).request(Key::from_u128(1))]);
    shop.scene.direct(Name::ProtectedByDefault(TENANT), Record::Switch(true)).unwrap();
}

/// A level-1 cluster that is raised and backfilled, and then uses the ledger's own features.
fn upgraded() -> Scene {
    let mut scene = Scene::new(LEVEL_FIRST, Layout::Buckets, TENANT.0);
    op::begun(&mut scene, op::multi_transfer);
    op::begun(&mut scene, op::send_offer);
    scene.raise_level();
    scene.restart();
    for world in &mut scene.groups {
        let Some(backfill) = world.ledger.backfill() else { continue };
        let old: Vec<_> =
            backfill.ranges().flat_map(|(from, to)| world.records(from, to)).collect();
        for step in world.ledger.plan_backfill(backfill, &old).unwrap() {
            world.apply(vec![step.request()]);
        }
    }
    let account = scene.payer.account;
    for step in [
        op::transfer(&mut scene),
        op::place_hold(&mut scene),
        Step::Ask(TENANT, Command::SetMetadata { account }),
    ] {
        let Step::Ask(tenant, command) = step else { continue };
        let annotation = Annotation::new("Rent".into(), [("flat".into(), "17".into())].into());
        let mut annotated = request(0, command);
        annotated.attach(|attachments| attachments.annotation = annotation.unwrap());
        scene.ask(tenant, annotated.command).unwrap();
    }
    op::begun(&mut scene, op::reverse);
    op::begun(&mut scene, op::claim_envelope);
    scene.ask(TENANT, op::pays(scene.payer, person(5), 1)).unwrap_err();
    let denial = Command::Deny {
        subject: account.to_u128(),
        operation: Operation::Transfer,
        fingerprint: 1,
    };
    scene.ask(TENANT, denial).unwrap_err();
    scene.ask(OPERATOR, Command::Cut { books: account, cut: 1 }).unwrap();
    scene.ask(TENANT, Command::OperatorFreeze { account, scope: Some(FreezeScope::All) }).unwrap();
    scene.pass(31 * DAY_MS);
    fill_a_deadline_page(&mut scene);
    scene
}

/// Dormant orders' deadlines go to disk when an hour has more than 128.
fn fill_a_deadline_page(scene: &mut Scene) {
    let account = person(2);
    scene.open(Party { account, tenant: TENANT }, 0);
    let order = closure::Wallet { tenant: TENANT, account }.closure();
    scene.ask(TENANT, make(order, closure::Terms { account }.encode())).unwrap();
    for _ in 0..130 {
        let action = closure::Action::SetDormancy(Some(30)).encode();
        scene.ask(TENANT, Command::Act { order, action }).unwrap();
    }
}
