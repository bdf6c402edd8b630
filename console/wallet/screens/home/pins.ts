// The open items that the home screen pins, and the screen that deals with each.

import { Problem, get, idOf } from '../../../src/api/http';
import type { OpenItem } from '../../../src/api/openItems';
import { t } from '../../../src/state/preferences.svelte';
import { date } from '../../../src/text/time';
import type { CardBill, Customer } from '../../api/resources';
import { days } from '../../text/words';
import type { IconName } from '../../ui/Icon.svelte';

export type Pin = OpenItem<OpenItem['kind'] | 'card_bill'>;

/** The unpaid bills of the cards that have a reminder or autopay. A bank that does not answer must not hide the other pins. */
export async function readCardBills(account: string): Promise<Pin[]> {
  const { cards } = await get<Customer>(`${account}/customer`);
  const pins = cards.filter(({ remind_days, autopay, funding }) => funding !== 'debit' && (remind_days || autopay)).map(async ({ name }): Promise<Pin[]> => {
    try {
      const { amount, due_date, fetch_time } = await get<CardBill & { fetch_time: string }>(`${name}/bill`);
      return amount.amount > 0n ? [{ kind: 'card_bill', subject: name, party: name, amount, dueDate: due_date, isLate: due_date < date(fetch_time) }] : [];
    } catch (error) {
      if (error instanceof Problem) return [];
      throw error;
    }
  });
  return (await Promise.all(pins)).flat();
}

export function describePin({ kind, subject, dueDate = '', isLate, daysLate = 0, bill }: Pin): { icon: IconName; note: string; href: string } {
  const [id, day] = [idOf(subject), dueDate.slice(5)];
  const note = isLate ? t(`Overdue, was due ${day}`, `已逾期，${day} 到期`) : t(`Pay by ${day}`, `请于 ${day} 前支付`);
  switch (kind) {
    case 'arrears':
      return { icon: 'credit', note: t(`Overdue for ${days(daysLate)}`, `已逾期 ${days(daysLate)}`), href: `/repay-line/${id}` };
    case 'written_off':
      return { icon: 'credit', note: t('Overdue, and still owed', '已逾期，仍需偿还'), href: `/repay-line/${id}` };
    case 'credit_bill':
      return { icon: 'credit', note, href: `/credit-bill/${id}.${bill}` };
    case 'card_bill':
      return { icon: 'card', note, href: `/card/${id}` };
    case 'household_bill':
      return { icon: 'home', note, href: `/household-bill/${id}` };
    case 'service_order':
      return { icon: 'score', note: isLate ? note : t(`Unpaid, due ${day}`, `待支付，${day} 扣款`), href: `/order/${id}` };
    case 'offer':
      return { icon: 'transfer', note: t('Accept this transfer', '转账待你收款'), href: `/offer/${id}` };
    case 'autopay_ended':
      return { icon: 'home', note: t('A new password ended autopay. Turn it on again.', '修改密码后自动缴费已失效，请重新开启。'), href: `/bill-link/${id}` };
  }
}
