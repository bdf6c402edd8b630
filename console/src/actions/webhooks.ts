// The actions on an account's endpoint, or on the whole tenant's if the account is empty.

import { get, nameOf, post } from '../api/http';
import type { Endpoint } from '../api/resources';
import { t } from '../state/preferences.svelte';
import { startOf } from '../text/time';
import { NextStep, Report, action, paycore } from './action.svelte';

export const endpointPath = (account: string) => (account ? `${nameOf('accounts', account)}/endpoint` : 'endpoint');

const command = (account: string, verb: string, key?: string, operands: string[] = [], flags = {}) =>
  account ? paycore(`webhook ${verb}`, [account, ...operands], flags, key) : paycore(`feed webhook ${verb}`, operands, flags, key);

/** A cluster that is not raised yet replaces all settings, so the filter is sent again. A header's value cannot be read, and has to be typed. */
export const setEndpoint = (account: string, { url, types, without_postings, header_name: name }: Partial<Endpoint> = {}) =>
  action({
    title: t('Set the endpoint', '设置回调地址'),
    hasSecret: true,
    fields: {
      url: { label: 'URL', kind: 'url', value: url },
      header: { label: t(`Value of the ${name} header`, `请求头 ${name} 的值`), isHidden: !name },
    },
    command: ({ url, header }, key) =>
      command(account, 'set', key, [url], { type: types, 'without-postings': without_postings, header: name && `${name}: ${header}` }),
    run: ({ url, header }, key) => post(`${endpointPath(account)}:set`, { url, types, without_postings, header: name && { name, value: header } }, key),
  });

export const stopEndpoint = (account: string) =>
  action({
    title: t('Stop deliveries', '停止投递'),
    hint: t('Once it is set again, the endpoint receives what it missed.', '重新设置后会补发期间的事件。'),
    fields: {},
    command: (_, key) => command(account, 'stop', key),
    run: (_, key) => post(`${endpointPath(account)}:stop`, {}, key),
  });

async function secret(account: string) {
  const keys = await get<Record<'signing_secrets' | 'sealing_keys', string[]>>(`${endpointPath(account)}/secret`);
  const all: [string, string | undefined][] = [
    [t('Signing secret', '签名密钥'), keys.signing_secrets[0]],
    [t('Encryption key', '加密密钥'), keys.sealing_keys[0]],
    [t('Previous encryption key', '旧加密密钥'), keys.sealing_keys[1]],
  ];
  const message = keys.sealing_keys[1]
    ? t(
        'Install both new keys within 24 hours of the rotation. The previous key encrypts until then, so the receiver must try both encryption keys.',
        '请在轮换后 24 小时内部署两个新密钥。在此之前仍用旧密钥加密，接收方须尝试新旧两个加密密钥。',
      )
    : t('The receiver needs both: one to verify events, and one to decrypt them.', '接收方需要这两个密钥，分别用于验签和解密。');
  return new Report({ message, secrets: all.filter((entry): entry is [string, string] => Boolean(entry[1])) });
}

export const showSecret = (account: string, hint?: string) =>
  action({
    title: t('Show the keys', '查看密钥'),
    isPrivileged: false,
    hint,
    fields: {},
    command: () => command(account, 'secret'),
    run: () => secret(account),
  });

export const rotateSecret = (account: string) =>
  action({
    title: t('Rotate the keys', '轮换密钥'),
    hint: t(
      'This replaces the signing secret and the encryption key. While the previous ones last, only a leak allows another rotation.',
      '将同时更换签名密钥和加密密钥。旧密钥保留期间，仅在泄露时可再次轮换。',
    ),
    fields: {
      old: {
        label: t('The previous keys', '旧密钥'),
        choices: [
          ['', t('Choose…', '请选择…')],
          ['keep', t('Keep them for 24 hours', '保留 24 小时')],
          ['revoke', t('End them now: one has leaked', '立即作废：密钥已泄露')],
        ],
      },
    },
    command: ({ old }, key) => command(account, 'rotate', key, [], { 'keep-old-keys': old === 'keep', 'revoke-old-keys': old === 'revoke' }),
    async run({ old }, key) {
      await post(`${endpointPath(account)}:rotate`, { keep_old_keys: old === 'keep', revoke_old_keys: old === 'revoke' }, key);
      return new NextStep(showSecret(account, t('The keys have been rotated.', '密钥已轮换。')));
    },
  });

export const replayAccount = (account: string) =>
  action({
    title: t('Replay events', '重放事件'),
    hint: t('Without an event, all of the account’s events are sent again.', '留空则重新投递该账户的全部事件。'),
    fields: { after: { label: t('After the event', '从该事件之后'), isOptional: true } },
    command: ({ after }, key) => paycore('webhook replay', [account], { after, all: !after }, key),
    run: ({ after }, key) => post(`${endpointPath(account)}:replay`, after ? { after } : { all: true }, key),
  });

export const replayTenant = (today: string) =>
  action({
    title: t('Replay events', '重放事件'),
    fields: { day: { label: t('From the start of', '从该日零点起'), kind: 'date', value: today } },
    command: ({ day }, key) => paycore('feed webhook replay', [], { since: startOf(day) }, key),
    run: ({ day }, key) => post('endpoint:replay', { since_time: startOf(day) }, key),
  });
