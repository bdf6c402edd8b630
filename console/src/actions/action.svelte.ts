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
  secrets?: [title: string, text: string][];
  /** An address to offer beside the secrets. */
  link?: [text: string, url: string];
}

export interface Action<Name extends string = string> {
  title: string;
  hint?: string;
  /** Whether the audit log records it. By default it does if the operator acts for a tenant. */
  isPrivileged?: boolean;
  /** Whether the user must confirm that it cannot be undone. */
  isIrreversible?: boolean;
  /** Whether the request or its answer has a secret. The browser then does not store it, so it must move no money. */
  hasSecret?: boolean;
  /**
   * Names the state that the action changes. All users then draw their keys from one sequence, so only one of them can change it.
   * The `check` must refuse once the state has changed.
   */
  lock?: string;
  fields: Record<Name, Field>;
  /** The command line and the request have the same idempotency key, so doing both does it once. */
  command(values: Record<Name, string>, key: string): string;
  /** Reads that can refuse the values. They are skipped on a retry, when the request may have changed what they find. */
  check?(values: Record<Name, string>): Promise<void>;
  /** Makes at most one write, as its last call, so that a final error means that nothing happened. Anything more is a `NextStep`. */
  run(values: Record<Name, string>, key: string, mayBeApplied: boolean): Promise<unknown>;
}

/** Infers the names of an action's fields. */
export const action = <Name extends string>(definition: Action<Name>): Action => definition;

/** The result of `run` when there is more to say than that it is done. */
export class Report {
  constructor(readonly outcome: Outcome) {}
}

/** The result of `run` when another action completes it. That one starts at once, and only it is repeated if it fails. */
export class NextStep {
  constructor(readonly action: Action) {}
}

/** An error in the console's own words, such as a mistake in the form. */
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

export const quote = (word: string) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

export type Flags = Record<string, string | string[] | number | boolean | undefined>;

/** A line for a POSIX shell. Flags without a value are left out. */
export function commandLine(command: string, operands: (string | number)[], flags: Flags = {}): string {
  const options = Object.entries(flags).flatMap(([name, value]) => {
    if (value === true) return [`--${name}`];
    if (!value && value !== 0) return [];
    return [value].flat().map((one) => `--${name}${String(one).startsWith('-') ? '=' : ' '}${quote(String(one))}`);
  });
  return ['paycore', command, ...operands.map((word) => quote(String(word) || '…')), ...options].join(' ');
}

/** A command that acts for the session's tenant. */
export function paycore(command: string, operands: (string | number)[], flags: Flags = {}, key?: string): string {
  return commandLine(command, operands, { ...flags, tenant: credentials.tenant, 'idempotency-key': key });
}
