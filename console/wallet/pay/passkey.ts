// This browser's passkey, which signs a request in place of the password.
//
// The browser keeps only the passkey's id, and the ledger's list says whether it counts. So a key that was removed, that a new password
// has ended, or whose enrolment failed is never asked for.

import { logTime } from '../../src/api/clock';
import type { Signed } from '../../src/api/http';
import { stringify } from '../../src/api/json';
import { t } from '../../src/state/preferences.svelte';
import { displayName } from '../api/payees';
import type { DeviceKey } from '../api/resources';
import { session } from '../state/session.svelte';
import { Mistake } from '../text/problems';
import type { Entry } from './journal';

/** The ledger's limit for a wallet. */
export const KEYS_MAX = 5;
/** The ledger allows five minutes. */
const LIFE_MS = 120_000;
/** Leaves the rest of a signature's life for sending it. */
const PROMPT_MS = 60_000;
/** COSE's number for ECDSA with P-256 and SHA-256. */
const ES256 = -7;

const item = () => `wallet.passkey.${session.account}`;
const encode = (bytes: ArrayBuffer) => btoa(String.fromCharCode(...new Uint8Array(bytes))).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
const decode = (text: string) => Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), (character) => character.charCodeAt(0));
const random = () => crypto.getRandomValues(new Uint8Array(16));

/** WebAuthn throws this when the customer cancels, the time is up, or the device cannot do what is asked. */
function unlessRefused(error: unknown): null {
  if (error instanceof DOMException) return null;
  throw error;
}

/** WebAuthn refuses a page whose host is an IP address. */
export async function isSupported(): Promise<boolean> {
  if (!('PublicKeyCredential' in window) || /^[\d.]+$|^\[/.test(location.hostname)) return false;
  return Boolean(await PublicKeyCredential.isUserVerifyingPlatformAuthenticatorAvailable().catch(unlessRefused));
}

/** Which of a wallet's keys this browser has made. */
export const ownKey = (keys: DeviceKey[] = []) => keys.find(({ credential_id }) => credential_id && credential_id === localStorage.getItem(item()));

/** That key, unless a restore of the ledger has paused it. */
export const payingKey = (keys: DeviceKey[] = []) => ownKey(keys.filter((key) => !key.needs_confirmation));

export const forgetOwnKey = () => localStorage.removeItem(item());

/** Makes a passkey, and returns the body that enrols it, less the password. */
export async function createKey(): Promise<object> {
  const [own, name] = [item(), await displayName(session.account)];
  const publicKey: PublicKeyCredentialCreationOptions = {
    rp: { name: t('Wallet', '钱包') },
    // Under a known user id, it would overwrite the synced passkey with which another device pays.
    user: { id: random(), name, displayName: name },
    challenge: random(),
    pubKeyCredParams: [{ type: 'public-key', alg: ES256 }],
    authenticatorSelection: { authenticatorAttachment: 'platform', residentKey: 'discouraged', userVerification: 'required' },
    timeout: PROMPT_MS,
  };
  const made = (await navigator.credentials.create({ publicKey }).catch(unlessRefused)) as PublicKeyCredential | null;
  const key = (made?.response as AuthenticatorAttestationResponse | undefined)?.getPublicKey?.();
  if (!made || !key) throw new Mistake(t('This device did not make a passkey. Your password still works.', '未能在本机创建通行密钥，仍可使用支付密码。'));
  localStorage.setItem(own, made.id);
  return { public_key: encode(key), credential_id: made.id, label: session.credential?.label };
}

/** Signs a request byte for byte, as `post` will send it. Undefined if the customer or the device declines. */
export async function sign({ name, public_key, credential_id = '' }: DeviceKey, { path, key, body }: Pick<Entry, 'path' | 'key' | 'body'>, signal?: AbortSignal): Promise<Signed | undefined> {
  const expires = String((await logTime()) + LIFE_MS);
  const message = ['paycore-signature/1', name, expires, `POST /v1/${path}`, key, stringify(body)].join('\n');
  const publicKey: PublicKeyCredentialRequestOptions = {
    challenge: await crypto.subtle.digest('SHA-256', new TextEncoder().encode(message)),
    allowCredentials: [{ type: 'public-key', id: decode(credential_id), transports: ['internal'] }],
    userVerification: 'required',
    timeout: PROMPT_MS,
  };
  const answer = (await navigator.credentials.get({ publicKey, signal }).catch(unlessRefused)) as PublicKeyCredential | null;
  if (!answer) return undefined;
  const { signature, authenticatorData, clientDataJSON } = answer.response as AuthenticatorAssertionResponse;
  const parts = { signature: encode(signature), authenticator_data: encode(authenticatorData), client_data: encode(clientDataJSON) };
  return { signature: String(new URLSearchParams({ key: name, expires, idempotency_key: key, public_key, ...parts })) };
}
