// The API's errors for a person. The API writes English, minor units and Unix times, so the text is built from the code and the metadata.

import type { InvalidField, Problem } from '../api/http';
import { preferences, t } from '../state/preferences.svelte';
import { ERRORS, FIELDS } from './chineseErrors';
import { label } from './labels';
import { money } from './money';
import { time } from './time';

type Texts = [english: string, chinese: string];

/** The errors that have figures. `{name}` is an amount in the metadata, `{123}` a fixed amount, and `{name:format}` anything else. */
const TEMPLATES: Record<string, Texts> = {
  INSUFFICIENT: ['Only {available} is available, and {requested} is needed.', '余额不足：可用 {available}，需要 {requested}。'],
  INVALID_AMOUNT: ['The amount must be {1} to {1000000000000000}.', '金额须在 {1} 至 {1000000000000000} 之间。'],
  BALANCE_LIMIT: ['The payee’s balance would exceed {1000000000000000000}.', '收款账户余额将超过 {1000000000000000000}。'],
  LIMIT_EXCEEDED: ['Only {left} is left of {limit:limit}.', '超出{limit:limit}，剩余 {left}。'],
  RETURNED: ['The money was returned, because {why:why}.', '{why:why}，资金已退回。'],
  ENVELOPE_INDIVISIBLE: ['Each share must be {1} to {20000}. Change the total or the number of shares.', '单个红包须在 {1} 至 {20000} 之间，请调整总金额或个数。'],
  REFUND_EXCEEDED: ['Only {left} can still be refunded, not {requested}.', '最多还可退款 {left}，本次申请 {requested}。'],
  REFUND_UNFUNDED: ['The charge lacks {missing} for the refund.', '收款单还差 {missing} 才能退款。'],
  RISK_CAP_EXCEEDED: ['{requested} is above the service’s cap of {cap}.', '{requested} 超过该服务的风险金上限 {cap}。'],
  RISK_FUND_EXCEEDED: ['The total of {requested} is above the order’s cap of {cap}.', '总额 {requested} 超过订单上限 {cap}。'],
  CREDIT_LIMIT_EXCEEDED: ['Only {available} of the credit limit is available.', '可用信用额度仅剩 {available}。'],
  EXPOSURE_CAP_EXCEEDED: ['The cap on a person’s credit allows a limit of at most {max}.', '受个人授信上限限制，额度最多为 {max}。'],
  LENDING_CAP_EXCEEDED: ['The tenant’s lending cap has no room for {requested}. The operator can raise it.', '租户的放款上限不足以支付 {requested}，请联系运营方调整。'],
  CREDIT_OUT_OF_RANGE: ['{requested} is out of range. Use {1} to {max}.', '{requested} 超出范围，须在 {1} 至 {max} 之间。'],
  QUOTE_EXPIRED: ['Settling now costs {price}, which is more than {quoted}.', '当前结清需要 {price}，高于 {quoted}。'],
  PASSWORD_LOCKED: ['The payment password is locked until {until:time}.', '支付密码已锁定至 {until:time}。'],
  SERVICE_BREAKER_OPEN: ['The service’s circuit breaker admits no order until {until:time}.', '该服务已熔断，{until:time} 前不接受订单。'],
  ERASURE_BLOCKED: ['The wallet cannot be erased while it has {blockers:blockers}.', '该钱包仍有{blockers:blockers}，暂不能删除个人信息。'],
  SERVICE_ORDER_STATE: ['The order’s state is "{state:label}", which does not allow this.', '订单状态为“{state:label}”，不能执行此操作。'],
};

const LIMITS: Record<string, Texts> = {
  single: ['the limit for one payment', '单笔限额'],
  day: ['the daily limit', '每日限额'],
  month: ['the monthly limit', '每月限额'],
  year: ['the yearly limit', '每年限额'],
  user: ['the customer’s own daily limit', '用户自设的每日限额'],
  ever: ['an unverified customer’s total limit', '未实名用户的累计限额'],
};

const BLOCKERS: Record<string, Texts> = {
  debt: ['unpaid credit', '未结清的欠款'],
  payout: ['a payout under way', '处理中的转出'],
  unclaimed: ['unclaimed money', '待认领资金'],
  court_order: ['a judicial freeze', '司法冻结'],
};

/** In the order of the numbers that `RETURNED` gives as `why`. */
const RETURN_REASONS: Texts[] = [
  ['the payee does not exist', '收款账户不存在'],
  ['the payee’s account is closed', '收款账户已关闭'],
  ['the payee’s account is frozen', '收款账户已冻结'],
  ['the payee has another currency', '收款账户币种不同'],
  ['the payee’s balance would be too high', '收款账户余额将超过上限'],
  ['the order does not accept this payment', '订单不接受这笔付款'],
];

const FORMATS: Record<string, (value: string) => string> = {
  label,
  blockers: (value) => value.split(/\W+/).map((name) => t(...(BLOCKERS[name] ?? ['open orders', '未完结的订单']))).join(t(', ', '、')),
  time: (value) => time(Number(value)),
  limit: (value) => t(...(LIMITS[value] ?? ['the limit', '限额'])),
  why: (value) => t(...(RETURN_REASONS[Number(value)] ?? ['the payee could not be credited', '收款账户无法入账'])),
};

/** Undefined if the code has no template, or the metadata lacks a figure. */
function withFigures({ code, metadata, currency }: Problem): string | undefined {
  const amount = (minor: string) => (currency ? money({ amount: BigInt(minor), currency }) : t(`${minor} minor units`, `${minor} 个最小货币单位`));
  const template = TEMPLATES[code];
  if (!template) return undefined;
  const text = t(...template).replace(/\{(\w+):?(\w*)\}/g, (whole, name: string, format: string) => {
    const value = /^\d+$/.test(name) ? name : metadata[name];
    return value ? (FORMATS[format] ?? amount)(value) : whole;
  });
  return text.includes('{') ? undefined : text;
}

function fieldInChinese({ pointer, parameter, header, detail }: InvalidField): string {
  const name = (pointer ?? parameter ?? header ?? '').split('/').at(-1) ?? '';
  const [, least, most] = /out of range; use (\d[\d,]*) to (\d[\d,]*)$/.exec(detail) ?? [];
  const fault = most ? `须在 ${least} 至 ${most} 之间` : /^has \d+ bytes/.test(detail) ? '长度不符合要求' : '无效';
  return `${FIELDS[name] ?? `字段 ${name} `}${fault}。`;
}

/** The text in the current language. The API's `original` comes with it where that may say more. */
export function explain(problem: Problem): { text: string; original?: string } {
  const { code, message, fields, isOpen } = problem;
  const text = withFigures(problem);
  if (text || !code || !preferences.isChinese) return { text: text ?? message };
  const general = isOpen ? '服务暂时无法处理，请稍后重试。' : code.endsWith('_NOT_FOUND') ? '未找到所请求的对象。' : '请求被拒绝，点击错误码可查看说明。';
  return { text: fields.map(fieldInChinese).join('') || (ERRORS[code] ?? general), original: message };
}
