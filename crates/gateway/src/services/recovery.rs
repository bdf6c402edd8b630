//! Books what a bank has paid since the backup, one page a call, and then opens its gate.
//!
//! The adapter's list is read twice, for the two [passes](Pass). If the adapter has no list, or has lost the start of it, the daily
//! files follow. The page token is the whole state, and every page can be repeated.

use futures::{StreamExt, TryStreamExt, stream};
use ledger::directory::{CardGate, GateState, Name};
use ledger::{Command, Directory, RETENTION_MS, TenantId, Time};
use products::BusinessDate;
use runtime::{Instant, timeout_at};
use tonic::Status;
use wire::audit_log::REASON_BYTES_MAX;
use wire::card_banks::{LIST_PAGE_MAX, ListPage, ListQuery, NoList};
use wire::convert::{self, Booked, Intent, KnownBank, ListedPayment, Pass, Refusal};
use wire::proto::v1;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;

/// The payments of a page that are booked at a time.
const AT_ONCE: usize = 128;

/// Where a recovery goes on.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Place {
    /// After this cursor of the adapter.
    List(Pass, Option<String>),
    /// After this reference.
    File(BusinessDate, String),
}

impl Place {
    fn read(token: &str) -> Option<Self> {
        let (stage, after) = token.split_once('.').unwrap_or((token, ""));
        let cursor = (!after.is_empty()).then(|| after.to_owned());
        Some(match stage {
            "" | "income" => Self::List(Pass::Income, cursor),
            "payouts" => Self::List(Pass::Payouts, cursor),
            date => Self::File(date.parse().ok()?, after.to_owned()),
        })
    }

    fn token(&self) -> String {
        match self {
            Self::List(Pass::Income, after) => format!("income.{}", after.as_deref().unwrap_or("")),
            Self::List(Pass::Payouts, after) => {
                format!("payouts.{}", after.as_deref().unwrap_or(""))
            }
            Self::File(date, after) => format!("{date}.{after}"),
        }
    }
}

/// One call for one bank.
struct Page<'a> {
    api: &'a Api,
    grant: &'a Grant,
    directory: &'a Directory,
    bank: KnownBank,
    gate: CardGate,
    deadline: Instant,
    report: v1::RecoverCardsResponse,
}

impl Api {
    pub(super) async fn recover(
        &self,
        grant: &Grant,
        asked: &v1::RecoverCardsRequest,
        deadline: Instant,
    ) -> Result<v1::RecoverCardsResponse, Status> {
        grant.check_operates().map_err(refused)?;
        let place =
            Place::read(&asked.page_token).ok_or_else(|| refused(Refusal::PageTokenInvalid))?;
        self.follower.look(deadline).await?;
        let (directory, mut report) = (self.follower.known(), v1::RecoverCardsResponse::default());
        if !(asked.bank.is_empty() && asked.open_anyway.is_empty()) {
            let bank = self.banks.known("bank", &asked.bank).map_err(refused)?;
            let now = self.now(deadline).await?;
            if let Some(gate) = directory.card_gate(bank.number).filter(|it| is_unbooked(it, now)) {
                let mut page =
                    Page { api: self, grant, directory: &directory, bank, gate, deadline, report };
                match asked.open_anyway.as_str() {
                    "" => page.book(place).await?,
                    reason => page.force(reason).await?,
                }
                report = page.report;
            }
        }
        let directory = self.follower.known();
        let waiting = self.banks.names().filter(|name| {
            self.banks.number(name).is_some_and(|bank| directory.is_gate_shut(bank))
        });
        Ok(v1::RecoverCardsResponse {
            waiting_banks: waiting.map(str::to_owned).collect(),
            ..report
        })
    }
}

/// A gate that was forced open can still be booked, while the ledger would recognise the payments that it has.
fn is_unbooked(gate: &CardGate, now: Time) -> bool {
    match gate.state {
        GateState::Shut | GateState::Dropped => true,
        GateState::Forced(_) => now < gate.since.plus_ms(RETENTION_MS / 2),
        GateState::Opened(_) => false,
    }
}

impl Page<'_> {
    async fn book(&mut self, place: Place) -> Result<(), Status> {
        let next = match place {
            Place::List(pass, after) => self.book_list(pass, after).await?,
            Place::File(date, after) => self.book_file(date, after).await?,
        };
        self.report.has_debits = !matches!(next, Some(Place::List(Pass::Income, _)));
        self.report.next_page_token = next.as_ref().map(Place::token).unwrap_or_default();
        Ok(())
    }

    async fn book_list(
        &mut self,
        pass: Pass,
        after: Option<String>,
    ) -> Result<Option<Place>, Status> {
        let files = Place::File(BusinessDate::at(self.gate.since), String::new());
        let Some(mut page) = self.list(after).await? else { return Ok(Some(files)) };
        page.payments.retain(|payment| payment.pass() == pass);
        self.book_payments(&page.payments).await?;
        Ok(match (page.next, pass) {
            (Some(next), _) => Some(Place::List(pass, Some(next))),
            (None, Pass::Income) => Some(Place::List(Pass::Payouts, None)),
            (None, Pass::Payouts) if page.complete_since > self.gate.since => Some(files),
            (None, Pass::Payouts) => {
                self.open(page.epoch, None).await?;
                None
            }
        })
    }

    /// The files must cover every payment that was asked for before the list begins, or else before the restore.
    async fn book_file(
        &mut self,
        date: BusinessDate,
        after: String,
    ) -> Result<Option<Place>, Status> {
        let (epoch, asked_until) = match self.list(None).await? {
            Some(page) => (page.epoch, page.complete_since),
            None => (self.gate.epoch, self.gate.restored_at),
        };
        let (end, next_day) = (asked_until.plus_ms(self.bank.window_ms.into()), date.plus_days(1));
        let file =
            timeout_at(self.deadline, self.api.card_banks()?.file(self.bank.number, date, after));
        let file = file.await.map_err(|_| silent("its daily file is still being read"))?;
        let Some(file) = file.filter(|file| file.through >= end.min(next_day.start())) else {
            self.report.awaited_file = date.to_string();
            return Ok(None);
        };
        self.book_payments(&file.payments).await?;
        if let Some(last) = file.payments.get(LIST_PAGE_MAX - 1) {
            return Ok(Some(Place::File(date, last.reference.clone())));
        }
        if next_day.start() < end {
            return Ok(Some(Place::File(next_day, String::new())));
        }
        self.open(epoch, None).await.map(|()| None)
    }

    /// `None` if the adapter has no list.
    async fn list(&self, after: Option<String>) -> Result<Option<ListPage>, Status> {
        let banks = self.api.card_banks().map_err(|_| {
            refused(Refusal::field("bank", "cannot be asked, because a drill calls no bank"))
        })?;
        // A gate that was forced open may have this restore's epoch already.
        let is_forced = matches!(self.gate.state, GateState::Forced(_));
        let gate =
            CardGate { epoch: self.gate.epoch.saturating_sub(is_forced.into()), ..self.gate };
        let query = ListQuery { restore: self.directory.restore(), gate, after };
        let listed = timeout_at(self.deadline, banks.list(self.bank.number, query)).await;
        match listed.map_err(|_| silent("no response before the deadline"))? {
            Ok(page) => Ok(Some(page)),
            Err(NoList::Unsupported) => Ok(None),
            Err(NoList::Silent(why)) => Err(silent(&why)),
            Err(NoList::Fenced) => Err(refused(Refusal::field(
                "bank",
                "has fenced this cluster, because a later restore has taken over; stop this one, or restore again",
            ))),
        }
    }

    async fn book_payments(&mut self, payments: &[ListedPayment]) -> Result<(), Status> {
        let bookings: Vec<_> = payments.iter().map(|payment| self.book_payment(payment)).collect();
        let all: Vec<_> = stream::iter(bookings).buffered(AT_ONCE).try_collect().await?;
        for (booked, case) in all {
            let v1::RecoverCardsResponse { recovered, without_note, cases, .. } = &mut self.report;
            *recovered = recovered.saturating_add(matches!(booked, Booked::Recovered(..)).into());
            *without_note =
                without_note.saturating_add(matches!(booked, Booked::Unnoted(_)).into());
            cases.extend(case);
        }
        Ok(())
    }

    async fn book_payment(
        &self,
        listed: &ListedPayment,
    ) -> Result<(Booked, Option<v1::SuspenseCase>), Status> {
        let Self { api, grant, directory, deadline, .. } = *self;
        let submit = move |request: ledger::Request| async move {
            let is_action = matches!(request.command, Command::Act { .. });
            let intent = Intent::from(request);
            let intent = if is_action { grant.attribute(intent) } else { intent };
            api.writer.ask(intent, deadline.into()).await.map(|(_, answer)| answer.outcome)
        };
        let booked = convert::recover_payment(listed, self.bank.number, directory, submit).await?;
        let (tenant, order) = match booked {
            Booked::Recovered(tenant, order) if listed.pass() == Pass::Payouts => (tenant, order),
            Booked::Unnoted(Some(order)) => (TenantId(0), order),
            Booked::Nothing | Booked::Recovered(..) | Booked::Unnoted(None) => {
                return Ok((booked, None));
            }
            Booked::Rejected(why) => {
                let why = format!("lists {}, which cannot be booked: {why}", listed.reference);
                return Err(refused(Refusal::field("bank", why)));
            }
        };
        let order = api.reads.own_order(tenant, order, ReadOptions::fresh(deadline)).await?;
        Ok((booked, order.and_then(|order| convert::recovered_case(&order, &api.banks))))
    }

    /// The old cluster is fenced all the same, if the adapter answers.
    async fn force(&mut self, reason: &str) -> Result<(), Status> {
        if reason.trim().is_empty()
            || reason.len() > REASON_BYTES_MAX
            || reason.contains(char::is_control)
        {
            let why = "is not a reason; write one line of at most 256 bytes";
            return Err(refused(Refusal::field("open_anyway", why)));
        }
        let page = match self.list(None).await {
            Err(why) if why.code() == tonic::Code::Unavailable => None,
            listed => listed?,
        };
        self.open(page.map_or(self.gate.epoch, |page| page.epoch), Some(reason)).await
    }

    async fn open(&self, epoch: u64, forced_for: Option<&str>) -> Result<(), Status> {
        let Self { api, grant, deadline, .. } = *self;
        let now = api.now(deadline).await?;
        // Debts have had their pause when the gate was first opened.
        let at = self.gate.opened_at().unwrap_or(now);
        let state =
            if forced_for.is_some() { GateState::Forced(at) } else { GateState::Opened(at) };
        let mut opening =
            convert::gate_opening(self.bank.number, CardGate { epoch, state, ..self.gate });
        let mut by = grant.attribution();
        by.reason = forced_for.map_or(by.reason, str::to_owned);
        opening.request.attach(|it| it.attribution = Some(by));
        api.change_directory(Ok(opening), deadline).await?;
        api.await_shards(&Name::CardGate(self.bank.number), deadline).await
    }
}

fn silent(why: &str) -> Status {
    status::failure_because(Failure::BankSilent, why)
}
