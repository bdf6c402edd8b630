import { idOf, post } from '../api/http';
import type { FraudReport } from '../api/resources';
import { t } from '../state/preferences.svelte';
import { action, paycore } from './action.svelte';

/** An order does not select a leg, so only accounts are named. */
const accountOf = (name?: string) => (name?.startsWith('accounts/') ? name : undefined);

export function reportFraud(transfer: string, payer?: string, payee?: string) {
  const [payer_account, payee_account] = [accountOf(payer), accountOf(payee)];
  return action({
    title: t('Report as fraud', '举报为欺诈'),
    hint: t('For 30 days, the rules see this report in every payment to the payee. No money moves.', '30 天内，向该收款方的每笔付款都会参考此举报。不会移动资金。'),
    fields: {},
    command: (_, key) => paycore('risk report', [idOf(transfer)], { payer: payer_account && idOf(payer_account), payee: payee_account && idOf(payee_account) }, key),
    run: (_, key) => post('fraud-reports', { transfer, payer_account, payee_account }, key),
  });
}

export const withdrawReport = ({ transfer, state }: FraudReport) =>
  action({
    title: state === 'requested' ? t('Dismiss the request', '驳回举报申请') : t('Withdraw the report', '撤回举报'),
    hint: t('This removes every report of the transfer, and every request for one.', '将移除该笔转账的所有举报及举报申请。'),
    fields: {},
    command: (_, key) => paycore('risk withdraw', [idOf(transfer)], {}, key),
    run: (_, key) => post('fraud-reports:withdraw', { transfer }, key),
  });

export const setRiskMode = (mode: 'flag' | 'enforce') =>
  action({
    title: mode === 'flag' ? t('Only flag payments', '改为仅标记') : t('Enforce the rules', '启用拦截'),
    hint: mode === 'flag' ? t('The rules will stop no payment.', '规则将不再拦截任何付款。') : t('The rules will challenge, hold and deny payments.', '规则将要求验证、暂缓或拒绝付款。'),
    fields: {},
    command: (_, key) => paycore('risk mode', [mode], {}, key),
    run: (_, key) => post('risk/mode:set', { mode }, key),
  });
