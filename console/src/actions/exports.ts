import { getText, idOf, scan, withQuery } from '../api/http';
import type { Posting } from '../api/resources';
import { save } from '../api/save';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { textCell } from '../text/csv';
import { decimal } from '../text/money';
import { plusDays, startOf } from '../text/time';
import { choicesOf } from './accounts';
import { InputError, action, paycore } from './action.svelte';

/** An export is built in the browser's memory. A daily bill has no such limit. */
const PAGES_MAX = 10;

const cell = (text: string) => `"${textCell(text).replaceAll('"', '""')}"`;

function row(posting: Posting): string {
  const amounts = ['debit', 'credit'].map((side) => (posting.side === side ? decimal(posting.amount) : ''));
  const { post_time, transfer, kind, exact_kind, balance, counter_account, memo = '' } = posting;
  return [post_time, idOf(transfer), exact_kind || kind, ...amounts, decimal(balance), balance.currency, counter_account, cell(memo)].join(',');
}

const bounds = ({ from, to }: Record<'from' | 'to', string>) => ({
  since: from && startOf(from),
  until: Date.parse(to) ? startOf(plusDays(to, 1)) : '',
});

export const exportStatement = (account: string, today: string) =>
  action({
    title: t('Export the statement', '导出明细'),
    hint: t('A CSV file of up to 10,000 postings, newest first.', 'CSV 文件，最多 10,000 条，按时间倒序。'),
    isPrivileged: false,
    fields: {
      from: { label: t('First day', '开始日期'), kind: 'date', value: `${today.slice(0, 7)}-01` },
      to: { label: t('Last day', '结束日期'), kind: 'date', value: today },
    },
    command: (values) => paycore('statement', [aliases.of(account)], { ...bounds(values), limit: 1000 }),
    async run(values) {
      const { rows: postings, isCut } = await scan<Posting>(withQuery(`${account}/postings`, bounds(values)), PAGES_MAX);
      if (isCut) {
        throw new InputError(t('These days have more than 10,000 postings. Choose fewer, or download daily bills.', '所选日期的明细超过 10,000 条。请缩小范围，或下载日账单。'));
      }
      const rows = ['time,transfer,kind,debit,credit,balance,currency,counterparty,memo', ...postings.map(row)];
      // The byte order mark makes spreadsheets read Chinese memos as UTF-8.
      save(`${aliases.of(account)}-${values.from}-${values.to}.csv`, `\ufeff${rows.join('\r\n')}\r\n`);
    },
  });

export const downloadBill = (account: string, today: string) =>
  action({
    title: t('Download a daily bill', '下载日账单'),
    hint: t('A bill exists once its day is over.', '当日结束后才会生成账单。'),
    isPrivileged: false,
    fields: {
      day: { label: t('Day', '日期'), kind: 'date', value: plusDays(today, -1) },
      kind: { label: t('Kind', '类型'), choices: choicesOf(['funds', 'trade']) },
    },
    command: ({ day, kind }) => paycore('bill download', [aliases.of(account), day], { kind }),
    async run({ day, kind }) {
      save(`${aliases.of(account)}-${day}-${kind}.csv`, await getText(`${account}/bills/${day}/csv?kind=${kind}`));
    },
  });
