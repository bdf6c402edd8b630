//! Generates the schemas against which `src/strict.rs` checks the requests of writes.

use std::collections::BTreeMap;

use protox::prost_reflect::{
    DescriptorPool, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor,
};

/// The reads that have no `GET` route. Every other method without one counts as a write. So does `CheckTransaction`, which
/// predicts the outcome of one.
const OTHER_READS: [&str; 12] = [
    "Audit",
    "BatchListPostings",
    "DivideFeed",
    "DownloadBill",
    "DownloadPersonalData",
    "ExportPostings",
    "FindPayee",
    "GetBookmark",
    "ReadAll",
    "WatchEvents",
    "WatchFeed",
    "WatchFeedBatches",
];

/// The lists whose items are refused one by one. Their methods must use `UnknownItems`.
const ITEMS: [&str; 2] = [
    "paycore.v1.BatchOpenScoresRequest.requests",
    "paycore.v1.SubmitCreditBatchRequest.operations",
];

/// Implements `Described` for every method's request, and defines a schema for every message that a write can contain.
pub(crate) fn generate(pool: &DescriptorPool) -> String {
    let (mut code, mut waiting) = (String::new(), Vec::new());
    for method in pool.services().flat_map(|service| Vec::from_iter(service.methods())) {
        let (name, request) = (method.name(), method.input());
        let schema = if is_read(&method) {
            "None".to_owned()
        } else {
            let is_unary = !method.is_client_streaming() && !method.is_server_streaming();
            assert!(
                is_unary || name == "Session",
                "{name} streams; list it in OTHER_READS, or give it the codec of src/codec.rs"
            );
            waiting.push(request.clone());
            format!("Some(&{})", constant(&request))
        };
        let request = request.name();
        code += &format!(
            "impl Described for v1::{request} {{ const SCHEMA: Option<&Schema> = {schema}; }}\n"
        );
    }
    let mut schemas = BTreeMap::new();
    while let Some(message) = waiting.pop() {
        if schemas.insert(constant(&message), schema(&message)).is_none() {
            waiting.extend(message.fields().filter_map(|it| it.kind().as_message().cloned()));
        }
    }
    code.extend(schemas.into_values());
    code
}

fn is_read(method: &MethodDescriptor) -> bool {
    let options = method.options();
    let mut routes = options.extensions().filter(|(option, _)| option.name() == "http");
    routes.any(|(_, rule)| rule.as_message().is_some_and(|rule| rule.has_field_by_name("get")))
        || OTHER_READS.contains(&method.name())
}

fn constant(message: &MessageDescriptor) -> String {
    message.full_name().replace('.', "_")
}

/// A constant cannot refer to itself, so a recursive message does not compile. That bounds the depth of a check.
fn schema(message: &MessageDescriptor) -> String {
    let fields: String = message.fields().map(|it| field(&it)).collect();
    let (constant, name) = (constant(message), message.full_name());
    format!(
        "pub(crate) const {constant}: Schema = Schema {{ name: {name:?}, fields: &[\n{fields}] }};\n"
    )
}

fn field(field: &FieldDescriptor) -> String {
    let content = match field.kind() {
        Kind::Message(item) if ITEMS.contains(&field.full_name()) => {
            format!("Items(&{})", constant(&item))
        }
        Kind::Message(message) => format!("Message(&{})", constant(&message)),
        Kind::Enum(declared) => {
            let values = Vec::from_iter(declared.values().map(|value| value.number()));
            format!("Enum {{ name: {:?}, values: &{values:?} }}", declared.full_name())
        }
        _ => "Scalar".to_owned(),
    };
    let (number, name) = (field.number(), field.name());
    format!("Field {{ number: {number}, name: {name:?}, content: Content::{content} }},\n")
}
