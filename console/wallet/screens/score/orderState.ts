import type { ServiceOrder } from '../../api/resources';
import { type Words, word, wordIn } from '../../text/words';

const STATES: Words = {
  created: ['Waiting for you to confirm', '待确认'], confirmed: ['In use', '使用中'], completed: ['To be paid', '待支付'],
  done: ['Finished', '已完成'], revoked: ['Cancelled', '已取消'], expired: ['Expired', '已过期'],
};

export const orderState = ({ state, collection }: ServiceOrder) => (state === 'completed' && collection?.overdue_day ? word('overdue') : wordIn(STATES, state));
