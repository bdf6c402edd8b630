//! Blind changes to a bank's file. They know where an entry begins, and nothing of what it means.

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

/// Each begins a piece that is changed at most once. Two changes to one entry could erase all signs of what it is.
const MARKS: [&str; 7] =
    ["<Ntry>", "<TxInfAndSts>", ":61:", ":62F:", "</Stmt>", "</Ntfctn>", "</OrgnlPmtInfAndSts>"];

/// Changes this share of the file's pieces. Returns the text and the number of changes.
pub(super) fn change(text: &str, share: f64, rng: &mut StdRng) -> (String, usize) {
    let mut starts: Vec<_> =
        MARKS.iter().flat_map(|it| text.match_indices(it)).map(|it| it.0).collect();
    starts.extend([0, text.len()]);
    starts.sort_unstable();
    let (mut changed, mut count) = (String::new(), 0);
    for piece in starts.windows(2).map(|it| &text[it[0]..it[1]]) {
        let new = rng.random_bool(share).then(|| change_piece(piece, rng)).flatten();
        count += usize::from(new.as_ref().is_some_and(|it| it != piece));
        changed.push_str(new.as_deref().unwrap_or(piece));
    }
    (changed, count)
}

fn change_piece(piece: &str, rng: &mut StdRng) -> Option<String> {
    let is_xml = piece.starts_with('<');
    let texts = if is_xml {
        spans(piece, '>', '<')
    } else {
        spans(&format!("\n{piece}"), '\n', '\n').iter().map(|it| (it.0 - 1, it.1 - 1)).collect()
    };
    // A long text is hit more often, and a short one often enough.
    let &(start, end) = texts.choose_weighted(rng, |it| (it.1 - it.0).pow(2) + 30).ok()?;
    let at = rng.random_range(start..end);
    let replaced =
        |from: usize, to: usize, new: &str| format!("{}{new}{}", &piece[..from], &piece[to..]);
    Some(match rng.random_range(0..20) {
        0..5 => replaced(at, end, ""),
        5..8 if is_xml && piece[..start].ends_with("<Ustrd>") => {
            replaced(at, at, "</Ustrd><Ustrd>")
        }
        5 if !is_xml => replaced(at, at, "\n:86:"),
        5..8 => replaced(at, at, "\n"),
        8..10 => replaced(at, at, &" ".repeat(rng.random_range(1..9))),
        10 if is_xml => element(piece, rng).map(|(from, to)| replaced(to, to, &piece[from..to]))?,
        10 | 11 => piece.repeat(2),
        12 | 13 => redate(piece, rng.random_range(-12..13)),
        14..18 if is_xml => element(piece, rng).map(|(from, to)| replaced(from, to, ""))?,
        14..16 => replaced(start, (end + 1).min(piece.len()), ""),
        16..18 => {
            // A subfield, or a code word with its value.
            let &(from, to) =
                [spans(piece, '?', '?'), spans(piece, '/', '/')].concat().choose(rng)?;
            replaced(from - 1, to, "")
        }
        _ => {
            let codes = [("Cd>", 4), ("Sts>", 4), ("Ind>", 4), (",00N", 3), (":86:", 3)];
            let found = codes.iter().flat_map(|(mark, chars)| {
                piece.match_indices(mark).map(|(at, _)| (at + mark.len(), *chars))
            });
            let found = found.filter(|(at, chars)| {
                piece
                    .get(*at..at + chars)
                    .is_some_and(|it| it.bytes().all(|it| it.is_ascii_alphanumeric()))
            });
            let unknown = "<BkTxCd><Prtry><Cd>7777</Cd></Prtry></BkTxCd><BookgDt>";
            match found
                .collect::<Vec<_>>()
                .choose(rng)
                .filter(|_| !piece.contains("<BookgDt>") || rng.random_bool(0.3))
            {
                Some(&(at, chars)) => replaced(at, at + chars, &"7777"[..chars]),
                None => piece.replacen("<BookgDt>", unknown, 1),
            }
        }
    })
}

/// The texts between an opening and a closing character.
fn spans(piece: &str, open: char, close: char) -> Vec<(usize, usize)> {
    let all = piece
        .match_indices(open)
        .filter_map(|(at, _)| Some((at + 1, at + 1 + piece[at + 1..].find(close)?)));
    all.filter(|(from, to)| !piece[*from..*to].trim().is_empty()).collect()
}

fn element(piece: &str, rng: &mut StdRng) -> Option<(usize, usize)> {
    let all = spans(piece, '<', '>').into_iter().filter_map(|(from, to)| {
        let end = format!("</{}>", piece[from..to].split(' ').next()?);
        Some((from - 1, to + piece[to..].find(&end)? + end.len()))
    });
    all.collect::<Vec<_>>().choose(rng).copied()
}

/// Moves each date of March 2027, within that month.
pub(super) fn redate(text: &str, days: i32) -> String {
    let mut text = text.to_owned();
    let marks = ["2027-03-", ":61:2703", "F:C2703"];
    let found =
        marks.iter().flat_map(|mark| text.match_indices(mark).map(|(at, _)| at + mark.len()));
    let mut found: Vec<_> = found.collect();
    // MT940 has the booking day after the value date.
    found.extend(
        found
            .clone()
            .into_iter()
            .filter(|at| text.get(at + 2..at + 4) == Some("03"))
            .map(|at| at + 4),
    );
    for at in found {
        let day = (text[at..at + 2].parse::<i32>().unwrap() + days).clamp(1, 31);
        text.replace_range(at..at + 2, &format!("{day:02}"));
    }
    text
}
