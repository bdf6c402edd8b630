//! `configuration.md`: every key, from the JSON schemas of the types that parse the files. A field's doc comment is its
//! description.

use app::config::{Settings, Topology};
use serde_json::{Map, Value, json};
use utoipa::ToSchema;

use super::page::Page;

const INTRODUCTION: &str = "\
paycore reads two kinds of TOML file. The [topology](#topology) describes a cluster, and [settings](#settings) belong to one
machine or user. An unknown key is an error in both. Check a file with `paycore config validate FILE`.";

const TOPOLOGY: &str = "\
## Topology

Every node and gateway reads the same topology file, named by `--topology` or the `cluster.topology` setting. Paths in it are
relative to the file. [cluster-config/](../../cluster-config) has complete examples.";

const SETTINGS: &str = "\
## Settings

Each source overrides the ones before it. `paycore config show --origin` prints every value with its source.

1. The defaults below.
2. `/etc/paycore/config.toml`.
3. The file named by `--config`, or else `~/.config/paycore/config.toml`. `XDG_CONFIG_HOME` replaces `~/.config`.
4. For client commands, the [context](../contexts.md): `--context`, the file in `PAYCORE_CONTEXT`, the current context, or else
   `~/.config/paycore/context.toml`. It holds `endpoint`, `ca`, `api_key`, `topology` and the local account `[aliases]`.
5. `PAYCORE_API_KEY`.
6. Variables of the form `PAYCORE__SECTION__KEY`, such as `PAYCORE__CLIENT__ENDPOINT`.
7. Command-line flags.";

const WECHATPAY: &str = "\
## WeChat Pay listener

[`paycore wechatpay`](../wechatpay.md) has a file of its own, which it checks when it starts. Paths in it are relative to the file.";

type Schema = Map<String, Value>;

pub(super) fn page() -> Page {
    let mut page = Page::new("Configuration reference");
    page.add(INTRODUCTION);
    page.add(TOPOLOGY);
    add_file::<Topology>(&mut page);
    page.add(SETTINGS);
    add_file::<Settings>(&mut page);
    page.add(WECHATPAY);
    add_file::<wechatpay::Config>(&mut page);
    page
}

fn add_file<T: ToSchema>(page: &mut Page) {
    let mut named = Vec::new();
    T::schemas(&mut named);
    let named = named
        .into_iter()
        .map(|(name, schema)| (format!("#/components/schemas/{name}"), json!(schema)))
        .collect();
    add_section(page, "", &resolve(&json!(T::schema()), &named), &named);
}

/// Adds a table of a section's keys, and then its subsections.
fn add_section(page: &mut Page, prefix: &str, section: &Schema, named: &Schema) {
    let (mut rows, mut subsections) = (Vec::new(), Vec::new());
    for (key, field) in section.get("properties").and_then(Value::as_object).into_iter().flatten() {
        let field = resolve(field, named);
        if field.contains_key("properties") {
            subsections.push((format!("{prefix}{key}"), field));
            continue;
        }
        let default = match field.get("default") {
            _ if list(section, "required").any(|name| name == key) => "required".to_owned(),
            None if type_name(&field) == "boolean" => "`false`".to_owned(),
            None | Some(Value::Null) => "unset".to_owned(),
            Some(value) => format!("`{value}`"),
        };
        rows.push([format!("`{key}`"), type_name(&field), default, description(&field)]);
    }
    page.table(["Key", "Type", "Default", "Description"], rows);
    for (path, field) in subsections {
        let is_array = field.contains_key("items");
        page.add(if is_array { format!("### `[[{path}]]`") } else { format!("### `[{path}]`") });
        page.add(description(&field));
        add_section(page, &format!("{path}."), &field, named);
    }
}

/// Merges a schema with the one that it refers to, makes optional, or is an array of. Its own entries win.
fn resolve(schema: &Value, named: &Schema) -> Schema {
    let own = schema.as_object().cloned().unwrap_or_default();
    let target = own.get("$ref").and_then(|name| named.get(name.as_str()?));
    let present = list(&own, "oneOf").find(|case| case["type"] != "null");
    let inner = target.or(present).or(own.get("items"));
    let mut merged = inner.map(|inner| resolve(inner, named)).unwrap_or_default();
    merged.extend(own);
    merged
}

fn type_name(field: &Schema) -> String {
    let values: Vec<_> = list(field, "enum").map(|value| format!("`{value}`")).collect();
    if !values.is_empty() {
        return values.join(", ");
    }
    // An optional key has a list of types: its own, and then null.
    let name = list(field, "type").next().or(field.get("type"));
    name.and_then(Value::as_str).unwrap_or_default().to_owned()
}

fn description(field: &Schema) -> String {
    field.get("description").and_then(Value::as_str).unwrap_or_default().to_owned()
}

fn list<'a>(schema: &'a Schema, name: &str) -> impl Iterator<Item = &'a Value> {
    schema.get(name).and_then(Value::as_array).into_iter().flatten()
}
