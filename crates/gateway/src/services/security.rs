//! The `Security` service: three reads of the account's shard, whatever the length of its history.

use std::cmp::Reverse;

use ledger::directory::LEVEL_2;
use ledger::{Account, ChildScan, Direction, RiskRecord};
use products::customer::Body;
use runtime::Instant;
use tonic::{Code, Request, Response, Status};
use wire::proto::v1;
use wire::proto::v1::security_server::Security;
use wire::{Failure, convert, status};

use crate::api::{Api, refused};

/// Risk decisions in a status: one screen.
const RISK_DECISIONS_MAX: u16 = 20;

impl Api {
    async fn risk_decisions(
        &self,
        account: &Account,
        deadline: Instant,
    ) -> Result<Vec<v1::RiskDecision>, Status> {
        let customer = convert::customer_of(account.tenant, account.id);
        let scans = [account.id.to_u128(), customer.to_u128()].map(|subject| {
            ChildScan::new(RiskRecord::parent(subject), Direction::NewestFirst, RISK_DECISIONS_MAX)
        });
        let shard = self.router.shards().shard(account.id.slot());
        let mut records = self.reads.children(shard, &scans, deadline).await?.concat();
        records.sort_unstable_by_key(|record| Reverse(record.sequence));
        records.truncate(RISK_DECISIONS_MAX.into());
        Ok(records.iter().filter_map(|record| convert::risk_decision(account, record)).collect())
    }
}

#[tonic::async_trait]
impl Security for Api {
    async fn get_security_status(
        &self,
        call: Request<v1::GetSecurityStatusRequest>,
    ) -> Result<Response<v1::SecurityStatus>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let (context, deadline) = (grant.context(), caller.deadline);
        let id =
            convert::named_account("account", &call.get_ref().account, context).map_err(refused)?;
        if self.follower.known().level() < LEVEL_2 {
            self.follower.look(deadline).await?;
        }
        let directory = self.follower.known();
        if directory.level() < LEVEL_2 {
            return Err(status::failure(Failure::LevelTooLow, None));
        }
        let (customer, how) = (convert::customer_of(context.tenant, id), (false, deadline));
        let (account, position) = self.reads.account_by_id((context.tenant, id), how).await?;
        let record = match self.reads.order(context, customer, how).await {
            Ok((record, ..)) => Some(record),
            Err(status) if status.code() == Code::NotFound => None,
            Err(status) => return Err(status),
        };
        let (record, now) = (record.as_ref(), self.now(deadline).await?);
        let v1::Account { name, freezes, .. } =
            convert::account(&account, position).map_err(refused)?;
        let v1::Customer { cards, card_verification, .. } = record
            .map(|record| convert::customer((record, now), position, (&self.banks, &directory)))
            .unwrap_or_default();
        let password = record.and_then(|record| Body::of(record).password);
        Ok(Response::new(v1::SecurityStatus {
            account: name,
            currency_code: account.currency.code().to_owned(),
            freezes,
            password: Some(convert::password_status(password, now)),
            protection: Some(convert::protection(&account, record, &directory, now)),
            cards,
            card_verification,
            risk_decisions: self.risk_decisions(&account, deadline).await?,
        }))
    }
}
