// Tables and charts, for both pages.
const number = (n) => Number(n).toLocaleString("en");
const ms = (us) => `${(us / 1000).toLocaleString("en", { minimumFractionDigits: 2, maximumFractionDigits: 2 })} ms`;
const byId = (id) => document.getElementById(id);
const row = (table, cells) => {
  const tr = byId(table).insertRow();
  for (const cell of cells) {
    const td = tr.insertCell();
    td.textContent = typeof cell === "number" ? number(cell) : cell;
    if (typeof cell === "number" || /^\D{0,2}[\d,]+\.\d+( ms)?$/.test(cell)) td.className = "n";
  }
  return tr;
};
const SVG = "http://www.w3.org/2000/svg";
const draw = (tag, attributes, parent) => {
  const node = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  parent.append(node);
  return node;
};
// The size of a chart, and its left, right, top and bottom margins.
const W = 960, H = 270, L = 76, R = 30, T = 24, B = 42;
// An axis has ticks, and maps a value to a `place` from 0 to 1. Ticks are 1, 2 or 5 times a power of ten apart.
function linearAxis(max) {
  const power = 10 ** Math.floor(Math.log10(max / 6));
  const step = [1, 2, 5, 10].map((factor) => factor * power).find((step) => max / step <= 6);
  const ticks = Array.from({ length: Math.ceil(max / step) + 1 }, (_, i) => i * step);
  return { ticks, place: (v) => v / ticks.at(-1) };
}
function logAxis(values) {
  const logs = values.length ? values.map(Math.log10) : [0];
  const low = Math.floor(Math.min(...logs)), decades = Math.max(1, Math.ceil(Math.max(...logs)) - low);
  const factors = decades <= 2 ? [1, 2, 5] : [1];
  const ticks = Array.from({ length: decades }, (_, i) => factors.map((factor) => factor * 10 ** (low + i))).flat();
  return { ticks: [...ticks, 10 ** (low + decades)], place: (v) => Math.max(0, Math.log10(v) - low) / decades };
}
const axisEndingAt = (end) => ({ ticks: linearAxis(end).ticks.filter((tick) => tick <= end), place: (v) => v / end });
// Draws the title, axes and legend.
function chart(id, title, across, up, legend = []) {
  byId(id).appendChild(document.createElement("h2")).textContent = title;
  const svg = draw("svg", { viewBox: `0 0 ${W} ${H}`, role: "img", "aria-label": title }, byId(id));
  const x = (v) => L + across.place(v) * (W - L - R), y = (v) => H - B - up.place(v) * (H - B - T);
  const text = (words, attributes) => draw("text", { "text-anchor": "middle", ...attributes }, svg).append(words);
  for (const tick of up.ticks) {
    draw("line", { x1: L, x2: W - R, y1: y(tick), y2: y(tick), stroke: "var(--grid)" }, svg);
    text(number(tick), { x: L - 6, y: y(tick) + 4, "text-anchor": "end", class: "tick" });
  }
  for (const tick of across.ticks) text((across.label ?? number)(tick), { x: x(tick), y: H - B + 16 });
  text(across.name, { x: (L + W - R) / 2, y: H - 6 });
  text(up.name, { transform: `translate(10 ${(T + H - B) / 2}) rotate(-90)` });
  const keys = draw("text", { x: W - R, y: 12, "text-anchor": "end" }, svg);
  for (const { name, color } of legend) draw("tspan", { dx: 14, fill: color }, keys).append(`■ ${name}`);
  return { svg, x, y };
}
