// A lender's decisions on a case.

import { randomHex } from '../api/clock';
import { type Case, readCase } from '../api/cases';
import { idOf, post } from '../api/http';
import { stringify } from '../api/json';
import type { CreditApplication, CreditLine, Money, Schedule } from '../api/resources';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { decimal, money } from '../text/money';
import { type Action, type Field, type Flags, InputError, amountOf, paycore } from './action.svelte';

/** The API's limit on the reason of a case. */
const REASON_BYTES = 200;

interface Decision<Name extends string> extends Pick<Action, 'title' | 'hint' | 'isIrreversible' | 'lock'> {
  fields?: Record<Name, Field>;
  /** The command, with what follows the account. */
  command(values: Record<Name, string>): [command: string, operands?: string[], flags?: Flags];
  /** The verb on the case's name, and its body. */
  request(values: Record<Name | 'reason', string>): [verb: string, body: object];
}

/** Adds the reason, and refuses to decide a case that is no longer as the lender saw it. */
function decision<Name extends string = never>(seen: Case, { fields, command, request, ...rest }: Decision<Name>): Action {
  const product = seen.kind === 'appeal' ? undefined : seen.line && idOf(seen.line.name);
  return {
    ...rest,
    fields: { ...fields, reason: { label: t('Reason (the borrower may see it)', '理由（借款人可能看到）') } },
    command(values: Record<Name | 'reason', string>, key) {
      const [words, operands = [], flags] = command(values);
      return paycore(words, [aliases.of(seen.account), ...operands], { ...flags, product, reason: values.reason }, key);
    },
    async check({ reason }) {
      if (!reason || new TextEncoder().encode(reason).length > REASON_BYTES) {
        throw new InputError(t('Give a reason of at most 200 letters or 66 Chinese characters.', '请填写理由，最多 66 个汉字或 200 个字母。'));
      }
      const current = await readCase(seen.kind, seen.name);
      if (!current.isOpen) throw new InputError(t('This case was decided or ended in the meantime. Nothing was sent.', '该事项已被处理或已结束，本次未提交。'));
      if (stringify(current) !== stringify(seen)) {
        throw new InputError(t('This case has changed, so nothing was sent. Cancel, and read it again.', '该事项已有变化，本次未提交。请取消后重新查看。'));
      }
    },
    run(values: Record<Name | 'reason', string>, key) {
      const [verb, body] = request(values);
      return post(`${seen.name}:${verb}`, body, key, seen.line?.owed.currency);
    },
  };
}

const decisionId = (): Field => ({ label: t('Decision id', '决策编号'), value: `web-${randomHex(8)}` });

const grant = (seen: Case, { limit: proposed }: CreditApplication) =>
  decision(seen, {
    title: t('Grant the application', '批准申请'),
    hint: t('The line opens, and the customer can borrow at once.', '额度立即开通，用户即可借款。'),
    isIrreversible: true,
    fields: { limit: { label: t('Limit', '额度'), kind: 'amount', value: proposed.amount ? decimal(proposed) : '' }, id: decisionId() },
    command: ({ limit, id }) => ['credit decide', [idOf(seen.name)], { limit, decision: id }],
    request: ({ limit, id }) => ['decide', { is_granted: true, limit: amountOf(limit, proposed.currency), decision_id: id }],
  });

const refuse = (seen: Case) =>
  decision(seen, {
    title: t('Refuse the application', '拒绝申请'),
    hint: t('No line opens. The customer can apply again.', '不开通额度，用户可以重新申请。'),
    fields: { id: decisionId() },
    command: ({ id }) => ['credit decide', [idOf(seen.name)], { refuse: true, decision: id }],
    request: ({ id }) => ['decide', { is_granted: false, decision_id: id }],
  });

const decideDispute = (seen: Case, is_upheld: boolean) =>
  decision(seen, {
    title: is_upheld ? t('Uphold the dispute', '裁定争议成立') : t('Reject the dispute', '驳回争议'),
    hint: is_upheld
      ? t('The lender refunds the amount. The charges and marks that it caused are undone.', '由贷款方承担退款，并撤销由此产生的息费和不良记录。')
      : t('The amount is owed again. What was overdue is overdue again.', '该金额恢复为应还，原已逾期的部分恢复逾期。'),
    isIrreversible: true,
    command: () => [is_upheld ? 'credit uphold' : 'credit reject', [idOf(seen.name)]],
    request: ({ reason }) => ['decide-dispute', { is_upheld, reason }],
  });

const decideAppeal = (seen: Case, is_upheld: boolean) =>
  decision(seen, {
    title: is_upheld ? t('Uphold the appeal', '裁定申诉成立') : t('Reject the appeal', '驳回申诉'),
    hint: is_upheld
      ? t('The incident is struck out, with the sanctions, marks and charges that it caused.', '撤销该负面记录，以及由此产生的限制、不良记录和息费。')
      : t('The incident and its sanctions stand. The third rejection is final.', '维持该负面记录及其限制。第三次驳回为最终结果。'),
    isIrreversible: true,
    fields: { id: decisionId() },
    command: ({ id }) => [is_upheld ? 'score uphold' : 'score reject', [idOf(seen.name)], { decision: id }],
    request: ({ id }) => ['decide', { is_upheld, decision_id: id }],
  });

const refuseRequest = (seen: Case) =>
  decision(seen, {
    title: t('Refuse the request', '拒绝重组'),
    hint: t('The bills stay due. The borrower can ask again.', '账单仍须按期偿还，借款人可以再次申请。'),
    command: () => ['credit refuse-restructuring'],
    request: ({ reason }) => ['refuse-restructuring', { reason }],
  });

export interface Terms { periods: number; pricing: string; rate_ppm?: number }

export function restructure(seen: Case, instalments: Terms, waiver: Money | undefined, { total_cost, apr_simple_percent }: Schedule) {
  const { periods, pricing, rate_ppm } = instalments;
  const flags = { periods, model: pricing, 'annual-rate': rate_ppm !== undefined && `${rate_ppm / 10_000}%`, waive: waiver && decimal(waiver) };
  return decision(seen, {
    title: t('Restructure', '重组'),
    hint: t(
      `A ${periods}-month plan costs the borrower ${money(total_cost)}, or ${apr_simple_percent}% a year. The line is frozen, and its credit record is marked.`,
      `分 ${periods} 期，借款人总费用 ${money(total_cost)}，年化 ${apr_simple_percent}%。额度将被冻结，并记入信用记录。`,
    ),
    isIrreversible: true,
    command: () => ['credit restructure', [], flags],
    request: () => ['restructure', { instalments, waiver }],
  });
}

const accelerate = (seen: Case) =>
  decision(seen, {
    title: t('Call in the plans', '宣布提前到期'),
    hint: t('All future instalments become overdue, and their fees lapse.', '全部未出账分期转为逾期，其手续费不再收取。'),
    isIrreversible: true,
    command: () => ['credit accelerate'],
    request: () => ['accelerate', {}],
  });

const writeOff = (seen: Case) =>
  decision(seen, {
    title: t('Write off', '核销'),
    hint: t('The line closes, and all its debt is booked as a loss. The claim stays, for recovery.', '关闭额度，全部欠款计入损失。债权保留，转入追偿。'),
    isIrreversible: true,
    command: () => ['credit write-off'],
    request: () => ['write-off', {}],
  });

/** The ledger would apply two lenders' corrections one after the other, if their amounts differ. */
const correction = ({ newestActivity = 'none' }: Case) => `correct-after-${idOf(newestActivity)}`;

const waive = (seen: Case, { owed }: CreditLine) =>
  decision(seen, {
    title: t('Waive charges', '减免息费'),
    lock: correction(seen),
    hint: t('Cancels all unpaid penalties, fees and interest, or an amount of them.', '减免全部或指定金额的未还息费。'),
    isIrreversible: true,
    fields: { amount: { label: t('Amount', '金额'), kind: 'amount', isOptional: true } },
    command: ({ amount }) => ['credit waive', [amount || '--all']],
    request: ({ amount, reason }) => ['correct', { kind: 'waiver', ...(amount ? { amount: amountOf(amount, owed.currency) } : { all: true }), reason }],
  });

const forgive = (seen: Case, { owed, written_off }: CreditLine) =>
  decision(seen, {
    title: t('Forgive debt', '免除欠款'),
    lock: correction(seen),
    hint: t('Cancels an amount of the oldest debt.', '从最早的欠款起免除指定金额。'),
    isIrreversible: true,
    fields: { amount: { label: t('Amount', '金额'), kind: 'amount', value: written_off.amount ? decimal(written_off) : '' } },
    command: ({ amount }) => ['credit forgive', [amount]],
    request: ({ amount, reason }) => ['correct', { kind: 'credit', amount: amountOf(amount, owed.currency), reason }],
  });

const settle = (seen: Case, { owed }: CreditLine) =>
  decision(seen, {
    title: t('Settle for less', '减免结清'),
    lock: correction(seen),
    hint: t(`The line closes. An agreed part of ${money(owed)} is billed, and the rest is forgiven.`, `关闭额度。欠款 ${money(owed)} 中约定的部分出账，其余免除。`),
    isIrreversible: true,
    fields: { amount: { label: t('What the borrower will pay', '借款人应还金额'), kind: 'amount' } },
    command: ({ amount }) => ['credit settle-for-less', [amount]],
    request: ({ amount, reason }) => ['correct', { kind: 'settlement', amount: amountOf(amount, owed.currency), reason }],
  });

const writeOffFraud = (seen: Case) =>
  decision(seen, {
    title: t('Write off as fraud', '按欺诈核销'),
    lock: correction(seen),
    hint: t('For a victim: the line closes, the debt and its marks go, and what was paid on it returns.', '适用于受害人：关闭额度，撤销欠款及其不良记录，并退回已还款项。'),
    isIrreversible: true,
    command: () => ['credit write-off-fraud'],
    request: ({ reason }) => ['correct', { kind: 'fraud', reason }],
  });

/** The decisions of an open case, except restructuring, which needs its terms first. */
export function decisionsOf(seen: Case): Action[] {
  const { kind, application, line } = seen;
  if (application) return [grant(seen, application), refuse(seen)];
  if (kind === 'appeal' || !line) return [decideAppeal(seen, true), decideAppeal(seen, false)];
  if (kind === 'dispute') return [decideDispute(seen, true), decideDispute(seen, false)];
  if (kind === 'restructuring') return [refuseRequest(seen)];
  const corrections = [forgive(seen, line), settle(seen, line), writeOffFraud(seen)];
  // A closed line is overdue only for a missed settlement, which is written off already.
  if (kind === 'recovery' || line.state === 'closed') return corrections;
  return [waive(seen, line), ...(line.open_plans.length ? [accelerate(seen)] : []), writeOff(seen), ...corrections];
}
