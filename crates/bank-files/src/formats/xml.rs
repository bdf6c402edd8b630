//! A bounded XML tree, read by local names so that one reader serves all versions of a message.

use quick_xml::events::Event;
use roxmltree::{Document, Error, Node, ParsingOptions};

use super::fields::Fault;
use crate::text::tidy;

/// ISO 20022 messages nest about 15 deep.
const DEPTH_MAX: usize = 64;
/// Keeps the tree below 400 MB.
const NODES_MAX: u32 = 5_000_000;

pub(super) struct Xml<'a> {
    document: Document<'a>,
    /// The file's lines above the document.
    lines_skipped: u64,
    line_ends: Vec<usize>,
}

impl<'a> Xml<'a> {
    /// A download may have several documents, one after the other.
    pub(super) fn parse_all(text: &'a str) -> Result<Vec<Self>, Fault> {
        let fault = match Self::parse(text, 0) {
            Ok(only) => return Ok(vec![only]),
            Err(fault) => fault,
        };
        let (mut all, mut rest, mut lines) = (Vec::new(), text, 0);
        while !rest.trim().is_empty() {
            let end = root_end(rest).and_then(|end| rest.split_at_checked(end));
            let (document, after) = end.unwrap_or((rest, ""));
            if document.len() == text.len() {
                return Err(fault);
            }
            all.push(Self::parse(document, lines)?);
            (rest, lines) = (after, lines + document.matches('\n').count() as u64);
        }
        Ok(all)
    }

    fn parse(whole: &'a str, lines_above: u64) -> Result<Self, Fault> {
        let text = whole.trim_start();
        let blank = whole.split_at(whole.len() - text.len()).0;
        let lines_skipped = lines_above + blank.matches('\n').count() as u64;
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

fn root_end(text: &str) -> Option<usize> {
    let (mut reader, mut depth) = (quick_xml::Reader::from_str(text), 0_usize);
    loop {
        match reader.read_event().ok()? {
            Event::Start(_) => depth += 1,
            Event::End(_) if depth <= 1 => return reader.buffer_position().try_into().ok(),
            Event::End(_) => depth -= 1,
            Event::Eof => return None,
            _ => {}
        }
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
        let (name, rest) = path.split_once('/').unwrap_or((path, ""));
        let mut found = Vec::new();
        for node in self.node.children() {
            let child = Self { node, ..self };
            match rest {
                _ if child.name() != name => {}
                "" => found.push(child),
                _ => found.append(&mut child.all(rest)),
            }
        }
        found
    }

    pub(super) fn children(self) -> Vec<Self> {
        self.node.children().filter(Node::is_element).map(|node| Self { node, ..self }).collect()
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
