//! The terms that a customer can read before applying.

use ledger::{Account, Directory, Rejection, Setting, Time};

use super::{Body, Terms};
use crate::loan::line::{Grant, Line};
use crate::model::calendar::BusinessDate;
use crate::tables::CreditProduct;

impl Body {
    /// The line that an application would open now, without a limit. `earlier` is the wallet's
    /// previous line of the product.
    pub fn offered(
        wallet: &Account,
        product: &str,
        earlier: Option<&Self>,
        directory: &Directory,
        now: Time,
    ) -> Result<Self, Rejection> {
        let options = CreditProduct::in_currency(directory, product, wallet.currency, now)
            .ok_or(Rejection::CreditProductNotFound)?;
        // No rate depends on the billing day, but a fixed due day rules some out.
        let open = |bill_day| {
            let grant = Grant { limit: 0, exposure_elsewhere: 0 };
            Line::open(options.clone(), bill_day, grant, BusinessDate::at(now)).ok()
        };
        let mut line = (1..=31).find_map(open).ok_or(Rejection::CreditProductNotFound)?.line;
        if let Some(earlier) = earlier.filter(|it| it.has_raised_rate(directory))
            && directory.is_on(Setting::CreditSafeguards, wallet.tenant)
        {
            line.keep_higher_rate_of(&earlier.line);
        }
        let terms = Terms {
            account: wallet.id,
            product: product.to_owned(),
            decision: String::new(),
            limit: 0,
            bill_day: line.bill_day(),
        };
        let mut body = Self::new(terms, line, now);
        body.upgrade(directory.level());
        Ok(body)
    }
}
