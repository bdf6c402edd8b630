// An account's payee name, sessions and merchant keys.

import { post } from '../api/http';
import type { Account, Credential, IssuedCredential, Payee } from '../api/resources';
import { aliases } from '../state/aliases.svelte';
import { t } from '../state/preferences.svelte';
import { Report, action, paycore, quote } from './action.svelte';

export const setPayee = ({ name }: Account, { display_name, return_url }: Payee) =>
  action({
    title: t('Set the payee', '设置收款信息'),
    hint: t('Every customer of the tenant can read the name, so mask a person’s legal name.', '本租户的所有用户都能看到该名称，个人真实姓名请脱敏。'),
    fields: {
      display_name: { label: t('Name', '收款名称'), value: display_name, isOptional: true },
      return_url: { label: t('Return address of the checkout', '收银台返回地址'), kind: 'url', value: return_url, isOptional: true },
    },
    // An empty value clears its field, so it cannot be left out.
    command: (values, key) => `${paycore('payee set', [aliases.of(name)], {}, key)} --name=${quote(values.display_name)} --return-url=${quote(values.return_url)}`,
    run: (values, key) => post(`${name}/payee:set`, values, key),
  });

export const setHandle = ({ name }: Account, { handle }: Payee) =>
  action({
    title: t('Set the handle', '设置手机号或用户名'),
    hint: t('Payers find the wallet by it. Leave it empty to remove it.', '付款方可凭此找到该钱包，留空则解除绑定。'),
    fields: { handle: { label: t('Phone number or handle', '手机号或用户名'), value: handle, isOptional: true } },
    command: (values, key) => `${paycore('payee handle', [aliases.of(name)], {}, key)} ${values.handle ? quote(values.handle) : '--remove'}`,
    run: (values, key) => post(`${name}/handle:set`, values, key),
  });

export const createMerchantKey = ({ name }: Account) =>
  action({
    title: t('Create a merchant key', '创建商户密钥'),
    hasSecret: true,
    hint: t('It works only for this account’s charges, refunds, service orders, bills and webhook.', '仅可用于该账户的收款单、退款、服务订单、账单和回调。'),
    isPrivileged: true,
    fields: { label: { label: t('Label', '名称'), isOptional: true } },
    command: (values, key) => paycore('merchant-key create', [aliases.of(name)], values, key),
    async run(values, key) {
      const { secret } = await post<IssuedCredential>(`${name}/merchant-keys`, values, key);
      return new Report({ message: t('Copy the key now. It is not shown again.', '请立即复制，密钥不会再次显示。'), secrets: [[t('Secret', '密钥'), secret]] });
    },
  });

export const openWallet = ({ name }: Account) =>
  action({
    title: t('Open the wallet', '打开钱包'),
    hasSecret: true,
    hint: t('This creates a customer session of 30 minutes. The customer can see it, and revoke it.', '将创建一个 30 分钟的用户会话。用户可以看到并吊销它。'),
    fields: { label: { label: t('Label', '名称'), value: t('Support', '客服'), isOptional: true } },
    command: (values, key) => paycore('session create', [aliases.of(name)], values, key),
    async run(values, key) {
      const { wallet_url = '' } = await post<IssuedCredential>(`${name}/sessions`, values, key);
      const address = new URL(wallet_url, location.origin).href;
      return new Report({
        message: t('Anyone with this address is signed in as the customer.', '任何持有该地址的人都能以该用户的身份登录。'),
        secrets: [[t('Secret address', '私密地址'), address]],
        link: [t('Open it in a new tab', '在新标签页中打开'), address],
      });
    },
  });

export const confirmMerchantKey = ({ name }: Credential) =>
  action({
    title: t('Confirm the merchant key', '确认商户密钥'),
    hint: t('It is from before a restore, and only takes payments. Confirm it unless you revoked it after the backup.', '该密钥创建于集群恢复之前，目前只能收款。若备份之后未曾吊销它，请予以确认。'),
    isPrivileged: true,
    fields: {},
    command: (_, key) => paycore('merchant-key confirm', [name], {}, key),
    run: (_, key) => post(`${name}:confirm`, {}, key),
  });

export const revokeCredential = ({ name, kind, label }: Credential) =>
  action({
    title: kind === 'merchant_key' ? t('Revoke the merchant key', '吊销商户密钥') : t('Revoke the session', '吊销会话'),
    hint: t(`Every gateway refuses ${label ? `"${label}"` : 'it'} at once. This cannot be undone.`, `所有网关将立即拒绝${label ? `“${label}”` : '它'}，此操作无法撤销。`),
    isPrivileged: kind === 'merchant_key' || undefined,
    fields: {
      webhook: {
        label: t('Webhook and return address', '回调地址和返回地址'),
        isHidden: kind !== 'merchant_key',
        choices: [
          ['', t('Choose…', '请选择…')],
          ['keep', t('Keep them: the key was rotated', '保留：密钥已轮换')],
          ['end', t('End them: the key has leaked', '终止：密钥已泄露')],
        ],
      },
    },
    command: ({ webhook }, key) => paycore('credential revoke', [name], { webhook }, key),
    run: ({ webhook }, key) => post(`${name}:revoke`, webhook ? { webhook } : {}, key),
  });
