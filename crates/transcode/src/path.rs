//! Path templates.
//!
//! `/v1/{name=accounts/*/cards/*}:label` is served as `/v1/accounts/{id}/cards/{card}:label`. The first parameter is always
//! `id`. A later one is named after its collection, or after its field if it has none.

use wire::convert::Refusal;

use crate::field::Field;
use crate::query::marked;
use crate::text;

#[derive(Debug)]
pub(crate) struct Template {
    /// The path as OpenAPI writes it.
    pub(crate) path: String,
    pub(crate) segments: Vec<Segment>,
}

/// A variable segment of a path.
#[derive(Debug)]
pub(crate) struct Segment {
    pub(crate) name: String,
    /// The field that it sets, alone or with its neighbours.
    pub(crate) field: &'static Field,
    /// What comes before it in the field, such as `accounts/` or `/cards/`.
    pub(crate) prefix: String,
}

impl Template {
    pub(crate) fn parse(mut rest: &str, fields: &'static [Field]) -> Result<Self, String> {
        let (mut path, mut segments) = (String::new(), Vec::new());
        while let Some((literal, variable)) = rest.split_once('{') {
            let (variable, after) = variable.split_once('}').ok_or("a `{` is not closed")?;
            let (name, pattern) = variable.split_once('=').unwrap_or((variable, "*"));
            let field = fields.iter().find(|field| field.descriptor.name() == name);
            let field = field.ok_or_else(|| format!("the request has no field `{name}`"))?;
            path.push_str(literal);
            for prefix in pattern.strip_suffix('*').ok_or("a pattern must end in `*`")?.split('*') {
                let name = match prefix.trim_matches('/').trim_end_matches('s') {
                    _ if segments.is_empty() => "id".to_owned(),
                    "" => name.to_owned(),
                    "activitie" => "activity".to_owned(),
                    singular => singular.replace(['-', '/'], "_"),
                };
                path.extend([prefix, "{", &name, "}"]);
                segments.push(Segment { name, field, prefix: prefix.to_owned() });
            }
            rest = after;
        }
        path.push_str(rest);
        Ok(Self { path, segments })
    }

    pub(crate) fn binds(&self, field: &Field) -> bool {
        self.segments.iter().any(|segment| segment.field.descriptor == field.descriptor)
    }

    /// Appends the fields that the values of the variable segments set.
    pub(crate) fn read(&self, values: &[&str], message: &mut Vec<u8>) -> Result<(), Refusal> {
        let (mut sent, mut whole) = (self.segments.iter().zip(values).peekable(), String::new());
        while let Some((Segment { name, field, prefix }, value)) = sent.next() {
            whole.extend([prefix.as_str(), value]);
            if sent.peek().is_none_or(|(next, _)| next.field.number != field.number) {
                text::put(field, field.number, &std::mem::take(&mut whole), message)
                    .map_err(|why| Refusal::field(marked(name), why))?;
            }
        }
        Ok(())
    }

    /// The values of the variable segments, if this is the path of a resource such as `charges/chg_…`.
    pub(crate) fn match_resource<'a>(&self, resource: &'a str) -> Option<Vec<&'a str>> {
        let (mut parts, mut values) = (resource.split('/'), Vec::new());
        for expected in self.path.strip_prefix("/v1/")?.split('/') {
            let part = parts.next()?;
            if expected.ends_with('}') {
                values.push(part);
            } else if expected != part {
                return None;
            }
        }
        parts.next().is_none().then_some(values)
    }
}
