//! Keeps credit from an account that nobody has declared a shop. Its holder could hand the money back as interest-free cash.
//!
//! A charge that the tenant or the merchant has created is such a declaration. An account that the payer names, also by its printed
//! code, needs a mark. The ledger refuses personal wallets besides, but cannot read metadata.

use ledger::{Buckets, Command, Feature, OrderId, Rejection};
use products::merchant;
use runtime::Instant;
use wire::convert::NewPayment;

use crate::api::Api;
use crate::auth::Grant;
use crate::write::WriteError;

/// The key of an account's metadata that is `true` for a shop.
const MARK: &str = "merchant";

impl Api {
    /// The key stays free.
    pub(super) async fn check_shop(
        &self,
        grant: &Grant,
        new: &NewPayment,
        deadline: Instant,
    ) -> Result<(), WriteError> {
        let payee = match new.order.make.as_ref().map(|it| it.request.command.bare()) {
            Some(Command::Make { order, terms, .. }) => merchant::merchant_of(*order, terms),
            _ => Some(new.payee()).filter(|it| OrderId::of_payee(*it).is_none()),
        };
        let Some(payee) = payee.filter(|it| it.buckets() == Buckets::ONE && *it != new.payer)
        else {
            return Ok(());
        };
        if !self.reads.has(Feature::PersonalAccounts, &[payee.slot()], deadline).await? {
            return Ok(());
        }
        let read = self.reads.annotation_of_account(grant.tenant, payee, deadline).await;
        let why = match read {
            Ok(it) if it.get(MARK) == Some("true") => return Ok(()),
            Ok(_) => Rejection::PayeeNotMerchant,
            Err(why) if why.code() == tonic::Code::NotFound => Rejection::AccountNotFound,
            Err(why) => return Err(why.into()),
        };
        let is_retry = self.is_answered(grant, &new.order.pay.request, deadline).await?;
        if is_retry { Ok(()) } else { Err(why.into()) }
    }
}
