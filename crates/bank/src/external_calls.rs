//! A shard leader's calls to banks. Each response becomes an action on the order that needed it.

use std::collections::BTreeMap;
use std::sync::Arc;

use ledger::{AccountKind, Order, TenantId, Time};
use products::BusinessDate;
use products::ExternalResult;
use products::bank::{Fate, Word};
use products::customer::{self, Card, bills};
use products::repayment::{self, Action, Bank, BankCall, bank_call};
use wire::card_banks::BankSaid;
use wire::convert::key;

use super::client::BankClient;
use super::protocol::{Origin, Payment, Status, reference};
use app::config::{BankSpec, Topology};
use app::exit::Failure;

/// Maximum daily files to search for one payment. Its payment window lasts up to a day, and may
/// cross midnight.
const FILES_MAX: usize = 3;

/// A cluster's banks.
#[derive(Clone, Debug)]
pub struct Banks {
    /// The name by which the banks know the cluster.
    pub(super) cluster: Arc<str>,
    /// By bank number.
    pub(super) clients: Arc<BTreeMap<u16, BankClient>>,
}

impl Banks {
    pub fn new(topology: &Topology) -> Result<Self, Failure> {
        let client =
            |bank: &BankSpec| Ok((bank.number, BankClient::new(bank, topology.directory())?));
        let clients = topology.banks.iter().map(client).collect::<Result<_, Failure>>()?;
        Ok(Self { cluster: topology.name.as_str().into(), clients: Arc::new(clients) })
    }

    pub fn is_empty(&self) -> bool {
        self.clients.is_empty()
    }

    /// Makes the bank calls that an order is waiting for.
    pub async fn run(
        &self,
        order: &Order,
        origin: repayment::Origin,
        now: Time,
    ) -> Vec<ExternalResult> {
        if order.kind() == AccountKind::Customer {
            return self.bills(order).await;
        }
        let Some(call) = bank_call(order) else { return Vec::new() };
        let Some(bank) = self.clients.get(&call.bank) else {
            tracing::error!(
                bank = call.bank,
                "this bank number is not configured; add its [[banks]] section to the topology"
            );
            return Vec::new();
        };
        let origin =
            Origin { cluster: self.cluster.to_string(), epoch: origin.epoch, note: origin.note };
        let words = ask(bank, &call, &origin, order.tenant).await;
        let is_certain =
            |word: &Word| matches!(word, Word::Paid | Word::Declined | Word::NotInFile);
        if !words.iter().any(is_certain) && call.payment.manual_since(now).is_some() {
            let repayment = reference(call.reference, call.side);
            tracing::warn!(%repayment, tenant = order.tenant.0, "the bank has not said for days whether it paid; contact the bank, then run `paycore repayment resolve`");
        }
        words.into_iter().filter_map(|word| heard(&call, word)).collect()
    }

    /// Fetches the bills of a customer's autopay cards.
    async fn bills(&self, customer: &Order) -> Vec<ExternalResult> {
        let mut heard = Vec::new();
        for (Card { id, bank, token, .. }, asked_at) in bills(customer) {
            let Some(bank) = self.clients.get(&bank) else { continue };
            let BankSaid::This(said) = bank.bill(&token).await else { continue };
            if said.currency != customer.currency {
                tracing::warn!(card = %id, "autopay skipped: the card's bill is not in the account's currency");
                continue;
            }
            let name = format!("bill {} {id} {}", customer.id, asked_at.0);
            let action = customer::Action::Owes(id, said.bill).encode();
            heard.extend(key(&name).ok().map(|key| ExternalResult { action, key }));
        }
        heard
    }
}

async fn ask(bank: &BankClient, call: &BankCall, origin: &Origin, tenant: TenantId) -> Vec<Word> {
    let reference = reference(call.reference, call.side);
    let is_open = call.payment.fate() == Fate::Open;
    let said = if is_open {
        let payment = Payment {
            reference: reference.clone(),
            card: call.card.clone(),
            amount_minor: call.amount.minor(),
            currency: call.currency.code().to_owned(),
            valid_until_ms: call.payment.cut_off().0,
            is_debit: call.side == Bank::Payers,
            notify_url: bank.notify_url(tenant),
        };
        bank.pay(&payment, origin).await
    } else {
        bank.inquire(&reference).await
    };
    match said {
        None | Some(Status::Processing) => Vec::new(),
        Some(Status::Paid) => vec![Word::Paid],
        Some(Status::Declined) => vec![Word::Declined],
        Some(Status::NotFound) => {
            let listed = look_up(bank, call, &reference).await;
            std::iter::once(Word::NotFound).chain(listed).collect()
        }
    }
}

/// Looks for a payment in the bank's files of the days on which it could have been made. It counts
/// as missing only if those files are complete up to its cut-off.
async fn look_up(bank: &BankClient, call: &BankCall, reference: &str) -> Option<Word> {
    let (first, cut_off) = (call.payment.asked_at(), call.payment.cut_off());
    let last = BusinessDate::at(Time(cut_off.0.saturating_sub(1)));
    let dates =
        std::iter::successors(Some(BusinessDate::at(first)), |date| Some(date.plus_days(1)));
    for date in dates.take(FILES_MAX).take_while(|date| *date <= last) {
        let file = bank.file(&date.to_string()).await?;
        if let Some(listed) = file.payments.get(reference) {
            let is_same = listed.amount_minor == call.amount.minor()
                && listed.currency == call.currency.code();
            // A different amount is left to an operator. Reconciliation reports it.
            return is_same.then_some(Word::Paid);
        }
        if file.through_ms < cut_off.min(date.plus_days(1).start()).0 {
            return None;
        }
    }
    Some(Word::NotInFile)
}

/// Converts a bank's result into an action. The same result of the same inquiry gets the same
/// idempotency key.
fn heard(call: &BankCall, word: Word) -> Option<ExternalResult> {
    let BankCall { side, reference, payment, .. } = call;
    // This text is part of a stored key, so it never changes.
    let name = format!("errand {reference} {side:?} {} {word:?}", payment.inquiries());
    Some(ExternalResult { action: Action::Hear(*side, word).encode(), key: key(&name).ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Outcomes are stored under these keys, which hash the `Debug` names of the variants.
    #[test]
    fn the_keys_of_bank_results_never_change() {
        for (side, word, expected) in [
            (Bank::Payers, Word::Paid, 0xa8c0_8336_dc92_89e6_bbf5_2966_b599_0698),
            (Bank::Cards, Word::Declined, 0xe942_4367_5763_83fa_a2f1_204b_1dff_9a8e),
            (Bank::Cards, Word::Processing, 0x971a_52ac_dc67_8e4a_ae4b_d577_b4ab_4a2d),
            (Bank::Cards, Word::NotFound, 0x0a84_2205_4550_83f3_b80d_46f9_0e66_e23a),
            (Bank::Cards, Word::NotInFile, 0x869a_a8cb_94af_825c_8ed4_69be_4ef9_5cf1),
        ] {
            let call = BankCall {
                side,
                bank: 7,
                reference: "ord_00000000000084008000000000001234".parse().unwrap(),
                card: String::new(),
                amount: ledger::Amount::from_minor(1).unwrap(),
                currency: ledger::Currency::CNY,
                payment: products::bank::BankPayment::new(Time(1), Time(2)),
            };
            assert_eq!(heard(&call, word).unwrap().key.to_u128(), expected, "{side:?} {word:?}");
        }
    }
}
