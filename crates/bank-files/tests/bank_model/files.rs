//! The model bank's files, in the habits of real banks.

use std::collections::BTreeMap;

use jiff::ToSpan;
use jiff::civil::Date;

use super::bank::{Booking, Kind, Payment};

pub(super) const IBAN: &str = "DE89370400440532013000";

#[derive(Clone, Copy, Debug)]
pub(super) struct Style {
    /// `None` for camt.
    pub(super) mt940: Option<Text>,
    pub(super) details: Details,
    /// The bank's references count from 1 in each file.
    pub(super) renumbers: bool,
    /// It leaves out the senders' references and accounts.
    pub(super) drops_references: bool,
    /// MT940 without booking days.
    pub(super) is_undated: bool,
    pub(super) opens_on_the_day_before: bool,
    pub(super) sorts_by_amount: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Text {
    Plain,
    CodeWords,
    Subfields,
}

/// Which of a batch's payments a file lists. MT940 lists them as entries of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Details {
    All,
    First,
    None,
}

#[derive(Clone, Debug, Default)]
pub(super) struct File {
    pub(super) name: String,
    pub(super) text: String,
    /// The serial numbers of the bookings, if it is a statement.
    pub(super) stated: Vec<usize>,
    /// What the entry or detail that begins on each line really is.
    pub(super) truth: BTreeMap<usize, Vec<Payment>>,
}

impl File {
    fn line(&mut self, text: &str, truth: &[Payment]) {
        if !truth.is_empty() {
            self.truth.insert(self.text.lines().count() + 1, truth.to_vec());
        }
        self.text.extend([text, "\n"]);
    }
}

pub(super) struct Writer {
    first_day: Date,
    files: usize,
    statements: usize,
    last_day: Option<i64>,
}

impl Writer {
    pub(super) fn new(first_day: &str) -> Self {
        Self { first_day: first_day.parse().unwrap(), files: 0, statements: 0, last_day: None }
    }

    pub(super) fn date(&self, day: i64) -> String {
        (self.first_day + day.days()).to_string()
    }

    fn short_date(&self, day: i64) -> String {
        self.date(day)[2..].replace('-', "")
    }

    fn file(&mut self, kind: &str) -> File {
        self.files += 1;
        File { name: format!("{kind}{}", self.files), ..File::default() }
    }

    pub(super) fn statement(
        &mut self,
        style: Style,
        (from, to): (i64, i64),
        opening: i64,
        bookings: &[Booking],
        is_numbered: bool,
    ) -> File {
        let mut file = self.file("statement");
        file.stated = bookings.iter().map(|it| it.serial).collect();
        self.statements += usize::from(is_numbered);
        let number = is_numbered.then_some(self.statements);
        // The second statement of a day opens on that day.
        let follows_today = is_numbered && self.last_day.replace(to) == Some(from);
        let from = from - i64::from(style.opens_on_the_day_before && !follows_today);
        let closing = opening + bookings.iter().map(Booking::amount).sum::<i64>();
        let mut bookings = bookings.to_vec();
        if style.sorts_by_amount {
            bookings.sort_by_key(|it| (it.day, it.amount()));
        }
        let numbered = bookings
            .iter()
            .zip(1..)
            .map(|(it, at)| (it, if style.renumbers { at } else { 70_000 + it.serial }));
        if let Some(text) = style.mt940 {
            let balance =
                |day, amount| format!("C{}EUR{}", self.short_date(day), decimal(amount, ','));
            let number = number.map(|it| format!(":28C:{it}/1\n")).unwrap_or_default();
            file.line(&format!(":20:X\n:25:{IBAN}\n{number}:60F:{}", balance(from, opening)), &[]);
            numbered
                .for_each(|(it, reference)| self.mt940(&mut file, (style, text), it, reference));
            file.line(&format!(":62F:{}\n-", balance(to, closing)), &[]);
            return file;
        }
        let balances = [("OPBD", from, opening), ("CLBD", to, closing)].map(|(code, day, amount)| {
            format!("<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>{}<Dt><Dt>{}</Dt></Dt></Bal>", money(amount), self.date(day))
        });
        let number = element("ElctrncSeqNb", &number.map(|it| it.to_string()).unwrap_or_default());
        file.line(
            &format!(
                "<Document><Stmt>{number}{}{}",
                element("Acct/Id/IBAN", IBAN),
                balances.concat()
            ),
            &[],
        );
        numbered.for_each(|(it, reference)| self.camt(&mut file, style, it, reference));
        file.line("</Stmt></Document>", &[]);
        file
    }

    pub(super) fn notification(&mut self, day: i64, booking: &Booking, is_singly: bool) -> File {
        let style = Style {
            mt940: None,
            details: Details::All,
            renumbers: false,
            drops_references: false,
            is_undated: false,
            opens_on_the_day_before: false,
            sorts_by_amount: false,
        };
        let mut file = self.file("notification");
        file.line(&format!("<Document><Ntfctn>{}", element("Acct/Id/IBAN", IBAN)), &[]);
        let size = if is_singly { 1 } else { booking.payments.len() };
        for (payments, at) in booking.payments.chunks(size).zip(0..) {
            let reference = if is_singly {
                900_000 + booking.serial * 10 + at
            } else {
                70_000 + booking.serial
            };
            self.camt(
                &mut file,
                style,
                &Booking { day, payments: payments.to_vec(), ..booking.clone() },
                reference,
            );
        }
        file.line("</Ntfctn></Document>", &[]);
        file
    }

    pub(super) fn status(
        &mut self,
        day: i64,
        order: &str,
        (code, reason): (&str, &str),
        rejected: &[String],
    ) -> File {
        let payments = rejected.iter().map(|it| {
            let reason = element("StsRsnInf/Rsn/Cd", "AC04");
            format!("<TxInfAndSts><OrgnlEndToEndId>{it}</OrgnlEndToEndId><TxSts>RJCT</TxSts>{reason}</TxInfAndSts>")
        });
        let text = format!(
            "<Document><CstmrPmtStsRpt>{}<OrgnlGrpInfAndSts><OrgnlMsgId>{order}</OrgnlMsgId><GrpSts>{code}</GrpSts>{}\
             </OrgnlGrpInfAndSts>{}</CstmrPmtStsRpt></Document>",
            element("GrpHdr/CreDtTm", &self.date(day)),
            element("StsRsnInf", reason),
            element("OrgnlPmtInfAndSts", &payments.collect::<String>()),
        );
        File { text, ..self.file("status") }
    }

    fn camt(&self, file: &mut File, style: Style, booking: &Booking, reference: usize) {
        let Booking { kind, payments, .. } = booking;
        let count = payments.len();
        let listed = match style.details {
            _ if count == 1 => 1,
            // A bank knows that we have the payments of our own order.
            _ if booking.amount() < 0 => 0,
            Details::All => count,
            Details::First => 1,
            Details::None => 0,
        };
        let head = [
            money(booking.amount()),
            element("RvslInd", if *kind == Kind::Return { "true" } else { "" }),
            element("Sts", "BOOK"),
            element("BookgDt/Dt", &self.date(booking.day)),
            element("ValDt/Dt", &self.date(booking.value_day)),
            element("AcctSvcrRef", &format!("B{reference:06}")),
            element("BkTxCd/Domn/Fmly/SubFmlyCd", if *kind == Kind::Fee { "CHRG" } else { "" }),
        ];
        let batch = format!(
            "<Btch>{}<NbOfTxs>{count}</NbOfTxs></Btch>",
            element("PmtInfId", &booking.order)
        );
        let batch = if count > 1 { batch.as_str() } else { "" };
        let unlisted = if (1..count).contains(&listed) {
            payments[listed..].to_vec()
        } else {
            booking.shares()
        };
        file.line(&format!("<Ntry>{}<NtryDtls>{batch}", head.concat()), &unlisted);
        for it in &payments[..listed] {
            let (end_to_end, party) = references(style, it);
            let role = if (it.amount > 0) == (*kind == Kind::Return) { "Cdtr" } else { "Dbtr" };
            let mandate = element("MndtId", if *kind == Kind::DirectDebit { "M-77" } else { "" });
            let charges =
                format!("<Chrgs><Amt Ccy='EUR'>{}</Amt></Chrgs>", decimal(booking.charges, '.'));
            let detail = [
                element("Refs", &(element("EndToEndId", end_to_end) + &mandate)),
                format!(
                    "<AmtDtls><TxAmt><Amt Ccy='EUR'>{}</Amt></TxAmt></AmtDtls>",
                    decimal(it.amount, '.')
                ),
                if booking.charges == 0 { String::new() } else { charges },
                element(&format!("RltdPties/{role}Acct/Id/IBAN"), party),
                element("RmtInf/Ustrd", &it.text),
            ];
            file.line(&element("TxDtls", &detail.concat()), std::slice::from_ref(it));
        }
        file.line("</NtryDtls></Ntry>", &[]);
    }

    fn mt940(
        &self,
        file: &mut File,
        (style, form): (Style, Text),
        booking: &Booking,
        reference: usize,
    ) {
        let Booking { kind, payments, charges, .. } = booking;
        let is_batch = payments.len() > 1;
        // Plain text has no way to say that a credit is a sum, so there it is listed payment by payment.
        if is_batch
            && booking.amount() > 0
            && (style.details == Details::All || form != Text::Subfields)
        {
            for it in payments {
                self.mt940(
                    file,
                    (style, form),
                    &Booking { payments: vec![it.clone()], ..booking.clone() },
                    reference,
                );
            }
            return;
        }
        let sum = Payment { text: format!("Batch {}", booking.order), ..Payment::default() };
        let payment = if is_batch { &sum } else { &payments[0] };
        let (end_to_end, party) = references(style, payment);
        let (side, code, business) = match (kind, booking.amount() > 0) {
            (Kind::Return, true) => ("RD", "TRF", "159"),
            (Kind::Return, false) => ("RC", "TRF", "116"),
            (Kind::Fee, _) => ("D", "CHG", "808"),
            (Kind::DirectDebit, _) => ("D", "DDT", "105"),
            (Kind::Transfer, true) => ("C", "TRF", if is_batch { "189" } else { "166" }),
            (Kind::Transfer, false) => ("D", "TRF", if is_batch { "191" } else { "116" }),
        };
        let booked = if style.is_undated {
            String::new()
        } else {
            self.short_date(booking.day)[2..].to_owned()
        };
        let own = if form == Text::Plain && !end_to_end.is_empty() { end_to_end } else { "NONREF" };
        let (day, amount) = (self.short_date(booking.value_day), decimal(booking.amount(), ','));
        file.line(
            &format!(":61:{day}{booked}{side}{amount}N{code}{own}//B{reference:06}"),
            &booking.shares(),
        );
        let field = |key: &str, value: &str| {
            if value.is_empty() { String::new() } else { format!("{key}{value}") }
        };
        let text = match form {
            Text::Plain => payment.text.clone(),
            Text::CodeWords => [
                field("/IBAN/", party),
                field("/EREF/", end_to_end),
                field("/REMI/", &payment.text),
            ]
            .concat(),
            Text::Subfields => {
                let fields = [field("EREF+", end_to_end), field("SVWZ+", &payment.text)];
                let pieces = fields.iter().flat_map(|it| wrap(it, 27)).zip(20..);
                let pieces: String =
                    pieces.map(|(piece, code)| format!("?{code}{piece}")).collect();
                format!("{business}?00SEPA{pieces}{}", field("?31", party))
            }
        };
        file.line(&format!(":86:{}", wrap(&text, 65).join("\n")), &[]);
        if *charges != 0 {
            file.line(&format!(":86:/CHGS/EUR{}/", decimal(*charges, ',')), &[]);
        }
    }
}

/// The end-to-end id and the counterparty's account, as far as the bank passes them on.
fn references(style: Style, payment: &Payment) -> (&str, &str) {
    if style.drops_references && payment.payout.is_none() {
        ("", "")
    } else {
        (&payment.end_to_end, &payment.party)
    }
}

fn wrap(text: &str, width: usize) -> Vec<&str> {
    text.as_bytes().chunks(width).map(|it| str::from_utf8(it).unwrap()).collect()
}

pub(super) fn decimal(cents: i64, mark: char) -> String {
    format!("{}{mark}{:02}", cents.abs() / 100, cents.abs() % 100)
}

fn money(amount: i64) -> String {
    let side = if amount < 0 { "DBIT" } else { "CRDT" };
    format!("<Amt Ccy='EUR'>{}</Amt><CdtDbtInd>{side}</CdtDbtInd>", decimal(amount, '.'))
}

/// Nested elements around a content, or nothing if it is empty.
fn element(path: &str, content: &str) -> String {
    let tags = path.rsplit('/').filter(|_| !content.is_empty());
    tags.fold(content.to_owned(), |inner, tag| format!("<{tag}>{inner}</{tag}>"))
}
