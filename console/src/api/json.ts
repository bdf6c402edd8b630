// JSON with exact amounts. A balance can pass 2^53, so amounts are read as bigint and never become floating-point numbers.

/** A string, and the integer after it if the string is a member's name. Matching whole strings skips their content. */
const MEMBER = /"((?:[^"\\]|\\.)*)"(?:\s*:\s*(-?\d+))?/g;

const isAmount = (name: string) => name === 'amount' || name.endsWith('_minor');

export function parse(text: string): unknown {
  // No amount is ever an array, so an array marks the digits that were quoted here.
  const marked = text.replace(MEMBER, (whole, name: string, digits?: string) =>
    digits && isAmount(name) ? `"${name}":["${digits}"]` : whole,
  );
  return JSON.parse(marked, (name, value) => (isAmount(name) && Array.isArray(value) ? BigInt(value[0]) : value));
}

/** A request's amounts are at most 10^15, which a number holds exactly. */
export function stringify(body: unknown): string {
  return JSON.stringify(body, (_, value) => (typeof value === 'bigint' ? Number(value) : value));
}
