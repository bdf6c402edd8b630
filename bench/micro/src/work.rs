//! Transfers between accounts: the same ones in every process.

use ledger::batch::put_record;
use ledger::{
    AccountId, AccountKind, Amount, Answer, Batch, Books, Command, Currency, Key, Ledger, Posted,
    Request, Shards, Slot, TenantId, Time, TransferId,
};
use prost::Message;
use wire::Reply;
use wire::convert::account_name;
use wire::proto::v1;

/// Requests in a batch and in a frame: what a busy shard's entry carries.
pub const TRANSFERS_PER_BATCH: u64 = 500;

/// Log time: 2026-01-01T00:00:00Z.
pub const NOW: Time = Time(1_767_225_600_000);

const ACCOUNTS: u64 = 10_000;
const TENANT: TenantId = TenantId(1);
const SLOTS: u64 = 4_096;

/// The transfers of a batch, from its number.
pub fn transfers(batch: u64) -> impl Iterator<Item = Request> {
    let first = batch.wrapping_mul(TRANSFERS_PER_BATCH);
    (first..first.wrapping_add(TRANSFERS_PER_BATCH)).map(transfer)
}

/// The same as a client sends them.
#[must_use]
pub fn frame(batch: u64) -> Vec<u8> {
    let requests = transfers(batch).map(|request| v1::Request { command: Some(wanted(&request)) });
    let requests = requests.collect();
    v1::SessionRequest { id: batch, requests, timeout_ms: 10_000, traceparent: None }
        .encode_to_vec()
}

/// The same as a gateway hands them to a shard.
#[must_use]
pub fn records(batch: u64) -> Vec<u8> {
    let mut records = Vec::new();
    for request in transfers(batch) {
        put_record(&request, &mut records).expect("a transfer is a short record");
    }
    records
}

/// A shard's replies to them.
#[must_use]
pub fn replies(batch: u64) -> Vec<u8> {
    let index = batch.wrapping_add(1_000_000);
    let replies: Vec<Reply> = (0_u16..)
        .zip(transfers(batch))
        .map(|(position, _)| {
            let transfer = TransferId { shard: 3, index, position };
            let outcome = Ok(Posted { transfer, at: NOW.plus_ms(batch) });
            Reply::Answer(Answer { outcome, replayed: false })
        })
        .collect();
    wire::reply::encode(replies.iter())
}

/// A ledger in which all of them can pay, at the log index given beside it.
#[must_use]
pub fn bank() -> (Ledger, u64) {
    let shards = Shards::new(1).expect("one shard");
    let mut ledger = Ledger::new(Books { shard: 0, shards });
    let mut index = 0_u64;
    let accounts: Vec<u64> = (0..ACCOUNTS).collect();
    for some in accounts.chunks(1_000) {
        index = index.wrapping_add(1);
        let batch = Batch::new(NOW, some.iter().copied().map(opening).collect());
        let batch = batch.expect("1,000 requests are a batch");
        let decided = ledger.apply(index, &batch, &ledger.begin_fetch());
        let is_open = |said: &ledger::Said| said.now().is_some_and(|said| said.outcome.is_ok());
        assert!(decided.answers.iter().all(is_open), "every account is opened");
    }
    (ledger, index)
}

fn opening(account: u64) -> Request {
    let command = Command::Open {
        account: account_id(account),
        currency: Currency::CNY,
        kind: AccountKind::Wallet,
        opening: Some(amount(1_000_000_000)),
    };
    Request { key: key(account.wrapping_add(1 << 40)), tenant: TENANT, command }
}

fn transfer(number: u64) -> Request {
    let payer = mixed(number).checked_rem(ACCOUNTS).unwrap_or(0);
    let steps = mixed(!number).checked_rem(ACCOUNTS.wrapping_sub(1)).unwrap_or(0);
    let payee = payer.wrapping_add(steps).wrapping_add(1).checked_rem(ACCOUNTS).unwrap_or(0);
    let command = Command::Transfer {
        debit: account_id(payer),
        credit: account_id(payee),
        amount: amount(mixed(number).wrapping_shr(54).wrapping_add(1)),
        currency: Currency::CNY,
    };
    Request { key: key(number), tenant: TENANT, command }
}

fn wanted(request: &Request) -> v1::request::Command {
    let Command::Transfer { debit, credit, amount, .. } = &request.command else {
        unreachable!("only transfers are made here")
    };
    let units_minor = i64::try_from(amount.minor()).expect("a small amount");
    let digits = format!("{:032x}", request.key.to_u128());
    let groups = [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| digits.get(group).unwrap_or(""));
    v1::request::Command::Transfer(v1::TransferRequest {
        idempotency_key: groups.join("-"),
        debit_account: account_name(*debit),
        credit_account: account_name(*credit),
        amount: Some(v1::Money { currency_code: "CNY".into(), units_minor }),
        ..Default::default()
    })
}

fn amount(minor: u64) -> Amount {
    Amount::from_minor(minor).expect("a small amount")
}

fn account_id(account: u64) -> AccountId {
    let slot = mixed(account).checked_rem(SLOTS).and_then(|slot| u16::try_from(slot).ok());
    let slot = slot.and_then(Slot::new).expect("a slot");
    AccountId::in_slot(uuid_v7(account.wrapping_add(1 << 32)), slot)
}

fn key(number: u64) -> Key {
    Key::from_uuid_v7(uuid_v7(number)).expect("it has its version")
}

/// A UUIDv7 of now, whose random part is a number's own.
fn uuid_v7(number: u64) -> u128 {
    let random = u128::from(mixed(number)) | u128::from(mixed(!number)) << 64;
    let masked = random & !(0xf << 76) & !(0b11 << 62) & ((1 << 80) - 1);
    u128::from(NOW.0) << 80 | 7 << 76 | 0b10 << 62 | masked
}

/// A number that looks like chance (SplitMix64).
const fn mixed(number: u64) -> u64 {
    let a = number.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let b = (a ^ (a >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let c = (b ^ (b >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    c ^ (c >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Part;

    #[test]
    fn each_part_does_what_the_next_one_takes() {
        assert_eq!(crate::parts::read(&frame(3)), records(3));
        let transfers = [Part::Read, Part::Apply, Part::Answer].map(|part| part.prepare(2)());
        assert_eq!(transfers, [2 * TRANSFERS_PER_BATCH; 3]);
    }
}
