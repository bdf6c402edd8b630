// The events that a customer is told about, and the screen of each.

import { get, idOf } from '../../../src/api/http';
import { typeOf } from '../../../src/api/openItems';
import { t } from '../../../src/state/preferences.svelte';
import type { Notice, Page, Posting } from '../../api/resources';
import type { IconName } from '../../ui/Icon.svelte';
import { CASES } from '../credit/cases';

/** By the event's type, or its type and reason. A route that ends in a slash takes the subject's id. */
const NOTICES: Record<string, [english: string, chinese: string, icon: IconName, route?: string]> = {
  'account.frozen': ['Your wallet was frozen', '钱包已冻结', 'lock'],
  'account.unfrozen': ['Your wallet was unfrozen', '钱包已解冻', 'lock'],
  'closure.notified': ['Your wallet is to be closed', '钱包即将被注销', 'lock', '/closing'],
  'closure.objection_dismissed': ['Your objection was dismissed', '你的异议已被驳回', 'lock', '/closing'],
  'closure.cancelled': ['The close was called off', '注销已取消', 'lock', '/closing'],
  'unclaimed.kept': ['Money could not reach your wallet, and was kept for you', '有款项未能入账，已代为保管', 'in'],
  'unclaimed.paid': ['Money that was kept has arrived', '代为保管的款项已入账', 'in', '/bills'],
  'offer.paid': ['A transfer waits for you', '收到一笔需确认的转账', 'transfer', '/offer/'],
  'offer.accepted': ['A transfer was accepted', '转账已被接收', 'transfer', '/offer/'],
  'offer.returned': ['A transfer was returned', '转账已退还', 'transfer', '/offer/'],
  'offer.expired': ['A transfer expired and went back', '转账已过期退回', 'transfer', '/offer/'],
  'customer.password_changed': ['Your password was set', '支付密码已设置', 'shield', '/me'],
  'customer.password_locked': ['Your password was locked', '支付密码已锁定', 'shield', '/me'],
  'risk.challenged': ['A payment needed a second check', '一笔付款需要再次确认', 'shield'],
  'risk.held': ['A payment was put off for your safety', '一笔付款因安全原因被暂缓', 'shield'],
  'risk.denied': ['A payment was declined for your safety', '一笔付款因安全原因被拒绝', 'shield'],
  'device_key.created': ['A passkey was added', '已开通通行密钥', 'passkey', '/passkeys'],
  'device_key.revoked': ['A passkey was removed', '通行密钥已移除', 'passkey', '/passkeys'],
  'card.bound': ['A card was added', '已添加银行卡', 'card', '/cards'],
  'card.owes': ['A card bill is due', '信用卡账单待还', 'card', '/card/'],
  'card.owes_shared': ['Their card bill is due', '对方的信用卡账单待还', 'bell'],
  'card.plan_missed': ['A planned repayment failed', '预约还款失败', 'card', '/card-plan/'],
  'card.autopay_missed': ['A card’s autopay failed', '信用卡自动还款失败', 'card', '/card/'],
  'repayment.done': ['Your card was repaid', '信用卡还款到账', 'card', '/repayment/'],
  'repayment.refunded': ['A repayment came back', '信用卡还款已退回', 'card', '/repayment/'],
  'repayment.not_funded': ['A repayment failed', '信用卡还款失败', 'card', '/repayment/'],
  'top_up.done': ['Your top-up arrived', '充值到账', 'in', '/repayment/'],
  'top_up.not_funded': ['A top-up failed', '充值失败', 'in', '/repayment/'],
  'withdrawal.done': ['Your withdrawal arrived', '提现到账', 'out', '/repayment/'],
  'withdrawal.refunded': ['A payout to your card failed', '转出到卡失败', 'out', '/repayment/'],
  'payment.refunded': ['A payment by card failed', '银行卡付款失败', 'card', '/repayment/'],
  'payment.not_funded': ['Your card was declined', '银行卡扣款失败', 'card', '/repayment/'],
  'card_refund.refunded': ['A refund did not reach your card', '退款未能退回银行卡', 'card', '/repayment/'],
  'refund.received': ['A merchant refunded you', '收到商户退款', 'shop', '/bills'],
  'card_refund.done': ['A refund reached your card', '退款已退回银行卡', 'card', '/repayment/'],
  'credit_refund.done': ['A merchant refunded to your credit', '商户退款已退回信用账户', 'credit', '/credit'],
  'bill_link.autopay_ended': ['A new password ended autopay', '修改密码后自动缴费已失效', 'home', '/bill-link/'],
  'household_bill.issued': ['A household bill arrived', '收到生活缴费账单', 'home', '/household-bill/'],
  'household_bill.due_soon': ['A household bill is due soon', '生活缴费账单即将到期', 'home', '/household-bill/'],
  'household_bill.overdue': ['A household bill is overdue', '生活缴费账单已逾期', 'home', '/household-bill/'],
  'household_bill.paid': ['A household bill was paid', '生活缴费成功', 'home', '/household-bill/'],
  'household_bill.closed': ['A household bill was closed unpaid', '生活缴费账单未缴已关闭', 'home', '/household-bill/'],
  'household_bill.autopay_missed': ['Autopay could not pay a bill', '自动缴费失败', 'home', '/household-bill/'],
  'household_bill.autopay_missed.over_cap': ['A bill is over your autopay cap', '超出自动缴费限额，未扣款', 'home', '/household-bill/'],
  'household_bill.autopay_missed.insufficient': ['Your balance is too low for a bill', '余额不足，自动缴费失败', 'home', '/household-bill/'],
  'household_bill.autopay_missed.over_limit': ['A bill is over your payment limit', '超出支付限额，自动缴费失败', 'home', '/household-bill/'],
  'envelope.opened': ['You opened a red envelope', '领到一个红包', 'envelope', '/envelope/'],
  'envelope.emptied': ['Your envelope is empty', '红包已被领完', 'envelope', '/envelope/'],
  'envelope.expired': ['Your envelope expired', '红包过期退款', 'envelope', '/envelope/'],
  'credit_line.opened': ['Your credit is ready', '信用额度已开通', 'credit', '/line/'],
  'credit_line.limit_set': ['Your credit limit changed', '信用额度已调整', 'credit', '/line/'],
  'credit_line.frozen': ['The lender froze your credit', '信用额度已被冻结', 'credit', '/line/'],
  'credit_line.autopay_set': ['Your credit autopay changed', '信用自动还款设置已变更', 'credit', '/line/'],
  'credit_line.autopay_blocked': ['A freeze stops your credit autopay', '钱包冻结，信用自动还款无法扣款', 'credit', '/line/'],
  'credit_line.reactivated': ['Your credit was restored', '信用额度已恢复', 'credit', '/line/'],
  'credit_line.accelerated': ['All your instalments fell due', '全部分期已提前到期', 'credit', '/line/'],
  'credit_line.written_off': ['The lender closed your credit', '授信方已终止信用服务', 'credit', '/line/'],
  'credit_line.mark_amended': ['Your credit record was amended', '信用记录已更正', 'credit', '/record/'],
  'credit_conversion.done': ['Debt became an instalment plan', '欠款已转为分期', 'credit', '/line/'],
  'credit_draw.failed': ['A loan was not paid out', '借款发放失败', 'credit', '/line/'],
  'credit_repayment.failed': ['A credit repayment failed', '信用还款失败', 'credit', '/line/'],
  'credit_repayment.bounced': ['The bank took a repayment back', '还款被银行撤回', 'credit', '/line/'],
  ...Object.fromEntries(Object.entries(CASES).map(([kind, texts]) => [`credit_case.${kind}`, [...texts, 'credit', '/decisions/']])),
  'credit_application.referred': ['Your application went to review', '信用申请已转人工审核', 'credit', '/credit'],
  'credit_application.refused': ['Your application was declined', '信用申请未通过', 'credit', '/credit'],
  'credit_bill.issued': ['Your credit bill is ready', '信用账单已出', 'credit', '/line/'],
  'credit_bill.due_soon': ['Your credit bill is due soon', '信用账单即将到期', 'credit', '/line/'],
  'credit_bill.overdue': ['Your credit bill is overdue', '信用账单已逾期', 'credit', '/line/'],
  'credit_bill.autopay_missed': ['Your credit autopay failed', '信用自动还款失败', 'credit', '/line/'],
  'score.opened': ['Your Pay Score is ready', '支付分已开通', 'score', '/score'],
  'score.zone_changed': ['Your Pay Score changed zone', '支付分等级变化', 'score', '/score'],
  'service_order.completed': ['A Pay Score order was billed', '支付分订单已结算', 'score', '/order/'],
  'service_order.return_requested': ['You asked for a return', '已申请退货', 'score', '/order/'],
  'service_order.returned': ['Your return was recorded', '退货已登记', 'score', '/order/'],
  'service_order.revoked': ['A Pay Score order was cancelled', '支付分订单已取消', 'score', '/order/'],
  'service_order.defaulted': ['An unpaid order became a default', '支付分订单已记为违约', 'score', '/order/'],
  'service_order.paid': ['A Pay Score order was paid', '支付分订单已扣款', 'score', '/order/'],
  'service_order.collection_failed': ['A Pay Score order is unpaid', '支付分订单扣款失败', 'score', '/order/'],
  'service_order.overdue': ['A Pay Score order is overdue', '支付分订单已逾期', 'score', '/order/'],
};

/** The latest events, newest first. A payer has no event of a charge's refund, so that is made from its posting. */
export async function readEvents(account: string, limit: number): Promise<Notice[]> {
  const [events, postings] = await Promise.all([
    get<Page<Notice>>(`events?account=${account}&without_postings=true&limit=${limit}`),
    get<Page<Posting>>(`${account}/postings?kind=refund&limit=${limit}`),
  ]);
  const refunds = postings.data.filter(({ side, counter_account }) => side === 'credit' && counter_account.startsWith('charges/')).map((posting) => ({
    id: posting.transfer, type: 'refund.received', subject: posting.counter_account, time: posting.post_time, data: { amount: posting.amount },
  }));
  return [...events.data, ...refunds].sort((one, other) => Date.parse(other.time) - Date.parse(one.time));
}

/** The notices that ask for something. Each replaces the earlier ones about the same bill or order. */
const REMINDERS = /\.(issued|due_soon|overdue|completed|collection_failed|owes)$|^offer\.paid$|^bill_link\.autopay_ended$/;

/** The events after which a reminder is no longer true. */
const ENDINGS = /^offer\.(accepted|returned|expired)$|^(household_bill|credit_bill|service_order)\.(paid|closed|settled|converted|merged|revoked)$/;

/** A line's arrears are one debt, whichever of its bills are overdue. */
function topicsOf(event: Notice): string[] {
  const own = `${event.subject} ${event.data.credit?.bill ?? ''}`;
  return typeOf(event) === 'credit_bill.overdue' ? [own, `${event.subject} arrears`] : [own];
}

/** The notices among events that come newest first, without the reminders that are outdated or about a pinned subject. */
export function noticesAmong(events: Notice[], pinned: string[]): Notice[] {
  const superseded = new Set<string>();
  return events.filter((event) => {
    const [topics, isReminder] = [topicsOf(event), REMINDERS.test(typeOf(event))];
    const isHidden = isReminder && (pinned.includes(event.subject) || topics.some((topic) => superseded.has(topic)));
    if (isReminder || ENDINGS.test(typeOf(event))) topics.forEach((topic) => superseded.add(topic));
    return !isHidden && describeNotice(event);
  });
}

/** The product, card, merchant or friend that an event is about, as a name that leads there. */
function aboutOf({ type, subject }: Notice): string | undefined {
  if (type.includes('.owes_shared.')) return subject.split('/cards/')[0];
  // Only a card payment and its refund have a payee.
  if (subject.startsWith('repayments/')) return /\.(payment|card_refund)\./.test(type) ? subject : undefined;
  return /^(charges|envelopes|offers|service-orders)\/|\/(bill-links|cards|credit-lines)\//.test(subject) ? subject : undefined;
}

const TROUBLE = /(overdue|missed|failed|not_funded|bounced|defaulted|blocked|locked|\.frozen|autopay_ended|written_off|accelerated)$/;

/** Undefined for an event that is no notice. */
export function describeNotice(event: Notice) {
  const name = typeOf(event);
  const known = NOTICES[`${name}.${event.data.reason ?? ''}`] ?? NOTICES[name];
  if (!known) return undefined;
  const [english, chinese, icon, route] = known;
  const tone = TROUBLE.test(name) ? ('bad' as const) : undefined;
  return { title: t(english, chinese), about: aboutOf(event), icon, tone, href: route?.endsWith('/') ? route + idOf(event.subject) : route };
}
