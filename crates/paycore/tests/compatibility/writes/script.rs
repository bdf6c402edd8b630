//! The syntax that the tables of writes share.
//!
//! A block is a head and its indented steps. `setup NAME` defines steps for `use NAME`. A call is a method and its request in
//! protobuf's text format, where `¥100` is 100 fen and `$a` is a variable.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use protox::prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor};

pub(super) const KEY: &str = "idempotency_key";

pub(super) fn path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility/writes").join(file)
}

/// Each block's head and steps.
pub(super) fn blocks(file: &str) -> Vec<(String, Vec<String>)> {
    let text = std::fs::read_to_string(path(file)).unwrap();
    let is_code = |line: &&str| !line.is_empty() && !line.trim().starts_with('#');
    let mut lines = text.lines().filter(is_code).peekable();
    let (mut blocks, mut setups) = (Vec::new(), BTreeMap::<&str, Vec<String>>::new());
    while let Some(head) = lines.next() {
        let mut steps = Vec::new();
        while let Some(step) = lines.next_if(|line| line.starts_with(' ')) {
            match step.trim().strip_prefix("use ") {
                Some(names) => steps.extend(names.split(' ').flat_map(|it| setups[it].clone())),
                None => steps.push(step.trim().to_owned()),
            }
        }
        match head.strip_prefix("setup ") {
            Some(name) => drop(setups.insert(name, steps)),
            None => blocks.push((head.to_owned(), steps)),
        }
    }
    blocks
}

/// The descriptors from which the HTTP API is derived.
pub(super) fn pool() -> &'static DescriptorPool {
    transcode::routes()[0].method.parent_pool()
}

pub(super) fn methods() -> &'static BTreeMap<String, MethodDescriptor> {
    static METHODS: std::sync::LazyLock<BTreeMap<String, MethodDescriptor>> =
        std::sync::LazyLock::new(|| {
            let public = pool().services().filter(|it| it.package_name() == "paycore.v1");
            let all = public.flat_map(|service| service.methods().collect::<Vec<_>>());
            all.map(|method| (method.name().to_owned(), method)).collect()
        });
    &METHODS
}

/// The names of the methods that are not a GET.
pub(super) fn write_methods() -> BTreeSet<String> {
    let is_get = |method| option(method, "http").is_some_and(|it| it.has_field_by_name("get"));
    methods().iter().filter(|(_, method)| !is_get(method)).map(|(name, _)| name.clone()).collect()
}

/// One of a method's options in `options.proto`.
pub(super) fn option(method: &MethodDescriptor, name: &str) -> Option<DynamicMessage> {
    let options = method.options();
    let (_, value) = options.extensions().find(|(option, _)| option.name() == name)?;
    value.as_message().cloned()
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Call {
    pub(super) method: MethodDescriptor,
    pub(super) request: DynamicMessage,
}

impl Call {
    pub(super) fn parse(text: &str) -> Self {
        let (name, fields) = text.split_once(' ').unwrap_or((text, ""));
        let method = methods().get(name).unwrap_or_else(|| panic!("no such method: {text}"));
        let amount = |word: &str| match word.strip_prefix('¥') {
            Some(fen) => format!("{{ units_minor:{fen} currency_code:'CNY' }}"),
            None => word.to_owned(),
        };
        let fields = fields.split(' ').map(amount).collect::<Vec<_>>().join(" ");
        let request = DynamicMessage::parse_text_format(method.input(), &fields);
        let request = request.unwrap_or_else(|why| panic!("{text}: {why}"));
        Self { method: method.clone(), request }
    }

    /// This call with these fields replaced.
    pub(super) fn with(&self, fields: &str) -> Self {
        let mut changed = self.clone();
        let other = Self::parse(&format!("{} {fields}", self.method.name()));
        for (field, value) in other.request.fields() {
            changed.request.set_field(&field, value.clone());
        }
        changed
    }

    pub(super) fn text(&self) -> String {
        format!("{} {}", self.method.name(), self.request.to_text_format())
    }
}
