//! The coordinator: it takes a request, collects the votes, decides, and gives the request's key its outcome.

use crate::cross_shard::dispatch::Dispatch;
use crate::feature::Feature;
use crate::history::cold::ColdName;
use crate::history::fetched::Fetched;
use crate::ledger::{Ledger, TIMERS_PER_BATCH_MAX};
use crate::model::amount::Currency;
use crate::model::id::{AccountId, TenantId, TransferId};
use crate::model::transaction_state::TransactionState;
use crate::plant::Plant;
use crate::protocol::batch::{HOLD_MS_MAX, LEGS_MAX, Request};
use crate::protocol::child::Parent;
use crate::protocol::message::two_phase::{Flexible, Kind, Part, Veto};
use crate::protocol::outcome::Posted;
use crate::protocol::rejection::Rejection;
use crate::protocol::transaction::{FORCED_LEGS_MAX, Portion, TransactionAction, TransactionMode};
use crate::transactions::open::{Coordinated, Phase, Sizing, Vote, shard_bit, shards_in};
use crate::transactions::record::TransactionRecord;

impl Ledger {
    /// Asks for the records that an action needs and memory lacks.
    #[cold]
    pub(crate) fn missing_for_transaction(
        &self,
        action: &TransactionAction,
        ask: &mut impl FnMut(ColdName),
    ) {
        match action {
            TransactionAction::Create { .. } | TransactionAction::CreateUpTo { .. } => {}
            TransactionAction::Post(id)
            | TransactionAction::PostPart(id, _)
            | TransactionAction::Void(id) => {
                self.missing_newest(Parent::transaction(*id), ask);
            }
            TransactionAction::Reverse(reversal) | TransactionAction::Force(reversal, _) => {
                self.missing_newest(Parent::reversals_of(reversal.original), ask);
                self.missing_value_date(reversal.original, ask);
                if self.recent.reversal(&reversal.original).is_none() {
                    ask(ColdName::Reversal(reversal.original));
                }
            }
        }
    }

    /// Executes a request. A dispatch means that its key waits for other shards.
    #[inline(never)]
    pub(crate) fn transact(
        &mut self,
        position: u16,
        asked: &Request,
        subject: u128,
        action: &TransactionAction,
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let is_addressed = subject == action.subject(self.books.shards)
            && self.is_here(&AccountId::from_u128(subject));
        if !self.has(action.feature()) || !is_addressed || action.legs().len() > LEGS_MAX {
            return Err(Rejection::InvalidCommand);
        }
        let (tenant, request) = (asked.tenant, self.transfer_at(position));
        let flexible = Flexible::of(action);
        let (id, it) = match action {
            TransactionAction::Create { legs, mode }
            | TransactionAction::CreateUpTo { legs, mode, .. } => {
                let legs = (0..=u8::MAX).zip(legs.iter().copied()).collect();
                let origin = self.origin(tenant, None);
                let value_date = self.request_date().map(|dated| dated.date);
                let whole = Part { tenant, origin, mode: *mode, reverses: None, value_date, legs };
                let it = self.begin_fenced(request, asked, whole, flexible, fetched)?;
                if let Some(first) = asked.command.attachments().and_then(|it| it.renumbered_from) {
                    self.record_renumbering(request, first);
                }
                (request, it)
            }
            TransactionAction::Reverse(reversal) | TransactionAction::Force(reversal, _) => {
                let (whole, reversed) = self.plan_reversal(tenant, reversal, fetched)?;
                if flexible.is_some() && whole.legs.len() > FORCED_LEGS_MAX {
                    return Err(Rejection::InvalidCommand);
                }
                (request, self.begin_transaction(request, whole, reversed, flexible)?)
            }
            TransactionAction::Post(id) => {
                let held = self.take_held(tenant, *id, fetched)?;
                (*id, self.begin_post(*id, held, request, None)?)
            }
            TransactionAction::PostPart(id, portion) => {
                let held = self.take_held(tenant, *id, fetched)?;
                (*id, self.begin_post(*id, held, request, Some(portion))?)
            }
            TransactionAction::Void(id) => {
                let mut it = Coordinated { request, ..self.take_held(tenant, *id, fetched)? };
                self.record_state(*id, &it, TransactionState::Voided);
                self.abort(*id, &mut it);
                self.report_to_other_payers(*id, &it.whole, TransactionState::Voided);
                (*id, it)
            }
        };
        match self.advance(position, id, it) {
            Some(outcome) => outcome.map(|()| None),
            None => Ok(Some(Dispatch::for_transaction())),
        }
    }

    /// Begins a new transaction, and uses up its key for all its payers. One that this shard rejects at once leaves them their keys.
    fn begin_fenced(
        &mut self,
        id: TransferId,
        request: &Request,
        whole: Part,
        flexible: Option<Flexible>,
        fetched: &Fetched,
    ) -> Result<Coordinated, Rejection> {
        if !self.has(Feature::OtherPayers) || request.other_payers().next().is_none() {
            return self.begin_transaction(id, whole, Vec::new(), flexible);
        }
        let (key, others) = (request.scoped_key(), self.check_other_payers(request, fetched)?);
        self.output.fence = Some(key);
        let begun = self.begin_transaction(id, whole, Vec::new(), flexible);
        self.output.fence = None;
        let it = begun?;
        self.fence(key, others);
        Ok(it)
    }

    fn begin_transaction(
        &mut self,
        id: TransferId,
        whole: Part,
        reversed: Vec<u64>,
        flexible: Option<Flexible>,
    ) -> Result<Coordinated, Rejection> {
        let is_timely = match whole.mode {
            TransactionMode::Hold { timeout_ms } => (1..=HOLD_MS_MAX).contains(&timeout_ms),
            TransactionMode::Post | TransactionMode::DryRun => true,
        };
        let Some(first_payer) = whole.first_payer().filter(|_| is_timely) else {
            return Err(Rejection::InvalidCommand);
        };
        if let Some((number, _)) = whole.legs.iter().find(|(_, leg)| leg.debit == leg.credit) {
            return Err(Veto::credit(*number, Rejection::SameAccount).into());
        }
        let mut it = Coordinated {
            whole,
            created_at: self.now,
            phase: Phase::Preparing,
            request: id,
            waiting: 0,
            veto: None,
            reversed,
            sizing: None,
            posting: None,
        };
        if let Some(flexible) = flexible {
            let (funds, debtors) = (Vec::new(), Vec::new());
            it.sizing = Some(Box::new(Sizing { flexible, first_payer, funds, debtors }));
            self.begin_sizing(id, &mut it, flexible)?;
        } else {
            self.prepare_part(id, self.part_for(&it.whole, self.books.shard), &[])?;
            self.ask_peers(id, &mut it, |ledger, all, peer| {
                Kind::Prepare(ledger.part_for(all, peer))
            });
        }
        Ok(it)
    }

    fn begin_sizing(
        &mut self,
        id: TransferId,
        it: &mut Coordinated,
        flexible: Flexible,
    ) -> Result<(), Veto> {
        let legs = it.whole.legs.iter().filter(|(number, _)| flexible.includes(*number));
        if legs.map(|(_, leg)| leg.debit).chain(flexible.debt_account()).all(|it| self.is_here(&it))
        {
            return self.prepare_sized(id, it);
        }
        // This only checks the coordinator's payers. Their funds count when the others have answered.
        self.find_funds(&it.whole, flexible)?;
        it.phase = Phase::Sizing;
        // Every shard is asked, because the memo travels with a request's first messages.
        self.ask_peers(id, it, |ledger, all, peer| {
            Kind::Reserve(ledger.part_for(all, peer), flexible)
        });
        Ok(())
    }

    /// Gives the flexible legs their amounts, and starts the vote. A veto leaves the legs as they were, so that an abort reaches
    /// every reservation.
    fn prepare_sized(&mut self, id: TransferId, it: &mut Coordinated) -> Result<(), Veto> {
        let sizing = it.sizing.as_mut().ok_or(Veto::debit(0, Rejection::InvalidCommand))?;
        sizing.funds.extend(self.find_funds(&it.whole, sizing.flexible)?);
        let sized = sizing.size(&it.whole)?;
        let requested: Vec<_> =
            it.whole.legs.iter().map(|(number, leg)| (*number, leg.amount)).collect();
        self.prepare_part(id, self.part_for(&sized, self.books.shard), &requested)?;

        if sized.mode == TransactionMode::DryRun {
            self.record_dry_run(id, &sized.plain_legs());
        } else if sized.reverses.is_none()
            && self.has(Feature::RenumberedLegs)
            && let Some(first) = sized.first_renumbered()
        {
            self.record_renumbering(id, first);
        }
        (it.whole, it.phase) = (sized, Phase::Preparing);
        self.ask_peers(id, it, |ledger, all, peer| {
            Kind::PrepareSized(ledger.part_for(all, peer), requested.clone())
        });
        Ok(())
    }

    /// Starts the vote on posting a held transaction. After a rejection it is still held.
    fn begin_post(
        &mut self,
        id: TransferId,
        held: Coordinated,
        request: TransferId,
        portion: Option<&Portion>,
    ) -> Result<Coordinated, Rejection> {
        // Its period may have been closed while it was held.
        let dated = held.whole.dated().map(|it| self.check_value_date(it)).transpose();
        let posting = match dated.and(portion.map(|it| held.whole.amounts_to_post(it)).transpose())
        {
            Ok(posting) => posting,
            Err(why) => {
                self.transactions.put_coordinated(id, held);
                return Err(why);
            }
        };
        let veto = self.confirm_part(id).err();
        let mut it = Coordinated { phase: Phase::Confirming, request, veto, posting, ..held };
        if it.veto.is_none() {
            self.ask_peers(id, &mut it, |_, _, _| Kind::Confirm);
        }
        Ok(it)
    }

    /// The legs that a shard books: those of its accounts, and on the coordinator also those between two other shards.
    fn part_for(&self, whole: &Part, shard: u16) -> Part {
        let legs = whole.legs.iter().copied().filter(|(_, leg)| {
            let (from, to) = (self.shard_of(&leg.debit), self.shard_of(&leg.credit));
            from == shard || to == shard || (shard == self.books.shard && from != to)
        });
        Part { legs: legs.collect(), ..*whole }
    }

    /// What a shard's accounts gain from a transaction, by currency.
    fn gain_of(&self, whole: &Part, shard: u16) -> Vec<(Currency, i64)> {
        let mut gains: Vec<(Currency, i64)> = Vec::new();
        for (_, leg) in &whole.legs {
            let minor = leg.amount.minor().cast_signed();
            let gain = match [leg.debit, leg.credit].map(|it| self.shard_of(&it) == shard) {
                [false, true] => minor,
                [true, false] => minor.wrapping_neg(),
                [true, true] | [false, false] => continue,
            };
            match gains.iter_mut().find(|(currency, _)| *currency == leg.currency) {
                Some((_, sum)) => *sum = sum.saturating_add(gain),
                None => gains.push((leg.currency, gain)),
            }
        }
        gains
    }

    /// Sends a message to each other shard of the transaction, and waits for the answers.
    fn ask_peers(
        &mut self,
        id: TransferId,
        it: &mut Coordinated,
        message: impl Fn(&Self, &Part, u16) -> Kind,
    ) {
        let accounts = it.whole.legs.iter().flat_map(|(_, leg)| [leg.debit, leg.credit]);
        let sizing = it.sizing.as_ref().filter(|_| it.phase == Phase::Sizing);
        let accounts = accounts.chain(sizing.and_then(|it| it.flexible.debt_account()));
        let shards = accounts.fold(0, |bits, account| bits | shard_bit(self.shard_of(&account)));
        it.waiting = shards & !shard_bit(self.books.shard);
        for peer in shards_in(it.waiting) {
            if let Some(key) = self.output.fence {
                let payers = it.whole.legs.iter().map(|(_, leg)| leg.debit);
                let payers: Vec<_> = payers.filter(|payer| self.shard_of(payer) == peer).collect();
                if !payers.is_empty() {
                    self.send_transaction(peer, id, Kind::Fence(key, payers));
                }
            }
            self.send_transaction(peer, id, message(self, &it.whole, peer));
        }
    }

    /// Removes a held transaction, or returns why it cannot be posted or voided.
    fn take_held(
        &mut self,
        tenant: TenantId,
        id: TransferId,
        fetched: &Fetched,
    ) -> Result<Coordinated, Rejection> {
        let deadline = self.transactions.coordinated(&id).and_then(Coordinated::deadline);
        if deadline.is_some_and(|at| at <= self.now) {
            self.time_out(id);
        }
        let record = self.newest_child(Parent::transaction(id), fetched);
        let record = record.and_then(TransactionRecord::read).filter(|it| it.tenant == tenant);
        let state = record.ok_or(Rejection::TransactionNotFound)?.state;
        if state != TransactionState::Held {
            return Err(Rejection::TransactionEnded { state });
        }
        let is_held = self.transactions.coordinated(&id).is_some_and(|it| it.phase == Phase::Held);
        let held = if is_held { self.transactions.take_coordinated(id) } else { None };
        held.ok_or(Rejection::TransactionBusy)
    }

    /// Counts a shard's vote or its `Done`. Answers that arrive after a time-out change nothing.
    pub(super) fn count_answer(&mut self, position: u16, id: TransferId, from: u16, vote: Vote) {
        if self.transactions.note_answer(&id, from, vote)
            && let Some(it) = self.transactions.take_coordinated(id)
        {
            let request = it.request;
            if let Some(outcome) = self.advance(position, id, it) {
                self.answer_request(request, outcome);
            }
        }
    }

    /// Advances a transaction until it needs another answer. Returns its request's outcome, once it
    /// has one.
    fn advance(
        &mut self,
        position: u16,
        id: TransferId,
        mut it: Coordinated,
    ) -> Option<Result<(), Rejection>> {
        while it.waiting == 0 {
            let outcome = it.veto.map_or(Ok(()), |veto| Err(veto.into()));
            match (it.phase, it.whole.mode, it.veto) {
                (Phase::Sizing, _, None) => it.veto = self.prepare_sized(id, &mut it).err(),
                (Phase::Finishing, ..) | (_, TransactionMode::DryRun, _) => return Some(outcome),
                (Phase::Sizing | Phase::Preparing, _, Some(_)) => self.abort(id, &mut it),
                (Phase::Preparing, TransactionMode::Post, None) | (Phase::Confirming, _, None) => {
                    self.commit(position, id, &mut it);
                    self.report_to_other_payers(id, &it.whole, TransactionState::Posted);
                }
                (Phase::Preparing | Phase::Confirming | Phase::Held, ..) => {
                    if it.phase == Phase::Preparing {
                        self.record_state(id, &it, TransactionState::Held);
                        self.report_to_other_payers(id, &it.whole, TransactionState::Held);
                    }
                    let held = Coordinated { phase: Phase::Held, veto: None, posting: None, ..it };
                    self.transactions.put_coordinated(id, held);
                    return Some(outcome);
                }
            }
        }
        self.transactions.put_coordinated(id, it);
        None
    }

    fn commit(&mut self, position: u16, id: TransferId, it: &mut Coordinated) {
        it.phase = Phase::Finishing;
        self.post_part(position, id, None, it.posting.as_deref());
        self.record_state(id, it, TransactionState::Posted);
        self.record_reversal(id, it);
        if let Some(amounts) = it.posting.take() {
            let posted = it.whole.reduced_to(&amounts);
            return self.ask_peers(id, it, |ledger, _, peer| {
                Kind::CommitPart(
                    ledger.gain_of(&posted, peer),
                    ledger.sending_day(),
                    amounts.clone(),
                )
            });
        }
        self.ask_peers(id, it, |ledger, whole, peer| {
            let gain = ledger.gain_of(whole, peer);
            match ledger.sending_day() {
                Some(day) => Kind::CommitOn(gain, day),
                None => Kind::Commit(gain),
            }
        });
    }

    fn abort(&mut self, id: TransferId, it: &mut Coordinated) {
        it.phase = Phase::Finishing;
        self.release_part(id);
        self.ask_peers(id, it, |_, _, _| Kind::Abort);
    }

    fn record_state(&mut self, id: TransferId, it: &Coordinated, state: TransactionState) {
        let posting = it.posting.as_ref().filter(|_| state == TransactionState::Posted);
        let (posted, sizing) = (posting.map(|only| it.whole.reduced_to(only)), it.sizing.as_ref());
        let record = TransactionRecord {
            tenant: it.whole.tenant,
            state,
            legs: posted.as_ref().unwrap_or(&it.whole).plain_legs(),
            created_at: it.created_at,
            changed_at: self.now,
            expires_at: it.expires_at(),
            reverses: it.whole.reverses,
            value_date: it.whole.value_date,
            debtors: sizing.map(|it| it.debtors.clone()).filter(|all| !all.is_empty()),
            held_legs: posted.map(|_| it.whole.plain_legs()),
        };
        let first_payer = sizing.map(|it| it.first_payer).or(it.whole.first_payer());
        self.record_transaction(id, &record, first_payer);
    }

    fn answer_request(&mut self, request: TransferId, outcome: Result<(), Rejection>) {
        let Some(done) = self.channels.take_transaction(&request) else { return };
        let outcome = outcome.map(|()| Posted { transfer: request, at: self.now });
        if outcome.is_err_and(|why| why.deferral().is_some()) {
            self.output.finals.push((done.scoped, outcome));
        } else {
            self.keep_final(&done, outcome);
        }
    }

    /// Aborts a bounded number of transactions whose time has run out.
    #[inline]
    pub(crate) fn time_out_transactions(&mut self) {
        if Plant::AbortAlone.is_on() {
            self.abort_alone();
        }
        for _ in 0..TIMERS_PER_BATCH_MAX {
            let due = self.transactions.next_deadline().filter(|(at, _)| *at <= self.now);
            let Some((_, id)) = due else { return };
            self.time_out(id);
        }
    }

    /// Aborts without waiting for the other shards, one of which may be down. Its channel keeps the message for it.
    #[cold]
    fn time_out(&mut self, id: TransferId) {
        let Some(mut it) = self.transactions.take_coordinated(id) else { return };
        let was_held = !it.phase.is_undecided();
        let rejection = if was_held {
            self.record_state(id, &it, TransactionState::Expired);
            Rejection::TransactionEnded { state: TransactionState::Expired }
        } else {
            it.veto.map_or(Rejection::TransactionTimedOut, Rejection::from)
        };
        self.abort(id, &mut it);
        if was_held {
            self.report_to_other_payers(id, &it.whole, TransactionState::Expired);
        }
        self.answer_request(it.request, Err(rejection));
    }

    /// How many transactions this shard coordinates, plus how many parts it has prepared. Held transactions count.
    #[must_use]
    pub fn open_transactions(&self) -> usize {
        self.transactions.len()
    }
}
