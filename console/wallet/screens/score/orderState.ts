import { t } from '../../../src/state/preferences.svelte';
import type { ServiceOrder } from '../../api/resources';

const STATES: Record<string, [english: string, chinese: string]> = {
  created: ['Waiting for you to confirm', '待确认'], confirmed: ['In use', '使用中'], completed: ['To be paid', '待支付'],
  done: ['Finished', '已完成'], revoked: ['Cancelled', '已取消'], expired: ['Expired', '已过期'],
};

export const orderState = ({ state }: ServiceOrder) => t(...(STATES[state] ?? [state, state]));
