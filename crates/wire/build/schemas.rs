//! Generates the schemas against which `src/strict.rs` checks requests.

use std::collections::BTreeMap;

use protox::prost_reflect::{
    DescriptorPool, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor,
};

/// The reads that tonic's own codec decodes, so that they ignore unknown fields. Give one a codec of ours before it gets a filter.
const UNCHECKED_STREAMS: [&str; 4] =
    ["DownloadBill", "DownloadPersonalData", "ReadAll", "WatchEvents"];

/// The lists whose items are refused one by one. Their methods must use `UnknownItems`.
const ITEMS: [&str; 2] = [
    "paycore.v1.BatchOpenScoresRequest.requests",
    "paycore.v1.SubmitCreditBatchRequest.operations",
];

/// Implements `Described` for whatever a server of either package or a node's client decodes, and defines the schemas.
pub(crate) fn generate(public: &DescriptorPool, cluster: &DescriptorPool) -> String {
    let (mut code, mut waiting) = (String::new(), Vec::new());
    let mut arms = String::new();
    for method in methods(public) {
        let (name, request) = (method.name(), method.input());
        let is_unary = !method.is_client_streaming() && !method.is_server_streaming();
        let has_codec = ["Feed", "Payments"].contains(&method.parent_service().name());
        assert!(
            is_unary || has_codec || UNCHECKED_STREAMS.contains(&name),
            "{name} streams; give it a codec of src/codec.rs"
        );
        assert!(
            is_unary || has_codec || request.fields().all(|it| !it.is_list() && !it.is_map()),
            "{name} streams, and takes a list; give it a codec of src/codec.rs"
        );
        let path = format!("/{}/{name}", method.parent_service().full_name());
        arms += &format!("{path:?} => &{},\n", constant(&request));
        code += &described(&request, &constant(&request), true);
        waiting.push(request);
    }
    code += &format!(
        "pub(super) fn of_method(path: &str) -> Option<&'static Schema> {{\n\
         Some(match path {{\n{arms}_ => return None }})\n}}\n"
    );
    // A node's reply is as large as its caller asked for, so it has a schema without fields.
    code += "static REPLY: Schema = Schema { name: \"\", fields: &[] };\n";
    let mut internal = BTreeMap::new();
    for method in methods(cluster) {
        let (request, reply) = (method.input(), method.output());
        internal.entry(constant(&reply)).or_insert_with(|| described(&reply, "REPLY", false));
        internal.insert(constant(&request), described(&request, &constant(&request), false));
        waiting.push(request);
    }
    code.extend(internal.into_values());
    let mut schemas = BTreeMap::new();
    while let Some(message) = waiting.pop() {
        if schemas.insert(constant(&message), schema(&message)).is_none() {
            waiting.extend(message.fields().filter_map(|it| it.kind().as_message().cloned()));
        }
    }
    code.extend(schemas.into_values());
    code
}

fn methods(pool: &DescriptorPool) -> impl Iterator<Item = MethodDescriptor> {
    pool.services().flat_map(|service| Vec::from_iter(service.methods()))
}

fn described(message: &MessageDescriptor, schema: &str, is_public: bool) -> String {
    let name = rust_name(message);
    format!(
        "impl Described for {name} {{ const SCHEMA: &Schema = &{schema}; const IS_PUBLIC: bool = {is_public}; }}\n"
    )
}

fn rust_name(message: &MessageDescriptor) -> String {
    let module = if message.package_name() == "paycore.v1" { "v1" } else { "cluster" };
    format!("{module}::{}", message.name())
}

fn constant(message: &MessageDescriptor) -> String {
    message.full_name().replace('.', "_")
}

fn schema(message: &MessageDescriptor) -> String {
    let fields: String = message.fields().map(|it| field(&it)).collect();
    let (constant, name) = (constant(message), message.full_name());
    format!(
        "pub(crate) static {constant}: Schema = Schema {{ name: {name:?}, fields: &[\n{fields}] }};\n"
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
        Kind::String | Kind::Bytes => "Scalar".to_owned(),
        _ => if field.is_list() { "Numbers" } else { "Scalar" }.to_owned(),
    };
    let item = match field.kind() {
        _ if field.is_map() => "(String, String)".to_owned(),
        _ if !field.is_list() => "()".to_owned(),
        Kind::Message(item) => rust_name(&item),
        Kind::String | Kind::Bytes => "bytes::Bytes".to_owned(),
        _ => "u64".to_owned(),
    };
    let (number, name) = (field.number(), field.name());
    format!(
        "Field {{ number: {number}, name: {name:?}, item_bytes: size_of::<{item}>(), content: Content::{content} }},\n"
    )
}
