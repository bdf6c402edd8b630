//! The HTTP route of a method: where each field of its request is sent.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use prost_reflect::{MessageDescriptor, MethodDescriptor};
use serde::de::{Deserializer, Error};
use wire::convert::Refusal;
use wire::proto::v1::{HttpRule, http_rule};

use crate::amount::SentAmount;
use crate::descriptors::{methods, option, snake_case};
use crate::field::{Field, FieldSet, Table, fields};
use crate::message::AnyMessage;
use crate::path::Template;
use crate::query::{self, Parameter, marked};
use crate::records::put_bytes;
use crate::{body, strict};

/// The default body size limit. A transfer of 64 legs takes a sixth of it.
const BODY_KIB_DEFAULT: u32 = 64;

const KEY: &str = "idempotency_key";

static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    let route = |method: MethodDescriptor| {
        Route::new(&method).unwrap_or_else(|why| panic!("route of {}: {why}", method.full_name()))
    };
    methods().filter_map(route).collect()
});

/// The routes that read a resource by name, under the first segment of that name.
static READS: LazyLock<BTreeMap<&str, Vec<&Route>>> = LazyLock::new(|| {
    let mut reads = BTreeMap::<_, Vec<_>>::new();
    for route in routes().iter().filter(|route| route.resource_type.is_some()) {
        reads.entry(route.collection()).or_default().push(route);
    }
    reads
});

/// Every derived route.
///
/// # Panics
/// If an `(http)` option is malformed. The options are fixed at build time, so such a build cannot
/// start a gateway at all.
#[must_use]
pub fn routes() -> &'static [Route] {
    &ROUTES
}

/// An HTTP method.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verb {
    /// Fields are query parameters.
    Get,
    /// Fields are a JSON body.
    Post,
}

/// The HTTP route of a unary method.
#[derive(Debug)]
pub struct Route {
    pub method: MethodDescriptor,
    pub verb: Verb,
    pub(crate) rule: HttpRule,
    pub(crate) template: Template,
    pub(crate) input: &'static Table,
    pub(crate) body: FieldSet,
    pub(crate) query: Vec<Parameter>,
    /// The field that `Idempotency-Key` sets.
    key: Option<&'static Field>,
    grpc_path: String,
    resource_type: Option<String>,
    returns_secret: bool,
}

/// A decoded request.
#[derive(Debug)]
pub struct Decoded {
    pub message: AnyMessage,
    /// The amounts that must be checked before the method is called.
    pub amounts: Vec<SentAmount>,
}

impl Route {
    fn new(method: &MethodDescriptor) -> Result<Option<Self>, String> {
        let rule: HttpRule = option(&method.options(), "http");
        let (verb, path) = match rule.route.as_ref().filter(|_| !rule.handwritten) {
            Some(http_rule::Route::Get(path)) => (Verb::Get, path),
            Some(http_rule::Route::Post(path)) => (Verb::Post, path),
            Some(http_rule::Route::Exempt(_)) | None => return Ok(None),
        };
        if method.is_client_streaming() || method.is_server_streaming() {
            return Err("a stream must be `exempt` or `handwritten`".to_owned());
        }
        let input = Table::named(method.input().full_name());
        let template = Template::parse(path, &input.fields)?;
        let rest = input.fields.iter().filter(|field| !template.binds(field));
        let (body, query): (_, Vec<_>) = match verb {
            Verb::Get => (FieldSet::default(), rest.flat_map(query::flatten).collect()),
            Verb::Post => (rest.filter(|field| field.name != KEY).collect(), Vec::new()),
        };
        let in_oneof = |it: &Parameter| it.field.descriptor.containing_oneof();
        if query.iter().filter_map(in_oneof).any(|oneof| oneof.fields().len() > 1) {
            return Err("a query cannot have a `oneof`".to_owned());
        }
        let is_read = verb == Verb::Get && template.path.ends_with('}');
        Ok(Some(Self {
            method: method.clone(),
            key: input.field_named(KEY).filter(|_| verb == Verb::Post),
            grpc_path: format!("/{}/{}", method.parent_service().full_name(), method.name()),
            resource_type: is_read.then(|| snake_case(method.output().name())),
            returns_secret: fields(&method.output()).iter().any(|field| field.rule.sensitive),
            verb,
            rule,
            template,
            input,
            body,
            query,
        }))
    }

    /// The route that reads a resource such as `charges/chg_…`, and the values of its path parameters.
    #[must_use]
    pub fn reading(resource: &str) -> Option<(&'static Self, Vec<&str>)> {
        let mut reads = READS.get(resource.split('/').next()?)?.iter();
        reads.find_map(|route| Some((*route, route.template.match_resource(resource)?)))
    }

    /// The type of resource that this route reads by name, such as `charge`.
    #[must_use]
    pub fn resource_type(&self) -> Option<&str> {
        self.resource_type.as_deref()
    }

    /// The segment after `/v1/`, such as `charges`.
    #[must_use]
    pub fn collection(&self) -> &str {
        self.path().split('/').nth(2).unwrap_or_default()
    }

    /// The path, such as `/v1/charges/{id}:pay`.
    #[must_use]
    pub fn path(&self) -> &str {
        &self.template.path
    }

    #[must_use]
    pub fn grpc_path(&self) -> &str {
        &self.grpc_path
    }

    /// Whether it takes an `Idempotency-Key` header.
    #[must_use]
    pub const fn takes_key(&self) -> bool {
        self.key.is_some()
    }

    /// Whether a success is always 201.
    #[must_use]
    pub const fn creates(&self) -> bool {
        self.rule.creates
    }

    /// Whether a success can be 201.
    #[must_use]
    pub const fn may_create(&self) -> bool {
        self.rule.creates || self.rule.may_create
    }

    /// Whether the response has a secret, and so must not be cached.
    #[must_use]
    pub const fn returns_secret(&self) -> bool {
        self.returns_secret
    }

    #[must_use]
    pub fn body_bytes_max(&self) -> usize {
        let kib = Some(self.rule.body_kib_max).filter(|kib| *kib > 0).unwrap_or(BODY_KIB_DEFAULT);
        (kib as usize).saturating_mul(1_024)
    }

    /// Reads a request. `path` has the values of the path's parameters, in order.
    ///
    /// # Errors
    /// The first parameter or JSON value that is unknown, repeated or of the wrong type.
    pub fn decode(
        &self,
        path: &[&str],
        query: &str,
        key: Option<String>,
        body: &[u8],
    ) -> Result<Decoded, Refusal> {
        let (mut message, amounts) = body::read(self.input, self.body, body)?;
        if self.verb == Verb::Get {
            query::read(&mut message, &self.query, query)?;
        }
        self.template.read(path, &mut message)?;
        if let Some((field, key)) = self.key.zip(key) {
            put_bytes(field.number, key.as_bytes(), &mut message);
        }
        Ok(Decoded { message: AnyMessage { table: self.input, bytes: message.into() }, amounts })
    }

    /// Reads the body alone, as an item of a batch. Also returns the amounts that must be checked.
    ///
    /// # Errors
    /// As [`Self::decode`].
    pub fn decode_item<'de, T: prost::Message + Default, D: Deserializer<'de>>(
        &self,
        from: D,
    ) -> Result<(T, Vec<SentAmount>), D::Error> {
        let (message, amounts) = body::read_nested(self.input, self.body, from)?;
        Ok((T::decode(message.as_slice()).map_err(D::Error::custom)?, amounts))
    }

    /// Where the caller sent a field that the method refused: a JSON pointer, or a [`marked`] parameter. `None` for a header.
    #[must_use]
    pub fn locate(&self, field: &str, description: &str, amounts: &[SentAmount]) -> Option<String> {
        let parts: Vec<_> = field.split(['.', '[', ']']).filter(|part| !part.is_empty()).collect();
        if (field == KEY && self.takes_key()) || parts.first()?.contains('-') {
            return None;
        }
        let segments = self.template.segments.iter();
        let mut segments = segments.filter(|segment| segment.field.descriptor.name() == field);
        if let Some(first) = segments.next() {
            // A name may span several segments. The error says which id is malformed.
            let named =
                segments.find(|segment| description.contains(&format!("{} id", segment.name)));
            return Some(marked(&named.unwrap_or(first).name));
        }
        if self.verb == Verb::Get {
            let known =
                |part: &&str| self.query.iter().find(|one| one.field.descriptor.name() == *part);
            return Some(marked(
                parts.iter().find_map(known).map_or(field, |one| one.field.parameter()),
            ));
        }
        let pointer = pointer(&self.method.input(), &parts);
        let parent = pointer.strip_suffix("/units_minor");
        let sent = amounts.iter().find(|amount| Some(amount.parent.as_str()) == parent);
        Some(sent.map_or(pointer, |amount| format!("{}/amount", amount.parent)))
    }
}

/// A field path as a JSON pointer. Indexes and map keys stay as they are.
fn pointer(message: &MessageDescriptor, parts: &[&str]) -> String {
    let (mut pointer, mut known) = (String::new(), fields(message));
    for part in parts {
        let field = known.iter().find(|field| field.descriptor.name() == *part);
        strict::push(&mut pointer, field.map_or(part, |field| &field.name));
        known = field.map_or(known, Field::children);
    }
    pointer
}
