//! The customer's side of [household bills](crate::household): links, their open bills, and payment by mandate.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Effect, Order, OrderId, Present, Rejection, Report, Step, codec};

use super::body::Body;
use super::payment::{self, Grounds, Limits, Payment, Way};
use super::wallet::Scope;
use super::{Count, person};
use crate::event::EventKind;
use crate::message::household::{BillMessage, HouseholdEvent, LinkId};
use crate::message::score;
use crate::model::calendar::BusinessDate;
use crate::model::trade_no::is_trade_no;

/// Maximum links per wallet. Every payment from the wallet reads them along with its record.
const LINKS_MAX: usize = 8;

/// Maximum unpaid bills per link. A bill stays open for at most three months.
const OPEN_BILLS_MAX: usize = 4;

/// A month counts one bill from each of this many billers for the Pay Score.
const SCORED_BILLERS_MAX: usize = 3;

/// The smallest bill that counts for the Pay Score, in minor units.
const SCORED_MINOR_MIN: u64 = 100;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BillLink {
    pub id: LinkId,
    pub biller: AccountId,
    /// Personal data. It must not be copied into an event or another order.
    pub customer_number: String,
    /// Oldest first.
    pub bills: Vec<OpenBill>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OpenBill {
    pub charge: OrderId,
    pub amount: Amount,
    pub due: BusinessDate,
}

/// This module's part of a customer's record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Household {
    links: Vec<BillLink>,
    /// The billers whose bills have counted for the score lately. Linking anew does not reset it.
    scored: Vec<(AccountId, BusinessDate)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LinkAction {
    Link {
        id: LinkId,
        biller: AccountId,
        customer_number: String,
    },
    /// Also ends the link's mandate, and closes its open bills.
    Unlink(LinkId),
}

impl LinkAction {
    pub(super) fn run(
        self,
        mut body: Body,
        record: &Order,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let wallet = body.account;
        match self {
            Self::Link { id, biller, customer_number } => {
                if !present.directory.is_biller(record.tenant, biller) {
                    return Err(Rejection::NotABiller);
                }
                if biller == wallet {
                    return Err(Rejection::SameAccount);
                }
                body.household().add(BillLink {
                    id,
                    biller,
                    customer_number,
                    bills: Vec::new(),
                })?;
                let event = EventKind::Household(HouseholdEvent::Linked(wallet, id));
                let step = body.step().with(Effect::RequireOwner(wallet));
                Ok(step.report(event.to_both(wallet, biller)))
            }
            Self::Unlink(id) => {
                let link = body.bill_link(id)?.clone();
                body.household().links.retain(|it| it.id != id);
                body.ended_mandates.retain(|it| *it != id);
                body.drop_standing(|it| it.terms.scope == Scope::Bills(id));
                body.counters.remove(Count::Bills(id));
                Ok(link.wake_bills(body.step().report(link.removed(wallet))))
            }
        }
    }
}

impl BillLink {
    fn removed(&self, wallet: AccountId) -> Option<Report> {
        EventKind::Household(HouseholdEvent::Unlinked(wallet, self.id)).to_both(wallet, self.biller)
    }

    /// Makes each open bill ask for its payment now.
    pub(super) fn wake_bills(&self, step: Step) -> Step {
        self.bills.iter().map(|bill| wake(bill.charge)).fold(step, Step::with)
    }
}

const fn wake(charge: OrderId) -> Effect {
    Effect::Send(charge, Vec::new())
}

impl Household {
    fn add(&mut self, new: BillLink) -> Result<(), Rejection> {
        let is_same = |it: &BillLink| {
            it.id == new.id
                || (it.biller == new.biller && it.customer_number == new.customer_number)
        };
        if !is_trade_no(&new.customer_number) {
            return Err(Rejection::InvalidCommand);
        }
        if self.links.iter().any(is_same) {
            return Err(Rejection::BillLinkExists);
        }
        self.links.push(new);
        if self.links.len() > LINKS_MAX { Err(Rejection::TooManyBillLinks) } else { Ok(()) }
    }

    /// Notes a bill that was paid on time, and returns whether it counts for the score.
    fn count_on_time(&mut self, biller: AccountId, today: BusinessDate) -> bool {
        self.scored.retain(|(_, on)| on.month() == today.month());
        let counts = self.scored.len() < SCORED_BILLERS_MAX
            && self.scored.iter().all(|(counted, _)| *counted != biller);
        self.scored.extend(counts.then_some((biller, today)));
        counts
    }
}

impl Body {
    /// Oldest first.
    #[must_use]
    pub fn bill_links(&self) -> &[BillLink] {
        self.household.as_ref().map_or(&[], |household| &household.links)
    }

    #[must_use]
    pub fn is_mandate_ended(&self, link: LinkId) -> bool {
        self.ended_mandates.contains(&link)
    }

    pub(super) fn end_mandate(&mut self, link: LinkId) -> Option<Report> {
        self.ended_mandates.push(link);
        EventKind::Household(HouseholdEvent::AutopayEnded(self.account, link)).to(self.account)
    }

    pub(super) fn bill_link(&self, id: LinkId) -> Result<&BillLink, Rejection> {
        self.bill_links().iter().find(|link| link.id == id).ok_or(Rejection::BillLinkNotFound)
    }

    /// There can be more open bills than one step may notify, so each closes at its own next timer.
    pub(super) fn remove_bill_links(&mut self) -> impl Iterator<Item = Effect> {
        self.ended_mandates.clear();
        let links = self.household.take().into_iter().flat_map(|household| household.links);
        links.filter_map(|link| link.removed(self.account)).map(Effect::Report)
    }

    fn open_bill(&self, charge: OrderId) -> Result<(&BillLink, OpenBill), Rejection> {
        let mut links = self.bill_links().iter();
        links
            .find_map(|link| Some((link, *link.bills.iter().find(|it| it.charge == charge)?)))
            .ok_or(Rejection::BillLinkNotFound)
    }

    fn household(&mut self) -> &mut Household {
        self.household.get_or_insert_default()
    }
}

pub(super) fn receive(
    charge: OrderId,
    message: &[u8],
    record: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let mut body = Body::of(record);
    let is_closed = present.account(body.account).is_none_or(|wallet| wallet.closed);
    match codec::get_hot(message).map_err(|_| Rejection::InvalidCommand)? {
        BillMessage::Ended { is_on_time } => end_bill(body, charge, is_on_time, record, present),
        BillMessage::Issue { .. } | BillMessage::Collect { .. } if is_closed => {
            Err(Rejection::BillLinkNotFound)
        }
        BillMessage::Issue { terms, biller, amount, currency } => {
            let mut links = body.household().links.iter_mut();
            let link = links.find(|it| it.id == terms.link && it.biller == biller);
            let link = link.ok_or(Rejection::BillLinkNotFound)?;
            if currency != record.currency {
                return Err(Rejection::CurrencyMismatch);
            }
            if link.bills.len() >= OPEN_BILLS_MAX {
                return Err(Rejection::TooManyOpenBills);
            }
            link.bills.push(OpenBill { charge, amount, due: terms.due });
            Ok(body.step().with(wake(charge)))
        }
        BillMessage::Collect { is_blocked } => {
            let (link, bill) = body.open_bill(charge)?;
            let payment = Payment {
                payee: charge.payee(),
                amount: bill.amount,
                currency: record.currency,
                way: Way::Online,
                is_confirmed: false,
                from: None,
                until: None,
            };
            let grounds = Grounds::Mandate(link.id);
            let step = payment::pay(&mut body, payment, grounds, Limits::Enforce, record, present)?;
            if is_blocked { Err(Rejection::AccountFrozen) } else { Ok(step) }
        }
    }
}

fn end_bill(
    mut body: Body,
    charge: OrderId,
    is_on_time: bool,
    record: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let (&BillLink { biller, .. }, bill) = body.open_bill(charge)?;
    let (wallet, at, household) = (body.account, present.now, body.household());
    household.links.iter_mut().for_each(|link| link.bills.retain(|it| it.charge != charge));
    let counts = is_on_time
        && bill.amount.minor() >= SCORED_MINOR_MIN
        && present.directory.is_biller(record.tenant, biller)
        && !person::is_same(record.tenant, wallet, biller, present)
        && household.count_on_time(biller, BusinessDate::at(at));
    let on_time = || {
        Effect::Send(
            score::record_id(record.tenant, wallet),
            score::Message::OnTime { at }.encode(),
        )
    };
    Ok(body.step().with(counts.then(on_time)))
}
