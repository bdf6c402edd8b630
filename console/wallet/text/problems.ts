// The API's errors for a customer, who knows nothing of keys and shards. Those with amounts are shared with the console.

import { Problem } from '../../src/api/http';
import { t } from '../../src/state/preferences.svelte';
import { ERRORS } from '../../src/text/chineseErrors';
import { money } from '../../src/text/money';
import { explain } from '../../src/text/problems';
import { word } from './words';

/** A mistake in a form, found before anything is sent. */
export class Mistake extends Error {}

const NO_PAYEE: [string, string] = ['There is no such account. Check the id.', '账户不存在，请检查账号。'];

const TEXTS: Record<string, [english: string, chinese: string]> = {
  UNREACHABLE: ['There is no connection. Check your network.', '网络连接失败，请检查网络。'],
  UNAUTHENTICATED: ['This link or sign-in is no longer valid.', '链接或登录已失效。'],
  PASSWORD_WRONG: ['Wrong password. Attempts left: {left}.', '密码错误，还可尝试 {left} 次。'],
  PASSWORD_NOT_SET: ['Set a payment password first, under Me.', '请先在“我的”中设置支付密码。'],
  PASSWORD_NEEDED: ['The password check has expired. Try again.', '密码验证已过期，请重试。'],
  AUTHORIZATION_NEEDED: ['Your approval has expired, or the amount has changed. Try again.', '授权已过期或金额已变化，请重试。'],
  SIGNATURE_INVALID: ['The passkey was not accepted. Enter your password.', '通行密钥验证未通过，请输入支付密码。'],
  SIGNATURE_EXPIRED: ['Your confirmation has expired, and was not used. Enter your password.', '确认已过期，未被使用，请输入支付密码。'],
  DEVICE_KEY_NOT_FOUND: ['This passkey was removed. Your password still works.', '该通行密钥已被移除，仍可使用支付密码。'],
  TOO_MANY_DEVICE_KEYS: ['You can have 5 passkeys. Remove one first, under Me.', '最多开通 5 个通行密钥，请先在“我的”中移除一个。'],
  KEY_TOO_OLD: ['This payment may have been made already. Check your card’s statement before you pay again.', '这笔付款可能已经完成，再次付款前请先核对银行卡账单。'],
  ACCOUNT_NOT_FOUND: NO_PAYEE,
  ALIAS_NOT_FOUND: NO_PAYEE,
  HANDLE_NOT_FOUND: ['Nobody has this phone number or handle. Check it with the payee. A number starts with its country code, such as +86.', '未找到该手机号或用户名，请与收款方核对。手机号须带国家代码，如 +86。'],
  TOO_MANY_LOOKUPS: ['You have searched too often today. Use the payee’s code or account id, or try tomorrow.', '今日查找次数已达上限，请扫码、输入账号或明天再试。'],
  ACCOUNT_FROZEN: ['The wallet or the payee is frozen.', '钱包或收款方已被冻结。'],
  ACCOUNT_IN_USE: ['The wallet cannot be closed yet: {blockers}.', '暂时无法注销：{blockers}。'],
  SAME_ACCOUNT: ['You cannot pay yourself.', '不能向自己付款。'],
  ORDER_NOT_FOUND: ['This does not exist. Check the link.', '内容不存在，请检查链接。'],
  ORDER_NOT_PAYABLE: ['The order is already paid, closed or expired.', '订单已支付、已关闭或已过期。'],
  PAYMENT_IN_PROGRESS: ['Your card is already paying this. Wait for your bank.', '银行卡正在支付该订单，请等待银行结果。'],
  REPAYMENT_IN_PROGRESS: ['A repayment of this card is under way. Wait for your bank, then check the bill.', '此卡有一笔还款正在处理，请等待银行结果后再查看账单。'],
  CURRENCY_WITHOUT_LIMITS: ['Payments in this currency are not available yet.', '暂不支持以该币种付款。'],
  SCHEDULE_CONFLICT: ['A card cannot have both planned repayments and autopay of a fixed amount. End one first.', '预约还款与固定金额自动还款不能同时使用，请先取消其中一项。'],
  NOT_A_BILLER: ['This biller no longer sends bills here.', '该缴费单位已停止服务。'],
  BILL_LINK_EXISTS: ['You have already linked this number.', '该户号已绑定。'],
  BILL_LINK_NOT_FOUND: ['This number is no longer linked.', '该户号已解绑。'],
  TOO_MANY_BILL_LINKS: ['You can link 8 numbers. Remove one first.', '最多绑定 8 个户号，请先解绑一个。'],
  ENVELOPE_EMPTY: ['Too slow! Every share is taken.', '手慢了，红包已被领完。'],
  ENVELOPE_EXPIRED: ['This red envelope has expired.', '红包已过期。'],
  ENVELOPE_FOR_OTHERS: ['This red envelope is for someone else.', '这是给别人的专属红包。'],
  HOLDER_NAME_MISMATCH: ['The bank has another name for this card.', '持卡人姓名与银行记录不符。'],
  VERIFICATION_CODE_WRONG: ['Wrong code. Attempts left: {left}.', '验证码错误，还可尝试 {left} 次。'],
  VERIFICATION_EXPIRED: ['The code has expired. Start again.', '验证码已失效，请重新添加。'],
  TOO_MANY_VERIFICATIONS: ['You have tried too many cards today.', '今日绑卡次数已达上限。'],
  SCORE_NAME_NEEDED: ['Your identity must be verified first. Contact customer support.', '须先完成实名认证，请联系客服。'],
  SCORE_FACE_NEEDED: ['A face check is needed first. Contact customer support.', '须先完成人脸核验，请联系客服。'],
  SCORE_CARD_NEEDED: ['Add a card of your own first.', '请先添加本人的银行卡。'],
  GUARDIAN_CONSENT_NEEDED: ['At your age, customer support must open it with a guardian’s consent.', '须经监护人同意，请联系客服开通。'],
  SCORE_REFUSED: ['Your Pay Score does not qualify for this service.', '支付分评估未通过，暂不能使用该服务。'],
  BORROWER_IN_ARREARS: ['Repay your overdue debt first.', '请先还清逾期欠款。'],
  BORROWER_SANCTIONED: ['Credit is paused while your Pay Score is frozen.', '支付分冻结期间不能使用信用额度。'],
  PURCHASE_FROM_SELF: ['Credit cannot pay your own accounts.', '信用额度不能向本人账户付款。'],
  PAYEE_NOT_MERCHANT: ['Credit pays only merchants. Choose another way to pay.', '信用额度只能向商户付款，请更换付款方式。'],
  LENDING_CAP_EXCEEDED: ['The lender cannot lend this much at present. Try less, or try later.', '授信方暂时无法发放该金额，请减少金额或稍后再试。'],
  LENDING_CAP_BUSY: ['The lender is busy. Try again in a moment.', '授信方繁忙，请稍后重试。'],
  BORROWER_UNDER_AGE: ['You must be 18 or older to use credit.', '年满 18 周岁才能使用信用额度。'],
  BIRTH_DATE_NEEDED: ['Your date of birth must be verified first. Contact customer support.', '须先核验出生日期，请联系客服。'],
  CREDIT_SUSPENDED: ['Credit is paused until your overdue debt is repaid or cleared.', '逾期欠款还清或撤销前，信用额度暂停使用。'],
  NO_ELIGIBLE_DEBT: ['You have no debt that this applies to.', '没有可办理此业务的欠款。'],
  NOT_DISPUTABLE: ['This purchase is refunded, or is older than 180 days.', '该消费已全额退款，或已超过 180 天。'],
  ALREADY_DISPUTED: ['A purchase can be disputed only once.', '每笔消费只能提出一次争议。'],
  TOO_MANY_DISPUTES: ['Wait until the lender has decided one of your disputes.', '处理中的争议过多，请等待授信方处理。'],
  RESTRUCTURING_REQUESTED: ['The lender has yet to answer your last request.', '上一次申请仍在等待答复。'],
  RETURN_PERIOD_OVER: ['The return period is over. Ask the merchant for a refund.', '已超过退货期限，请向商户申请退款。'],
  RETURN_ALREADY_REQUESTED: ['You have already asked for a return. Agree any change with the merchant.', '你已申请过退货，如需变更请与商户协商。'],
  SERVICE_NOT_FOUND: ['There is no such service. Check the link.', '服务不存在，请检查链接。'],
  LEVEL_TOO_LOW: ['This is not available yet. Contact customer support.', '该功能暂未开放，请联系客服。'],
  OFFER_ENDED: ['This transfer was already accepted or returned.', '该转账已被接收或退回。'],
  PLAN_TIME_OUT_OF_RANGE: ['Choose a date within the next 400 days.', '请选择未来 400 天内的日期。'],
  NO_CLOSURE_NOTICE: ['The notice is no longer in force.', '注销通知已失效。'],
  ALREADY_OBJECTED: ['You have already objected to this notice.', '你已对此通知提出过异议。'],
  TOO_MANY_FRAUD_REPORTS: ['Too many reports are waiting for review. Contact customer support.', '等待审核的举报过多，请联系客服。'],
  RISK_HELD: ['For your safety it was not made. Try again later, or contact customer support.', '为保障资金安全，本次未付款。请稍后再试，或联系客服。'],
  RISK_DENIED: ['For your safety it was declined. If you need to make it, contact customer support.', '为保障资金安全，本次付款已被拒绝。如确需付款，请联系客服。'],
  RISK_CHALLENGED: ['This needs a further check. Contact customer support.', '此操作需要进一步验证，请联系客服。'],
};

export function problemText(problem: Problem | Mistake): string {
  if (!(problem instanceof Problem)) return problem.message;
  const { code, metadata, fields, isOpen, currency } = problem;
  if (code === 'LIMIT_EXCEEDED' && metadata.limit === 'user' && metadata.left && currency) {
    const left = money({ amount: BigInt(metadata.left), currency });
    return t(`Only ${left} is left of your daily limit.`, `超出你设置的每日限额，剩余 ${left}。`);
  }
  const blockers = (metadata.blockers ?? '').split(/\W+/).map(word).join(t(', ', '、'));
  const own = TEXTS[code];
  if (own) return t(...own).replace('{left}', metadata.left ?? '').replace('{blockers}', blockers);
  if (isOpen) return t('The service is busy. Try again in a moment.', '服务繁忙，请稍后重试。');
  const { text, original } = explain(problem);
  if (original && !fields.length && !ERRORS[code]) return `请求被拒绝（${code}）。`;
  return text.replace(/^./, (first) => first.toUpperCase());
}

/** The text of an expected error. Any other is a bug, and is thrown again. */
export function caught(error: unknown): string {
  if (error instanceof Problem || error instanceof Mistake) return problemText(error);
  throw error;
}
