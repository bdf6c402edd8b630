//! The OpenAPI operations of the derived routes. Their text comes from the comments in the proto files.

use serde_json::{Map, Value, json};

use crate::access;
use crate::descriptors::{comment, snake_case};
use crate::field::fields;
use crate::layout::next_cursor;
use crate::path::Segment;
use crate::query::Parameter;
use crate::route::{Route, Verb, routes};
use crate::schema::{Direction, Schemas, with};

/// The id pattern of each collection, for tools that generate requests. Other collections get
/// [`SEGMENT_PATTERN`].
const ID_PATTERNS: [(&str, &str); 9] = [
    ("accounts", "^acc_[0-9A-Za-z_.-]{1,64}$"),
    ("cards", "^card_[0-9a-fA-F]{16}$"),
    ("charges", "^chg_[0-9a-fA-F]{32}$"),
    ("envelopes", "^env_[0-9a-fA-F]{32}$"),
    ("holds", "^hold_[0-9a-fA-F]{32}$"),
    ("offers", "^off_[0-9a-fA-F]{32}$"),
    ("repayments", "^rep_[0-9a-fA-F]{32}$"),
    ("transfers", "^tr_[0-9]{1,5}-[0-9]{1,18}-[0-9]{1,5}$"),
    ("unclaimed", "^ord_[0-9a-fA-F]{32}$"),
];
const SEGMENT_PATTERN: &str = "^[0-9A-Za-z_.|*-]+$";

/// Types that can be read by name, but that no write returns as its `resource`.
const NEVER_CREATED: [&str; 2] = ["table", "transfer_details"];

/// The derived part of an OpenAPI 3.1 document. The gateway adds what all operations share: headers, errors and authentication.
#[derive(Debug)]
pub struct OpenApi {
    /// Each route's operation object.
    pub operations: Vec<(&'static Route, Value)>,
    /// The schemas that they refer to.
    pub schemas: Map<String, Value>,
}

/// Describes every derived route.
#[must_use]
pub fn openapi() -> OpenApi {
    let mut schemas = Schemas::default();
    let requests: Vec<_> = routes().iter().map(|route| request(route, &mut schemas)).collect();
    let operations = routes().iter().zip(requests).map(|(route, operation)| {
        (route, with(operation, "responses", responses(route, &mut schemas)))
    });
    let operations = operations.collect();
    add_created_objects(&mut schemas);
    OpenApi { operations, schemas: schemas.named }
}

/// An operation without its responses.
fn request(route: &Route, schemas: &mut Schemas) -> Value {
    let Route { method, rule, .. } = route;
    let description = comment(&method.parent_file(), method.path());
    let line = description.replace('\n', " ");
    let summary = line.split(". ").next().unwrap_or_default().trim_end_matches('.');
    let or =
        |chosen: &str, default: &str| if chosen.is_empty() { default } else { chosen }.to_owned();
    let path = route.template.segments.iter().map(path_parameter);
    let query = route.query.iter().map(|parameter| query_parameter(parameter, schemas));
    let operation = json!({
        "operationId": or(&rule.operation_id, &snake_case(method.name())),
        "tags": [or(&rule.tag, method.parent_service().name())],
        "summary": summary,
        "description": format!("{description}\n\ngRPC: `{}/{}`.{}", method.parent_service().name(), method.name(), access::describe(method)),
        "parameters": path.chain(query).collect::<Vec<_>>(),
    });
    if route.verb == Verb::Get {
        return operation;
    }
    let fields: Vec<_> = route.input.among(route.body).collect();
    let body = json!({
        "required": fields.iter().any(|field| field.rule.required),
        "content": { "application/json": { "schema": schemas.request(&method.input(), &fields) } },
    });
    with(operation, "requestBody", body)
}

fn path_parameter(Segment { name, field, prefix }: &Segment) -> Value {
    let description = match prefix.trim_start_matches('/') {
        "" => field.comment(),
        collection => format!("The id that follows `{collection}` in the resource's name."),
    };
    let known = ID_PATTERNS.iter().find(|(collection, _)| *collection == prefix.trim_matches('/'));
    let schema = json!({ "type": "string", "pattern": known.map_or(SEGMENT_PATTERN, |(_, pattern)| pattern) });
    json!({ "name": name, "in": "path", "required": true, "description": description, "schema": schema })
}

fn query_parameter(Parameter { field, .. }: &Parameter, schemas: &mut Schemas) -> Value {
    let parameter = json!({
        "name": field.parameter(),
        "in": "query",
        "required": field.rule.required,
        "description": field.comment(),
        "schema": schemas.field(field, Direction::Request),
    });
    if field.descriptor.is_map() {
        return with(with(parameter, "style", "deepObject"), "explode", true);
    }
    parameter
}

fn responses(route: &Route, schemas: &mut Schemas) -> Map<String, Value> {
    let output = route.method.output();
    let content = json!({ "application/json": { "schema": schemas.response(&output) } });
    let header = |name: &str, text: &str| json!({ name: { "description": text, "schema": { "type": "string" } } });
    let mut responses = Map::new();
    if route.may_create() {
        let mut created = json!({ "description": "Created", "content": content });
        if output.name() == "Posted" {
            created = with(created, "headers", header("Location", "The path of the new resource"));
        }
        responses.insert("201".to_owned(), created);
    }
    if !route.rule.creates {
        let mut ok = json!({ "description": "Success", "content": content });
        if route.verb == Verb::Get && next_cursor(fields(&output)).is_some() {
            ok = with(
                ok,
                "headers",
                header("Link", "The next page, as `rel=\"next\"`; absent on the last page"),
            );
        }
        responses.insert("200".to_owned(), ok);
    }
    responses
}

/// `Posted` has a member for each type of resource that can be read by name.
fn add_created_objects(schemas: &mut Schemas) {
    for route in routes() {
        let name = route.resource_type().filter(|name| !NEVER_CREATED.contains(name));
        let Some(name) = name else { continue };
        let description = "The created resource, if it has this type. Absent in batches and outcome lookups, and if it could \
            not be read in time.";
        let schema = with(schemas.response(&route.method.output()), "description", description);
        let posted =
            schemas.named.get_mut("Posted").and_then(|posted| posted.get_mut("properties"));
        if let Some(Value::Object(properties)) = posted {
            properties.entry(name).or_insert(schema);
        }
    }
}
