//! Runs `tests/scripts/service_orders` in every layout, and in one of them restarts after each
//! command. A command prints its rejection, and the merchant's new events. Amounts are in fen, and
//! times at the day's offset.

use std::error::Error;

use goldenscript::{ArgumentConsumer, Context};
use jiff::Timestamp;
use ledger::directory::{Name, Record};
use ledger::{
    AccountKind, Authority, Command, CredentialKind, Currency, EventPlace, FreezeScope, Rejection,
    Setting, Time,
};
use products::bank::Word;
use products::customer::wallet::{RequestDigest, WalletAction, record_id};
use products::customer::{self, Proof, ServiceAction};
use products::service_order::{
    Action, Item, Lines, RiskFundKind, Source, authorization, authorization_id, charge_of,
};
use products::{EventKind, WholeEvent, merchant, score};

use super::{CARD, Shop, TENANT};
use crate::cluster::person;
use crate::scene::{BANK, LAYOUTS, Layout, Party, minor};
use crate::world::request;

type Args<'a> = ArgumentConsumer<'a>;

/// Holds what a script takes out of the wallet.
const SAVINGS: Party = Party { account: person(6), tenant: TENANT };

struct Script {
    shop: Shop,
    layout: Layout,
    seen: EventPlace,
    output: Vec<String>,
}

#[test]
fn golden_scripts() {
    let scripts = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripts/service_orders");
    // Dates do not depend on the layout.
    let layouts = ledger::DayOffset::current().unless_default().map_or(LAYOUTS.len(), |_| 1);
    for path in std::fs::read_dir(scripts).unwrap().map(|file| file.unwrap().path()) {
        // An account with buckets never closes.
        let applies = |layout: &Layout| {
            *layout != Layout::Buckets || !path.to_string_lossy().ends_with("closing")
        };
        for layout in LAYOUTS.into_iter().filter(applies).take(layouts) {
            let mut shop = Shop::new(layout);
            shop.scene.open(SAVINGS, 0);
            let mut script =
                Script { shop, layout, seen: EventPlace::default(), output: Vec::new() };
            goldenscript::run(&mut script, &path).unwrap();
        }
    }
}

impl goldenscript::Runner for Script {
    type Command = goldenscript::Command;

    fn run(&mut self, command: &Self::Command, _: &Context) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        if let Err(mut why) = self.perform(&command.name, &mut args) {
            // The scripts have its Unix time at the default offset.
            if let Rejection::PasswordLocked { until } = &mut why {
                until.0 = until.0 + crate::world::START.0 - crate::world::start().0;
            }
            self.output.push(format!("{}: {why}", why.code()));
        }
        args.reject_next()?;
        if self.layout == Layout::CrossShard {
            self.shop.scene.restart();
        }
        self.print_events();
        Ok(std::mem::take(&mut self.output).join("\n"))
    }
}

impl Script {
    fn perform(&mut self, name: &str, args: &mut Args) -> Result<(), Rejection> {
        let words: Vec<String> =
            std::iter::from_fn(|| args.next_pos().map(|it| it.to_string())).collect();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let shop = &mut self.shop;
        match (name, &words[..]) {
            ("score", [input]) => shop.open_score(input.parse().unwrap()),
            ("level", [level]) => shop.scene.raise_level_to(level.parse().unwrap()),
            ("consent", [name, words @ ..]) => consent(shop, name, words)?,
            ("session", [name, words @ ..]) => by_session(shop, name, words)?,
            ("unbound_consent", [value]) => {
                let name = Name::Setting(TENANT, Setting::UnboundConsent);
                shop.scene.direct(name, Record::Switch(*value == "on"))?;
            }
            ("card", []) => shop.bind_card(),
            ("credit", [limit]) => shop.open_line(fen(limit)),
            ("create", [number, risk_fund, flags @ ..]) => {
                let mut terms = shop.terms(number, fen(risk_fund));
                terms.is_pay_later = flags.contains(&"pay-later");
                terms.customer = flags.contains(&"authorized").then_some(shop.customer);
                if terms.is_pay_later || flags.contains(&"estimate") {
                    terms.kind = RiskFundKind::EstimatedCost;
                }
                shop.create(&terms)?;
            }
            ("bank", [word]) => {
                shop.scene.bank_says(if *word == "pays" { Word::Paid } else { Word::Declined });
                shop.settle();
            }
            ("at" | "jump", [time]) => {
                let time: Timestamp =
                    format!("{time}{}", ledger::DayOffset::current()).parse().unwrap();
                let time = Time(time.as_millisecond().cast_unsigned());
                while let Some(due) = shop.next_timer().filter(|due| name == "at" && *due <= time) {
                    shop.scene.pass(due.0.saturating_sub(shop.now().0));
                }
                shop.scene.pass(time.0 - shop.now().0);
                if name == "jump" {
                    shop.settle();
                }
            }
            ("force_close", []) => {
                use products::closure::{Action, Terms, Wallet};
                let (account, currency) = (shop.customer, Currency::CNY);
                let (order, terms) =
                    (Wallet { tenant: TENANT, account }.closure(), Terms { account }.encode());
                shop.ask(Command::Make { order, currency, terms, seed: [0; 32] })?;
                shop.ask(Command::Act { order, action: Action::ForceClose.encode() })?;
            }
            ("books", []) => self.print_books(),
            ("evidence", []) => {
                let record = shop.read(score::record_id(TENANT, shop.customer)).unwrap();
                let score::Evidence { on_time, defaults, .. } =
                    score::Body::read(&record.body).unwrap().evidence;
                self.output
                    .push(format!("the score counts {on_time} on time, {defaults} in default"));
            }
            _ => match customer_action(shop, name, &words) {
                Some(action) => shop.tell_customer(&action)?,
                None => shop.ask(command(shop, name, &words))?,
            },
        }
        Ok(())
    }

    fn print_books(&mut self) {
        let scene = &self.shop.scene;
        let balances = [
            ("wallet", scene.balance(scene.payer)),
            ("deposits", scene.total(AccountKind::ServiceOrder)),
            ("pending", scene.total(AccountKind::Charge)),
            ("merchant", scene.balance(scene.payee)),
            ("fees", scene.total(AccountKind::Fees)),
            ("from cards", scene.total(AccountKind::BankIn(BANK))),
            ("to cards", scene.total(AccountKind::BankOut(BANK))),
            ("credit used", scene.total(AccountKind::PrincipalReceivable)),
        ];
        let used = balances.iter().filter(|(_, balance)| *balance != 0);
        let used: Vec<_> =
            used.map(|(name, balance)| format!("{name} {}", balance.abs())).collect();
        self.output.push(used.join(", "));
    }

    fn print_events(&mut self) {
        let merchant = self.shop.merchant;
        for (place, event) in self.shop.scene.home(merchant).events(merchant, self.seen) {
            self.seen = place;
            if let Some(WholeEvent { kind: EventKind::ServiceOrder(it), number, .. }) =
                EventKind::read_whole(&event.what)
            {
                let day = products::BusinessDate::at(event.at);
                let minute = (event.at.0 - day.start().0) / 60_000;
                let at = format!("{} {:02}:{:02}", &day.to_string()[5..], minute / 60, minute % 60);
                let amount = it.minor.map(|minor| format!(" {minor}")).unwrap_or_default();
                self.output.push(format!("{at} {number} {:?}{amount}", it.change));
            }
        }
    }
}

fn fen(word: &str) -> u64 {
    word.parse().unwrap()
}

fn source(word: &str) -> Source {
    word.parse().unwrap_or(Source::Card(CARD))
}

/// Gives the password for the request that another command would send.
fn consent(shop: &mut Shop, name: &str, words: &[&str]) -> Result<(), Rejection> {
    let request = match customer_action(shop, name, words) {
        Some(asked) => RequestDigest::new(record_id(TENANT, shop.customer), &asked.encode()),
        None => RequestDigest::new(shop.order, &action(shop, name, words).encode()),
    };
    shop.tell_customer(&customer::Action::Wallet(WalletAction::Consent(Proof([1; 32]), request)))
}

/// Sends another command as the customer's session.
fn by_session(shop: &mut Shop, name: &str, words: &[&str]) -> Result<(), Rejection> {
    let order = record_id(TENANT, shop.customer);
    let command = match customer_action(shop, name, words) {
        Some(action) => Command::Act { order, action: action.encode() },
        None => command(shop, name, words),
    };
    let mut request = request(0, command);
    request.attach(|it| it.credential = Some(CredentialKind::Session));
    shop.ask(request.command)
}

fn customer_action(shop: &Shop, name: &str, words: &[&str]) -> Option<customer::Action> {
    use customer::Action::{Limit, Password, Prove, Service, Wallet};
    let Shop { service, merchant, .. } = *shop;
    Some(match (name, words) {
        ("authorize", [code]) => {
            Service(ServiceAction::Authorize { service, merchant, code: (*code).into() })
        }
        ("authorize", [code, "daily", day_max, "hours", hours]) => {
            let ttl_ms = Some(hours.parse::<u64>().unwrap() * 3_600_000);
            let bounds = authorization::Bounds { day_max: Some(minor(fen(day_max))), ttl_ms };
            Service(ServiceAction::AuthorizeWithin {
                service,
                merchant,
                code: (*code).into(),
                bounds,
            })
        }
        ("prefer", _) => {
            Service(ServiceAction::Prefer(words.iter().copied().map(source).collect()))
        }
        ("protect", []) => Wallet(WalletAction::Protect),
        ("password", ["set"]) => Password { old: None, new: Some(Proof([1; 32])) },
        ("password", [guess]) => Prove(Proof([u8::from(*guess == "right"); 32])),
        ("limit", [day_max]) => Limit(Some(fen(day_max))),
        _ => return None,
    })
}

fn command(shop: &Shop, name: &str, words: &[&str]) -> Command {
    let account = if words == ["merchant"] { shop.merchant } else { shop.customer };
    let transfer = |debit, credit, word| Command::Transfer {
        debit,
        credit,
        amount: minor(fen(word)),
        currency: Currency::CNY,
    };
    let authority = Authority::Risk;
    match (name, words) {
        ("spend", [amount]) => transfer(account, SAVINGS.account, amount),
        ("earn", [amount]) => transfer(SAVINGS.account, account, amount),
        ("close", _) => Command::Close { account },
        ("freeze", ["merchant", "debits"]) => {
            Command::Freeze { account: shop.merchant, scope: FreezeScope::Debit, authority }
        }
        ("freeze", _) => Command::Freeze { account, scope: FreezeScope::All, authority },
        ("unfreeze", _) => Command::Unfreeze { account, authority },
        ("refund", [amount]) => Command::Act {
            order: charge_of(shop.order),
            action: merchant::Action::Refund(minor(fen(amount))).encode(),
        },
        ("withdraw", []) => Command::Act {
            order: authorization_id(TENANT, account, shop.service),
            action: authorization::Action::Withdraw.encode(),
        },
        _ => shop.command(&action(shop, name, words)),
    }
}

/// A total can be followed by its lines, as in `450 300 200 less 50`.
fn action(shop: &Shop, name: &str, words: &[&str]) -> Action {
    let lines = || {
        let listed = if words.len() == 1 { words } else { &words[1..] };
        let mut lists = listed
            .split(|word| *word == "less")
            .map(|list| list.iter().map(|word| Item::new("Line", fen(word))).collect());
        Lines { items: lists.next().unwrap(), discounts: lists.next().unwrap_or_default() }
    };
    match (name, words) {
        ("confirm", []) => Action::Confirm(shop.customer),
        ("cancel", []) => Action::Cancel(String::new()),
        ("complete", [total, ..]) => Action::Complete { lines: lines(), total: fen(total) },
        ("modify", [total, ..]) => {
            Action::Modify { lines: lines(), total: fen(total), reason: String::new() }
        }
        ("return", _) => Action::Return(words.first().map(|word| minor(fen(word)))),
        ("request-return", _) => Action::RequestReturn(words.first().map(|word| minor(fen(word)))),
        ("sync", []) => Action::Sync,
        ("collect", []) => Action::Collect,
        ("pay", [word]) => Action::Pay(source(word)),
        _ => panic!("unknown command: {name} {words:?}"),
    }
}
