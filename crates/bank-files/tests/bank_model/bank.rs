//! A bank that knows the truth. Amounts are cents, and few of them are distinct, so that entries and balances repeat.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::files::{Details, File, Style, Text, Writer};

/// Each is its own account's name, in lower case. Some are the beginnings of others.
pub(super) const CUSTOMERS: [&str; 5] = ["C-7", "C-10", "C-104", "C-1042", "C-88"];
pub(super) const AMOUNTS: [i64; 5] = [1_000, 2_000, 3_000, 5_000, 10_000];
pub(super) const PAYEES: [&str; 3] =
    ["DE02120300000000202051", "DE02500105170137075030", "DE02100500000054540402"];
/// What the accounts `seller` and `fees` each have at the start.
pub(super) const FUNDS: i64 = 1_000_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Payment {
    /// Its booking's serial and its place there, which tell equal payments apart.
    pub(super) id: (usize, usize),
    pub(super) amount: i64,
    /// The account that it belongs to.
    pub(super) account: String,
    pub(super) end_to_end: String,
    pub(super) party: String,
    pub(super) text: String,
    /// The reference of the payout that it pays or returns, even if the bank does not quote it.
    pub(super) payout: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Transfer,
    Fee,
    DirectDebit,
    /// A returned payout, or a reversed wire.
    Return,
}

#[derive(Clone, Debug)]
pub(super) struct Booking {
    pub(super) serial: usize,
    pub(super) kind: Kind,
    pub(super) day: i64,
    pub(super) value_day: i64,
    pub(super) payments: Vec<Payment>,
    /// The order that the bank quotes.
    pub(super) order: String,
    /// Itemised, and negative.
    pub(super) charges: i64,
}

impl Booking {
    pub(super) fn amount(&self) -> i64 {
        self.charges + self.payments.iter().map(|it| it.amount).sum::<i64>()
    }

    /// With the charges as one more payment.
    pub(super) fn shares(&self) -> Vec<Payment> {
        let charges =
            Payment { amount: self.charges, account: "fees".into(), ..Payment::default() };
        self.payments.iter().cloned().chain((self.charges != 0).then_some(charges)).collect()
    }
}

#[derive(Clone, Debug)]
pub(super) struct Habits {
    /// It passes on every sender's reference, lists each batch, and never renumbers. Its customers quote their references.
    pub(super) keeps_references: bool,
    pub(super) quotes_payouts: bool,
    statements: Style,
    /// The days that a statement covers. With 0, there are two a day.
    period: i64,
    /// The user also downloads the last few days, in this style.
    downloads: Option<Style>,
    notifies_singly: bool,
    notifies_batches: bool,
    books_late: bool,
    sums_orders: bool,
}

impl Habits {
    fn draw(rng: &mut StdRng) -> Self {
        let keeps_references = rng.random_bool(0.4);
        let quotes_payouts = keeps_references || rng.random_bool(0.5);
        let style = |rng: &mut StdRng| {
            let mut careless = |share| !keeps_references && rng.random_bool(share);
            let (renumbers, drops_references, is_undated) =
                (careless(0.5), careless(0.4), careless(0.4));
            let details = match (careless(0.3), careless(0.15)) {
                (true, _) => Details::None,
                (_, true) => Details::First,
                _ => Details::All,
            };
            let text =
                [None, None, Some(Text::Plain), Some(Text::CodeWords), Some(Text::Subfields)];
            Style {
                mt940: *text.choose(rng).unwrap(),
                details,
                renumbers,
                drops_references,
                is_undated,
                opens_on_the_day_before: rng.random_bool(0.5),
                sorts_by_amount: rng.random_bool(0.25),
            }
        };
        Self {
            keeps_references,
            quotes_payouts,
            statements: style(rng),
            period: *[0, 1, 1, 1, 3, 7].choose(rng).unwrap(),
            downloads: rng.random_bool(0.5).then(|| style(rng)),
            notifies_singly: rng.random_bool(0.4),
            notifies_batches: rng.random_bool(0.4),
            books_late: rng.random_bool(0.4),
            sums_orders: rng.random_bool(0.5),
        }
    }
}

pub(super) struct Bank {
    pub(super) habits: Habits,
    rng: StdRng,
    writer: Writer,
    /// Those of `CUSTOMERS`.
    references: Vec<String>,
    /// In the order of the balance.
    pub(super) booked: Vec<Booking>,
    /// Sent or accepted, and not booked yet.
    pub(super) pending: Vec<Booking>,
    serials: usize,
    /// The first day and the first booking that no regular statement has.
    stated: (i64, usize),
    messages: BTreeSet<String>,
    /// How often each row of the user's table has left the bank, by its memo.
    pub(super) paid: BTreeMap<String, usize>,
}

impl Bank {
    pub(super) fn new(seed: u64, first_day: &str, references: Vec<String>) -> Self {
        let mut rng = StdRng::seed_from_u64(seed);
        Self {
            habits: Habits::draw(&mut rng),
            rng,
            writer: Writer::new(first_day),
            references,
            booked: Vec::new(),
            pending: Vec::new(),
            serials: 0,
            stated: (0, 0),
            messages: BTreeSet::new(),
            paid: BTreeMap::new(),
        }
    }

    pub(super) fn date(&self, day: i64) -> String {
        self.writer.date(day)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Booking> {
        self.booked.iter().chain(&self.pending)
    }

    /// Does a day's business, and returns the files that it sends.
    pub(super) fn pass(&mut self, day: i64, is_busy: bool, is_last: bool) -> Vec<File> {
        let mut files = Vec::new();
        for is_evening in [false, true] {
            for _ in 0..if is_busy { self.rng.random_range(0..4) } else { 0 } {
                self.happen(day, &mut files);
            }
            self.booked.extend(self.pending.extract_if(.., |it| it.day <= day));
            let period = self.habits.period;
            if period == 0 && is_busy
                || is_evening && (day + 1 - self.stated.0 >= period || is_last)
            {
                let (from, first) = self.stated;
                files.push(self.statement(self.habits.statements, (from, day), first, true));
                self.stated = (day + i64::from(is_evening), self.booked.len());
            }
        }
        if let Some(style) = self.habits.downloads.filter(|_| is_busy && self.rng.random_bool(0.25))
        {
            let from = (day - self.rng.random_range(0..6)).max(0);
            let first = self.booked.partition_point(|it| it.day < from);
            files.push(self.statement(style, (from, day), first, false));
        }
        files
    }

    fn statement(
        &mut self,
        style: Style,
        days: (i64, i64),
        first: usize,
        is_numbered: bool,
    ) -> File {
        let (before, within) = self.booked.split_at(first);
        let opening = 2 * FUNDS + before.iter().map(Booking::amount).sum::<i64>();
        self.writer.statement(style, days, opening, within, is_numbered)
    }

    fn happen(&mut self, day: i64, files: &mut Vec<File>) {
        let amount = *AMOUNTS.choose(&mut self.rng).unwrap();
        let debit = |amount: i64, text: &str| Payment {
            amount: -amount,
            account: "fees".into(),
            text: text.into(),
            ..Payment::default()
        };
        match self.rng.random_range(0..100) {
            0..8 => drop(self.add(Kind::Fee, day, vec![debit(amount.min(2_000), "Account fee")])),
            8..16 => {
                let (end_to_end, party) =
                    (format!("BILL-{}", self.serials), "DE02300209000106531065".into());
                self.add(
                    Kind::DirectDebit,
                    day,
                    vec![Payment { end_to_end, party, ..debit(amount, "Power") }],
                );
            }
            16..19 => self.reverse(day),
            chance => {
                let count = if chance < 32 { self.rng.random_range(2..4) } else { 1 };
                let wires = (0..count).map(|number| self.wire(number)).collect();
                let delay = i64::from(self.habits.books_late && self.rng.random_bool(0.3));
                let booking = self.add(Kind::Transfer, day + delay, wires);
                booking.value_day = day;
                let booking = booking.clone();
                if self.habits.notifies_singly {
                    files.push(self.writer.notification(day, &booking, true));
                }
                if self.habits.notifies_batches {
                    files.push(self.writer.notification(day, &booking, false));
                }
            }
        }
    }

    fn wire(&mut self, number: usize) -> Payment {
        let rng = &mut self.rng;
        let is_careful = self.habits.keeps_references;
        let sender = rng.random_range(0..CUSTOMERS.len() + usize::from(!is_careful));
        let customer = CUSTOMERS.get(sender);
        let quoted = self.references.get(sender).filter(|_| is_careful || rng.random_bool(0.5));
        let quoted = quoted.map(|it| format!(" {it}")).unwrap_or_default();
        // The filler moves the customer's number across the ends of the bank's lines.
        let filler = &"Top up for the wallet that we have with you, with our best regards "
            [..rng.random_range(0..66)];
        let filler = if rng.random_bool(0.3) { filler.trim_end() } else { "Top up" };
        Payment {
            id: (0, 0),
            amount: *AMOUNTS.choose(rng).unwrap(),
            account: customer.map_or("suspense".into(), |it| it.to_lowercase()),
            end_to_end: match rng.random_range(0..10) {
                0 | 1 => String::new(),
                2 => format!("STANDING{sender}"),
                _ => format!("E2E{:05}X{number}", self.serials),
            },
            party: format!("DE0210010010000100{sender}00{sender}"),
            text: format!("{filler} {}{quoted} thanks", customer.unwrap_or(&"gift"))
                .trim()
                .to_owned(),
            payout: None,
        }
    }

    /// Takes back the last wire, if it came alone.
    fn reverse(&mut self, day: i64) {
        let is_pending = self.pending.iter().any(|it| it.kind == Kind::Return && it.amount() < 0);
        if let Some(Booking { kind: Kind::Transfer, payments, .. }) =
            self.booked.last().filter(|_| !is_pending)
            && let [wire] = &payments[..]
            && wire.amount > 0
            && (wire.end_to_end.starts_with("E2E") || !self.habits.keeps_references)
        {
            self.add(Kind::Return, day, vec![Payment { amount: -wire.amount, ..wire.clone() }]);
        }
    }

    fn add(&mut self, kind: Kind, day: i64, mut payments: Vec<Payment>) -> &mut Booking {
        self.serials += 1;
        payments.iter_mut().enumerate().for_each(|(at, it)| it.id = (self.serials, at));
        let (serial, order) = (self.serials, String::new());
        self.pending.push(Booking {
            serial,
            kind,
            day,
            value_day: day,
            payments,
            order,
            charges: 0,
        });
        self.pending.last_mut().unwrap()
    }

    /// Takes a payment order, and returns its status reports.
    pub(super) fn receive(&mut self, today: i64, xml: &str) -> Vec<File> {
        let order = values(xml, "<MsgId>")[0];
        if !self.messages.insert(order.to_owned()) {
            let reasons = [
                "<Rsn><Cd>DU01</Cd></Rsn>",
                "<Rsn><Cd>DT01</Cd></Rsn>",
                "<AddtlInf>17;Duplicate MsgId</AddtlInf>",
                "<AddtlInf>Tiedosto on jo saapunut</AddtlInf>",
            ];
            let reason = reasons.choose(&mut self.rng).unwrap();
            return vec![self.writer.status(today, order, ("RJCT", reason), &[])];
        }
        let (mut accepted, mut rejected) = (Vec::new(), Vec::new());
        for it in xml.split("<CdtTrfTxInf>").skip(1) {
            let [reference, amount, party, memo] =
                ["<EndToEndId>", "Ccy=\"EUR\">", "<IBAN>", "<Ustrd>"]
                    .map(|tag| values(it, tag)[0].to_owned());
            if self.rng.random_bool(0.12) {
                rejected.push(reference);
                continue;
            }
            *self.paid.entry(memo.clone()).or_default() += 1;
            let end_to_end =
                if self.habits.quotes_payouts { reference.clone() } else { String::new() };
            let amount = -amount.replace('.', "").parse::<i64>().unwrap();
            accepted.push(Payment {
                id: (0, 0),
                amount,
                account: "seller".into(),
                end_to_end,
                party,
                text: memo,
                payout: Some(reference),
            });
        }
        let day = today + *[0, 0, 1, 1, 4].choose(&mut self.rng).unwrap();
        self.debit(day, order, &accepted);
        for it in accepted {
            if self.rng.random_bool(0.12) {
                self.add(Kind::Return, day + 2, vec![Payment { amount: -it.amount, ..it }]);
            }
        }
        // A careless bank leaves a payment out without a word.
        if !self.habits.keeps_references && self.rng.random_bool(0.3) {
            return Vec::new();
        }
        vec![self.writer.status(
            today,
            order,
            (if rejected.is_empty() { "ACSP" } else { "PART" }, ""),
            &rejected,
        )]
    }

    fn debit(&mut self, day: i64, order: &str, payments: &[Payment]) {
        let quoted = if self.habits.quotes_payouts { order } else { "" };
        if !self.habits.sums_orders || payments.len() < 2 {
            for it in payments {
                let charges = if self.habits.quotes_payouts && self.rng.random_bool(0.1) {
                    -1_200
                } else {
                    0
                };
                self.add(Kind::Transfer, day, vec![it.clone()]).charges = charges;
            }
            return;
        }
        let is_sum = |it: &&mut Booking| {
            it.kind == Kind::Transfer && it.amount() < 0 && it.payments.len() > 1 && it.day >= day
        };
        match self.pending.iter_mut().find(is_sum).filter(|it| quoted.is_empty() && it.day == day) {
            Some(earlier) => earlier.payments.extend_from_slice(payments),
            None => quoted.clone_into(&mut self.add(Kind::Transfer, day, payments.to_vec()).order),
        }
    }
}

/// The text after each occurrence of an opening tag.
pub(super) fn values<'a>(xml: &'a str, tag: &str) -> Vec<&'a str> {
    xml.split(tag).skip(1).map(|rest| rest.split('<').next().unwrap()).collect()
}
