/** Puts an apostrophe before text that a spreadsheet would take for a formula, by the rule of crates/wire/src/spreadsheet.rs. */
export const textCell = (text: string) => text.replace(/^[\s\p{Cc}]*[=+\-@＝＋－＠]/u, "'$&");
