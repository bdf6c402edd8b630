// Each state of each kind of order, and what its screen says.
//
// A table names an enum of the API, and one of the orders in states.js. A row has the state, a pattern for the English screen and one
// for the Chinese, and the other fields that come with that state.

import { fen } from '../support/demo.js';

const TIME = '2030-01-10T00:00:00+08:00';

/** Matches a screen that has one text and lacks another. */
const but = (has, lacks) => `^(?!.*(${lacks})).*${has}`;

/** The enums that no screen shows, and why. */
export const NOT_SHOWN = {
  BreakerState: 'a merchant’s', EndpointState: 'a merchant’s', ServiceStage: 'a merchant’s',
  HoldState: 'a session sees only the sum on hold', TransactionState: 'a session sees only postings', TransferState: 'a session sees only postings',
};

const stage = (name) => ({ progress: [{ stage: name, reach_time: TIME }] });
const collection = (more) => ({ total: fen(3900), collection: { due_time: TIME, next_attempt_time: TIME, attempts: 0, ...more } });

export const TABLES = [
  ['AccountState', 'account', [
    ['open', 'Top up', '充值'],
    ['closed', but('This wallet is closed', 'Top up'), but('钱包已注销', '扫一扫')],
  ]],
  ['ClosureState', 'closure', [
    ['open', 'stays open', '不会被注销'],
    ['notified', 'not been used.*closes on 2030-01-10.*Object', '长期未使用.*2030-01-10 注销.*提出异议', { notice: { cause: 'dormancy', close_time: TIME } }],
    ['objected', but('under review.*2030-01-10', 'object once'), '异议审核中.*2030-01-10', { notice: { objection: 'No', review_time: TIME } }],
    ['closing', 'because credit is not repaid, a court', '欠款未还清、已被司法冻结', { notice: { blockers: ['debt', 'court_order'] } }],
    ['closed', '¥3,000.00 is kept for you.*Claim it', '¥3,000.00 已代为保管.*领取到', { unclaimed: fen(300_000) }],
    ['closed', but('only customer support', 'Claim it'), but('联系客服领取', '领取到'), { unclaimed: fen(300_000), notice: { cause: 'risk' } }],
    ['closed', but('With the bank', 'kept'), '银行处理中', { payout: 'repayments/rep_1', pending_payouts: 1 }],
  ]],
  ['ChargeState', 'household', [
    ['unpaid', 'Autopay off To pay Due date 2030-01-10', '未开启 待缴费 缴费截止 2030-01-10'],
    ['unpaid', 'Autopay on Autopay has not paid', '已开启 尚未自动扣款', { mandate: {} }],
    ['unpaid', 'Overdue', '已逾期', { is_overdue: true }],
    ...['paid', 'settled', 'closed'].map((state) => [state, 'No unpaid bills', '暂无待缴账单']),
  ]],
  ['ChargeState', 'householdBill', [
    ['unpaid', but('Pay ¥1.00', 'Pay by'), but('支付 ¥1.00', '支付截止')],
    ['paid', 'Paid', '支付成功', { is_paid_by_caller: true }],
    ['settled', 'Someone else has paid', '已由他人支付'],
    ['closed', 'whether you still owe it', '是否仍需缴费'],
  ]],
  ['ChargeState', 'charge', [
    ['unpaid', 'Pay ¥1.00', '支付 ¥1.00'],
    ['closed', 'order is closed', '订单已关闭'],
    ['paid', 'Someone else has paid', '已由他人支付'],
    ['paid', 'Paid', '支付成功', { is_paid_by_caller: true }],
    ['settled', 'Paid', '支付成功', { is_paid_by_caller: true }],
  ]],
  ['EnvelopeState', 'envelope', [
    ['unpaid', 'once it is paid for', '付款完成后'],
    ['open', 'Open 0 of 2', '開'],
    ['empty', 'Every share is taken', '已被领完'],
    ['expired', 'has expired', '已过期'],
    ['expired', but('was not sent', 'opened'), but('红包未发出', '已领取'), { is_unfunded: true }],
  ]],
  ['OfferState', 'offer', [
    ['unpaid', 'Not paid yet', '尚未付款'],
    ['open', but('Waiting for the payee', 'Return it'), but('待对方收款', '退还')],
    ['accepted', 'Accepted', '已收款'],
    ['returned', 'Returned', '已退回'],
  ]],
  ...[['repayment', 'Repayment', '还款'], ['withdrawal', 'Withdrawal', '提现'], ['top_up', 'Top-up', '充值'], ['payment', 'Payment', '支付'], ['refund', 'Refund', '退款']].map(
    ([kind, english, chinese]) => ['RepaymentState', 'repayment', [
      ['unpaid', `^${english}.*Not paid yet`, `^${chinese}.*尚未付款`, { kind, progress: [] }],
      ['under_way', `^${english}.*In progress`, `^${chinese}.*处理中`, { kind, ...stage('under_way') }],
      ['done', `^${english}.*Successful.*Salary`, `^${chinese}.*交易成功.*Salary`, { kind, ...stage('done') }],
      ['refunded', `^${english}.*Not completed.*Not charged`, `^${chinese}.*未完成.*未收取`, { kind, ...stage('refunded') }],
    ]],
  ),
  ['RepaymentStage', 'stage', [
    ['funding', 'Debiting your card', '银行卡扣款中'],
    ['not_funded', 'Nothing was taken', '未从银行卡扣款'],
    ['under_way', 'With the bank', '银行处理中'],
    ['under_way', 'has not answered', '尚未答复', { manual_time: TIME }],
    ['paying', 'Paying the payee', '正在付款'],
    ['done', 'Successful', '交易成功'],
    ['refunded', but('Nothing reached the card', 'balance'), but('款项未到卡', '余额')],
    ['refunded', but('payee was not paid.*Returned to you', 'Declined'), but('未能付给收款方.*已退回', '被拒绝'), { kind: 'payment' }],
  ]],
  ['PlanEntryState', 'entry', [
    ['scheduled', 'Scheduled.*Cancel the plan', '已预约'],
    ['under_way', 'With the bank', '银行处理中'],
    ['repaid', but('Repaid', 'Cancel'), '已还款'],
    ['missed', 'Missed', '扣款未成功'],
    ['declined', 'Declined by the bank', '银行已拒绝'],
  ]],
  ['CreditApplicationState', 'application', [
    ['assessing', 'Being assessed', '评估中'],
    ['referred', 'Under review', '人工审核中'],
    ['granted', 'Approved', '已通过'],
    ['refused', 'Declined', '未通过'],
  ]],
  ['CreditLineState', 'line', [
    ['active', 'Available ¥3,800.00', '可用额度 ¥3,800.00'],
    ['suspended', but('Overdue for 21 days ¥100.00', 'Available'), but('已逾期 21 天', '可用额度'), { past_due: fen(10_000), days_past_due: 21 }],
    ['frozen', but('Frozen Owed', 'Available'), but('已冻结', '可用额度')],
    ['closed_with_debt', but('Closed with debt Owed', 'Available'), but('有欠款', '可用额度')],
    ['closed', but('Apply for Pay Later.*Closed', 'Owed'), '申请先用后付.*已关闭', { owed: fen(0) }],
    ['closed', 'Closed Owed ¥700.00', '待还 ¥700.00', { owed: fen(70_000), written_off: fen(70_000) }],
  ]],
  ['CreditBillState', 'bill', [
    ['billed', 'Billed.*Due on.*Repay', '已出账.*立即还款', { unpaid: fen(100) }],
    ['overdue', but('Overdue.*Repay', 'Due on'), '已逾期.*原还款日', { unpaid: fen(100) }],
    ['paid', but('Paid', 'Repay'), '已支付'],
    ['minimum_paid', 'Minimum paid', '已还最低额'],
    ['settled', 'Paid late', '逾期后已还清'],
    ['converted', 'Turned into instalments', '已转分期'],
    ['merged', 'Moved to another bill', '已并入其他账单'],
    ['written_off', 'Written off', '已核销'],
    ['disputed', 'Disputed', '争议中'],
  ]],
  ['CreditPlanState', 'plan', [
    ['active', 'Being repaid.*Repay early', '还款中.*提前还款'],
    ['completed', but('Ended', 'Repay early'), '已结束', { unbilled_periods: [] }],
    ['settled_early', 'Repaid early', '已提前结清', { unbilled_periods: [] }],
    ['cancelled', 'Cancelled', '已撤销', { unbilled_periods: [] }],
    ['written_off', 'Written off', '已核销', { unbilled_periods: [] }],
  ]],
  ['CreditActivityState', 'activity', [
    ['pending', but('In progress', 'Dispute'), '处理中'],
    ['done', 'Successful.*Dispute this', '交易成功.*提出争议'],
    ['failed', but('not changed what you owe', 'Dispute'), '欠款未因此变化'],
    ['bounced', 'not count as repaid', '不计为还款', { kind: 'repayment' }],
  ]],
  ['CreditActivityState', 'statement', [
    ['pending', 'Pending ¥1,200.00', '处理中 ¥1,200.00'],
    ['done', '−¥1,200.00', '信用还款.*−¥1,200.00'],
    ['failed', 'Failed ¥1,200.00', '失败 ¥1,200.00'],
    ['bounced', 'Bounced ¥1,200.00', '已退票 ¥1,200.00'],
  ]],
  ['ServiceOrderState', 'order', [
    ['created', 'Waiting for you.*Confirm the order', '待确认.*确认订单'],
    ['confirmed', 'In use.*7 days after receipt', '使用中.*收货 7 天后', { pay_later: true }],
    ['completed', 'To be paid.*2030-01-10 00:00.*return', '待支付.*申请退货', { pay_later: true, ...collection() }],
    ['completed', but('asked to return ¥20.00.*from 2030-01-03', 'Return the goods'), '已申请退货 ¥20.00', { pay_later: true, requested_return: fen(2000), ...collection() }],
    ['completed', but('To be paid', '[Rr]eturn'), but('待支付', '退货'), { pay_later: true, requested_return: fen(0), ...collection() }],
    ['done', '¥20.00 was not deducted', '¥20.00 未从订单中减免', { pay_later: true, requested_return: fen(2000), ...collection() }],
    ['completed', but('in progress', 'Pay now'), but('正在扣款', '立即支付'), collection({ in_progress: true })],
    ['completed', 'Overdue.*last attempt failed', '已逾期.*上次扣款失败', collection({ attempts: 5, overdue_day: 1, due_time: '2030-01-08T00:00:00Z' })],
    ['done', but('Finished', 'Pay now|Collection'), '已完成', collection()],
    ['revoked', 'Cancelled.*Returned', '已取消.*已退回', { deposit_paid: true }],
    ['expired', 'Expired.*Not taken', '已过期.*未收取'],
  ]],
  ['ScoreChangeReason', 'scoreChange', [
    ['opened', 'Opened', '开通'],
    ['earlier_payments', 'Earlier payments', '历史支付'],
    ['daily_update', 'Daily update', '每日'],
    ['default', 'changed Default', '变动原因 违约'],
    ['complaint', 'changed Complaint', '变动原因 投诉'],
    ['blacklist', 'Blacklist', '黑名单'],
    ['appeal_upheld', 'Appeal upheld', '申诉成立'],
    ['appeal_upheld', but('Default withdrawn', 'upheld'), but('违约已撤销', '申诉成立'), { is_default_withdrawn: true }],
    ['checked', 'changed What counts', '变动原因 负面记录'],
  ]],
  ['AppealState', 'appeal', [
    ['submitted', 'Appeal: Submitted', '申诉: 已提交'],
    ['reviewing', 'Appeal: Reviewing', '申诉: 审核中'],
    ['upheld', 'Appeal: Upheld', '申诉成立'],
    ['rejected', 'Rejected Appeal', '已驳回 申诉'],
    ['finally_rejected', 'Finally rejected$', '最终驳回$'],
  ]],
];
