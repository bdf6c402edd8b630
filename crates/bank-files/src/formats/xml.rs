//! A bounded XML tree, read by local names so that one reader serves all versions of a message.

use roxmltree::{Document, Error, Node, ParsingOptions};

use super::fields::Fault;
use crate::text::tidy;

/// ISO 20022 messages nest about 15 deep.
const DEPTH_MAX: usize = 64;
/// Keeps the tree below 400 MB.
const NODES_MAX: u32 = 5_000_000;

pub(super) struct Xml<'a> {
    document: Document<'a>,
    /// Blank lines before the declaration, which the parser would refuse.
    lines_skipped: u64,
    line_ends: Vec<usize>,
}

impl<'a> Xml<'a> {
    pub(super) fn parse(text: &'a str) -> Result<Self, Fault> {
        let lines_skipped = text.lines().take_while(|line| line.trim().is_empty()).count() as u64;
        let text = text.trim_start();
        let options =
            ParsingOptions { allow_dtd: false, nodes_limit: NODES_MAX, ..Default::default() };
        let document = Document::parse_with_options(text, options).map_err(|why| {
            let (line, cause) = match why {
                Error::DtdDetected => (
                    text.lines().take_while(|line| !line.contains("<!DOCTYPE")).count() + 1,
                    "a DOCTYPE is not allowed, because it can define entities".to_owned(),
                ),
                Error::NodesLimitReached => (1, format!("the XML has more than {NODES_MAX} nodes")),
                Error::UnclosedRootNode | Error::UnexpectedEndOfStream => {
                    (text.lines().count(), "the XML ends too early".to_owned())
                }
                _ => (why.pos().row as usize, format!("the XML is malformed: {why}")),
            };
            Fault::at(lines_skipped + line as u64, cause)
        })?;
        let line_ends = text.match_indices('\n').map(|(at, _)| at).collect();
        let xml = Self { document, lines_skipped, line_ends };
        if let Some(deep) = xml.elements().find(|it| it.node.ancestors().count() > DEPTH_MAX + 1) {
            return Err(deep.fault(format!("elements are nested more than {DEPTH_MAX} deep")));
        }
        Ok(xml)
    }

    pub(super) fn elements(&self) -> impl Iterator<Item = Element<'_>> {
        self.document.descendants().filter(Node::is_element).map(|node| Element { xml: self, node })
    }
}

#[derive(Clone, Copy)]
pub(super) struct Element<'a> {
    xml: &'a Xml<'a>,
    node: Node<'a, 'a>,
}

impl<'a> Element<'a> {
    pub(super) fn name(self) -> &'a str {
        self.node.tag_name().name()
    }

    pub(super) fn line(self) -> u64 {
        let above = self.xml.line_ends.partition_point(|end| *end < self.node.range().start);
        self.xml.lines_skipped + above as u64 + 1
    }

    pub(super) fn fault(self, cause: impl Into<String>) -> Fault {
        Fault::at(self.line(), cause)
    }

    /// The elements at a path such as `NtryDtls/TxDtls`.
    pub(super) fn all(self, path: &str) -> Vec<Self> {
        path.split('/').fold(vec![self], |parents, name| {
            let children = parents.iter().flat_map(|parent| parent.node.children());
            children.map(|node| Self { node, ..self }).filter(|it| it.name() == name).collect()
        })
    }

    pub(super) fn find(self, path: &str) -> Option<Self> {
        self.all(path).first().copied()
    }

    pub(super) fn need(self, path: &str) -> Result<Self, Fault> {
        self.find(path).ok_or_else(|| self.fault(format!("<{}> has no <{path}>", self.name())))
    }

    pub(super) fn attribute(self, name: &str) -> &'a str {
        self.node.attribute(name).unwrap_or_default()
    }

    /// All text inside, so `<Sts>BOOK</Sts>` and `<Sts><Cd>BOOK</Cd></Sts>` read the same.
    pub(super) fn content(self) -> String {
        tidy(&self.raw())
    }

    /// The content with its spaces as they are in the file.
    pub(super) fn raw(self) -> String {
        self.node.descendants().filter(Node::is_text).filter_map(|node| node.text()).collect()
    }

    /// The content of all elements at these paths, joined by spaces.
    pub(super) fn text(self, paths: &[&str]) -> String {
        let found = paths.iter().flat_map(|path| self.all(path)).map(Self::content);
        found.filter(|text| !text.is_empty()).collect::<Vec<_>>().join(" ")
    }
}
