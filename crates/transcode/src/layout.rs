//! The members of a response object.
//!
//! A message has one member for each field, with two exceptions. A message with a next cursor is a page: its list is called
//! `data`, and it has `has_more`. An event is a CloudEvent: its attributes are at the top, and all else is under `data`.

use std::sync::LazyLock;

use crate::field::{Cardinality, Field, Table, tables};

static LAYOUTS: LazyLock<Vec<Vec<Member>>> =
    LazyLock::new(|| tables().iter().map(lay_out).collect());

/// The fields of an event that are CloudEvents attributes.
const ATTRIBUTES: [&str; 5] = ["id", "source", "type", "subject", "time"];

/// A member's name, and where its value comes from.
pub(crate) type Member = (&'static str, Source);

pub(crate) enum Source {
    Field(&'static Field, IfEmpty),
    /// Whether this cursor is set.
    HasMore(&'static Field),
    SpecVersion,
    EventData(Vec<Member>),
}

/// How a field that is not set is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IfEmpty {
    Default,
    Null,
    Omit,
}

pub(crate) fn members(table: &Table) -> &'static [Member] {
    LAYOUTS.get(table.place).expect("every table has a layout")
}

fn lay_out(table: &'static Table) -> Vec<Member> {
    let all = table.fields.as_slice();
    if table.descriptor.full_name() == "paycore.v1.Event" {
        return cloud_event(all);
    }
    let mut members: Vec<_> = all.iter().map(member).collect();
    if let Some(cursor) = next_cursor(all) {
        let list = all.iter().position(|field| field.cardinality == Cardinality::List);
        if let Some((name, _)) = list.and_then(|index| members.get_mut(index)) {
            *name = "data";
        }
        if table.field_named("has_more").is_none() {
            members.push(("has_more", Source::HasMore(cursor)));
        }
    }
    members
}

/// The cursor field of a page.
pub(crate) fn next_cursor(fields: &[Field]) -> Option<&Field> {
    fields.iter().find(|field| field.name == "next_cursor")
}

fn member(field: &'static Field) -> Member {
    let if_empty = if field.rule.omit_empty {
        IfEmpty::Omit
    } else if field.rule.nullable || field.name == "next_cursor" {
        IfEmpty::Null
    } else if field.has_presence && !field.rule.required {
        IfEmpty::Omit
    } else {
        IfEmpty::Default
    };
    (&field.name, Source::Field(field, if_empty))
}

fn cloud_event(all: &'static [Field]) -> Vec<Member> {
    let (mut members, mut data) = (vec![("specversion", Source::SpecVersion)], Vec::new());
    for field in all {
        if ATTRIBUTES.contains(&field.name.as_str()) {
            members.push(member(field));
        } else {
            data.push((field.name.as_str(), Source::Field(field, IfEmpty::Omit)));
        }
    }
    members.push(("data", Source::EventData(data)));
    members
}
