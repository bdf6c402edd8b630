import { get, getOptional, idOf, nameOf, post } from '../api/http';
import type { Account, Envelope, Posted } from '../api/resources';
import { t } from '../state/preferences.svelte';
import { go } from '../state/route.svelte';
import { money } from '../text/money';
import { choicesOf } from './accounts';
import { InputError, Report, action, amountOf, paycore } from './action.svelte';

export const sendEnvelope = () =>
  action({
    title: t('Send a red envelope', '发红包'),
    fields: {
      sender: { label: t('From', '付款账户'), kind: 'account' },
      total: { label: t('Total', '总金额'), kind: 'amount', value: '88.88' },
      shares: { label: t('Shares', '红包个数'), kind: 'number', value: '8' },
      split: { label: t('Split', '分配方式'), choices: choicesOf(['lucky', 'even']) },
      greeting: { label: t('Greeting', '祝福语'), value: t('Happy New Year', '恭喜发财，大吉大利'), isOptional: true },
    },
    command: ({ sender, total, shares, split, greeting }, key) =>
      paycore('envelope send', [sender], { total, shares, random: split === 'lucky', greeting }, key),
    async run({ sender, total, shares, split, greeting }, key) {
      const amount = amountOf(total, (await get<Account>(nameOf('accounts', sender))).posted.currency);
      const body = { sender_account: sender, amount, share_count: Number(shares), split, greeting };
      go('envelopes', idOf((await post<Posted>('envelopes', body, key)).resource ?? ''));
    },
  });

export const claim = ({ name, amount: { currency } }: Envelope) =>
  action({
    title: t('Open the envelope', '拆红包'),
    fields: { receiver: { label: t('Receiver', '领取账户'), kind: 'account' } },
    command: ({ receiver }, key) => paycore('envelope claim', [idOf(name), receiver], {}, key),
    // In both cases the API answers with a share, although the receiver's balance does not change.
    async check({ receiver }) {
      const [account, { shares }] = await Promise.all([getOptional<Account>(nameOf('accounts', receiver)), get<Envelope>(name)]);
      if (shares.some((share) => share.account === account?.name)) {
        throw new InputError(t(`${receiver} has already opened this envelope.`, `${receiver} 已领取过该红包。`));
      }
      if (account?.state === 'closed' || account?.freezes.some(({ scope }) => scope === 'all')) {
        throw new InputError(t(`${receiver} is frozen or closed, and cannot receive its share.`, `${receiver} 已冻结或已关闭，无法收款。`));
      }
    },
    async run({ receiver }, key) {
      const { share_minor = 0n } = await post<Posted>(`${name}:claim`, { receiver_account: receiver }, key, currency);
      const share = money({ amount: share_minor, currency });
      return new Report({ message: t(`${receiver} got ${share}`, `${receiver} 领到 ${share}`) });
    },
  });
