import { Problem, nameOf, post } from '../api/http';
import type { ApiKey } from '../api/resources';
import { t } from '../state/preferences.svelte';
import { choicesOf } from './accounts';
import { InputError, Report, action, commandLine } from './action.svelte';

/** The cluster keeps no secret, so this request cannot be replayed. */
async function create(api_key: ApiKey, mayBeApplied: boolean) {
  try {
    const { secret } = await post<{ secret: string }>('api-keys', { api_key });
    return new Report({ message: t('Copy the key now. It is not shown again.', '请立即复制，密钥不会再次显示。'), secrets: [[t('Secret', '密钥'), secret]] });
  } catch (error) {
    if (!(mayBeApplied && error instanceof Problem && error.code === 'NAME_TAKEN')) throw error;
    throw new InputError(
      t(
        `The key ${api_key.name} exists. If the first attempt created it, its secret is lost: revoke it, and use another name.`,
        `密钥 ${api_key.name} 已存在。若它由上一次尝试创建，其内容已丢失：请吊销它，并换一个名称。`,
      ),
    );
  }
}

export const createKey = () =>
  action({
    title: t('Create an API key', '创建 API 密钥'),
    isPrivileged: true,
    fields: {
      name: { label: t('Name', '名称') },
      tenant: { label: t('Tenant', '租户'), kind: 'number', value: '1' },
      scope: { label: t('Scope', '权限'), choices: choicesOf(['tenant', 'read', 'lender', 'admin']) },
    },
    command: (values) => commandLine('keys new', [], values),
    run: (values, _, mayBeApplied) => create({ ...values, tenant: Number(values.tenant) }, mayBeApplied),
  });

export const rotateKey = ({ name: old, tenant, scope, expire_time }: ApiKey) =>
  action({
    title: t('Rotate the key', '轮换密钥'),
    hint: t(`This creates a key with the same rights and expiry. Deploy it, and then revoke ${old}.`, `将创建权限和有效期相同的新密钥。部署后再吊销 ${old}。`),
    isPrivileged: true,
    fields: { name: { label: t('New name', '新名称'), value: `${old}-next` } },
    command: ({ name }) => commandLine('keys new', [], { name, tenant, scope, expires: expire_time }),
    run: ({ name }, _, mayBeApplied) => create({ name, tenant, scope, expire_time }, mayBeApplied),
  });

export const revokeKey = ({ name }: ApiKey) =>
  action({
    title: t(`Revoke ${name}`, `吊销 ${name}`),
    hint: t('Gateways refuse it within two seconds, or a minute if they are cut off. This cannot be undone.', '网关将在两秒内（失联的网关在一分钟内）拒绝该密钥，此操作无法撤销。'),
    isPrivileged: true,
    fields: {
      credentials: {
        label: t('Sessions, merchant keys, webhooks and the API keys that it made', '会话、商户密钥、回调及其创建的 API 密钥'),
        choices: [
          ['', t('Choose…', '请选择…')],
          ['keep', t('Keep them: the key was rotated', '保留：密钥已轮换')],
          ['end', t('End all that it could reach: the key has leaked', '终止其权限内的全部：密钥已泄露')],
        ],
      },
    },
    command: ({ credentials }, key) => commandLine('keys revoke', [name], { credentials, 'idempotency-key': key }),
    run: ({ credentials }, key) => post(`${nameOf('api-keys', name)}:revoke`, credentials ? { credentials } : {}, key),
  });
