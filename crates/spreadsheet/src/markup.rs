//! Reads what `calamine` does not report about a sheet: hidden rows, and formulas that were never
//! calculated.

use std::io::{BufReader, Read, Seek};

use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use zip::ZipArchive;

/// A cell's properties other than its value.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Markup {
    /// Whether its row is hidden, filtered out, or has no height.
    pub(crate) is_hidden: bool,
    pub(crate) origin: Origin,
}

/// Where a cell's value comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Origin {
    #[default]
    Typed,
    Calculated,
    /// A formula in a workbook that is flagged for recalculation on opening. Programs that write
    /// these store 0 as the result.
    Provisional,
}

/// The markup of each `<c>` element of a sheet, in order. `None` if the workbook is damaged.
pub(crate) fn read(stream: impl Read + Seek, sheet: &str) -> Option<Vec<Markup>> {
    let mut package = Package(ZipArchive::new(stream).ok()?);
    let workbook = package.follow("", |link| {
        attribute(link, "Type").is_some_and(|kind| kind.ends_with("/officeDocument"))
    })?;
    let (mut id, mut formula) = (None, Origin::Calculated);
    package.scan(&workbook, &mut |name, element| match name {
        "sheet" if attribute(element, "name").as_deref() == Some(sheet) => {
            id = attribute(element, "id");
        }
        "calcPr" if is_set(element, "fullCalcOnLoad") => formula = Origin::Provisional,
        _ => {}
    })?;
    let part = package.follow(&workbook, |link| id.is_some() && attribute(link, "Id") == id)?;
    let (mut cells, mut is_hidden) = (Vec::<Markup>::new(), false);
    package.scan(&part, &mut |name, element| match (name, cells.last_mut()) {
        ("row", _) => {
            let height = attribute(element, "ht").and_then(|height| height.parse().ok());
            is_hidden = is_set(element, "hidden") || height == Some(0.0_f64);
        }
        ("c", _) => cells.push(Markup { is_hidden, origin: Origin::Typed }),
        ("f", Some(cell)) => cell.origin = formula,
        _ => {}
    })?;
    Some(cells)
}

/// A zip archive of XML parts that link to each other.
struct Package<R>(ZipArchive<R>);

impl<R: Read + Seek> Package<R> {
    /// The target path of one of a part's links.
    fn follow(
        &mut self,
        part: &str,
        is_wanted: impl Fn(&BytesStart<'_>) -> bool,
    ) -> Option<String> {
        let file = part.rsplit('/').next()?;
        let folder = part.strip_suffix(file)?;
        let mut target = None;
        self.scan(&format!("{folder}_rels/{file}.rels"), &mut |_, link| {
            if is_wanted(link) {
                target = attribute(link, "Target");
            }
        })?;
        let target = target?;
        Some(target.strip_prefix('/').map_or_else(|| format!("{folder}{target}"), str::to_owned))
    }

    /// Visits the elements of a part, up to the end of its cells if it has any.
    fn scan(&mut self, part: &str, visit: &mut dyn FnMut(&str, &BytesStart<'_>)) -> Option<()> {
        let is_part = |name: &str| name.replace('\\', "/").eq_ignore_ascii_case(part);
        let index = self.0.file_names().position(|name| name.is_ok_and(|name| is_part(&name)))?;
        let mut xml = Reader::from_reader(BufReader::new(self.0.by_index(index).ok()?));
        let mut buffer = Vec::new();
        loop {
            match xml.read_event_into(&mut buffer).ok()? {
                Event::Start(element) | Event::Empty(element) => {
                    visit(element.local_name().as_ref(), &element);
                }
                Event::End(element) if element.local_name().as_ref() == "sheetData" => break,
                Event::Eof => break,
                _ => {}
            }
            buffer.clear();
        }
        Some(())
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> Option<String> {
    let found = element.attributes().flatten().find(|it| it.key.local_name().as_ref() == name)?;
    Some(found.normalized_value(XmlVersion::Implicit1_0).ok()?.into_owned())
}

fn is_set(element: &BytesStart<'_>, name: &str) -> bool {
    matches!(attribute(element, name).as_deref(), Some("1" | "true"))
}
