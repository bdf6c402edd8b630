//! Which requests wait for a gate.

use ledger::feature::LEVEL_MAX;
use ledger::{AccountId, Command, Currency, OrderId, TenantId};
use products::closure::{self, CardPayout, Wallet};
use products::credit::line::{Allocation, Prepayment};
use products::credit::order::{self as credit, Servicing};
use products::customer::{self, CardId, Payment, Portion, Wanted, Way};
use products::repayment::Kind;
use products::service_order::{self, Source};
use products::tables;

use super::bank::Banks;
use super::cluster::Cluster;
use super::town::midnight;
use crate::scene::minor;

const TENANT: TenantId = TenantId(1);
const WALLET: AccountId = AccountId::from_u128(1 << 16);

/// Every action that can name a card. Their orders need not exist, since the gate is checked first.
fn actions(card: Option<CardId>) -> Vec<(OrderId, Vec<u8>)> {
    let (amount, currency, quoted) = (minor(100), Currency::CNY, None);
    let record = customer::wallet::record_id(TENANT, WALLET);
    let line = credit::line_id(TENANT, WALLET, tables::PAY_LATER);
    let closure = Wallet { tenant: TENANT, account: WALLET }.closure();
    let payout = card.map(|card| CardPayout { card, amount, currency });
    let (way, is_confirmed, until) = (Way::Online, false, None);
    let payment = Payment { payee: WALLET, amount, currency, way, is_confirmed, from: card, until };
    let by_hand = service_order::Action::Pay(card.map_or(Source::Wallet, Source::Card));
    let mut all = vec![
        (record, customer::Action::Pay(payment).encode()),
        (closure, closure::Action::Close { account: WALLET, to_card: payout }.encode()),
        (service_order::order_id(TENANT, WALLET, "P-1"), by_hand.encode()),
    ];
    let of_line = [
        credit::Action::Draw { amount, card, plan: None },
        credit::Action::Repay { amount, card, allocation: Allocation::OldestFirst },
        credit::Action::Settle { plan: 1, card, quoted },
        credit::Action::Prepay { plan: 1, amount, card, how: Prepayment::Shorten },
        credit::Action::Service(Servicing::PayOff { card, quoted }),
    ];
    all.extend(of_line.map(|action| (line, action.encode())));
    if let Some((card, payout)) = card.zip(payout) {
        let wanted = Wanted { kind: Kind::Repayment, card, from: None, amount, currency };
        all.extend([
            (record, customer::Action::Move(wanted).encode()),
            (record, customer::Action::Repay(wanted, Portion::Full).encode()),
            (closure, closure::Action::Claim { payout, is_approved: false }.encode()),
        ]);
    }
    all
}

#[test]
fn a_request_waits_only_if_it_names_a_card_and_only_until_the_recovery() {
    let (now, mut banks) = (midnight("02-07"), Banks::new());
    let mut cluster = Cluster::new(LEVEL_MAX, now).restored(0, now, true);
    for is_shut in [true, false] {
        for card in [Some(CardId(1)), None] {
            for (order, action) in actions(card) {
                let request = cluster.request(TENANT, Command::Act { order, action });
                let waits = cluster.ask(request.clone(), &mut banks).is_none();
                assert_eq!(waits, is_shut && card.is_some(), "{request:?}");
            }
        }
        assert!(cluster.recover(&mut banks, 0).is_ok());
    }
}
