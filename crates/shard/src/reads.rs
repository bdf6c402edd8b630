//! Reads of a shard. They are linearizable by default, and use the replica's local state if the
//! caller allows stale data.
mod transfers;

mod batch;
mod credentials;
mod event_dates;
mod lists;
mod scan;
mod statement;
pub(crate) mod text;
mod trial_balance;
mod value_dates;

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use consensus::{ReadError, Replica};
use ledger::{
    Account, AccountId, Annotated, Answer, ChildScan, ColdName, ColdValue, CutImage, EventFilter,
    EventId, EventPlace, Hold, HoldId, Ledger, LimitedAccount, Order, OrderId, ScopedKey, TenantId,
    Time, codec,
};
use wire::convert::{EventPage, Page, batch_page_size, put_day};
use wire::proto::cluster::read_reply::Answer as ReplyAnswer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{
    AccountQuestion, ChildRows, ClockAnswer, ClockQuestion, CutPage, CutPageQuestion, CutQuestion,
    CutRows, DirectoryHeard, DirectoryPage, DirectoryQuestion, EventsPage, EventsQuestion,
    HoldQuestion, Leader, NewestPage, OrderQuestion, OutcomeQuestion, PendingBucket, ReadReply,
    ReadRequest, ReplicaStatus, StatementPage, StatementPages, StatementsQuestion,
    UnclaimedQuestion,
};
use wire::{Failure, Reply};

pub use self::batch::answer_any;
pub(crate) use self::event_dates::event_dates;
pub(crate) use self::lists::tenant_events;
use self::text::Mentioned;
use crate::gateway_level;

/// Answers a read from this node's replica. `leader` is the leader that the node knows of.
///
/// # Errors
/// If the replica cannot serve the read now, or the request is invalid.
pub async fn answer(
    node: (u64, Option<Leader>),
    replica: &Replica,
    request: ReadRequest,
) -> Result<ReadReply, Failure> {
    let is_status = matches!(request.question, Some(Question::Status(_)));
    let read = pin!(read(node, replica, request));
    if is_status {
        return read.await;
    }
    replica.consistent(read).await.unwrap_or(Err(Failure::NoLeader))
}

async fn read(
    (node_id, leader): (u64, Option<Leader>),
    replica: &Replica,
    request: ReadRequest,
) -> Result<ReadReply, Failure> {
    let question = request.question.ok_or(Failure::InvalidRecord)?;
    let is_status = matches!(question, Question::Status(_));
    if !request.stale_ok && !is_status {
        replica.group().read_index().await.map_err(failure)?;
    }
    let (index, time, raised, level, restore) = replica.with_ledger(|ledger| {
        let known = ledger.directory();
        (ledger.index(), ledger.now(), ledger.indexed_since(), known.level(), known.restore())
    });
    // A replica that waits for its first snapshot would deny that any account exists.
    if index == 0 && request.stale_ok && replica.group().is_behind() && !is_status {
        return Err(Failure::NoLeader);
    }
    if !is_status {
        // With a stale directory, an old gateway would itself answer that a new alias or key does not exist.
        let known = if matches!(question, Question::Directory(_)) { level } else { request.level };
        gateway_level::check_read(known, level)?;
    }
    let mut mentioned = Mentioned::by(&question)?;
    let timeout = Duration::from_millis(request.timeout_ms.into());
    let answer = match question {
        Question::Account(question) => account(replica, &question)?,
        Question::Batch(_) => return Err(Failure::InvalidRecord),
        Question::Hold(question) => hold(replica, &question).await?,
        Question::Outcome(question) => outcome(replica, &question).await?,
        Question::Statement(question) => {
            statement::page(replica, &question, timeout, &mut mentioned).await?
        }
        Question::Totals(question) => statement::totals(replica, &question, timeout).await?,
        Question::Dated(question) => {
            value_dates::answer(replica, &question, &mut mentioned).await?
        }
        Question::Period(question) => Some(value_dates::period(replica, question)?),
        Question::TrialBalance(asked) => Some(trial_balance::answer(replica, &asked).await?),
        Question::Status(asked) => {
            replica.group().report_unreachable(asked.unreachable_leader);
            Some(replica.group().between_entries(|| status(node_id, leader, replica)).await)
        }
        Question::Cut(CutQuestion { cut }) => replica.with_ledger(|ledger| {
            let mut bytes = Vec::new();
            codec::put_cold(ledger.cut_of(cut)?, &mut bytes);
            Some(ReplyAnswer::Cut(bytes.into()))
        }),
        Question::Directory(question) => Some(directory(replica, &question)),
        Question::CutPage(question) => cut_page(replica, &question).await?,
        Question::Order(question) => order(replica, &question).await?,
        Question::Credentials(question) => Some(credentials::answer(replica, &question).await?),
        Question::Group(question) => Some(group(replica, &question)?),
        Question::Events(question) => events(replica, &question, &mut mentioned).await?,
        Question::Unclaimed(question) => Some(unclaimed(replica, &question)?),
        Question::Transfers(question) => Some(transfers::answer(replica, &question).await?),
        Question::Bucket(question) => Some(bucket(replica, &question)?),
        Question::Children(scans) => Some(children(replica, &scans, false).await?),
        Question::AuditRecords(scans) => Some(children(replica, &scans, true).await?),
        Question::List(question) => Some(ReplyAnswer::List(lists::rows(replica, &question).await?)),
        Question::Clock(question) => Some(clock(replica, question)?),
        Question::Statements(question) => Some(statements(replica, &question).await?),
    };
    let mentioned = if answer.is_some() { mentioned } else { Mentioned::default() };
    Ok(ReadReply {
        index,
        time_ms: time.0,
        level_2_since_ms: raised.map(|at| at.0),
        level,
        restore,
        is_behind: replica.group().is_behind(),
        answer,
        annotations: mentioned.read(replica).await.map_err(failure)?.encode(),
    })
}

impl Mentioned {
    /// The object that a question names. Statements and events add theirs when they have been read.
    fn by(question: &Question) -> Result<Self, Failure> {
        let (tenant, object) = if let Question::Account(asked) = question {
            let id = AccountId::from_u128(read_u128(&asked.account)?);
            (asked.tenant, Some(Annotated::Account(id)))
        } else if let Question::Hold(asked) = question {
            (asked.tenant, Some(Annotated::Hold(HoldId::from_u128(read_u128(&asked.hold)?))))
        } else if let Question::Order(asked) = question {
            (asked.tenant, Annotated::order(OrderId::from_u128(read_u128(&asked.order)?)))
        } else {
            return Ok(Self::default());
        };
        Ok(Self::object(TenantId(tenant), object))
    }
}

/// Advances a test clock if requested, and reports how far the group has caught up. The leader's
/// next tick logs the new time.
fn clock(replica: &Replica, question: ClockQuestion) -> Result<ReplyAnswer, Failure> {
    if question.advance_to_ms > wire::limits::TEST_CLOCK_MS_MAX {
        return Err(Failure::InvalidRecord);
    }
    let (clock, target) = (replica.clock(), Time(question.advance_to_ms));
    clock.observe(replica.with_ledger(Ledger::now));
    if target > Time(0) {
        clock.advance_to(target);
    }
    clock.ask_for_stamp(Time(question.stamp_ms));
    let (now_ms, is_test_clock) = (clock.now().0, clock.is_test_clock());
    Ok(ReplyAnswer::Clock(replica.with_ledger(|ledger| {
        let groups = || ledger.books().shards.groups();
        ClockAnswer {
            now_ms,
            is_test_clock,
            // An order with several late timers runs one, and is due again a millisecond later.
            has_caught_up: ledger.now() >= target
                && ledger.next_timer().is_none_or(|due| due > ledger.now().plus_ms(1)),
            sent: groups().map(|peer| ledger.last_sent(peer)).collect(),
            applied: groups().map(|peer| ledger.inbox(peer)).collect(),
        }
    })))
}

fn account(replica: &Replica, question: &AccountQuestion) -> Result<Option<ReplyAnswer>, Failure> {
    let id = AccountId::from_u128(read_u128(&question.account)?);
    let account = replica.with_ledger(|ledger| Some(ledger.with_limit(ledger.account(&id)?)));
    let account = account
        .filter(|it| question.of_any_tenant || it.account.tenant == TenantId(question.tenant));
    Ok(account.map(|account| ReplyAnswer::Account(account_bytes(&account))))
}

fn bucket(replica: &Replica, question: &AccountQuestion) -> Result<ReplyAnswer, Failure> {
    let id = AccountId::from_u128(read_u128(&question.account)?);
    let pending = replica.with_ledger(|ledger| ledger.pending_in(TenantId(question.tenant), id));
    Ok(ReplyAnswer::Bucket(PendingBucket {
        shard: replica.shard().into(),
        charges: pending.orders,
        units_minor: i64::try_from(pending.balance).unwrap_or(i64::MAX),
    }))
}

fn find_account(replica: &Replica, id: AccountId, tenant: TenantId) -> Option<Account> {
    replica.with_ledger(|ledger| ledger.account(&id)).filter(|account| account.tenant == tenant)
}

async fn hold(replica: &Replica, question: &HoldQuestion) -> Result<Option<ReplyAnswer>, Failure> {
    let id = HoldId::from_u128(read_u128(&question.hold)?);
    let hold = match replica.with_ledger(|ledger| ledger.hold(&id)) {
        Some(hold) => Some(hold),
        None => match cold(replica, ColdName::Hold(id)).await? {
            Some(ColdValue::Hold(hold)) => Some(hold),
            Some(_) | None => None,
        },
    };
    let hold: Option<Hold> = hold.filter(|hold| hold.tenant == TenantId(question.tenant));
    Ok(hold.map(|hold| ReplyAnswer::Hold(hold_bytes(&hold))))
}

async fn order(
    replica: &Replica,
    question: &OrderQuestion,
) -> Result<Option<ReplyAnswer>, Failure> {
    let id = OrderId::from_u128(read_u128(&question.order)?);
    let order = replica.order(id).await.map_err(failure)?;
    let order: Option<Order> = order.filter(|order| order.tenant == TenantId(question.tenant));
    Ok(order.map(|order| {
        let mut bytes = Vec::with_capacity(1_024);
        codec::put_hot(&order, &mut bytes);
        ReplyAnswer::Order(bytes.into())
    }))
}

fn group(replica: &Replica, question: &OrderQuestion) -> Result<ReplyAnswer, Failure> {
    let (name, tenant) = (read_u128(&question.order)?, TenantId(question.tenant));
    let mut bytes = Vec::new();
    replica.with_ledger(|ledger| {
        let own = ledger.orders_in_group(name).filter(|order| order.tenant == tenant);
        let customers = own.filter(|order| order.id.kind() == Some(ledger::AccountKind::Customer));
        codec::put_hot(&customers.collect::<Vec<_>>(), &mut bytes);
    });
    Ok(ReplyAnswer::Order(bytes.into()))
}

/// Audit records are decrypted only on request, because the books hash them as they are stored.
async fn children(
    replica: &Replica,
    scans: &[u8],
    decrypts_audit: bool,
) -> Result<ReplyAnswer, Failure> {
    let scans: Vec<ChildScan> = codec::get_cold(scans).map_err(|_| Failure::InvalidRecord)?;
    if scans.len() > wire::limits::CHILD_SCANS_MAX {
        return Err(Failure::InvalidRecord);
    }
    let mut results = replica.readable_children(&scans).await.map_err(failure)?;
    for (scan, found) in scans.iter().zip(&mut results).filter(|_| decrypts_audit) {
        for child in found {
            if let Some(value) =
                replica.with_ledger(|it| it.reveal_record(scan.parent, &child.value))
            {
                child.value = value.into();
            }
        }
    }
    let rows = results.iter().flat_map(|found| found.iter().map(Some).chain([None]));
    let rows = rows.scan(wire::limits::CHILD_REPLY_BYTES, |room, row| {
        (*room > 0).then(|| {
            let mut bytes = Vec::new();
            codec::put_cold(&row, &mut bytes);
            *room = room.saturating_sub(bytes.len());
            Bytes::from(bytes)
        })
    });
    Ok(ReplyAnswer::Children(ChildRows { rows: rows.collect() }))
}

fn unclaimed(replica: &Replica, question: &UnclaimedQuestion) -> Result<ReplyAnswer, Failure> {
    let after = OrderId::from_u128(read_u128(&question.after)?);
    let limit = question.limit.clamp(1, wire::limits::PAGE_SIZE_MAX);
    let limit = usize::try_from(limit).map_err(|_| Failure::InvalidRecord)?;
    let row = |order: &Order| {
        let mut bytes = Vec::with_capacity(80);
        codec::put_hot(order, &mut bytes);
        Bytes::from(bytes)
    };
    let receiver = (!question.receiver.is_empty()).then(|| read_u128(&question.receiver));
    let receiver = receiver.transpose()?.map(AccountId::from_u128);
    let is_wanted =
        |order: &&Order| receiver.is_none() || ledger::unclaimed::receiver(order) == receiver;
    let rows: Vec<_> = replica.with_ledger(|ledger| {
        ledger.unclaimed(after).filter(is_wanted).take(limit).map(row).collect()
    });
    Ok(ReplyAnswer::CutPage(CutPage { more: rows.len() == limit, rows, prepared: Vec::new() }))
}

async fn outcome(
    replica: &Replica,
    question: &OutcomeQuestion,
) -> Result<Option<ReplyAnswer>, Failure> {
    let key: ScopedKey =
        codec::get_hot(&question.scoped_key).map_err(|_| Failure::InvalidRecord)?;
    if replica.with_ledger(|ledger| ledger.pending(&key)).is_some() {
        let reply = Reply::Failure(Failure::OutcomeUnknown);
        return Ok(Some(ReplyAnswer::Outcome(wire::reply::encode([reply].iter()).into())));
    }
    let (mut outcome, alias) = replica.with_ledger(|it| (it.outcome(&key), it.key_alias(&key)));
    for stored_as in std::iter::once(key).chain(alias) {
        if outcome.is_none()
            && let Some(ColdValue::Outcome(kept)) =
                cold(replica, ColdName::Outcome(stored_as)).await?
        {
            // An outcome before the cut-off is forgotten, even if a volume still has it.
            let cut_off = replica.with_ledger(Ledger::cut_off);
            outcome = (kept.at >= cut_off).then_some(kept.outcome);
        }
    }
    if let (None, Some(otherwise)) = (&outcome, &question.otherwise) {
        return order(replica, otherwise).await;
    }
    if outcome.is_some() {
        crate::leases::outlast(replica, &key).await;
    }
    Ok(outcome.map(|outcome| {
        let reply = Reply::Answer(Answer { outcome, replayed: true });
        ReplyAnswer::Outcome(wire::reply::encode([reply].iter()).into())
    }))
}

async fn cold(replica: &Replica, name: ColdName) -> Result<Option<ColdValue>, Failure> {
    let found = replica.look_up(vec![name]).await.map_err(failure)?;
    Ok(found.into_iter().next().map(|(_, value)| value))
}

async fn statements(
    replica: &Replica,
    question: &StatementsQuestion,
) -> Result<ReplyAnswer, Failure> {
    let (ids, rest) = question.accounts.as_chunks::<16>();
    let is_bounded = (1..=wire::limits::BATCH_ACCOUNTS_MAX).contains(&ids.len());
    if !is_bounded || !rest.is_empty() || !ids.is_sorted_by(|one, next| one < next) {
        return Err(Failure::InvalidRecord);
    }
    let limit = batch_page_size(question.limit, ids.len());
    let limit = usize::try_from(limit).map_err(|_| Failure::InvalidRecord)?;
    let find = |id: &[u8; 16]| {
        let id = AccountId::from_u128(u128::from_be_bytes(*id));
        find_account(replica, id, TenantId(question.tenant)).map(|account| (id, account.currency))
    };
    let accounts: Vec<_> = ids.iter().map(find).collect();
    let found: Vec<AccountId> = accounts.iter().flatten().map(|(id, _)| *id).collect();
    let mut read = replica.newest_postings(&found, limit).await.map_err(failure)?.into_iter();
    let mut page = |(_, currency)| {
        let postings = read.next().expect("every account that was found has its postings");
        let more = postings.len() == limit;
        StatementPage::from(&Page { postings, more, shard: replica.shard(), currency })
    };
    let pages = accounts.into_iter().map(|account| NewestPage { page: account.map(&mut page) });
    Ok(ReplyAnswer::Statements(StatementPages { pages: pages.collect() }))
}

async fn events(
    replica: &Replica,
    question: &EventsQuestion,
    mentioned: &mut Mentioned,
) -> Result<Option<ReplyAnswer>, Failure> {
    let id = AccountId::from_u128(read_u128(&question.account)?);
    let Some(account) = find_account(replica, id, TenantId(question.tenant)) else {
        return Ok(None);
    };
    let limit = question.limit.clamp(1, wire::limits::PAGE_SIZE_MAX);
    let limit = usize::try_from(limit).map_err(|_| Failure::InvalidRecord)?;
    let place = EventPlace { index: question.after_index, number: question.after_number };
    let which = (EventFilter::new(question.without_postings), limit);
    let events = if question.after_ms == 0 {
        replica.events(id, place, which).await
    } else {
        let shard = u16::try_from(question.after_shard).map_err(|_| Failure::InvalidRecord)?;
        let seen = EventId { shard, place, at: Time(question.after_ms) };
        replica.events_since(id, seen, which).await
    };
    let mut events = events.map_err(failure)?;
    let shown: Vec<_> = events.iter_mut().map(|(_, event)| (id, event)).collect();
    *mentioned = Mentioned::by_events(replica, account.tenant, shown).await.map_err(failure)?;
    let placed: Vec<_> = events.iter().map(|(place, event)| (id, *place, event)).collect();
    let dates = event_dates(replica, &placed).await.map_err(failure)?;
    let value_dates = events.iter().map(|(place, _)| put_day(dates.get(place).copied())).collect();
    let page = EventPage { events, shard: replica.shard(), currency: account.currency };
    Ok(Some(ReplyAnswer::Events(EventsPage { value_dates, ..EventsPage::from(&page) })))
}

/// Runs on a blocking thread, because sorting the image and encoding a page would stall apply.
async fn cut_page(
    replica: &Replica,
    question: &CutPageQuestion,
) -> Result<Option<ReplyAnswer>, Failure> {
    let Some(image) = replica.with_ledger(|ledger| ledger.cut_image(question.cut)) else {
        return Ok(None);
    };
    let rows = question.rows();
    let limit = question.limit.clamp(1, wire::limits::CUT_PAGE_MAX);
    let limit = usize::try_from(limit).map_err(|_| Failure::InvalidRecord)?;
    let after = match question.after.as_ref() {
        [] => None,
        id => Some(read_u128(id)?),
    };
    let read = tokio::task::spawn_blocking(move || cut_rows(&image, rows, after, limit));
    let page = match read.await {
        Ok(page) => page.ok_or(Failure::InvalidRecord)?,
        Err(error) => match error.try_into_panic() {
            Ok(panic) => std::panic::resume_unwind(panic),
            // The node is shutting down.
            Err(_cancelled) => return Err(Failure::NoLeader),
        },
    };
    Ok(Some(ReplyAnswer::CutPage(page)))
}

/// Reads and encodes a page. `None` if the kind of row is unspecified.
fn cut_rows(image: &CutImage, rows: CutRows, after: Option<u128>, limit: usize) -> Option<CutPage> {
    let (rows, prepared): (Vec<Bytes>, Vec<u64>) = match rows {
        CutRows::Unspecified => return None,
        CutRows::Accounts => {
            let page = image.accounts_after(after.map(AccountId::from_u128), limit).into_iter();
            page.map(|it| (account_bytes(&image.with_limit(it)), image.prepared(&it.id))).unzip()
        }
        CutRows::Holds => {
            let page = image.holds_after(after.map(HoldId::from_u128), limit);
            (page.iter().map(hold_bytes).collect(), Vec::new())
        }
    };
    Some(CutPage { more: rows.len() == limit, rows, prepared })
}

fn account_bytes(account: &LimitedAccount) -> Bytes {
    let mut bytes = Vec::with_capacity(128);
    codec::put_hot(account, &mut bytes);
    bytes.into()
}

fn hold_bytes(hold: &Hold) -> Bytes {
    let mut bytes = Vec::with_capacity(128);
    codec::put_hot(hold, &mut bytes);
    bytes.into()
}

pub(crate) fn failure(error: ReadError) -> Failure {
    match error {
        ReadError::NotLeader { .. } | ReadError::NoQuorum | ReadError::Stopped => Failure::NoLeader,
        ReadError::Overloaded => Failure::Overloaded,
        ReadError::ArchiveSlow => Failure::DeadlinePassed,
        ReadError::Archive => Failure::ArchiveUnavailable,
    }
}

fn status(node_id: u64, leader: Option<Leader>, replica: &Replica) -> ReplyAnswer {
    let status = replica.group().status();
    let (digest, statement_lines) =
        replica.with_ledger(|ledger| (ledger.digest(), ledger.statement_lines()));
    ReplyAnswer::Status(ReplicaStatus {
        node_id,
        term: status.term,
        leader,
        // A partitioned leader may never learn of its successor, so it must not claim to lead.
        leads: replica.group().leadership().borrow().leads && !replica.group().is_cut_off(),
        last_log_index: status.last_log.unwrap_or(0),
        committed_index: status.committed.unwrap_or(0),
        applied_index: status.applied,
        group_id: Some(status.group.to_bits()),
        checkpoint_index: status.checkpoint.unwrap_or(0),
        digest: digest.to_be_bytes().to_vec().into(),
        log_bytes: status.log_bytes,
        purged_index: status.purged.unwrap_or(0),
        statement_lines,
    })
}

/// One page of the directory's changes.
fn directory(replica: &Replica, question: &DirectoryQuestion) -> ReplyAnswer {
    let limit = question.limit.clamp(1, wire::limits::PAGE_SIZE_MAX);
    let limit = usize::try_from(limit).unwrap_or(1);
    replica.with_ledger(|ledger| {
        let directory = ledger.directory();
        let changes =
            directory.changes(question.after).take(limit).map(|(version, name, record)| {
                let mut bytes = Vec::new();
                codec::put_cold(&(name, version, record), &mut bytes);
                bytes.into()
            });
        let heard = directory.heard().iter().map(|(shard, heard)| DirectoryHeard {
            shard: (*shard).into(),
            time_ms: heard.at.0,
            version: heard.version,
        });
        ReplyAnswer::Directory(DirectoryPage {
            version: directory.version(),
            changes: changes.collect(),
            aliases: Some(directory.alias_count()),
            told_ms: directory.told().0,
            heard: heard.collect(),
        })
    })
}

fn read_u128(bytes: &[u8]) -> Result<u128, Failure> {
    let bytes: [u8; 16] = bytes.try_into().map_err(|_| Failure::InvalidRecord)?;
    Ok(u128::from_be_bytes(bytes))
}
