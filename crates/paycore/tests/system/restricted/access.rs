//! Runs the table in `access.txt`, whose header explains the cases.

use std::collections::BTreeSet;

use protox::prost_reflect::{DynamicMessage, MethodDescriptor};
use serde_json::Value;

use super::transport::Transport::{Grpc, Http};
use super::transport::{Transport, Transports, route_of};
use super::{Site, table};
use crate::script::{Answer, Request, Script, Step, first_word, lines};
use crate::support::get;
use crate::support::receiver::Receiver;
use crate::writes::connection::methods;

const CREDENTIALS: [&str; 3] = ["session", "merchant", "link"];

/// Methods that are tried with one set of credentials. Over both transports they stay within a session's burst of 100.
const METHODS_AT_ONCE: usize = 45;

/// The text that distinguishes a closed method from a refusal of this one request.
const CLOSED: &str = "closed to the credential";

#[test]
fn the_table_has_every_rpc() {
    let table = table("access.txt");
    let open: BTreeSet<_> = CREDENTIALS.iter().flat_map(|it| open_to(&table, it)).collect();
    let closed: BTreeSet<_> = lines(&table, "closed").flat_map(str::split_whitespace).collect();
    assert!(open.is_disjoint(&closed), "open and closed: {:?}", &open & &closed);
    let all: BTreeSet<_> = ruled_methods().iter().map(|method| method.name()).collect();
    let differing = &all ^ &(&open | &closed);
    assert!(differing.is_empty(), "add to restricted/access.txt, or remove: {differing:?}");
}

#[test]
fn an_open_method_serves_only_the_callers_own_objects() {
    let (site, table) = (Site::start(&[]), table("access.txt"));
    let receiver = Receiver::start(|_, _| 200);
    let mut story = Story { to: Transports::new(&site), casts: Vec::new(), failures: Vec::new() };
    for (tenant, over) in [(1, Http), (1, Grpc), (2, Http)] {
        let mut script = site.script(tenant);
        script.set("$receiver", &receiver.url);
        script.run(&table, "once").unwrap();
        story.casts.push((script, over));
    }
    for paragraph in table.split("\n\n") {
        if CREDENTIALS.iter().any(|word| lines(paragraph, word).next().is_some()) {
            lines(&table, "each").for_each(|step| story.given(step));
        }
        for (word, rest) in paragraph.lines().map(first_word) {
            if word == "given" {
                story.given(rest);
            } else if CREDENTIALS.contains(&word) {
                story.row(&format!("${word}"), rest);
            }
        }
    }
    assert!(story.failures.is_empty(), "{}", story.failures.join("\n"));
}

#[test]
fn other_methods_are_closed_and_an_ended_credential_opens_none() {
    let (site, table) = (Site::start(&[]), table("access.txt"));
    let (to, mut script) = (Transports::new(&site), site.script(1));
    script.run(&table, "once").unwrap();
    let mut untried = operations(&site.cluster.http);
    let mut failures = Vec::new();
    for (methods, round) in ruled_methods().chunks(METHODS_AT_ONCE).zip(1..) {
        // A checkout link outlives its charge by a day.
        let start: jiff::Timestamp = "2027-01-15T00:00:00Z".parse().unwrap();
        script.set("$later", &(start + jiff::SignedDuration::from_hours(48 * round)).to_string());
        script.run(&table, "ending").and_then(|()| script.run(&table, "each")).unwrap();
        for method in methods {
            let name = method.name();
            let routes = lines(&table, "route").map(first_word).filter(|it| it.0 == name);
            let routes: Vec<_> = routes.map(|it| it.1.to_owned()).chain(route_of(name)).collect();
            untried.retain(|operation| !routes.contains(operation));
            for (caller, codes) in refused_callers(&table, name) {
                let request = script.request(&Step { caller: &caller, ..Step::default() });
                let grpc = to.call(method, DynamicMessage::new(method.input()), &request);
                let http = routes.iter().map(|it| (it.as_str(), send(&script, it, &request)));
                for (call, answer) in http.chain([("gRPC", grpc)]) {
                    if !answer.as_ref().is_err_and(|error| is_refusal(error, codes)) {
                        failures.push(format!("{name}, {call}, as {caller}: {answer:?}"));
                    }
                }
            }
        }
    }
    assert!(untried.is_empty(), "add a `route` to restricted/access.txt for {untried:?}");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// A signed call has the rule of the method inside it, which `wallets::device_keys` tries.
fn ruled_methods() -> Vec<&'static MethodDescriptor> {
    methods().iter().filter(|method| method.name() != "SendSigned").collect()
}

/// The methods that have a row for a credential.
fn open_to<'a>(table: &'a str, credential: &'a str) -> impl Iterator<Item = &'a str> {
    lines(table, credential).map(|row| first_word(row).0)
}

/// The verb and path of every operation that the gateway describes.
fn operations(http: &str) -> Vec<String> {
    let document: Value = serde_json::from_str(&get(http, "/openapi.json").unwrap().1).unwrap();
    let mut operations = Vec::new();
    for (path, verbs) in document["paths"].as_object().unwrap() {
        let verbs = verbs.as_object().unwrap().keys();
        operations.extend(verbs.map(|verb| format!("{} {path}", verb.to_uppercase())));
    }
    operations
}

/// The credentials that a method must refuse whatever they send, and the errors that it may give.
fn refused_callers(table: &str, method: &str) -> Vec<(String, &'static [&'static str])> {
    let mut callers: Vec<(_, &[_])> = Vec::new();
    for credential in CREDENTIALS {
        let mut codes: &[_] = &["UNAUTHENTICATED"];
        if !open_to(table, credential).any(|open| open == method) {
            callers.push((format!("${credential}"), &["PERMISSION_DENIED"]));
            codes = &["UNAUTHENTICATED", "PERMISSION_DENIED"];
        }
        callers.push((format!("$expired_{credential}"), codes));
        if credential != "link" {
            callers.push((format!("$revoked_{credential}"), codes));
        }
    }
    callers
}

fn is_refusal(error: &Value, codes: &[&str]) -> bool {
    let reason = if error["code"] == "UNAUTHENTICATED" { "expired or was revoked" } else { CLOSED };
    codes.iter().any(|code| error["code"] == *code) && error.to_string().contains(reason)
}

/// Calls a route with a request's headers but an invalid path and body. That works because the
/// credential is checked first.
fn send(script: &Script, route: &str, request: &Request) -> Answer {
    let (verb, path) = first_word(route);
    let mut request = Request { path: path.replace(['{', '}'], ""), ..request.clone() };
    request.body = (verb == "POST").then(|| "{}".to_owned());
    if path.ends_with(" as a stream") {
        request.path = first_word(&request.path).0.to_owned();
        request.headers.push(("accept", "text/event-stream".to_owned()));
    }
    request.send(&script.http)
}

/// Three casts of customers and merchants that take the same steps. The last is in another tenant.
struct Story {
    to: Transports,
    casts: Vec<(Script, Transport)>,
    failures: Vec<String>,
}

impl Story {
    fn given(&mut self, step: &str) {
        self.failures.extend(self.casts.iter_mut().filter_map(|cast| cast.0.step(step).err()));
    }

    fn row(&mut self, caller: &str, row: &str) {
        let (method, step) = first_word(row);
        let step = Step { caller, ..Step::parse(step) };
        let never = ["UNAUTHENTICATED", "PERMISSION_DENIED", "INVALID_FIELD", "KEY_REUSED"];
        assert!(!never.contains(&step.error), "{row}: a row must get past the gateway");
        // If a refused call had reached the ledger, the owner's call with the same key would be a replay or a reuse.
        let key = client::new_key();
        for (cast, other) in [(0, 1), (1, 0), (0, 2)] {
            let ((script, over), (theirs, _)) = (&self.casts[cast], &self.casts[other]);
            for request in with_objects_of(theirs, script, step.request) {
                let sent = script.request(&Step { request: &request, ..step });
                let sent = Request { idempotency_key: key.clone(), ..sent };
                let answer = self.to.send(*over, method, &sent);
                let code = answer.as_ref().err().and_then(|error| error["code"].as_str());
                let is_unknown = other == 2 && code.is_some_and(|it| it.ends_with("NOT_FOUND"));
                if code != Some("PERMISSION_DENIED") && !is_unknown {
                    self.failures.push(format!("{method}, {over:?}, {request}: {answer:?}"));
                }
            }
        }
        let request = step.request.replace("*$", "$");
        for (script, over) in &mut self.casts {
            let answer = script.step_with(&Step { request: &request, ..step }, |request| {
                self.to.send(*over, method, &Request { idempotency_key: key.clone(), ..request })
            });
            let is_new = |answer: &Value| !answer.to_string().contains(r#""replayed":true"#);
            if !answer.as_ref().is_ok_and(is_new) {
                self.failures.push(format!("{method}, {over:?}: {answer:?}"));
            }
        }
    }
}

/// A request with each of its objects replaced by another cast's, and with all of them replaced.
fn with_objects_of(theirs: &Script, own: &Script, request: &str) -> BTreeSet<String> {
    let mut requests = BTreeSet::new();
    for (start, _) in request.match_indices('$') {
        let (before, rest) = request.split_at(start);
        let after = rest[1..].trim_start_matches(|c: char| c.is_ascii_lowercase() || c == '_');
        let name = rest.strip_suffix(after).unwrap();
        if !before.ends_with('*') && theirs.fill(name) != own.fill(name) {
            requests.extend([[before, &theirs.fill(name), after].concat(), theirs.fill(request)]);
        }
    }
    let unmarked = |request: String| own.fill(&request).replace('*', "");
    requests.into_iter().map(unmarked).collect()
}
