//! Writes files the way spreadsheets and Windows do.

use std::io::{Cursor, Write};

pub(super) fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

pub(super) fn gb18030(text: &str) -> Vec<u8> {
    encoding_rs::GB18030.encode(text).0.into_owned()
}

/// A workbook with the same rows in the sheets `S1` to `S{sheets}`.
pub(super) fn workbook(rows: &[Vec<String>], sheets: usize) -> Vec<u8> {
    let rows: String = rows.iter().map(|cells| row(cells.iter().map(String::as_str))).collect();
    package(&vec![format!("<sheetData>{rows}</sheetData>"); sheets], "")
}

/// The XML of a row. A cell that begins with `#` is a number, and one that begins with `<` is XML already.
pub(super) fn row<'a>(cells: impl Iterator<Item = &'a str>) -> String {
    let cell = |text: &str| match text.strip_prefix('#') {
        Some(number) => format!("<c><v>{number}</v></c>"),
        None if text.starts_with('<') => text.to_owned(),
        None => format!(r#"<c t="inlineStr"><is><t>{text}</t></is></c>"#),
    };
    format!("<row>{}</row>", cells.map(cell).collect::<String>())
}

/// A workbook from the XML of its sheets and of its settings. Style 1 shows dollars, and style 2 yuan.
pub(super) fn package(sheets: &[String], settings: &str) -> Vec<u8> {
    const RELATION: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
    const STYLES: &str = r#"<styleSheet><numFmts>
        <numFmt numFmtId="164" formatCode="&quot;$&quot;0.00"/><numFmt numFmtId="165" formatCode="[$¥-804]0.00"/>
        </numFmts><cellXfs><xf numFmtId="0"/><xf numFmtId="164"/><xf numFmtId="165"/></cellXfs></styleSheet>"#;
    let link = |id, kind, target: &str| {
        format!(r#"<Relationship Id="r{id}" Type="{RELATION}/{kind}" Target="{target}"/>"#)
    };
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let mut add = |name: &str, xml: &str| {
        archive.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(xml.as_bytes()).unwrap();
    };
    let (mut names, mut links) = (String::new(), link(0, "styles", "styles.xml"));
    for (sheet, n) in sheets.iter().zip(1..) {
        names += &format!(r#"<sheet name="S{n}" sheetId="{n}" r:id="r{n}"/>"#);
        links += &link(n, "worksheet", &format!("worksheets/sheet{n}.xml"));
        add(&format!("xl/worksheets/sheet{n}.xml"), &format!("<worksheet>{sheet}</worksheet>"));
    }
    let root = link(0, "officeDocument", "xl/workbook.xml");
    add("_rels/.rels", &format!("<Relationships>{root}</Relationships>"));
    add("xl/_rels/workbook.xml.rels", &format!("<Relationships>{links}</Relationships>"));
    add("xl/styles.xml", STYLES);
    let content = format!("<sheets>{names}</sheets>{settings}");
    add("xl/workbook.xml", &format!(r#"<workbook xmlns:r="{RELATION}">{content}</workbook>"#));
    archive.finish().unwrap().into_inner()
}
