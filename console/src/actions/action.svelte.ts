// An action is a form, the command line that does the same, and the API calls that carry it out.

import { credentials } from '../api/http';
import type { Money } from '../api/resources';
import { t } from '../state/preferences.svelte';
import { decimalsOf, readMoney } from '../text/money';

export interface Field {
  label: string;
  value?: string;
  kind?: 'account' | 'amount' | 'number' | 'date' | 'url';
  /** Each choice's value and label. */
  choices?: [string, string][];
  isOptional?: boolean;
  isHidden?: boolean;
}

/** What to tell the user afterwards. A secret keeps the dialog open, so that it can be copied. */
export interface Outcome {
  message?: string;
  secret?: string;
}

export interface Action<Name extends string = string> {
  title: string;
  hint?: string;
  fields: Record<Name, Field>;
  /** The command line and the request have the same idempotency key, so doing both does it once. */
  command(values: Record<Name, string>, key: string): string;
  run(values: Record<Name, string>, key: string): Promise<unknown>;
}

/** Infers the names of an action's fields. */
export const action = <Name extends string>(definition: Action<Name>): Action => definition;

/** The result of `run` when there is more to say than that it is done. */
export class Report {
  constructor(readonly outcome: Outcome) {}
}

/** The action whose dialog is open, and the last one's message. */
export const dialog = $state<{ action?: Action; message: string }>({ message: '' });

/** A mistake in the form, found before anything is sent. */
export class InputError extends Error {}

export function amountOf(text: string, currency: string): Money {
  const amount = readMoney(text, currency);
  if (amount) return amount;
  const decimals = decimalsOf(currency);
  throw new InputError(
    t(
      `"${text}" is not an amount of ${currency}. Write a positive number with at most ${decimals} decimals and 15 digits.`,
      `“${text}”不是有效的 ${currency} 金额。请输入正数，最多 ${decimals} 位小数、15 位数字。`,
    ),
  );
}

/** Not a UUIDv7, whose time a cluster with a test clock could refuse. */
export function newKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(12));
  return `web-${Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}

export const quote = (word: string) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

type Flags = Record<string, string | number | boolean | undefined>;

/** A line for a POSIX shell. Flags without a value are left out. */
export function commandLine(command: string, operands: (string | number)[], flags: Flags = {}): string {
  const options = Object.entries(flags).flatMap(([name, value]) => {
    if (value === true) return [`--${name}`];
    if (!value && value !== 0) return [];
    return [`--${name}${String(value).startsWith('-') ? '=' : ' '}${quote(String(value))}`];
  });
  return ['paycore', command, ...operands.map((word) => quote(String(word) || '…')), ...options].join(' ');
}

/** A command that acts for the session's tenant. */
export function paycore(command: string, operands: (string | number)[], flags: Flags = {}, key?: string): string {
  return commandLine(command, operands, { ...flags, tenant: credentials.tenant, 'idempotency-key': key });
}
