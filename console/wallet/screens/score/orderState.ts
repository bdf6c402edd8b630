import type { ServiceOrder } from '../../api/resources';
import { type Words, word, wordIn } from '../../text/words';

const STATES: Words = {
  created: ['Waiting for you to confirm', '待确认'], confirmed: ['In use', '使用中'], completed: ['To be paid', '待支付'],
  done: ['Finished', '已完成'], revoked: ['Cancelled', '已取消'], expired: ['Expired', '已过期'],
};

export const orderState = ({ state, collection }: ServiceOrder) => (state === 'completed' && collection?.overdue_day ? word('overdue') : wordIn(STATES, state));

/** An attempt by hand also counts in `attempts`, so the period is over once the next attempt is no longer the first. */
export const inReturnPeriod = ({ state, pay_later, collection }: ServiceOrder) =>
  state === 'completed' && pay_later && !collection?.in_progress && collection?.next_attempt_time === collection?.due_time;
