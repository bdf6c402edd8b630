//! Moves of Pay Score and service orders.

use ledger::Currency;
use products::service::Mode;
use wire::convert::{self, ChargeTariff, KnownService, account_name};
use wire::proto::v1::{self, AppealState, ServiceMode, ServiceOrderState, ServiceStage};

use super::Game;
use super::borrower::reason;
use super::wallets::{ADULT_BORN, birth_date};
use crate::api::{TENANT, call, cny, request};
use crate::history::{CHILD, Seat};
use crate::screens::minor;

fn items(amount_minor: i64) -> Vec<v1::ServiceItem> {
    vec![v1::ServiceItem { name: "Ride".to_owned(), amount_minor, ..Default::default() }]
}

impl Game {
    fn inputs(&mut self) -> Option<v1::ScoreInputs> {
        let input = Some(self.pick([800, 1_000, 600]));
        Some(v1::ScoreInputs { social: input, assets: input, ..Default::default() })
    }

    /// The tenant tells the truth. A customer always claims to be an adult.
    pub(super) fn open_score(&mut self, wallet: usize) -> Option<()> {
        let account = account_name(self.wallets[wallet]);
        let mut asked =
            request!(self.api, OpenScoreRequest { account, birth_date: ADULT_BORN.to_owned() });
        let is_by_tenant = !self.one_in(4);
        if is_by_tenant {
            (asked.birth_date, asked.inputs) = (birth_date(wallet), self.inputs());
            asked.guardian_consent_id = if wallet == CHILD { reason() } else { String::new() };
        }
        self.api.open_score(&asked)?;
        self.is_age_attested |= is_by_tenant && wallet == CHILD;
        Some(())
    }

    pub(super) fn set_inputs(&mut self) -> Option<()> {
        call!(self.api, SetScoreInputsRequest { account: self.account(), inputs: self.inputs() })
            .map(drop)
    }

    pub(super) fn accuse(&mut self) -> Option<()> {
        let account = self.account();
        if self.one_in(2) {
            call!(self.api, BlacklistCustomerRequest { account, decision_id: reason() }).map(drop)
        } else {
            let case_id = self.step.amount.to_string();
            call!(self.api, RecordComplaintRequest { account, case_id }).map(drop)
        }
    }

    pub(super) fn appeal(&mut self) -> Option<()> {
        let name = self.step.choices.among(self.api.score(self.wallet())?.incidents)?.name;
        call!(self.api, SubmitAppealRequest { name, statement: reason() })?;
        if self.one_in(2) {
            self.decide_appeal();
        }
        Some(())
    }

    pub(super) fn decide_appeal(&mut self) -> Option<()> {
        let mut incidents = self.api.score(self.wallet())?.incidents.into_iter();
        let is_open = |it: &v1::Appeal| it.state() == AppealState::Submitted;
        let name = incidents.find(|it| it.appeal.as_ref().is_some_and(is_open))?.name;
        call!(self.api, ReviewAppealRequest { name: name.clone() })?;
        let is_upheld = !self.one_in(3);
        call!(
            self.api,
            DecideAppealRequest { name, is_upheld: Some(is_upheld), decision_id: reason() }
        )?;
        self.has_concession |= is_upheld;
        for product in [0, 1] {
            self.diaries.entry(Seat { product, ..self.step.seat }).or_default().upheld_appeals +=
                i64::from(is_upheld);
        }
        Some(())
    }

    fn open_service(&mut self) -> KnownService {
        let created = call!(
            self.api,
            CreateServiceRequest {
                merchant_account: account_name(self.shop),
                code: "rides".to_owned(),
                mode: ServiceMode::UseFirst.into(),
                threshold: 500,
                risk_cap: cny(200_000),
            }
        );
        let name = created.unwrap().1;
        let id = convert::named_service("service", &name).unwrap();
        call!(self.api, WaiveServiceGatesRequest { name, to: ServiceStage::Live.into() }).unwrap();
        KnownService { id, merchant: self.shop, mode: Mode::UseFirst, currency: Currency::CNY }
    }

    /// Creates, confirms and completes an order.
    pub(super) fn use_service(&mut self) -> Option<()> {
        self.api.score(self.wallet())?;
        let service = self.service.unwrap_or_else(|| self.open_service());
        self.service = Some(service);
        let estimate = self.step.amount.min(100_000);
        let asked = request!(
            self.api,
            CreateServiceOrderRequest {
                service: convert::service_name(service.id),
                out_order_no: self.api.key(),
                risk_fund: cny(estimate),
                pay_later: self.one_in(2),
            }
        );
        let make =
            convert::new_service_order(&asked, TENANT.into(), service, ChargeTariff::default());
        let (_, name) = self.api.send(&asked, make.map(|(intent, _)| intent))?;
        call!(
            self.api,
            ConfirmServiceOrderRequest { name: name.clone(), customer_account: self.account() }
        )?;
        let id = convert::service_order_id("name", &name).unwrap().order();
        self.orders.push((self.step.seat.wallet, id));
        self.api.cluster.punctual.insert(id);
        let total_minor = estimate * self.pick([1, 1, 1, 2]);
        call!(
            self.api,
            CompleteServiceOrderRequest { name, items: items(total_minor), total_minor }
        );
        Some(())
    }

    pub(super) fn change_order(&mut self) -> Option<()> {
        let unpaid =
            self.screens.orders.iter().filter(|(_, it)| it.state() == ServiceOrderState::Completed);
        let (_, order) = self.step.choices.among(unpaid)?;
        let (name, half) = (order.name.clone(), 1 + minor(&order.total) / 2);
        match self.pick(["cancel", "modify", "return", "sync", "collect", "wallet", "credit"]) {
            "cancel" => call!(self.api, CancelServiceOrderRequest { name, reason: reason() }),
            "modify" => call!(
                self.api,
                ModifyServiceOrderRequest {
                    name,
                    items: items(half),
                    total_minor: half,
                    reason: reason()
                }
            ),
            "return" => call!(self.api, ReturnServiceOrderRequest { name }),
            "sync" => call!(self.api, SyncServiceOrderRequest { name }),
            "collect" => call!(self.api, CollectServiceOrderRequest { name }),
            source => call!(self.api, PayServiceOrderRequest { name, source: source.to_owned() }),
        }
        .map(drop)
    }

    pub(super) fn set_funding(&mut self) -> Option<()> {
        let sources = vec!["credit".to_owned()];
        call!(self.api, SetFundingOrderRequest { account: self.account(), sources }).map(drop)
    }
}
