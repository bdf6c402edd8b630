// The API's enum values in both languages. A value that is missing here is shown as the API spells it.

import type { Payee } from '../api/resources';
import { t } from '../state/preferences.svelte';

export type Tone = 'good' | 'warn' | 'bad' | 'plain';

const CHINESE: Record<string, string> = {
  open: '正常', closed: '已关闭', frozen: '已冻结', active: '生效中', suspended: '已暂停', closed_with_debt: '已关闭，有欠款',
  pending: '处理中', posted: '已入账', returned: '已退回', reversed: '已冲正', unpaid: '待支付', paid: '已支付', settled: '已结清',
  opening: '期初余额', transfer: '转账', post: '预授权完成', reversal: '冲正', return: '退回', envelope: '红包', offer: '待收转账',
  repayment: '还款', charge: '收款', refund: '退款', unclaimed: '待认领资金', credit: '信用', top_up: '充值', withdrawal: '提现',
  payment: '支付', empty: '已领完', expired: '已过期', lucky: '拼手气', even: '等额', directed: '专属',
  debit: '仅支出', all: '全部', user: '用户', risk: '风控', judicial: '司法',
  funding: '扣款中', not_funded: '扣款失败', under_way: '银行处理中', paying: '付款中', done: '已完成', refunded: '已退款',
  billed: '已出账', overdue: '已逾期', minimum_paid: '已还最低额', converted: '已转分期', merged: '已并入下期', written_off: '已核销', disputed: '争议中',
  green: '绿区', yellow: '黄区', red: '红区', opened: '开通', earlier_payments: '历史支付', daily_update: '每日更新', default: '违约', default_withdrawn: '违约已撤销',
  complaint: '投诉', blacklist: '黑名单', appeal_upheld: '申诉成立', checked: '服务查询', submitted: '已提交', reviewing: '审核中',
  upheld: '申诉成立', rejected: '已驳回', finally_rejected: '最终驳回', created: '已创建', confirmed: '已确认', completed: '待收款',
  revoked: '已取消', on: '投递中', off: '已停止', gone: '已失效', read: '只读', lender: '贷款方', tenant: '租户', admin: '管理员',
  running: '运行中', stopped: '已停止', cut_off: '已断网', up: '在线', down: '离线', drained: '已排空',
  allow: '放行', flag: '标记', allow_by_default: '默认放行', challenge: '需验证', hold: '暂缓', deny: '拒绝', funds: '资金账单', trade: '交易账单',
  opening_balance: '期初余额', freeze: '冻结', password_reset: '重置密码', api_key: 'API 密钥', table: '参数表', suspense: '挂账',
  bank: '银行', membership: '集群成员', level: '功能级别', clock: '时钟', service: '服务', service_order: '服务订单', order: '订单',
  internal: '内部错误', unknown: '原因未知', unasked: '银行主动付款', clearing: '挂账清理', unlisted: '银行未列示', settlement: '银行结算',
  treasury: '资金管理', erasure: '删除个人信息', income_payout: '收入提取',
  operator_write: '运营方代操作', full: '全额', minimum: '最低还款额',
  notified: '已通知', objected: '已提出异议', closing: '注销中', dormancy: '长期未使用',
  held: '已预留', voided: '已撤销', accepted: '已收款', customer_session: '用户会话', merchant_key: '商户密钥', device_key: '设备密钥',
};

const TONES: [Tone, string][] = [
  ['good', 'open active posted paid settled done green upheld on running up'],
  ['warn', 'pending unpaid under_way funding billed yellow submitted reviewing confirmed completed drained cut_off suspended'],
  ['bad', 'frozen returned not_funded overdue written_off red rejected finally_rejected gone stopped down'],
];

export function label(value: string): string {
  const english = value === 'api_key' ? 'API key' : value.replaceAll('_', ' ').replace(/^./, (first) => first.toUpperCase());
  return t(english, CHINESE[value] ?? value);
}

export const scoreReason = (change: { reason: string; is_default_withdrawn?: boolean }) => label(change.is_default_withdrawn ? 'default_withdrawn' : change.reason);

export const toneOf = (value: string): Tone => TONES.find(([, values]) => values.split(' ').includes(value))?.[0] ?? 'plain';

export const count = (value: number) => Math.round(value).toLocaleString('en-US');

/** Shortens a long id to its prefix and its end, where ids differ. */
export const shortId = (id: string) => id.replace(/^([a-z]+_)[0-9a-f]{16,}([0-9a-f]{8})$/, '$1…$2');

export const handleText = (handle: string) => (/^[a-z]/i.test(handle) ? `@${handle}` : handle);

/** The most personal name that an account has. `alias` is its id if it has none. */
export const accountTitle = (alias: string, payee?: Payee) => payee?.display_name || (payee?.handle && handleText(payee.handle)) || shortId(alias);
