//! Reads, which go to a shard's leader, or to a [near replica](replicas) if a stale answer is allowed.
//!
//! A read changes nothing, so it is retried at the current leader until it succeeds or its deadline
//! passes.

mod activity;
mod annotations;
mod batcher;
mod charges;
mod children;
mod closures;
mod credentials;
mod envelope_views;
mod hearsay;
mod level;
mod lists;
mod lost_cursors;
mod many;
mod order_names;
mod outcomes;
mod owners;
mod postings;
mod renumbering;
mod repayments;
mod replicas;
mod scores;
mod settled;
mod splits;
mod statements;
mod transfers;
mod trial_balance;
mod value_dates;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::FutureExt;
use ledger::{
    Account, AccountId, Annotation, Cut, Directory, Event, EventId, EventPlace, Feature, Hold,
    HoldId, LimitedAccount, Order, OrderId, Rejection, Slot, TenantId, Time,
};
use products::customer::{Body, Card, CardId};
use runtime::{Instant, sleep, timeout, timeout_at};
use tonic::{Code, Status};
use wire::convert::{self, Annotations, Banks, EventPage, Page, PageToken, TenantContext};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{
    AccountQuestion, ClockAnswer, ClockQuestion, CutPage, CutPageQuestion, CutQuestion,
    DirectoryPage, DirectoryQuestion, EventsQuestion, HoldQuestion, Leader, OrderQuestion,
    PendingBucket, ReadReply, ReadRequest, StatementPage, UnclaimedQuestion,
};
use wire::proto::v1;
use wire::status::DecodedStatus;
use wire::{EnvelopeView, Failure, status};

use self::batcher::{Batcher, Class};
pub(crate) use self::envelope_views::EnvelopeViews;
pub(crate) use self::hearsay::Hearsay;
pub use self::many::ReadResults;
pub(crate) use self::outcomes::is_fence;
use self::replicas::{Health, Replicas};
use crate::api::refused;
use crate::cached::Cached;
use crate::cluster_check::Findings;
use crate::config::Topology;
use crate::dial::Dial;
use crate::link::{Link, Suspicion, pause};
use crate::pair_tags::PairTags;
use crate::write::Router;

/// The most attempts of a read, the same as for a write.
const ASKS_MAX: u32 = 48;

/// How many of those may travel in a batch. Later ones go alone, in case another read fails the batch.
const BATCHED_ASKS_MAX: u32 = 2;

/// The timeout of one attempt: well above a loaded leader's latency, and well below a call's
/// deadline.
const ASK_MAX: Duration = Duration::from_secs(2);

/// How fresh a read must be, and how long its caller waits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadOptions {
    /// Whether any replica may answer, and not only the leader.
    pub(crate) stale_ok: bool,
    pub(crate) deadline: Instant,
}

impl ReadOptions {
    pub(crate) const fn fresh(deadline: Instant) -> Self {
        Self { stale_ok: false, deadline }
    }
}

#[derive(Debug)]
pub struct Reads {
    router: Arc<Router>,
    nodes: Arc<dyn Dial>,
    replicas: Arc<Replicas>,
    /// The gateway's copy of the directory.
    known: Cached<Arc<Directory>>,
    envelope_views: Arc<EnvelopeViews>,
    batcher: Arc<Batcher>,
    leaders: hearsay::Leaders,
    pub(crate) pair_tags: PairTags,
    /// Kept, so that reversals go on while the meta group is unavailable.
    renumbering_recorded_from: OnceLock<Time>,
    findings: Arc<Findings>,
}

/// One read, with its freshness and deadline.
struct Ask {
    link: Arc<Link>,
    stale_ok: bool,
    question: Question,
    deadline: Instant,
}

impl Reads {
    pub(crate) fn new(
        router: Arc<Router>,
        nodes: Arc<dyn Dial>,
        topology: &Topology,
        known: Cached<Arc<Directory>>,
        envelope_views: Arc<EnvelopeViews>,
        pair_tags: PairTags,
        findings: Arc<Findings>,
    ) -> Self {
        let batcher = Batcher::new(Arc::clone(&nodes), router.meter().read_calls.clone());
        let replicas = Replicas::new(Arc::clone(&nodes), topology, known.clone());
        Self {
            router,
            nodes,
            replicas,
            known,
            envelope_views,
            batcher,
            leaders: hearsay::Leaders::new(),
            pair_tags,
            renumbering_recorded_from: OnceLock::new(),
            findings,
        }
    }

    /// The directory, for its tables. Fails until the directory has been read, so that no response
    /// shows built-in defaults in place of published tables.
    pub(crate) fn known(&self, context: TenantContext<'_>) -> Result<Arc<Directory>, Status> {
        context.check_directory().map_err(refused)?;
        Ok(self.known.get())
    }

    /// The gateway's copy of the directory, which is empty until it has been read.
    pub(crate) fn directory_copy(&self) -> Arc<Directory> {
        self.known.get()
    }

    pub async fn account(
        &self,
        context: TenantContext<'_>,
        asked: &v1::GetAccountRequest,
        deadline: Instant,
    ) -> Result<v1::Account, Status> {
        let id = convert::named_account("name", &asked.name, context).map_err(refused)?;
        let options = ReadOptions { stale_ok: asked.stale_ok, deadline };
        let mut account = self.shown_account(context.tenant, id, options).await?;
        if context.is_restricted {
            account.metadata.clear();
        }
        Ok(account)
    }

    async fn shown_account(
        &self,
        tenant: TenantId,
        id: AccountId,
        options: ReadOptions,
    ) -> Result<v1::Account, Status> {
        let ((account, position), annotation) = self.annotated_account(tenant, id, options).await?;
        let (memo, metadata) = convert::annotation_fields(&annotation);
        let shown = convert::limited_account(&account, position).map_err(refused)?;
        Ok(v1::Account { memo, metadata, ..shown })
    }

    /// An account, and the log position of the read.
    pub(crate) async fn account_by_id(
        &self,
        tenant: TenantId,
        id: AccountId,
        options: ReadOptions,
    ) -> Result<(Account, v1::Position), Status> {
        let ((limited, position), _) = self.annotated_account(tenant, id, options).await?;
        Ok((limited.account, position))
    }

    /// A payee's account. `of_any_tenant` needs [`ledger::Feature::CheckedPayees`].
    pub(crate) async fn payee_account(
        &self,
        TenantId(tenant): TenantId,
        id: AccountId,
        of_any_tenant: bool,
        deadline: Instant,
    ) -> Result<Option<Account>, Status> {
        let question =
            Question::Account(AccountQuestion { of_any_tenant, ..about_account(id, tenant) });
        let ask = Ask { link: self.link(id.slot()), stale_ok: false, question, deadline };
        match self.ask(ask).await?.answer {
            Some(Answer::Account(bytes)) => {
                let limited: LimitedAccount = read(ledger::codec::get_hot(&bytes).ok())?;
                Ok(Some(limited.account))
            }
            None => Ok(None),
            Some(_) => read(None),
        }
    }

    async fn annotated_account(
        &self,
        TenantId(tenant): TenantId,
        id: AccountId,
        ReadOptions { stale_ok, deadline }: ReadOptions,
    ) -> Result<((LimitedAccount, v1::Position), Annotation), Status> {
        let question = Question::Account(about_account(id, tenant));
        let reply =
            self.ask(Ask { link: self.link(id.slot()), stale_ok, question, deadline }).await?;
        let position = convert::position(reply.index, Time(reply.time_ms));
        let annotation = annotations::of_object(&reply)?;
        match reply.answer {
            Some(Answer::Account(bytes)) => {
                Ok(((read(ledger::codec::get_hot(&bytes).ok())?, position), annotation))
            }
            None => Err(status::rejection(&Rejection::AccountNotFound, false)),
            Some(_) => read(None),
        }
    }

    /// The time from which an account's shard has indexed its history, if it does.
    pub(crate) async fn indexed_since(
        &self,
        TenantId(tenant): TenantId,
        id: AccountId,
        deadline: Instant,
    ) -> Result<Option<Time>, Status> {
        let question = Question::Account(about_account(id, tenant));
        let ask = Ask { link: self.link(id.slot()), stale_ok: false, question, deadline };
        Ok(self.ask(ask).await?.level_2_since_ms.map(Time))
    }

    /// What is pending in a merchant's bucket.
    pub(crate) async fn bucket(
        &self,
        TenantId(tenant): TenantId,
        id: AccountId,
        ReadOptions { stale_ok, deadline }: ReadOptions,
    ) -> Result<(PendingBucket, v1::Position), Status> {
        let question = Question::Bucket(about_account(id, tenant));
        let reply =
            self.ask(Ask { link: self.link(id.slot()), stale_ok, question, deadline }).await?;
        let Some(Answer::Bucket(bucket)) = reply.answer else { return read(None) };
        Ok((bucket, convert::position(reply.index, Time(reply.time_ms))))
    }

    pub async fn hold(
        &self,
        context: TenantContext<'_>,
        asked: &v1::GetHoldRequest,
        deadline: Instant,
    ) -> Result<v1::Hold, Status> {
        let id: HoldId = convert::hold_id("name", &asked.name).map_err(refused)?;
        let question =
            Question::Hold(HoldQuestion { hold: sixteen(id.to_u128()), tenant: context.tenant.0 });
        let ask = Ask { link: self.link(id.slot()), stale_ok: asked.stale_ok, question, deadline };
        let reply = self.ask(ask).await?;
        let position = convert::position(reply.index, Time(reply.time_ms));
        let (memo, metadata) = convert::annotation_fields(&annotations::of_object(&reply)?);
        match reply.answer {
            Some(Answer::Hold(bytes)) => {
                let hold: Hold = read(ledger::codec::get_hot(&bytes).ok())?;
                Ok(v1::Hold { memo, metadata, ..convert::hold(&hold, position).map_err(refused)? })
            }
            None => Err(status::rejection(&Rejection::HoldNotFound, false)),
            Some(_) => read(None),
        }
    }

    pub async fn envelope(
        &self,
        context: TenantContext<'_>,
        asked: &v1::GetEnvelopeRequest,
        deadline: Instant,
    ) -> Result<EnvelopeView, Status> {
        let id = convert::envelope_id("name", &asked.name).map_err(refused)?.order();
        let (tenant, stale_ok) = (context.tenant, asked.stale_ok);
        if stale_ok && let Some(view) = self.envelope_views.find(tenant, id, Instant::now()) {
            return Ok(view);
        }
        // Boxed, so that a cached view does not carry the state of a read.
        Box::pin(self.fetch_view(tenant, id, ReadOptions { stale_ok, deadline })).await
    }

    async fn fetch_view(
        &self,
        tenant: TenantId,
        id: OrderId,
        options: ReadOptions,
    ) -> Result<EnvelopeView, Status> {
        let read = async {
            let reading = Box::pin(self.annotated_order(tenant.into(), id, options));
            let ((order, now, position), annotation) = reading.await?;
            Ok(EnvelopeView::new(&order, &annotation, now, position))
        };
        if options.stale_ok {
            return self.envelope_views.share(tenant, id, options.deadline, read).await;
        }
        read.await
    }

    pub(crate) async fn offer(
        &self,
        context: TenantContext<'_>,
        asked: &v1::GetOfferRequest,
        deadline: Instant,
    ) -> Result<v1::Offer, Status> {
        let id = convert::offer_id("name", &asked.name).map_err(refused)?.order();
        let found =
            self.order(context, id, ReadOptions { stale_ok: asked.stale_ok, deadline }).await?;
        Ok(convert::offer(&found.0, found.1, found.2))
    }

    pub(crate) async fn repayment(
        &self,
        context: TenantContext<'_>,
        asked: &v1::GetRepaymentRequest,
        banks: &Banks,
        deadline: Instant,
    ) -> Result<v1::Repayment, Status> {
        let id = convert::repayment_id("name", &asked.name).map_err(refused)?.order();
        let found =
            self.order(context, id, ReadOptions { stale_ok: asked.stale_ok, deadline }).await?;
        Ok(convert::repayment((&found.0, found.1), found.2, (banks, &*self.known(context)?)))
    }

    pub(crate) async fn customer(
        &self,
        context: TenantContext<'_>,
        asked: &v1::GetCustomerRequest,
        banks: &Banks,
        deadline: Instant,
    ) -> Result<v1::Customer, Status> {
        let account =
            convert::named_account("account", &asked.account, context).map_err(refused)?;
        match self
            .customer_order(context, account, ReadOptions { stale_ok: asked.stale_ok, deadline })
            .await
        {
            Ok((order, now, position)) => {
                Ok(convert::customer((&order, now), position, (banks, &*self.known(context)?)))
            }
            // There is no customer record yet. Any existing account has the default one.
            Err(status) if status.code() == Code::NotFound => {
                let name = asked.account.clone();
                let asked = v1::GetAccountRequest { name, stale_ok: asked.stale_ok };
                self.account(context, &asked, deadline).await.map(convert::new_customer)
            }
            Err(status) => Err(status),
        }
    }

    /// An account's customer record, which may be stale. A record is never removed.
    pub(crate) async fn find_customer(
        &self,
        context: TenantContext<'_>,
        account: AccountId,
        deadline: Instant,
    ) -> Result<Option<Order>, Status> {
        match self.customer_order(context, account, ReadOptions { stale_ok: true, deadline }).await
        {
            Ok((record, ..)) => Ok(Some(record)),
            Err(status) if status.code() == Code::NotFound => Ok(None),
            Err(status) => Err(status),
        }
    }

    async fn customer_order(
        &self,
        context: TenantContext<'_>,
        account: AccountId,
        options: ReadOptions,
    ) -> Result<(Order, Time, v1::Position), Status> {
        self.order(context, convert::customer_of(context.tenant, account), options).await
    }

    /// A card that is bound to the account.
    pub(crate) async fn card(
        &self,
        context: TenantContext<'_>,
        account: AccountId,
        card: CardId,
        deadline: Instant,
    ) -> Result<Card, Status> {
        let found = match self.customer_order(context, account, ReadOptions::fresh(deadline)).await
        {
            Ok((order, ..)) => Body::of(&order).card(card).cloned(),
            // Without a customer record, the account has no cards.
            Err(status) if status.code() == Code::NotFound => None,
            Err(status) => return Err(status),
        };
        found.ok_or_else(|| status::rejection(&Rejection::CardNotFound, false))
    }

    /// An order, with the log time and position of the read.
    pub(crate) async fn order(
        &self,
        context: TenantContext<'_>,
        id: OrderId,
        options: ReadOptions,
    ) -> Result<(Order, Time, v1::Position), Status> {
        Ok(self.annotated_order(context, id, options).await?.0)
    }

    /// Like [`Self::order`], with the memo and metadata.
    pub(crate) async fn annotated_order(
        &self,
        context: TenantContext<'_>,
        id: OrderId,
        ReadOptions { stale_ok, deadline }: ReadOptions,
    ) -> Result<((Order, Time, v1::Position), Annotation), Status> {
        let question = Question::Order(OrderQuestion {
            order: sixteen(id.to_u128()),
            tenant: context.tenant.0,
        });
        let reply =
            self.ask(Ask { link: self.link(id.slot()), stale_ok, question, deadline }).await?;
        let now = Time(reply.time_ms);
        let annotation = annotations::of_object(&reply)?;
        match reply.answer {
            Some(Answer::Order(bytes)) => {
                let order = read(ledger::codec::get_hot(&bytes).ok())?;
                Ok(((order, now, convert::position(reply.index, now)), annotation))
            }
            None => Err(status::rejection_of(id, &Rejection::OrderNotFound, false)),
            Some(_) => read(None),
        }
    }

    /// The customer records of the person who owns this one.
    pub(crate) async fn owner_records(
        &self,
        record: &Order,
        owner: u128,
        deadline: Instant,
    ) -> Result<Vec<Order>, Status> {
        let (link, tenant) = (self.link(record.id.slot()), record.tenant.0);
        let question = Question::Group(OrderQuestion { order: sixteen(owner), tenant });
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        let Some(Answer::Order(bytes)) = reply.answer else { return read(None) };
        read(ledger::codec::get_hot(&bytes).ok())
    }

    pub(crate) async fn endpoint(
        &self,
        context: TenantContext<'_>,
        account: &str,
        stale_ok: bool,
        deadline: Instant,
    ) -> Result<(Order, v1::Position), Status> {
        let account = convert::named_account("account", account, context).map_err(refused)?;
        let id = convert::endpoint_of(context.tenant, account);
        let (order, _, position) =
            self.order(context, id, ReadOptions { stale_ok, deadline }).await?;
        Ok((order, position))
    }

    /// A page of an account's events, and the requested page size.
    pub(crate) async fn events(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListEventsRequest,
        deadline: Instant,
    ) -> Result<(v1::ListEventsResponse, usize), Status> {
        let account = convert::named_account("parent", &asked.parent, context).map_err(refused)?;
        let limit = convert::page_size(asked.page_size).map_err(refused)?;
        let after = convert::event_id("after", &asked.after).map_err(refused)?;
        let question = Question::Events(EventsQuestion {
            account: sixteen(account.to_u128()),
            tenant: context.tenant.0,
            after_index: after.place.index,
            after_number: after.place.number,
            after_shard: after.shard.into(),
            // A stale read continues from an id that this log issued, so its time is not checked.
            after_ms: if asked.stale_ok { 0 } else { after.at.0 },
            without_postings: asked.without_postings,
            limit,
        });
        let ask =
            Ask { link: self.link(account.slot()), stale_ok: asked.stale_ok, question, deadline };
        let reply = self.ask(ask).await?;
        let position = Some(convert::position(reply.index, Time(reply.time_ms)));
        let annotations = annotations::of_page(&reply)?;
        match reply.answer {
            Some(Answer::Events(page)) => {
                let EventPage { events, shard, currency } = read(EventPage::read(&page))?;
                let mut days = page.value_dates.iter().copied();
                let show = |(place, event): &(EventPlace, Event)| {
                    let id = EventId { shard, place: *place, at: event.at };
                    let date = days.next().and_then(convert::get_day);
                    let shown = annotations.event((id, event), (account, currency), date);
                    if context.is_restricted { convert::for_account_holder(shown) } else { shown }
                };
                let events: Vec<_> = events.iter().map(show).collect();
                let limit = usize::try_from(limit).unwrap_or(usize::MAX);
                let next_after = events.last().map_or(&asked.after, |event| &event.id).clone();
                let has_more = events.len() >= limit;
                Ok((v1::ListEventsResponse { events, position, next_after, has_more }, limit))
            }
            None => Err(status::rejection(&Rejection::AccountNotFound, false)),
            Some(_) => read(None),
        }
    }

    /// A page of unclaimed money, from the first shard that has more. The page token is the last
    /// name on the previous page.
    pub(crate) async fn unclaimed(
        &self,
        asked: &v1::ListUnclaimedRequest,
        deadline: Instant,
    ) -> Result<v1::ListUnclaimedResponse, Status> {
        let limit = convert::page_size(asked.page_size).map_err(refused)?;
        let mut after = match asked.page_token.as_str() {
            "" => 0,
            name => convert::unclaimed_id("page_token", name).map_err(refused)?.order().to_u128(),
        };
        let shards = self.router.shards();
        for shard in shards.shard(Slot::of(after))..shards.count() {
            let question = Question::Unclaimed(UnclaimedQuestion {
                after: sixteen(after),
                limit,
                ..Default::default()
            });
            let link = self.link(shards.first_slot(shard));
            let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
            let Some(Answer::CutPage(page)) = reply.answer else { return read(None) };
            let orders = page.rows.iter().map(|row| ledger::codec::get_hot(row).ok());
            let orders: Vec<Order> = read(orders.collect())?;
            let unclaimed: Vec<_> = orders.iter().map(convert::unclaimed).collect();
            if let Some(next_page_token) = unclaimed.last().map(|last| last.name.clone()) {
                return Ok(v1::ListUnclaimedResponse { unclaimed, next_page_token });
            }
            after = 0;
        }
        Ok(v1::ListUnclaimedResponse::default())
    }

    /// A shard's part of a cut, once it has one.
    pub(crate) async fn cut(
        &self,
        slot: Slot,
        cut: u64,
        deadline: Instant,
    ) -> Result<Option<Cut>, Status> {
        let question = Question::Cut(CutQuestion { cut });
        let link = self.link(slot);
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        match reply.answer {
            Some(Answer::Cut(bytes)) => read(ledger::codec::get_cold(&bytes).ok()).map(Some),
            None => Ok(None),
            Some(_) => read(None),
        }
    }

    /// A page of a shard's whole cut. `None` if the shard does not have that cut.
    pub(crate) async fn cut_page(
        &self,
        slot: Slot,
        question: CutPageQuestion,
        deadline: Instant,
    ) -> Result<Option<CutPage>, Status> {
        let question = Question::CutPage(question);
        let reply =
            self.ask(Ask { link: self.link(slot), stale_ok: false, question, deadline }).await?;
        match reply.answer {
            Some(Answer::CutPage(page)) => Ok(Some(page)),
            None => Ok(None),
            Some(_) => read(None),
        }
    }

    /// A page of the directory's changes after a version. The read is linearizable.
    pub(crate) async fn directory(
        &self,
        after: u64,
        deadline: Instant,
    ) -> Result<DirectoryPage, Status> {
        let limit = wire::limits::PAGE_SIZE_MAX;
        let question = Question::Directory(DirectoryQuestion { after, limit });
        let link = Arc::clone(self.router.meta());
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        let Some(Answer::Directory(page)) = reply.answer else { return read(None) };
        Ok(page)
    }

    /// The clock of a group's leader. A test clock is first moved forward to `advance_to`.
    pub(crate) async fn clock(
        &self,
        group: u16,
        advance_to: Option<Time>,
        deadline: Instant,
    ) -> Result<ClockAnswer, Status> {
        let link = self.group_link(group);
        let advance_to_ms = advance_to.map_or(0, |time| time.0);
        let question = Question::Clock(ClockQuestion { advance_to_ms, stamp_ms: 0 });
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        let Some(Answer::Clock(clock)) = reply.answer else { return read(None) };
        Ok(clock)
    }

    fn group_link(&self, group: u16) -> Arc<Link> {
        let shards = self.router.shards();
        if group == shards.meta() {
            Arc::clone(self.router.meta())
        } else {
            self.link(shards.first_slot(group))
        }
    }

    fn link(&self, slot: Slot) -> Arc<Link> {
        Arc::clone(self.router.link(slot))
    }

    /// The class of a read that may travel in a batch.
    fn class(&self, ask: &Ask) -> Option<Class> {
        let is_gathered = self.knows(Feature::GatheredReads);
        Class::of(&ask.question, ask.link.group(), ask.stale_ok, is_gathered)
    }

    /// Retries a read until a node answers or the deadline passes.
    async fn ask(&self, ask: Ask) -> Result<ReadReply, Status> {
        let link = &ask.link;
        let mut hint: Option<Leader> = None;
        let (mut last, mut is_archive_slow) = (Failure::NoLeader, false);
        for attempt in 0..ASKS_MAX {
            let left = ask.deadline.saturating_duration_since(Instant::now());
            let wait = pause(attempt).min(left);
            if !wait.is_zero() {
                sleep(wait).await;
            }
            let left = ask.deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                break;
            }
            let class = self.class(&ask).filter(|_| attempt < BATCHED_ASKS_MAX);
            let node = match hint.take() {
                Some(named) => {
                    self.nodes.learn(&named);
                    Some(named.node_id)
                }
                // Replicas move: every third attempt asks any node, which names one that has the shard.
                None if ask.stale_ok && attempt % 3 == 2 && last == Failure::NoLeader => {
                    self.replicas.choose_among(link, self.nodes.ids())
                }
                None if ask.stale_ok => class
                    .filter(|_| attempt == 0)
                    .and_then(|class| self.batcher.next_node(class))
                    .or_else(|| self.replicas.choose(link)),
                None => timeout_at(ask.deadline, link.wait_for_leader()).await.ok(),
            };
            let Some(node) = node else { continue };
            let mut answer = self.ask_node(node, class, &ask, left).await;
            if ask.stale_ok {
                answer = self.judge_replica(node, &ask, answer);
            }
            match answer {
                Ok(reply) => return Ok(reply),
                Err(Miss::Final(status)) => return Err(*status),
                Err(Miss::Failed(failure)) => last = failure,
                Err(Miss::ArchiveSlow) => (last, is_archive_slow) = (Failure::DeadlinePassed, true),
                Err(Miss::NotLeader(instead)) => {
                    last = Failure::NoLeader;
                    // The leader of a group that has ended names itself as the hint. The link finds
                    // the successor's leader.
                    hint = instead.clone().filter(|named| named.node_id != node);
                    link.suspect(Suspicion { node, instead });
                }
            }
        }
        if is_archive_slow && last == Failure::DeadlinePassed {
            return Err(status::failure_because(last, status::ARCHIVE_SLOW));
        }
        Err(status::failure(last, None))
    }

    /// Notes what a stale read has shown of its replica. An old answer is dropped if there is time to ask a better one.
    fn judge_replica(
        &self,
        node: u64,
        ask: &Ask,
        answer: Result<ReadReply, Miss>,
    ) -> Result<ReadReply, Miss> {
        let left = || ask.deadline.saturating_duration_since(Instant::now());
        let health = match &answer {
            Ok(reply) => Health::of(reply),
            // A caller's short deadline says nothing about the replica.
            Err(Miss::Final(_) | Miss::ArchiveSlow | Miss::Failed(Failure::DeadlinePassed)) => {
                return answer;
            }
            Err(Miss::Failed(_) | Miss::NotLeader(_)) => Health::Silent,
        };
        self.replicas.note(&ask.link, node, health);
        if health == Health::Behind
            && left() > replicas::DETOUR_MAX
            && self.replicas.has_better(&ask.link, node)
        {
            return Err(Miss::Failed(Failure::DeadlinePassed));
        }
        answer
    }

    async fn ask_node(
        &self,
        node: u64,
        class: Option<Class>,
        ask: &Ask,
        left: Duration,
    ) -> Result<ReadReply, Miss> {
        let patience = left.min(ASK_MAX);
        let request = ReadRequest {
            level: ledger::LEVEL_MAX,
            may_forward: false,
            shard: ask.link.shard().into(),
            stale_ok: ask.stale_ok,
            timeout_ms: u32::try_from(patience.as_millis()).unwrap_or(u32::MAX),
            question: Some(ask.question.clone()),
        };
        let reply = match class {
            Some(class) => self.batcher.ask(class, node, request).boxed(),
            None => self.batcher.ask_alone(node, request),
        };
        let answered = if ask.stale_ok {
            self.replicas.wait(&ask.link, node, patience, reply).await
        } else {
            timeout(patience, reply).await.ok()
        };
        let status = match answered {
            Some(Ok(reply)) if self.findings.is_same_cluster(&reply, ask.stale_ok) => {
                return Ok(reply);
            }
            Some(Ok(_)) => return Err(Miss::Failed(Failure::Draining)),
            Some(Err(status)) => status,
            None => return Err(Miss::Failed(Failure::DeadlinePassed)),
        };
        let said = DecodedStatus::read(&status);
        match said.failure() {
            Some(Failure::NoLeader) => Err(Miss::NotLeader(said.leader())),
            Some(Failure::DeadlinePassed) if needs_archive(&status) => Err(Miss::ArchiveSlow),
            Some(
                failure @ (Failure::Overloaded
                | Failure::Draining
                | Failure::Upgrading
                | Failure::DeadlinePassed
                | Failure::OutcomeUnknown),
            ) => Err(Miss::Failed(failure)),
            Some(
                Failure::DiskFull
                | Failure::KeyFromFuture
                | Failure::Diverged
                | Failure::PeerBehind
                | Failure::RateLimited
                | Failure::TablesStale
                | Failure::LevelTooLow
                | Failure::BankSilent
                | Failure::CardsWaiting
                | Failure::RiskChallenged
                | Failure::ListsNotReady
                | Failure::ArchiveUnavailable
                | Failure::GatewayTooOld
                | Failure::RiskHeld
                | Failure::InvalidRecord,
            ) => Err(Miss::Final(Box::new(status))),
            None => match said {
                DecodedStatus::Coded { .. } => Err(Miss::Final(Box::new(status))),
                DecodedStatus::NotConnected { .. } | DecodedStatus::Foreign { .. } => {
                    Err(Miss::Failed(Failure::NoLeader))
                }
            },
        }
    }
}

enum Miss {
    /// The node is not the leader, and may have a hint.
    NotLeader(Option<Leader>),
    Failed(Failure),
    ArchiveSlow,
    Final(Box<Status>),
}

/// Whether a read failed because the archive is away, or too slow.
pub(crate) fn needs_archive(status: &Status) -> bool {
    status.message().ends_with(status::ARCHIVE_SLOW)
        || DecodedStatus::read(status).failure() == Some(Failure::ArchiveUnavailable)
}

fn show(
    page: &Page,
    sent: &StatementPage,
    annotations: &Annotations,
    next: &PageToken,
    position: v1::Position,
) -> Result<v1::ListPostingsResponse, Status> {
    // A filter may have removed some of the shard's postings from the page.
    let mut sent = sent.postings.iter();
    let postings = page.postings.iter().map(|posting| {
        let mut shown = annotations.posting(posting, page.shard, page.currency)?;
        let place = (posting.key.index, posting.key.position.into(), posting.key.line.into());
        if let Some(sent) = sent.find(|sent| (sent.index, sent.position, sent.line) == place) {
            convert::add_value_date(&mut shown, sent, page.currency)?;
        }
        Ok(shown)
    });
    Ok(v1::ListPostingsResponse {
        postings: postings.collect::<Result<_, _>>().map_err(refused)?,
        next_page_token: next.text(),
        position: Some(position),
    })
}

/// Fails on an answer that cannot be decoded, which means that the node runs a newer release.
pub(crate) fn read<T>(answer: Option<T>) -> Result<T, Status> {
    answer.ok_or_else(|| status::failure(Failure::InvalidRecord, None))
}

fn about_account(id: AccountId, tenant: u32) -> AccountQuestion {
    AccountQuestion { account: sixteen(id.to_u128()), tenant, of_any_tenant: false }
}

pub(crate) fn sixteen(bits: u128) -> bytes::Bytes {
    bits.to_be_bytes().to_vec().into()
}
