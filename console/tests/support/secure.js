// A cluster as a tenant would run it: TLS everywhere, and a gateway with API keys. A demo's nodes speak no TLS, so it has its own.

import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { fen, freeAddress, home, shell, start } from './demo.js';

export const PASSWORD = '246810';
export const SIGN_IN_URL = 'https://tenant.example/sign-in';
export const SUPPORT_URL = 'https://tenant.example/help';
const TENANT = '7';

const folder = join(home, 'secure');
const env = { PAYCORE__CLUSTER__TOPOLOGY: join(folder, 'cluster.toml'), PAYCORE__CLIENT__CA: join(folder, 'certs/ca.pem') };
const gateways = [];
let [started, origin, bank, strictBank, strictStarted] = [];
export let bankProcess;

/** WebAuthn refuses an IP address. */
export const byName = (address) => address.replace('127.0.0.1', 'localhost');

export async function startGateway() {
  const flags = ['--keys', 'secure/keys.toml', '--public-url', origin, '--allowed-origins', byName(origin), '--sign-in-url', SIGN_IN_URL, '--threads', '1'];
  gateways.push(await start(['gateway', ...flags], 'stderr', /"opened"/, { ...env, PAYCORE__LOG__LEVEL: 'info,gateway=debug,ingress=debug' }));
}

export async function killGateway() {
  const { child } = gateways.at(-1);
  child.kill('SIGKILL');
  await once(child, 'exit');
}

export const gatewayLog = () => gateways.map(({ output }) => output()).join('');

async function startCluster() {
  const [node, grpc, http] = [await freeAddress(), await freeAddress(), await freeAddress()];
  [origin, bank, env.PAYCORE__CLIENT__ENDPOINT] = [`https://${http}`, await freeAddress(), `https://${grpc}`];
  strictBank = await freeAddress();
  mkdirSync(folder);
  for (const name of ['bank', 'passwords']) writeFileSync(join(folder, `${name}.secret`), randomBytes(32).toString('hex'), { mode: 0o600 });
  writeFileSync(env.PAYCORE__CLUSTER__TOPOLOGY, `
    name = "secure"
    shards = 2
    groups = 1
    replicas = 1
    nodes = [{ id = 1, grpc = "${node}" }]
    gateways = [{ grpc = "${grpc}", http = "${http}" }]
    banks = [
      { name = "sim", number = 1, address = "${bank}", secret = "bank.secret", plaintext = true },
      { name = "strict", number = 2, address = "${strictBank}", secret = "bank.secret", plaintext = true },
    ]
    tls = { ca = "certs/ca.pem", cert = "certs/{id}.pem", key = "certs/{id}.key" }
    passwords = { secret = "passwords.secret" }
    test_clock = { start = "2027-01-15T10:00:00+08:00" }
  `);
  await shell('paycore config certs --out secure/certs --topology secure/cluster.toml', env);
  env.PAYCORE_API_KEY = await shell('paycore keys new --tenant 0 --scope admin --name root --file secure/keys.toml', env);
  await start(['node', '--id', '1', '--data', 'secure/n1', '--threads', '1'], 'stderr', /"opened"/, env);
  await startGateway();
  const quota = fileURLToPath(new URL('../../../examples/cards-quota.json', import.meta.url));
  await shell(`paycore tables publish cards --effective 1970-01-01T00:00:00Z --file '${quota}' --timeout 60s`, env);
  await shell(`paycore treasury cap ${TENANT} 100000000 --currency CNY --lending`, env);
  await call('wallet-defaults', { support_url: SUPPORT_URL });
  bankProcess = (await start(['bank-sim', '--listen', bank, '--secret', 'secure/bank.secret', '--test-clock'], 'stderr', /"listening"/, env)).child;
}

/** Calls the gateway as the operator, for the tenant. A call with a body is a POST. The first call starts the cluster. */
export async function api(path, body, key) {
  await (started ??= startCluster());
  return call(path, body, key);
}

async function call(path, body, key = randomUUID()) {
  const answer = await send(`/v1/${path}`, JSON.stringify(body), path === 'clock:advance' ? {} : { 'Idempotency-Key': key });
  if (answer.status >= 300) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
  return answer.body;
}

/** Sends exactly this text, with a session or else as the operator, and returns any answer. */
export async function send(path, body, more = {}, session) {
  const ca = readFileSync(env.PAYCORE__CLIENT__CA);
  const caller = session ? { Authorization: `Bearer ${session}` } : { Authorization: `Bearer ${env.PAYCORE_API_KEY}`, 'Paycore-Tenant': TENANT };
  const headers = { ...caller, 'Content-Type': 'application/json', 'Grpc-Timeout': '60S', ...more };
  const [response] = await once(request(`${origin}${path}`, { method: body ? 'POST' : 'GET', headers, ca, agent: false }).end(body), 'response');
  return { status: response.statusCode, body: await json(response) };
}

export const balanceOf = async (account) => (await api(account)).posted.amount;

/** The code that the bank has sent to a card's holder. */
export const cardCode = async (lastFour) => (await (await fetch(`http://${bank}/codes/${lastFour}`)).text()).trim();

/** Binds a card whose bank declines every payment. */
export async function bindDeclinedCard(account) {
  await (strictStarted ??= start(['bank-sim', '--listen', strictBank, '--secret', 'secure/bank.secret', '--test-clock', '--decline', '100'], 'stderr', /"listening"/, env));
  return (await api(`${account}/cards`, { bank: 'strict', number: '5555555555554444', label: 'Blocked' })).resource;
}

/** The business date some days after the test clock's. */
export const dateIn = async (days) => new Date(Date.parse((await api('clock')).time) + (days * 24 + 8) * 3_600_000).toISOString().slice(0, 10);

export const advanceTo = (date) => api('clock:advance', { to_time: `${date}T10:00:00+08:00` });

export async function service(title, mode) {
  const { resource } = await api('services', { merchant_account: await merchant(title), code: 's', mode, threshold: 500, risk_cap: fen(9900) });
  await api(`${resource}:waive`, { to: 'live' });
  return resource;
}

export async function merchant(display_name, return_url) {
  const { resource } = await api('accounts', { currency_code: 'CNY', metadata: { merchant: 'true' } });
  await api(`${resource}/payee:set`, { display_name, return_url });
  return resource;
}

/** A verified customer's protected wallet, with ¥10,000 and a card. `prepare` runs before it is protected. */
export async function customer(display_name, prepare = () => {}) {
  const { resource: account } = await api('accounts', { currency_code: 'CNY', opening_balance: fen(1_000_000) });
  await api(`${account}/payee:set`, { display_name });
  await api(`${account}/customer:set-identity`, { class: 3, is_name_checked: true, is_face_checked: true, birth_date: '1990-05-17' });
  await api(`${account}/cards`, { bank: 'sim', number: '6200000000000005', label: 'Salary' });
  await prepare(account);
  await api(`${account}/password:set`, { new_password: PASSWORD });
  await api(`${account}:protect`, { keep_unverified_cards: true });
  return account;
}

export const grantCredit = (account) => api(`${account}/credit-lines`, { product: 'pay-later', limit: fen(500_000), bill_day: 1, decision_id: 'D-1' });
