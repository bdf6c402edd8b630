//! Hands a `BatchedCall` to the code that serves its single call.

use tonic::Status;
use wire::Unary;
use wire::convert::{Refusal, invalid};
use wire::proto::v1;
use wire::session::batched_methods;

use super::read_request;
use crate::api::Api;
use crate::auth::Grant;
use crate::write::{Caller, Written};

impl Api {
    /// The call is authorized and counted already, as by [`Self::authorize_write`].
    pub(super) async fn run_batched(
        &self,
        v1::BatchedCall { method, request }: v1::BatchedCall,
        grant: &Grant,
        mut caller: Caller,
    ) -> Written {
        macro_rules! serve {
            ($($message:ident => $handler:ident,)*) => {
                match method.as_str() {
                    $(v1::$message::PATH => {
                        let asked: v1::$message = read_request(&request)?;
                        drop(request);
                        caller.operator = grant.operator_write(stringify!($message));
                        Ok(self.$handler(grant, &asked, caller).await?)
                    })*
                    other => Err(not_batched(other).into()),
                }
            };
        }
        serve! {
            CollectChargeRequest => collect_charge,
            CreateChargeRequest => create_charge,
            PayChargeRequest => pay_named_charge,
            RefundChargeRequest => refund_charge,
            SettleChargeRequest => settle_named_charge,
            PayRequest => pay,
            CreateRepaymentRequest => create_repayment,
            CreateTopUpRequest => top_up,
        }
    }

    /// The currency of a charge, which never changes.
    pub(super) async fn currency_of_charge(
        &self,
        name: &str,
        grant: &Grant,
        caller: &Caller,
    ) -> Result<String, Status> {
        let asked = v1::GetChargeRequest { name: name.to_owned(), stale_ok: false };
        let charge = self.reads.charge(grant.context(), &asked, caller.deadline).await?;
        Ok(charge.amount.unwrap_or_default().currency_code)
    }
}

fn not_batched(method: &str) -> Refusal {
    let names = batched_methods().iter().filter_map(|path| path.rsplit('/').next());
    let expected = format!("a single call, or the path of {}", Vec::from_iter(names).join(", "));
    Refusal::field("method", invalid::text(method, "cannot be called in a batch", expected))
}
