import { idOf, post } from '../api/http';
import type { Account, Freeze, Posted } from '../api/resources';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { go } from '../state/route.svelte';
import { session } from '../state/session.svelte';
import { label } from '../text/labels';
import { InputError, action, amountOf, paycore } from './action.svelte';

export const choicesOf = (values: string[]) => values.map((value): [string, string] => [value, label(value)]);

export const openAccount = () =>
  action({
    title: t('Open an account', '开户'),
    fields: {
      alias: { label: t('Alias, such as acc_chen', '别名，如 acc_chen'), isOptional: true },
      currency: { label: t('Currency', '币种'), value: 'CNY' },
      opening: { label: t('Opening balance', '期初余额'), kind: 'amount', isOptional: true, isHidden: !session.isOperator },
      memo: { label: t('Memo', '备注'), isOptional: true },
    },
    command: ({ alias, currency, opening, memo }, key) => paycore('account open', [], { currency, opening, alias, memo }, key),
    async run({ alias, currency, opening, memo }, key) {
      if (alias && !/^acc_[\w.-]{1,64}$/.test(alias)) {
        throw new InputError(t(`"${alias}" is not an alias. Write acc_ and then letters or digits.`, `“${alias}”不是有效的别名。请以 acc_ 开头，后接字母或数字。`));
      }
      const opening_balance = opening ? amountOf(opening, currency) : undefined;
      const { resource = '' } = await post<Posted>('accounts', { currency_code: currency, opening_balance, memo }, key);
      // The account exists now, even if its alias turns out to be taken.
      go('accounts', idOf(resource));
      if (alias) await post('aliases', { alias, account: resource }, key);
    },
  });

export const freeze = ({ name }: Account) =>
  action({
    title: t('Freeze the account', '冻结账户'),
    fields: {
      scope: { label: t('Scope', '范围'), choices: [['debit', t('Debits only', '仅支出')], ['all', t('Debits and credits', '收支全部')]] },
      authority: { label: t('Authority', '冻结方'), choices: choicesOf(session.isOperator ? ['user', 'risk', 'judicial'] : ['user', 'risk']) },
    },
    command: (values, key) => paycore('account freeze', [aliases.of(name)], values, key),
    run: (values, key) => post(`${name}:freeze`, values, key),
  });

export const unfreeze = ({ name }: Account, { authority }: Freeze) =>
  action({
    title: t('Lift the freeze', '解除冻结'),
    fields: {},
    command: (_, key) => paycore('account unfreeze', [aliases.of(name)], { authority }, key),
    run: (_, key) => post(`${name}:unfreeze`, { authority }, key),
  });

export const transfer = (payer?: Account) =>
  action({
    title: t('Transfer', '转账'),
    fields: {
      from: { label: t('From', '付款账户'), kind: 'account', value: payer && aliases.of(payer.name) },
      to: { label: t('To', '收款账户'), kind: 'account' },
      amount: { label: t('Amount', '金额'), kind: 'amount' },
      currency: { label: t('Currency', '币种'), value: payer?.posted.currency ?? 'CNY' },
      memo: { label: t('Memo', '备注'), isOptional: true },
    },
    command: ({ from, to, amount, currency, memo }, key) => paycore('transfer', [from, to, amount], { currency, memo }, key),
    run: ({ from, to, amount, currency, memo }, key) =>
      post('transfers', { debit_account: from, credit_account: to, amount: amountOf(amount, currency), memo }, key),
  });
