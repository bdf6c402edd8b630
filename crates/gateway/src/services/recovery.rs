//! Books what a bank has paid since the backup, one page a call, and then opens its gate.
//!
//! The adapter's list is read once for each [pass](Pass). If the adapter has no list, or has lost the start of it, the daily
//! files follow. A last reading reports what is still open. The page token is the whole state, and every page can be repeated.

use futures::{StreamExt, TryStreamExt, stream};
use ledger::directory::{CardGate, GateState, Name};
use ledger::{Command, Directory, OrderId, TenantId, Time};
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

/// Begins the token of every page after one with a payment that cannot be booked.
const BLOCKED: &str = "blocked.";

/// Where a recovery goes on.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Place {
    /// After this cursor of the adapter.
    List(Pass, Option<String>),
    /// The same, in the reading that books nothing.
    Report(Option<String>),
    /// After this reference. The files stand in for the whole list, or for its start.
    File { date: BusinessDate, after: String, follows_list: bool },
}

impl Place {
    fn read(token: &str) -> Option<Self> {
        let (stage, after) = token.split_once('.').unwrap_or((token, ""));
        let cursor = (!after.is_empty()).then(|| after.to_owned());
        Some(match stage {
            "" | "returns" => Self::List(Pass::Returns, cursor),
            "income" => Self::List(Pass::Income, cursor),
            "payouts" => Self::List(Pass::Payouts, cursor),
            "report" => Self::Report(cursor),
            "files" | "rest" => {
                let (date, after) = after.split_once('.')?;
                let (date, after) = (date.parse().ok()?, after.to_owned());
                Self::File { date, after, follows_list: stage == "rest" }
            }
            _ => return None,
        })
    }

    fn token(&self) -> String {
        match self {
            Self::List(pass, after) => {
                let stage = match pass {
                    Pass::Returns => "returns",
                    Pass::Income => "income",
                    Pass::Payouts => "payouts",
                };
                format!("{stage}.{}", after.as_deref().unwrap_or(""))
            }
            Self::Report(after) => format!("report.{}", after.as_deref().unwrap_or("")),
            Self::File { date, after, follows_list: false } => format!("files.{date}.{after}"),
            Self::File { date, after, follows_list: true } => format!("rest.{date}.{after}"),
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
    /// Whether this run has met a payment that cannot be booked.
    is_blocked: bool,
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
        let token = asked.page_token.strip_prefix(BLOCKED);
        let (is_blocked, token) = (token.is_some(), token.unwrap_or(&asked.page_token));
        let place = Place::read(token).ok_or_else(|| refused(Refusal::PageTokenInvalid))?;
        self.follower.look(deadline).await?;
        let (directory, mut report) = (self.follower.known(), v1::RecoverCardsResponse::default());
        let now = self.now(deadline).await?;
        if !(asked.bank.is_empty() && asked.open_anyway.is_empty()) {
            let bank = self.banks.known("bank", &asked.bank).map_err(refused)?;
            if let Some(gate) = directory.card_gate(bank.number) {
                let (api, directory) = (self, &*directory);
                let mut page =
                    Page { api, grant, directory, bank, gate, deadline, is_blocked, report };
                match (gate.is_unbooked(now), asked.open_anyway.as_str(), place) {
                    (true, "", place) | (false, "", place @ Place::Report(_)) => {
                        page.book(place).await?;
                    }
                    (false, "", _) => page.book(Place::Report(None)).await?,
                    (true, reason, _) => page.force(reason).await?,
                    (false, ..) => {}
                }
                report = page.report;
            }
        }
        let directory = self.follower.known();
        let gate = |name: &str| directory.card_gate(self.banks.number(name)?);
        for (name, gate) in self.banks.names().filter_map(|name| Some((name, gate(name)?))) {
            report.waiting_banks.extend(gate.opened_at().is_none().then(|| name.to_owned()));
            report.unbooked_banks.extend(gate.is_unbooked(now).then(|| name.to_owned()));
        }
        Ok(report)
    }
}

impl Page<'_> {
    async fn book(&mut self, place: Place) -> Result<(), Status> {
        let next = match place {
            Place::List(pass, after) => self.book_list(pass, after).await?,
            Place::Report(after) => self.report(after).await?,
            Place::File { date, after, follows_list } => {
                self.book_file(date, after, follows_list).await?
            }
        };
        self.report.has_debits =
            !matches!(next, Some(Place::List(Pass::Returns | Pass::Income, _)));
        let mark = if self.is_blocked { BLOCKED } else { "" };
        self.report.next_page_token =
            next.map(|next| format!("{mark}{}", next.token())).unwrap_or_default();
        Ok(())
    }

    fn first_file(&self, follows_list: bool) -> Place {
        let date = BusinessDate::at(self.gate.loss.since);
        Place::File { date, after: String::new(), follows_list }
    }

    async fn book_list(
        &mut self,
        pass: Pass,
        after: Option<String>,
    ) -> Result<Option<Place>, Status> {
        let has_list = pass != Pass::Returns || after.is_some();
        let Some(page) = self.list(after, has_list).await? else {
            return Ok(Some(self.first_file(false)));
        };
        self.book_payments(&page.payments, Some(pass)).await?;
        Ok(match (page.next, pass) {
            (Some(next), _) => Some(Place::List(pass, Some(next))),
            (None, Pass::Returns) => Some(Place::List(Pass::Income, None)),
            (None, Pass::Income) => Some(Place::List(Pass::Payouts, None)),
            (None, Pass::Payouts) if page.complete_since > self.gate.loss.since => {
                Some(self.first_file(true))
            }
            (None, Pass::Payouts) => self.finish(page.epoch).await?,
        })
    }

    /// The files must cover every payment that was asked for before the list begins, or else before the restore.
    async fn book_file(
        &mut self,
        date: BusinessDate,
        after: String,
        follows_list: bool,
    ) -> Result<Option<Place>, Status> {
        let since = self.gate.loss.since;
        let (epoch, asked_until) = match self.list(None, follows_list).await? {
            Some(page) if follows_list && page.complete_since > since => {
                (page.epoch, page.complete_since)
            }
            Some(_) => return Ok(Some(Place::List(Pass::Returns, None))),
            None => (self.gate.epoch, self.gate.restored_at),
        };
        let (end, next_day) = (asked_until.plus_ms(self.bank.window_ms.into()), date.plus_days(1));
        // A payment from a file can never use its note. So none is booked while the adapter may yet come up with a list.
        let is_first = date == BusinessDate::at(since) && after.is_empty();
        let last_day = BusinessDate::at(end.minus_ms(1));
        if is_first && self.file(last_day, String::new(), end).await?.is_none() {
            return Ok(None);
        }
        let Some(payments) = self.file(date, after, end).await? else { return Ok(None) };
        self.book_payments(&payments, None).await?;
        if let Some(last) = payments.get(LIST_PAGE_MAX - 1) {
            return Ok(Some(Place::File { date, after: last.reference.clone(), follows_list }));
        }
        if next_day.start() < end {
            return Ok(Some(Place::File { date: next_day, after: String::new(), follows_list }));
        }
        self.finish(epoch).await
    }

    /// A page of a day's file, unless that is not yet complete up to `end`.
    async fn file(
        &mut self,
        date: BusinessDate,
        after: String,
        end: Time,
    ) -> Result<Option<Vec<ListedPayment>>, Status> {
        let file = self.api.card_banks()?.file(self.bank.number, date, after);
        let file = timeout_at(self.deadline, file).await;
        let file = file.map_err(|_| silent("its daily file is still being read"))?;
        let file = file.filter(|file| file.through >= end.min(date.plus_days(1).start()));
        if file.is_none() {
            self.report.awaited_file = date.to_string();
        }
        Ok(file.map(|file| file.payments))
    }

    /// `None` if the adapter has no list. That is not believed of one that is known to have it.
    async fn list(
        &mut self,
        after: Option<String>,
        has_list: bool,
    ) -> Result<Option<ListPage>, Status> {
        let banks = self.api.card_banks().map_err(|_| {
            refused(Refusal::field("bank", "cannot be asked, because a drill calls no bank"))
        })?;
        let query = ListQuery { restore: self.directory.restore(), loss: self.gate.loss, after };
        let listed = timeout_at(self.deadline, banks.list(self.bank.number, query)).await;
        let page = match listed.map_err(|_| silent("no response before the deadline"))? {
            Ok(page) => page,
            Err(NoList::Unsupported) if has_list || self.gate.epoch > 0 => {
                return Err(silent("it has stopped serving /recoveries"));
            }
            Err(NoList::Unsupported) => return Ok(None),
            Err(NoList::Silent(why)) => return Err(silent(&why)),
            Err(NoList::Fenced) => {
                let why = "has fenced this cluster, because a later restore has taken over; stop this one, or restore again";
                return Err(refused(Refusal::field("bank", why)));
            }
        };
        self.report.is_fenced = true;
        // Cards that were opened without the list are in use, and would be refused under their old epoch.
        if self.gate.opened_at().is_some() && page.epoch > self.gate.epoch {
            let is_forced = matches!(self.gate.state, GateState::Forced(_));
            self.open(page.epoch, is_forced.then_some("the adapter has given a new epoch")).await?;
        }
        Ok(Some(page))
    }

    async fn book_payments(
        &mut self,
        payments: &[ListedPayment],
        pass: Option<Pass>,
    ) -> Result<(), Status> {
        let bookings: Vec<_> =
            payments.iter().map(|payment| self.book_payment(payment, pass)).collect();
        let all: Vec<_> = stream::iter(bookings).buffered(AT_ONCE).try_collect().await?;
        let (report, mut unnoted) = (&mut self.report, Vec::new());
        for (booked, listed) in all.into_iter().zip(payments) {
            match booked {
                Booked::Nothing => {}
                Booked::Recovered => report.recovered = report.recovered.saturating_add(1),
                Booked::Unnoted(order) => {
                    report.without_note = report.without_note.saturating_add(1);
                    // The last reading reports on the list, and there is none of the files.
                    let order = order.filter(|_| pass.is_none());
                    unnoted.extend(order.map(|order| (listed, TenantId(0), order)));
                }
                Booked::Rejected(why) => {
                    report.unbookable.push(format!("{}: {why}", listed.reference));
                    self.is_blocked = true;
                }
            }
        }
        self.report_open(unnoted).await
    }

    async fn book_payment(
        &self,
        listed: &ListedPayment,
        pass: Option<Pass>,
    ) -> Result<Booked, Status> {
        let Self { api, grant, directory, deadline, .. } = *self;
        let submit = move |request: ledger::Request| async move {
            let is_action = matches!(request.command, Command::Act { .. });
            let intent = Intent { request, made: None, payer: None };
            let intent = if is_action { grant.attribute(intent) } else { intent };
            api.writer.ask(intent, deadline.into()).await.map(|(_, answer)| answer.outcome)
        };
        Ok(convert::recover_payment(listed, pass, self.bank.number, directory, submit).await?)
    }

    /// Reports on a page of payments. It comes last, because a later payment can settle an earlier one.
    async fn report(&mut self, after: Option<String>) -> Result<Option<Place>, Status> {
        let has_list = after.is_some();
        let Some(page) = self.list(after, has_list).await? else { return Ok(None) };
        let mut orders = Vec::new();
        for listed in &page.payments {
            let own = listed.orders(self.bank.number, self.directory).into_iter();
            orders.extend(own.map(|(tenant, order)| (listed, tenant, order)));
        }
        self.report_open(orders).await?;
        Ok(page.next.map(|next| Place::Report(Some(next))))
    }

    async fn report_open(
        &mut self,
        orders: Vec<(&ListedPayment, TenantId, OrderId)>,
    ) -> Result<(), Status> {
        let reads: Vec<_> = orders.into_iter().map(|order| self.open_work(order)).collect();
        let all: Vec<_> = stream::iter(reads).buffered(AT_ONCE).try_collect().await?;
        for (case, stranded) in all {
            self.report.cases.extend(case);
            self.report.stranded_payments.extend(stranded);
        }
        Ok(())
    }

    /// What the operator has yet to do, or to know, about a payment.
    async fn open_work(
        &self,
        (listed, tenant, id): (&ListedPayment, TenantId, OrderId),
    ) -> Result<(Option<v1::SuspenseCase>, Option<v1::StrandedPayment>), Status> {
        let (reads, deadline) = (&self.api.reads, self.deadline);
        let Some(order) = reads.own_order(tenant, id, ReadOptions::fresh(deadline)).await? else {
            return Ok((None, None));
        };
        // The other side of a card's repayment by card may have taken the id.
        let is_its = |case: &v1::SuspenseCase| case.reference == listed.reference;
        let mut case = convert::recovered_case(&order, &self.api.banks).filter(is_its);
        if case.is_some() {
            let id = convert::clearing_id(id);
            let clearing = reads.own_order(tenant, id, ReadOptions::fresh(deadline)).await?;
            case = case.filter(|_| clearing.is_none_or(|it| it.ended_at.is_none()));
        }
        Ok((case, convert::stranded_payment(&order, self.gate.restored_at)))
    }

    /// Opens the gate, unless a payment could not be booked.
    async fn finish(&self, epoch: u64) -> Result<Option<Place>, Status> {
        if !self.is_blocked {
            self.open(epoch, None).await?;
        }
        Ok(Some(Place::Report(None)))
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
        let page = match self.list(None, false).await {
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
