//! What the festival's envelopes cost each replica, on 16 shards of one group.

use ledger::{AccountKind, Command, Currency, OrderId, Request};
use products::envelope::{Action, Split, Terms};

use crate::cluster::Cluster;
use crate::work::{ACCOUNTS, TENANT, account_id, amount, key, uuid_v7};
use crate::workloads::{OPERATIONS, finish};

const SHARDS: u16 = 16;

/// The amount of each envelope, in minor units.
const TOTAL: u64 = 8_800;

pub(crate) fn sends() {
    let mut cluster = Cluster::new(SHARDS);
    cluster.start_counting();
    send(&mut cluster, OPERATIONS, 3);
    finish("send", cluster);
}

/// Paying claims, by receivers on any shard.
pub(crate) fn claims(shares: u16) {
    let mut cluster = Cluster::new(SHARDS);
    let envelopes = OPERATIONS.div_ceil(shares.into());
    send(&mut cluster, envelopes, shares);
    cluster.start_counting();
    cluster.submit_to_group(&(0..OPERATIONS).map(|it| claim(it, envelopes)).collect::<Vec<_>>());
    assert_eq!((cluster.tally.shares, cluster.total(AccountKind::Unclaimed)), (OPERATIONS, 0));
    finish(&format!("share-of-{shares}"), cluster);
}

pub(crate) fn envelope_id(number: u64) -> OrderId {
    OrderId::new(AccountKind::Envelope, uuid_v7(number), account_id(number).slot())
}

/// Claims go to the envelopes in turn.
pub(crate) fn claim(number: u64, envelopes: u64) -> Request {
    let receiver = account_id(number.wrapping_add(ACCOUNTS / 2 + 1) % ACCOUNTS);
    let order = envelope_id(number.checked_rem(envelopes).expect("there are envelopes"));
    let command = Command::Act { order, action: Action::Open { receiver }.encode() };
    Request { key: key(number), tenant: TENANT, command }
}

pub(crate) fn send(cluster: &mut Cluster, envelopes: u64, shares: u16) {
    let (total, currency) = (amount(TOTAL), Currency::CNY);
    let request = |number| {
        let (sender, order) = (account_id(number), envelope_id(number));
        let terms = Terms { sender, total, shares, split: Split::Lucky }.encode();
        let make = Command::Make { order, currency, terms, seed: [7; 32] };
        let pay =
            Command::Transfer { debit: sender, credit: order.payee(), amount: total, currency };
        let mut request = Request { key: key(number), tenant: TENANT, command: pay };
        request.create_first(&make);
        request
    };
    cluster.submit_to_group(&(0..envelopes).map(request).collect::<Vec<_>>());
    assert_eq!(cluster.total(AccountKind::Envelope), i128::from(envelopes.saturating_mul(TOTAL)));
}
