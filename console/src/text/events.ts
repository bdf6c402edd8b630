// Event types in words, such as "Credit bill overdue". A part that is missing here is labelled like any other value.

import { t } from '../state/preferences.svelte';
import { label } from './labels';

const SUBJECTS: Record<string, string> = {
  account: '账户', closure: '注销', hold: '预授权', transaction: '复合交易', card: '银行卡', card_refund: '退款到卡', payment: '银行卡付款', bill_link: '缴费户号',
  household_bill: '生活缴费账单', credit_line: '信用额度', credit_bill: '信用账单', credit_plan: '分期', credit_case: '信用事项', credit_correction: '信用调整',
  credit_purchase: '信用消费', credit_draw: '借款', credit_cancellation: '撤销借款', credit_refund: '信用退款', credit_repayment: '信用还款',
  credit_conversion: '转分期', credit_application: '授信申请', customer: '用户', score: '支付分', service_authorization: '服务授权',
};

const CHANGES: Record<string, string> = {
  updated: '已更新', unfrozen: '已解冻', erased: '个人信息已删除', protected: '已开启保护', unprotected: '已关闭保护', limit_set: '额度已调整', blocked: '受阻',
  objection_dismissed: '异议被驳回', cancelled: '已取消', placed: '已发起', released: '已释放', extended: '已延期', shared: '已分账', emptied: '已领完',
  bound: '已绑定', changed: '已变更', unbound: '已解绑', owes: '账单待还', owes_shared: '共享的账单待还', autopay_missed: '自动扣款失败', plan_missed: '预约还款失败',
  removed: '已移除', issued: '已出账', due_soon: '即将到期', autopay_set: '自动还款已设置', autopay_blocked: '自动还款受阻', autopay_ended: '自动缴费已失效',
  reactivated: '已恢复', accelerated: '提前到期', failed: '失败', bounced: '已退票', password_changed: '支付密码已设置', password_locked: '支付密码已锁定',
  kept: '已代管', flagged: '已标记', challenged: '需验证', denied: '已拒绝', granted: '已通过', referred: '转人工审核', refused: '已拒绝', dispute_upheld: '争议成立', dispute_rejected: '争议被驳回',
  restructuring_requested: '申请重组', restructuring_granted: '已重组', restructuring_refused: '重组被拒绝', waived: '已减免', settled_early: '提前结清',
  collection_failed: '扣款失败', defaulted: '已违约', zone_changed: '等级变化',
};

/** The types whose two parts would mislead. */
const WHOLE: Record<string, [english: string, chinese: string]> = {
  'envelope.opened': ['Red envelope claimed', '领取红包'], 'offer.paid': ['Offer received', '收到待收转账'],
  'customer.password_changed': ['Payment password set', '支付密码已设置'], 'customer.password_locked': ['Payment password locked', '支付密码已锁定'],
  'device_key.created': ['Device key enrolled', '设备密钥已登记'], 'device_key.revoked': ['Device key removed', '设备密钥已移除'],
  'fraud_report.requested': ['Fraud report requested', '用户提交诈骗举报'],
  'credit_purchase.done': ['Purchase on credit', '信用消费'], 'credit_draw.done': ['Loan paid out', '借款已发放'], 'card.owes': ['Card bill due', '信用卡账单待还'],
};

export function eventTitle(type: string): string {
  const [subject = '', change = ''] = type.split('.');
  return t(...(WHOLE[type] ?? [`${label(subject)} ${change.replaceAll('_', ' ')}`, `${SUBJECTS[subject] ?? label(subject)} · ${CHANGES[change] ?? label(change)}`]));
}
