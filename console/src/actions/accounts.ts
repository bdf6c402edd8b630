import { getOptional, idOf, nameOf, post } from '../api/http';
import type { Account, Freeze, Posted } from '../api/resources';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { go } from '../state/route.svelte';
import { session } from '../state/session.svelte';
import { label } from '../text/labels';
import { InputError, NextStep, action, amountOf, paycore } from './action.svelte';

export const choicesOf = (values: string[]) => values.map((value): [string, string] => [value, label(value)]);

function checkAlias(alias: string) {
  if (!/^acc_(?![0-9a-fA-F]{32}$)[\w.-]{1,64}$/.test(alias)) {
    throw new InputError(t(`"${alias}" is not an alias. Write acc_ and then letters or digits.`, `“${alias}”不是有效的别名。请以 acc_ 开头，后接字母或数字。`));
  }
}

const nameAccount = (account: string, wanted: string) =>
  action({
    title: t('Name the account', '设置别名'),
    hint: t(`The account ${idOf(account)} is open. Only its alias is missing.`, `账户 ${idOf(account)} 已开立，只差别名。`),
    fields: { alias: { label: t('Alias, such as acc_chen', '别名，如 acc_chen'), value: wanted } },
    command: ({ alias }, key) => paycore('alias put', [alias, idOf(account)], {}, key),
    check: async ({ alias }) => checkAlias(alias),
    run: ({ alias }, key) => post('aliases', { alias, account }, key),
  });

export const openAccount = () =>
  action({
    title: t('Open an account', '开户'),
    isPrivileged: session.isOperator,
    fields: {
      alias: { label: t('Alias, such as acc_chen', '别名，如 acc_chen'), isOptional: true },
      currency: { label: t('Currency', '币种'), value: 'CNY' },
      opening: { label: t('Opening balance', '期初余额'), kind: 'amount', isOptional: true, isHidden: !session.isOperator },
      memo: { label: t('Memo', '备注'), isOptional: true },
    },
    command: ({ alias, currency, opening, memo }, key) => paycore('account open', [], { currency, opening, alias, memo }, key),
    async check({ alias }) {
      if (!alias) return;
      checkAlias(alias);
      if (await getOptional(nameOf('aliases', alias))) {
        throw new InputError(t(`The alias ${alias} is taken. No account was opened.`, `别名 ${alias} 已被占用，未开立账户。`));
      }
    },
    async run({ alias, currency, opening, memo }, key) {
      const opening_balance = opening ? amountOf(opening, currency) : undefined;
      const { resource = '' } = await post<Posted>('accounts', { currency_code: currency, opening_balance, memo }, key);
      go('accounts', idOf(resource));
      return alias && new NextStep(nameAccount(resource, alias));
    },
  });

export const freeze = ({ name }: Account) =>
  action({
    title: t('Freeze the account', '冻结账户'),
    hint: t('Each risk or judicial freeze stands until it is lifted itself.', '每项风控或司法冻结均须单独解除。'),
    isPrivileged: true,
    fields: {
      scope: { label: t('Scope', '范围'), choices: [['debit', t('Debits only', '仅支出')], ['all', t('Debits and credits', '收支全部')]] },
      authority: { label: t('Authority', '冻结方'), choices: choicesOf(session.isOperator ? ['user', 'risk', 'judicial'] : ['user', 'risk']) },
      reference: { label: t('Court order or risk case', '文书号或案件号'), isOptional: true },
    },
    command: (values, key) => paycore('account freeze', [aliases.of(name)], values, key),
    run: (values, key) => post(`${name}:freeze`, values, key),
  });

export const unfreeze = ({ name }: Account, { authority, reference }: Freeze & { reference?: string }) =>
  action({
    title: t('Lift the freeze', '解除冻结'),
    isPrivileged: true,
    fields: {},
    command: (_, key) => paycore('account unfreeze', [aliases.of(name)], { authority, reference }, key),
    run: (_, key) => post(`${name}:unfreeze`, { authority, reference }, key),
  });

export function transfer(payer?: Account) {
  // The name that the form begins with means the account on the page, even if that alias has been moved since.
  const shown = payer && aliases.of(payer.name);
  const payerOf = (from: string) => (payer && from === shown ? payer.name : from);
  return action({
    title: t('Transfer', '转账'),
    fields: {
      from: { label: t('From', '付款账户'), kind: 'account', value: shown },
      to: { label: t('To', '收款账户'), kind: 'account' },
      amount: { label: t('Amount', '金额'), kind: 'amount' },
      currency: { label: t('Currency', '币种'), value: payer?.posted.currency ?? 'CNY' },
      memo: { label: t('Memo', '备注'), isOptional: true },
    },
    command: ({ from, to, amount, currency, memo }, key) => paycore('transfer', [aliases.of(payerOf(from)), to, amount], { currency, memo }, key),
    run: ({ from, to, amount, currency, memo }, key) =>
      post('transfers', { debit_account: payerOf(from), credit_account: to, amount: amountOf(amount, currency), memo }, key),
  });
}

export const erase = ({ name }: Account) =>
  action({
    title: t('Erase personal data', '删除个人信息'),
    hint: t('The customer’s name, cards, handle and texts are erased. Amounts stay. This cannot be undone.', '将删除该用户的名称、银行卡、手机号及文字信息，金额记录保留。此操作无法撤销。'),
    fields: {},
    // The erasure removes the aliases, so a repeat and the page need the id.
    command: (_, key) => paycore('closure erase', [idOf(name)], {}, key),
    async run(_, key) {
      const posted = await post<Posted>(`${name}/closure:erase`, {}, key);
      go('accounts', idOf(name));
      return posted;
    },
  });
