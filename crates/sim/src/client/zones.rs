//! What the users of one zone's gateway can rely on while another zone fails.

use std::time::Duration;

use runtime::simulated;
use wire::convert::account_name;
use wire::proto::gateway::payments_server::Payments;
use wire::proto::v1::GetAccountRequest;

use super::Client;
use crate::accounts;
use crate::gateways::Gateways;

/// How long a payment may take, from its first attempt.
const PAYMENT_MAX: Duration = Duration::from_secs(5);

/// The deadline of a stale read, which is not retried.
const STALE_READ_MAX: Duration = Duration::from_secs(1);

impl Client {
    /// Pays through one gateway until `until`. Each payment must end in time, unless that gateway's own zone fails.
    pub(crate) async fn pay_through(&mut self, gateways: &Gateways, id: u64, until: Duration) {
        self.session.call_only(id);
        while simulated::elapsed() < until {
            let (leg, began) = (self.leg(), simulated::elapsed());
            let request = self.request(accounts::transfer(leg));
            let _remembered = self.session.ask(request).await;
            let took = simulated::elapsed().saturating_sub(began);
            if gateways.is_in_service_since(id, began) {
                self.longest_payment = self.longest_payment.max(took);
                self.expect(took <= PAYMENT_MAX, || {
                    format!("zones: a payment through gateway {id} at {began:?} took {took:?}")
                });
            }
            simulated::sleep(self.session.rng.time(50, 400)).await;
        }
    }

    /// Likewise for stale reads.
    pub(crate) async fn read_through(&mut self, gateways: &Gateways, id: u64, until: Duration) {
        while simulated::elapsed() < until {
            simulated::sleep(self.session.rng.time(200, 600)).await;
            let Some((life, api)) = gateways.services(id) else { continue };
            let (name, began) = (account_name(self.account()), simulated::elapsed());
            let mut request = tonic::Request::new(GetAccountRequest { name, stale_ok: true });
            request.set_timeout(STALE_READ_MAX);
            let reading = life.live(api.get_account(request));
            let read = simulated::timeout(STALE_READ_MAX, reading).await;
            if gateways.is_in_service_since(id, began) {
                self.oracle().ended("zones", "stale-read");
                self.expect(matches!(read, Some(Ok(_))), || {
                    format!("zones: a stale read through gateway {id} at {began:?}: {read:?}")
                });
            }
        }
    }
}
