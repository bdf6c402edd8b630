//! The HTTP API: the OpenAPI document that a gateway serves, and the routes that the document does not list.
//!
//! A schema is pinned once for each direction in which it travels, because the promises differ: a request may not require more
//! than it did, and a response may not guarantee less.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::pins::Surface;
use crate::support::{Cluster, get, post, until};

/// Routes of the gateway's HTTP port that OpenAPI does not list.
const PAGES: [&str; 6] =
    ["/openapi.json", "/", "/docs", "/docs/", "/docs/errors", "/docs/errors/INSUFFICIENT"];

/// Routes of every process's admin port.
const ADMIN: [&str; 3] = ["/livez", "/readyz", "/metrics"];

/// Keywords that bound a value, its length or its number of items.
const BOUNDS: [(&str, &str); 6] = [
    ("minimum", "least"),
    ("minLength", "least"),
    ("minItems", "least"),
    ("maximum", "most"),
    ("maxLength", "most"),
    ("maxItems", "most"),
];

#[test]
fn released_routes_keep_their_shapes() {
    let cluster = Cluster::builder().start();
    let mut surface = Surface::default();
    for process in ["n1", "gateway"] {
        let is_up = |(status, _): &(u16, String)| *status != 503;
        until("the process is ready", || cluster.ask(process, "/readyz").filter(is_up));
        for path in ADMIN {
            let (status, _) =
                until("the admin port answers", || cluster.ask(process, path).filter(is_up));
            surface.add(&format!("admin port of {process} GET {path}"), [status]);
        }
    }
    let (_, document) = until("the HTTP port opens", || get(&cluster.http, "/openapi.json"));
    for path in PAGES {
        surface.add(&format!("GET {path}"), [get(&cluster.http, path).unwrap().0]);
    }
    let (status, _) = post(&cluster.http, "/v1/banks/sim:notify", "key", "{}").unwrap();
    surface.add("POST /v1/banks/{}:notify without a signature", [status]);

    let document: Value = serde_json::from_str(&document).unwrap();
    let mut api = Api { document: &document, surface, seen: BTreeSet::new() };
    for (path, methods) in entries(&document["paths"]) {
        for (method, operation) in entries(methods) {
            let route = format!("{} {}", method.to_uppercase(), fill(path, "{}"));
            // The document is written apart from the router, so it can list a route that is not served.
            if is_served(&cluster.http, method, &fill(path, "x")) {
                api.operation(&route, operation);
            }
        }
    }
    api.surface.check("http.txt");
}

/// Replaces each `{parameter}` of a path. A parameter's name is not sent, so it is not pinned.
fn fill(path: &str, with: &str) -> String {
    path.split(['{', '}']).step_by(2).collect::<Vec<_>>().join(with)
}

fn is_served(address: &str, method: &str, path: &str) -> bool {
    let (status, body) = match method {
        // Without the malformed cursor, the feed would never end.
        "get" => get(address, &format!("{path}?cursor=x")).unwrap(),
        "post" => post(address, path, "key", "{}").unwrap(),
        other => panic!("{path}: this test cannot send {other} yet"),
    };
    status != 405 && !body.contains("ROUTE_NOT_FOUND")
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    Request,
    Response,
}

struct Api<'a> {
    document: &'a Value,
    surface: Surface,
    seen: BTreeSet<(Direction, &'a str)>,
}

impl<'a> Api<'a> {
    fn operation(&mut self, route: &str, operation: &'a Value) {
        let statuses = entries(&operation["responses"]).map(|(status, _)| status);
        self.surface.add(route, statuses);
        let document = self.document;
        let parameters = items(&operation["parameters"]).map(|one| resolve(document, one));
        for parameter in parameters.filter(|one| one["in"] != "path") {
            let name = format!("{} {}", text(&parameter["in"]), text(&parameter["name"]));
            if parameter["required"] == true {
                self.surface.add(route, [format!("requires {name}")]);
            }
            self.schema(&format!("{route} {name}"), &parameter["schema"], Direction::Request);
        }
        let body = &operation["requestBody"];
        if body["required"] == true {
            self.surface.add(route, ["requires a body"]);
        }
        for (media, content) in entries(&body["content"]) {
            self.schema(&format!("{route} body {media}"), &content["schema"], Direction::Request);
        }
        for (status, response) in entries(&operation["responses"]) {
            let response = resolve(document, response);
            // All errors of a route have one shape, which is pinned once.
            let status = if status.starts_with(['4', '5']) { "error" } else { status };
            let subject = format!("{route} {status}");
            let headers = entries(&response["headers"]).map(|(name, _)| format!("header {name}"));
            self.surface.add(&subject, headers);
            for (media, content) in entries(&response["content"]) {
                self.surface.add(&subject, [media]);
                self.schema(&subject, &content["schema"], Direction::Response);
            }
        }
    }

    fn schema(&mut self, subject: &str, schema: &'a Value, direction: Direction) {
        self.surface.add(subject, facts(schema, direction));
        if let Some(name) = reference(schema)
            && self.seen.insert((direction, name))
        {
            let subject = match direction {
                Direction::Request => format!("request {name}"),
                Direction::Response => format!("response {name}"),
            };
            self.schema(&subject, &self.document["components"]["schemas"][name], direction);
        }
        for name in items(&schema["required"]).map(text) {
            match direction {
                Direction::Request => self.surface.add(subject, [format!("requires {name}")]),
                Direction::Response => self.surface.add(&format!("{subject}.{name}"), ["required"]),
            }
        }
        for (name, property) in entries(&schema["properties"]) {
            let subject = format!("{subject}.{name}");
            if direction == Direction::Response && !is_nullable(property) {
                self.surface.add(&subject, ["not null"]);
            }
            self.schema(&subject, property, direction);
        }
        for (keyword, suffix) in [("items", "[]"), ("additionalProperties", ".*")] {
            if schema[keyword].is_object() {
                self.schema(&format!("{subject}{suffix}"), &schema[keyword], direction);
            }
        }
        for part in items(&schema["allOf"]) {
            self.schema(subject, part, direction);
        }
        for choice in choices(schema) {
            // The choices of an enum with data are told apart by their one required field.
            let tag = items(&choice["required"]).next().map(|tag| format!("({})", text(tag)));
            self.schema(&format!("{subject}{}", tag.unwrap_or_default()), choice, direction);
        }
    }
}

/// What a schema says about the value itself, without its fields and items.
fn facts(schema: &Value, direction: Direction) -> Vec<String> {
    // A response may stop being null, so there `not null` is pinned instead.
    let types = types(schema).filter(|name| direction == Direction::Request || *name != "null");
    let names = types.chain(reference(schema)).chain(schema["format"].as_str());
    let mut facts: Vec<String> = names.map(str::to_owned).collect();
    facts.extend(items(&schema["enum"]).map(Value::to_string));
    if direction == Direction::Request {
        for (keyword, side) in BOUNDS {
            facts.extend(schema.get(keyword).map(|bound| format!("requires at {side} {bound}")));
        }
    }
    facts
}

fn types(schema: &Value) -> impl Iterator<Item = &str> {
    schema["type"].as_str().into_iter().chain(items(&schema["type"]).map(text))
}

fn is_nullable(schema: &Value) -> bool {
    types(schema).any(|name| name == "null") || choices(schema).any(is_nullable)
}

fn choices(schema: &Value) -> impl Iterator<Item = &Value> {
    items(&schema["oneOf"]).chain(items(&schema["anyOf"]))
}

/// A parameter or a response, which may be declared under `components`.
fn resolve<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    let pointer = value["$ref"].as_str().and_then(|target| target.strip_prefix('#'));
    pointer.map_or(value, |pointer| document.pointer(pointer).unwrap())
}

fn reference(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.strip_prefix("#/components/schemas/")
}

fn entries(object: &Value) -> impl Iterator<Item = (&str, &Value)> {
    object.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value))
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn text(string: &Value) -> &str {
    string.as_str().unwrap()
}
