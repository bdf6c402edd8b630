//! The preconditions for opening a score.

use bincode::{Decode, Encode};
use ledger::{AccountId, Effect, Order, OrderId, Present, Rejection, TenantId};

use super::action::{ID_BYTES_MAX, Inputs};
use super::body::Body;
use crate::customer::{self, Findings, wallet, wallets_of_owner};
use crate::feature::has_safeguards;
use crate::message::score::record_id;
use crate::model::birth_date::BirthDate;
use crate::model::calendar::BusinessDate;
use crate::stored::encoded;
use crate::tables::ScoreTable;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub account: AccountId,
    /// It is checked, and not kept in the record.
    pub born: BirthDate,
    /// The id of a guardian's consent, or empty.
    pub guardian_consent: String,
    pub inputs: Inputs,
}

encoded!(Terms);

impl Terms {
    /// The scores of the owner's other wallets, whose inputs a new one takes over.
    pub(super) fn other_scores(&self, tenant: TenantId, present: Present<'_>) -> Vec<OrderId> {
        if !has_safeguards(tenant, present) {
            return Vec::new();
        }
        let wallets = wallets_of_owner(tenant, self.account, present).into_iter();
        wallets.filter(|it| *it != self.account).map(|it| record_id(tenant, it)).collect()
    }

    /// A new wallet does not replace the tenant's low inputs with the table's base.
    pub(super) fn inherit_inputs(&mut self, tenant: TenantId, present: Present<'_>) {
        let others = self.other_scores(tenant, present).into_iter();
        let others: Vec<_> =
            others.filter_map(|id| Body::read(&present.open_order(id)?.body)).collect();
        let Inputs { social, assets, .. } = &mut self.inputs;
        *social = social.or_else(|| others.iter().filter_map(|it| it.inputs.social).min());
        *assets = assets.or_else(|| others.iter().filter_map(|it| it.inputs.assets).min());
    }

    /// The effects keep a date of birth that the request attests.
    pub(super) fn check(
        &self,
        order: &Order,
        present: Present<'_>,
    ) -> Result<Vec<Effect>, Rejection> {
        let is_valid = order.id == record_id(order.tenant, self.account)
            && self.guardian_consent.len() <= ID_BYTES_MAX
            && self.inputs.is_valid();
        let age = self.born.age(BusinessDate::at(present.now));
        let age = age.filter(|_| is_valid).ok_or(Rejection::InvalidCommand)?;
        if present.account(self.account).is_none_or(|account| account.tenant != order.tenant) {
            return Err(Rejection::AccountNotFound);
        }
        let table = ScoreTable::at(present.directory, present.now);
        if table.requires_verification {
            let record = present.open_order(wallet::record_id(order.tenant, self.account));
            check_verified(&customer::Body::of(record.ok_or(Rejection::ScoreNameNeeded)?))?;
        }
        let (age, effects) = if has_safeguards(order.tenant, present) {
            let found =
                Findings::of(order.tenant, self.account, present).with_stated(self.born, present);
            (
                found.age(present).ok_or(Rejection::BirthDateNeeded)?,
                found.keep(order.tenant, self.account, present),
            )
        } else {
            (age, Vec::new())
        };
        let is_of_age = (table.age_min.into()..=table.age_max.into()).contains(&age);
        if !is_of_age && self.guardian_consent.is_empty() {
            return Err(Rejection::GuardianConsentNeeded { age });
        }
        Ok(effects)
    }
}

fn check_verified(customer: &customer::Body) -> Result<(), Rejection> {
    if !customer.identity.is_name_checked {
        Err(Rejection::ScoreNameNeeded)
    } else if !customer.identity.is_face_checked {
        Err(Rejection::ScoreFaceNeeded)
    } else if customer.cards.iter().all(|card| card.is_others) {
        Err(Rejection::ScoreCardNeeded)
    } else {
        Ok(())
    }
}
