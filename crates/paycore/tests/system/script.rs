//! The steps that tables of HTTP calls are written in.
//!
//! A step is `[NAME… = ][as $SECRET ][!ERROR ]REQUEST[ -> TEXT | !> TEXT | ~> TEXT]`.
//!
//! - REQUEST is `PATH BODY` for a POST. For a GET it is `PATH`, or `PATH /POINTER VALUE` to expect a JSON value. `¥5` is five yuan.
//! - The call must succeed, or fail with ERROR. Its answer must have the TEXT, lack it, or get it in time.
//! - `$name` keeps the answer's resource, secret or code, and `$name/POINTER` any of its strings.
//! - The caller is `$key`, if there is one. `$operator` acts for `$tenant`. A link stands for the secret at its end.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use std::collections::BTreeMap;
use std::time::Instant;

use serde_json::Value;

use crate::phone::Phone;
use crate::support::{PATIENCE, ask, until};

pub(crate) fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

/// The rest of each line that begins with `word`.
pub(crate) fn lines<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = &'a str> {
    text.lines().map(first_word).filter(move |line| line.0 == word).map(|line| line.1)
}

/// The parts of a step. One that is left out is empty.
#[derive(Clone, Copy, Default)]
pub(crate) struct Step<'a> {
    pub(crate) names: &'a str,
    pub(crate) caller: &'a str,
    pub(crate) error: &'a str,
    pub(crate) request: &'a str,
    pub(crate) arrow: &'a str,
    pub(crate) text: &'a str,
}

impl<'a> Step<'a> {
    pub(crate) fn parse(step: &'a str) -> Self {
        let (names, step) = step.split_once(" = ").unwrap_or(("", step));
        let (caller, step) = step.strip_prefix("as ").map_or(("", step), first_word);
        let (error, step) = step.strip_prefix('!').map_or(("", step), first_word);
        let split = |arrow| Some((arrow, step.split_once(arrow)?));
        let (arrow, (request, text)) =
            [" -> ", " !> ", " ~> "].into_iter().find_map(split).unwrap_or(("", (step, "")));
        Self { names, caller, error, request, arrow: arrow.trim(), text }
    }
}

/// A call, with its names filled in.
#[derive(Clone, Default)]
pub(crate) struct Request {
    pub(crate) path: String,
    /// `None` for a GET.
    pub(crate) body: Option<String>,
    pub(crate) headers: Vec<(&'static str, String)>,
    pub(crate) idempotency_key: String,
}

/// An error, or the body of a success. A body that is not JSON is a string.
pub(crate) type Answer = Result<Value, Value>;

impl Request {
    /// Moves the idempotency key into a signature.
    pub(crate) fn signed(mut self, phone: &Phone) -> Self {
        let (key, body) = (std::mem::take(&mut self.idempotency_key), self.body.as_deref());
        self.headers.push(("paycore-signature", phone.header(&self.path, &key, body.unwrap())));
        self
    }

    pub(crate) fn send(&self, http: &str) -> Answer {
        let verb = if self.body.is_some() { "POST" } else { "GET" };
        let mut head = format!("{verb} {} HTTP/1.1\r\n", self.path);
        head.extend(self.headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")));
        head.extend(self.body.iter().map(|body| {
            let key = Some(&self.idempotency_key).filter(|key| !key.is_empty());
            let key = key.map(|key| format!("Idempotency-Key: {key}\r\n")).unwrap_or_default();
            format!("{key}Content-Type: application/json\r\nContent-Length: {}\r\n", body.len())
        }));
        let (status, text) = ask(http, &head, self.body.as_deref().unwrap_or_default()).unwrap();
        let answer = serde_json::from_str(&text).unwrap_or(Value::String(text));
        if status < 300 { Ok(answer) } else { Err(answer) }
    }
}

/// A gateway's HTTP address, and the names that the steps so far have given.
#[derive(Clone)]
pub(crate) struct Script {
    pub(crate) http: String,
    names: BTreeMap<String, String>,
}

impl Script {
    pub(crate) fn new(http: &str) -> Self {
        Self { http: http.to_owned(), names: BTreeMap::new() }
    }

    pub(crate) fn set(&mut self, name: &str, value: &str) {
        self.names.insert(name.to_owned(), value.to_owned());
    }

    /// Runs the lines that begin with `word`.
    pub(crate) fn run(&mut self, text: &str, word: &str) -> Result<(), String> {
        lines(text, word).try_for_each(|step| self.step(step))
    }

    pub(crate) fn step(&mut self, step: &str) -> Result<(), String> {
        let (step, http) = (Step::parse(step), self.http.clone());
        self.step_with(&step, |request| request.send(&http)).map(drop)
    }

    /// Runs a step over any transport, and returns the answer.
    pub(crate) fn step_with(
        &mut self,
        step: &Step<'_>,
        send: impl Fn(Request) -> Answer,
    ) -> Result<Value, String> {
        let began = Instant::now();
        let answer = until(step.request, || {
            let checked = self.check(step, send(self.request(step)));
            let is_early = began.elapsed().saturating_mul(4) < PATIENCE;
            let waits = checked.is_err() && step.arrow == "~>" && is_early;
            (!waits).then_some(checked)
        })?;
        for name in step.names.split_whitespace() {
            let (name, pointer) = name.split_at(name.find('/').unwrap_or(name.len()));
            let mut pointers = [pointer, "/resource", "/secret", "/code"].into_iter();
            let value = pointers.find_map(|pointer| answer.pointer(pointer)?.as_str());
            self.set(name, value.ok_or_else(|| format!("no {name} in {answer}"))?);
        }
        Ok(answer)
    }

    pub(crate) fn request(&self, step: &Step<'_>) -> Request {
        let filled = self.fill(step.request);
        let (path, body) = first_word(&filled);
        let caller = match step.caller {
            "" => self.names.get("$key"),
            name => Some(self.names.get(name).unwrap_or_else(|| panic!("{name} is not set"))),
        };
        let secret = caller.and_then(|caller| caller.rsplit('=').next());
        let mut headers =
            Vec::from_iter(secret.map(|it| ("authorization", format!("Bearer {it}"))));
        if step.caller == "$operator" {
            headers.push(("paycore-tenant", self.fill("$tenant")));
        }
        let body = body.starts_with('{').then(|| body.to_owned());
        Request { path: format!("/v1/{path}"), body, headers, idempotency_key: client::new_key() }
    }

    fn check(&self, step: &Step<'_>, answer: Answer) -> Result<Value, String> {
        let (is_right, answer) = match answer {
            Ok(answer) => (step.error.is_empty(), answer),
            Err(answer) => (answer["code"] == step.error, answer),
        };
        let request = self.fill(step.request);
        let (pointer, value) = first_word(first_word(&request).1);
        let has_value = !pointer.starts_with('/')
            || answer.pointer(pointer) == Some(&serde_json::from_str(value).unwrap());
        let has_text = answer.to_string().contains(&self.fill(step.text));
        if is_right && has_value && has_text != (step.arrow == "!>") {
            return Ok(answer);
        }
        let Step { caller, error, request, arrow, text, .. } = step;
        Err(format!("expected {caller} {error} {request} {arrow} {text}, got {answer}"))
    }

    /// Substitutes the known names and the amounts. Longer names are replaced before their
    /// prefixes.
    pub(crate) fn fill(&self, text: &str) -> String {
        let names = self.names.iter().rev();
        let mut text = names.fold(text.to_owned(), |text, (name, value)| text.replace(name, value));
        while let Some((before, rest)) = text.split_once('¥') {
            let after = rest.trim_start_matches(|c: char| c.is_ascii_digit());
            let yuan = rest.strip_suffix(after).unwrap();
            text = format!(r#"{before}{{"amount": {yuan}00, "currency": "CNY"}}{after}"#);
        }
        text
    }
}
