// The API's enum values as a customer reads them. The rest are the console's.

import { idOf } from '../../src/api/http';
import { t } from '../../src/state/preferences.svelte';
import { label } from '../../src/text/labels';
import type { Card } from '../api/resources';

export type Words = Record<string, [english: string, chinese: string]>;

const WORDS: Words = {
  // Credit products and activities.
  'pay-later': ['Pay Later', '先用后付'], 'cash-loan': ['Cash Loan', '现金借款'],
  purchase: ['Purchase', '消费'], draw: ['Loan', '借款'], cancellation: ['Loan returned', '撤销借款'], conversion: ['Instalments', '转分期'],
  correction: ['Correction', '调整'], failed: ['Failed', '失败'], bounced: ['Bounced', '已退票'], disputed: ['Disputed', '争议中'],
  merged: ['Moved to another bill', '已并入其他账单'], converted: ['Turned into instalments', '已转分期'], settled: ['Paid late', '逾期后已还清'],
  // Applications.
  assessing: ['Being assessed', '评估中'], referred: ['Under review', '人工审核中'], granted: ['Approved', '已通过'], refused: ['Declined', '未通过'],
  identity_not_verified: ['Your identity is not verified', '尚未完成实名认证'], under_age: ['You are too young', '年龄不符合要求'],
  no_card: ['You have no card of your own', '未绑定本人银行卡'], wallet_blocked: ['The wallet is frozen', '钱包已冻结'],
  line_exists: ['You already have this service', '已开通该服务'], already_referred: ['Another application is under review', '已有申请在审核中'],
  arrears: ['You have overdue debt', '有逾期欠款'], sanctioned: ['Your Pay Score is restricted', '支付分受限'],
  score_too_low: ['Your Pay Score is too low', '支付分不足'], exposure_cap: ['Your total credit is capped', '受个人授信上限限制'],
  no_score: ['You have no Pay Score', '尚未开通支付分'], short_history: ['Your history is short', '交易记录较少'],
  large_limit: ['The limit is large', '额度较高'], earlier_decision: ['An earlier decision needs review', '需复核以往授信记录'],
  score_and_history: ['Based on your Pay Score and history', '依据支付分和交易记录'], as_requested: ['As you requested', '按申请额度'],
  lender_decided: ['Decided by the lender', '由授信方审定'], not_offered: ['The service is not offered now', '暂不接受申请'],
  // Cards and the stages of their payments.
  unionpay: ['UnionPay', '银联'], visa: ['Visa', 'Visa'], mastercard: ['Mastercard', '万事达'], amex: ['Amex', '运通'], jcb: ['JCB', 'JCB'],
  other: ['Card', '银行卡'], funding: ['Debiting your card', '银行卡扣款中'], not_funded: ['Declined by the bank', '银行扣款失败'],
  under_way: ['With the bank', '银行处理中'], paying: ['Paying the payee', '正在付款'],
  full: ['The whole bill', '全额还款'], minimum: ['The minimum', '最低还款'], fixed: ['A fixed amount', '固定金额'], nothing: ['Reminder only', '仅提醒'],
  off: ['Off', '未开启'],
  // Postings.
  charge: ['Payment', '付款'], envelope: ['Red envelope', '红包'], opening: ['Opening balance', '期初余额'], top_up: ['Top-up', '充值'],
  closure: ['Wallet closed', '注销钱包'], from_card: ['From card', '银行卡转入'], to_card: ['To card', '退回银行卡'],
  from_credit: ['From credit', '信用账户转入'], credit_repayment: ['Credit repayment', '信用还款'],
  offer: ['Transfer to accept', '需确认的转账'], post: ['Held payment', '预授权完成'], transaction: ['Transfer', '转账'], unclaimed: ['Delayed payment', '延迟入账'],
  // Limits.
  own_day: ['Your own daily limit', '自设每日限额'], class_ever: ['Payments in total', '累计支付'], class_year: ['Payments this year', '本年支付'],
  top_up_ever: ['Top-ups in total', '累计充值'], top_up_year: ['Top-ups this year', '本年充值'], card_day: ['To cards today', '今日还款与提现'],
  others_cards_month: ['To others’ cards this month', '本月代他人还款'], static_code_day: ['Printed codes today', '今日静态码支付'],
  code_day: ['Other codes today', '今日动态码支付'], one_time_code_day: ['By text message today', '今日验证码支付'],
  biometric_day: ['By face or fingerprint today', '今日面容与指纹支付'],
  // Mandates.
  payment_code: ['Payment code', '付款码免密支付'], account: ['Payments without password', '免密转账'], autopay: ['Card autopay', '信用卡自动还款'],
  repayment_plan: ['Repayment plan', '还款计划'],
  // What keeps a wallet open.
  balance: ['its balance has changed', '余额已变化'], holds: ['money is on hold', '有预授权资金'], payments: ['payments are under way', '有付款在处理中'],
  charges: ['collections are not settled', '有收款未结算'], repayments: ['a bank has yet to answer', '有银行交易在处理中'],
  offers: ['transfers await your answer', '有转账待接收'], sent: ['red envelopes or transfers are still open', '有红包或转账未结束'],
  debt: ['credit is not repaid', '信用欠款未还清'], service_orders: ['Pay Score orders are open', '有支付分订单未完结'],
  court_order: ['a court has frozen it', '已被司法冻结'],
};

export const word = (value: string) => (WORDS[value] ? t(...WORDS[value]) : label(value));

/** For an enum whose values mean something else in another. */
export const wordIn = (words: Words, value: string) => (words[value] ? t(...words[value]) : word(value));

export const cardName = (card: Card) => `${card.label || word(card.brand)} (${card.last_four})`;

/** Empty if the bank has not said. */
export const cardKind = ({ funding }: Card) => (funding ? { credit: t('Credit card', '信用卡'), debit: t('Debit card', '储蓄卡') }[funding] : '');

export const productName = (line: string) => word(idOf(line));

export const days = (count: number) => t(count === 1 ? '1 day' : `${count} days`, `${count} 天`);

/** A daily rate needs all its decimals. */
export const dailyRate = (ppm: number) => t(`${ppm / 10_000}% a day`, `日利率 ${ppm / 10_000}%`);

export const percent = (ppm: number) => `${(ppm / 10_000).toFixed(2)}%`;
