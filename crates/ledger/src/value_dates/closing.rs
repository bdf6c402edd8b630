//! When the balances of a closed period are final.

use crate::ledger::Ledger;
use crate::model::id::TenantId;
use crate::model::value_date::ValueDate;
use crate::value_dates::booking::Dated;

impl Ledger {
    /// Whether a day has ended here, and all money from this shard that may count on it or earlier
    /// in a tenant's books has arrived or returned. Once every shard rejects the closed dates and
    /// says so, the tenant's balances by value date no longer change through that day.
    #[must_use]
    pub fn has_settled_through(&self, tenant: TenantId, last_day: ValueDate) -> bool {
        // Any tenant's payment may credit this tenant, but only its own are back-dated in its books.
        let may_count = |given: Option<Dated>, sent_on: Option<ValueDate>| {
            let own = given.filter(|it| it.tenant == tenant).map(|it| it.date);
            own.or(sent_on).is_some_and(|day| day <= last_day)
        };
        let mut payments = self.channels.peers().flat_map(|(_, channel)| channel.unsettled());
        let mut transactions = self.transactions.in_progress();
        self.now >= last_day.end()
            && !payments.any(|(_, it)| may_count(it.dated(), it.sent_on))
            && !transactions.any(|(it, at)| may_count(it.dated(), Some(ValueDate::at(at))))
    }
}
