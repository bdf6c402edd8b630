// An assertion that Chromium made pays the request that it was made for, once, and nothing else.

import assert from 'node:assert/strict';
import { createHash, createPrivateKey, generateKeyPairSync, sign } from 'node:crypto';
import { test } from 'node:test';
import { fen } from '../support/demo.js';
import { confirmAndHold, enrol, onPasskeyPhone, sendSigned } from '../support/passkey.js';
import { createObjects, validRequests } from '../support/routes.js';
import { PASSWORD, api, balanceOf, customer, merchant } from '../support/secure.js';

const PAY = /:pay$/;
const [USER_PRESENT, USER_VERIFIED, FLAGS_AT] = [1, 4, 32];

/**
 * The routes that refuse a valid request before its signature counts: this cluster has no webhooks, card verification, credit mark, alias,
 * stored API key, payment in suspense or unclaimed amount.
 */
const REFUSED_EARLIER = /endpoint:(set|replay)$|\{card\}:confirm$|:amend$|^\/v1\/(aliases\/|api-keys|suspense:clear|unclaimed)/;

const bytesOf = (text) => Buffer.from(text, 'base64url');
const sha256 = (data) => createHash('sha256').update(data).digest();
const withFields = (signed, fields) => ({ ...signed, fields: { ...signed.fields, ...fields } });

function flip(text, index, bits = 1) {
  const bytes = bytesOf(text);
  bytes[index < 0 ? bytes.length + index : index] ^= bits;
  return bytes.toString('base64url');
}

/** Signs an assertion's parts again, as an authenticator or a browser that breaks the rules would. */
function signAgain(signed, privateKey) {
  const { authenticator_data, client_data } = signed.fields;
  return withFields(signed, { signature: sign('sha256', Buffer.concat([bytesOf(authenticator_data), sha256(bytesOf(client_data))]), privateKey).toString('base64url') });
}

async function holdPayment(phone, payee) {
  await phone.goTo(payee.replace('accounts', '/pay'));
  await phone.fill({ Amount: '10', Note: '茶' });
  await phone.tap('Continue');
  return confirmAndHold(phone, PAY);
}

/** Sends it with its session and with an API key. Only the session can be refused for naming another wallet. */
async function assertRefused(what, signed, codes = /^SIGNATURE_INVALID$/) {
  for (const session of [signed.session, undefined]) {
    const { body } = await sendSigned({ ...signed, session });
    if (!(session && body.code === 'PERMISSION_DENIED')) assert.match(String(body.code), codes, `${what}: ${JSON.stringify(body)}`);
  }
}

test('Wallet signatures: an assertion is refused if any part of it or of the payment changes, once it expires, and without its key', async () => {
  const [me, other, shop] = [await customer('Lin'), await customer('Chen'), await merchant('Teahouse')];
  const [{ name: card }] = (await api(`${me}/customer`)).cards;
  const stranger = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const enrolStranger = (account) => api(`${account}/device-keys`, { password: PASSWORD, public_key: stranger.publicKey.export({ type: 'spki', format: 'der' }).toString('base64url') });
  const [secondKey, othersKey] = [await enrolStranger(me), await enrolStranger(other)];

  await onPasskeyPhone(me, '/me', { refusals: [PAY] }, async (phone, authenticator) => {
    await enrol(phone);
    const [credential] = (await authenticator('getCredentials')).credentials;
    const privateKey = createPrivateKey({ key: Buffer.from(credential.privateKey, 'base64'), type: 'pkcs8', format: 'der' });
    const { route, signed } = await holdPayment(phone, shop);
    const { fields } = signed;

    const clientData = (change) => ({ client_data: Buffer.from(JSON.stringify({ ...JSON.parse(bytesOf(fields.client_data)), ...change })).toString('base64url') });
    const ofAssertion = {
      'relying party': { authenticator_data: flip(fields.authenticator_data, 0) },
      'user presence': { authenticator_data: flip(fields.authenticator_data, FLAGS_AT, USER_PRESENT) },
      'user verification': { authenticator_data: flip(fields.authenticator_data, FLAGS_AT, USER_VERIFIED) },
      origin: clientData({ origin: 'https://shop.example' }),
      // A gateway on 127.0.0.1 accepts every port of localhost, but none of its subdomains.
      'origin’s subdomain': clientData({ origin: 'https://other.localhost' }),
      type: clientData({ type: 'webauthn.create' }),
      challenge: clientData({ challenge: sha256('another').toString('base64url') }),
    };
    for (const [what, change] of Object.entries(ofAssertion)) {
      await assertRefused(what, withFields(signed, change));
      await assertRefused(`${what}, signed again`, signAgain(withFields(signed, change), privateKey));
    }

    const ofHeader = {
      key: secondKey.name, expires: String(Number(fields.expires) + 1), idempotency_key: 'another', public_key: secondKey.public_key,
      signature: flip(fields.signature, -1), authenticator_data: flip(fields.authenticator_data, -1), client_data: clientData({ more: 1 }).client_data,
    };
    assert.deepEqual(Object.keys(ofHeader).sort(), Object.keys(fields).sort());
    for (const [name, value] of Object.entries(ofHeader)) {
      await assertRefused(name, withFields(signed, { [name]: value }));
      const rest = Object.entries(fields).filter(([field]) => field !== name);
      await assertRefused(`no ${name}`, { ...signed, fields: Object.fromEntries(rest) }, /^(SIGNATURE_INVALID|INVALID_FIELD)$/);
    }
    await assertRefused('another wallet’s key', withFields(signed, { key: othersKey.name }));
    const impostor = signAgain(withFields(signed, { public_key: secondKey.public_key }), stranger.privateKey);
    await assertRefused('another key under this name', impostor, /^(SIGNATURE_INVALID|DEVICE_KEY_NOT_FOUND)$/);

    const body = JSON.parse(signed.body);
    const ofBody = [{ payee: other }, { amount: fen(1001) }, { amount: { ...body.amount, currency: 'USD' } }, { memo: '酒' }, { memo: undefined }, { memo: undefined, from_card: card }];
    assert.deepEqual(Object.keys(body), ['payee', 'amount', 'memo']);
    for (const change of ofBody) await assertRefused(JSON.stringify(change), { ...signed, body: JSON.stringify({ ...body, ...change }) });
    await assertRefused('a space', { ...signed, body: `${signed.body} ` });
    await assertRefused('path', { ...signed, path: `/v1/${other}:pay` });
    assert.deepEqual([await balanceOf(me), await balanceOf(other)], [1_000_000, 1_000_000]);

    // None of that has used up the idempotency key.
    await route.continue();
    await phone.closeReceipt();

    // Signing again is not what the refusals above were for.
    const control = await holdPayment(phone, shop);
    assert.equal((await sendSigned(signAgain(control.signed, privateKey))).body.replayed, false);
    await control.route.continue();
    await phone.closeReceipt();

    const expired = await holdPayment(phone, shop);
    await api('clock:advance', { duration_ms: 120_001 });
    await assertRefused('expired', expired.signed, /^SIGNATURE_EXPIRED$/);
    await expired.route.continue();
    await phone.tap('Use the passkey');

    const removed = await confirmAndHold(phone, PAY);
    await api(`${fields.key}:revoke`, {});
    await assertRefused('removed', removed.signed, /^DEVICE_KEY_NOT_FOUND$/);
    assert.equal(await balanceOf(me), 998_000);
  });
});

test('Wallet signatures: an assertion that has paid does nothing on any other route', async (context) => {
  let objects;
  const me = await customer('Lin', async (account) => (objects = await createObjects(account)));
  const requests = await validRequests(objects);
  assert(requests.length > 100);
  await onPasskeyPhone(me, '/me', {}, async (phone) => {
    await enrol(phone);
    const { route, signed } = await holdPayment(phone, objects.shop);
    await route.continue();
    await phone.closeReceipt();
    // The home screen's polls would use up the session's rate limit.
    await phone.goTo('/sessions');

    const books = () => Promise.all([me, objects.shop, objects.line].map(async (name) => {
      const { posted, held, owed, state } = await api(name);
      return { posted, held, owed, state };
    }));
    const before = await books();
    const [faults, codes] = [[], {}];
    for (const { route: name, path, body: valid } of requests.filter(({ path }) => path !== signed.path)) {
      for (const [body, session] of [[signed.body, signed.session], [signed.body], [valid, signed.session], [valid]]) {
        const { status, body: answer } = await sendSigned({ ...signed, path, body, session });
        codes[answer.code] = (codes[answer.code] ?? 0) + 1;
        // A valid request must get as far as its signature, or its refusal would show nothing.
        const isForSignature = ['SIGNATURE_INVALID', 'KEY_REUSED'].includes(answer.code) || answer.detail?.startsWith('/signature:');
        const isUntested = body === valid && !session && !isForSignature && !REFUSED_EARLIER.test(name);
        if (status < 400 || status >= 500 || isUntested) faults.push(`${name} ${session ? 'session' : 'key'} ${body}: ${status} ${answer.code} ${answer.detail}`);
      }
    }
    context.diagnostic(`${requests.length - 1} routes: ${JSON.stringify(codes)}`);
    assert.deepEqual(faults, []);
    assert.deepEqual(await books(), before);
    // It was still good for its own request all that time.
    assert(Date.parse((await api('clock')).time) < Number(signed.fields.expires), 'the signature expired meanwhile');
    assert.equal((await sendSigned(signed)).body.replayed, true);
  });
});
