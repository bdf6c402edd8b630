// Lending's enum values. Some mean something else in the rest of the API.

import { t } from '../../state/preferences.svelte';
import { label } from '../../text/labels';

const CHINESE: Record<string, string> = {
  // Applications.
  assessing: '评估中', referred: '待人工审批', granted: '已授信', refused: '已拒绝', no_score: '未开通支付分', short_history: '交易记录较少',
  large_limit: '额度较高', earlier_decision: '有以往授信决定', exposure_cap: '受个人授信上限限制', score_and_history: '依据支付分和交易记录',
  as_requested: '按申请额度', lender_decided: '由贷款方审定',
  // Activities and autopay.
  purchase: '消费', draw: '借款', cancellation: '撤销借款', conversion: '转分期', correction: '调整', failed: '失败', bounced: '还款被撤回', off: '未开启',
  // Cases and marks.
  disputed: '提出争议', dispute_upheld: '争议成立', dispute_rejected: '争议被驳回', dispute_refunded: '争议消费已退款', restructuring_requested: '申请重组',
  restructuring_granted: '同意重组', restructuring_refused: '拒绝重组', waived: '减免息费', credited: '免除欠款', settled_for_less: '减免结清',
  settlement: '减免结清', fraud: '按欺诈核销', reclaimed: '退款归还贷款方', rate_set: '调整利率', bill_day_set: '调整账单日', cured: '逾期已结束',
  restructured: '债务重组', accelerated: '提前到期', recovered: '核销后收回', amended: '记录更正',
};

export const term = (value: string) => t(label(value), CHINESE[value] ?? label(value));
