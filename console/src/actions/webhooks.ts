// The actions on an account's endpoint, or on the whole tenant's if the account is empty.

import { get, nameOf, post } from '../api/http';
import { t } from '../state/preferences.svelte';
import { startOf } from '../text/time';
import { Report, action, paycore } from './action.svelte';

export const endpointPath = (account: string) => (account ? `${nameOf('accounts', account)}/endpoint` : 'endpoint');

const command = (account: string, verb: string, key?: string, ...operands: string[]) =>
  account ? paycore(`webhook ${verb}`, [account, ...operands], {}, key) : paycore(`feed webhook ${verb}`, operands, {}, key);

export const setEndpoint = (account: string, url = '') =>
  action({
    title: t('Set the endpoint', '设置回调地址'),
    hint: t('This replaces all its settings, including a filter or a header.', '将替换全部设置，包括过滤条件和自定义请求头。'),
    fields: { url: { label: 'URL', kind: 'url', value: url } },
    command: (values, key) => command(account, 'set', key, values.url),
    run: (values, key) => post(`${endpointPath(account)}:set`, values, key),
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
  const { signing_secrets } = await get<{ signing_secrets: string[] }>(`${endpointPath(account)}/secret`);
  return new Report({ message: t('Signing secrets in use:', '当前使用的签名密钥：'), secret: signing_secrets.join('\n') });
}

export const showSecret = (account: string) =>
  action({
    title: t('Show the secret', '查看签名密钥'),
    fields: {},
    command: () => command(account, 'secret'),
    run: () => secret(account),
  });

export const rotateSecret = (account: string) =>
  action({
    title: t('Rotate the secret', '轮换签名密钥'),
    hint: t('The previous secret also signs for 24 more hours.', '旧密钥在 24 小时内仍会同时签名。'),
    fields: {},
    command: (_, key) => command(account, 'rotate', key),
    run: (_, key) => post(`${endpointPath(account)}:rotate`, {}, key).then(() => secret(account)),
  });

export const replayAccount = (account: string) =>
  action({
    title: t('Replay events', '重放事件'),
    hint: t('Without an event, all of the account’s events are sent again.', '留空则重新投递该账户的全部事件。'),
    fields: { after: { label: t('After the event', '从该事件之后'), isOptional: true } },
    command: ({ after }, key) => paycore('webhook replay', [account], { after }, key),
    run: ({ after }, key) => post(`${endpointPath(account)}:replay`, { after: after || undefined }, key),
  });

export const replayTenant = (today: string) =>
  action({
    title: t('Replay events', '重放事件'),
    fields: { day: { label: t('From the start of', '从该日零点起'), kind: 'date', value: today } },
    command: ({ day }, key) => paycore('feed webhook replay', [], { since: startOf(day) }, key),
    run: ({ day }, key) => post('endpoint:replay', { since_time: startOf(day) }, key),
  });
