// A phone whose Chromium has a virtual authenticator, and the signed requests that it makes.

import assert from 'node:assert/strict';
import { onPhone, signedIn } from './phone.js';
import { byName, send } from './secure.js';

const AUTHENTICATOR = { protocol: 'ctap2', transport: 'internal', hasResidentKey: true, hasUserVerification: true, isUserVerified: true };

/** Gives a tab an authenticator. The result sends it a command of the DevTools protocol's WebAuthn domain. */
export async function addAuthenticator(page) {
  const devTools = await page.context().newCDPSession(page);
  await devTools.send('WebAuthn.enable');
  const { authenticatorId } = await devTools.send('WebAuthn.addVirtualAuthenticator', { options: AUTHENTICATOR });
  return (command, more) => devTools.send(`WebAuthn.${command}`, { authenticatorId, ...more });
}

/** `onPhone` at `localhost`, with an authenticator. */
export async function onPasskeyPhone(account, route, options, path) {
  await onPhone(byName(await signedIn(account, route)), options, async (phone) => path(phone, await addAuthenticator(phone.page)));
}

/** Enrols a passkey on the security screen. */
export async function enrol(phone) {
  await phone.goTo('/passkeys');
  await phone.tap('Set up a passkey');
  await phone.approve(/Set up a passkey/);
  await phone.sees('This device');
}

/** Checks what the sheet shows, and confirms it with the passkey. */
export async function confirm(phone, shown = /./) {
  const button = phone.control('Confirm with your passkey', phone.sheet);
  await button.waitFor();
  assert.match((await phone.sheet.innerText()).replace(/\s+/g, ' '), shown);
  await button.click();
}

/** Confirms, and holds the signed request before it leaves the browser. */
export async function confirmAndHold(phone, url) {
  let hold;
  const held = new Promise((resolve) => (hold = resolve));
  await phone.page.route(url, hold, { times: 1 });
  await confirm(phone);
  const route = await held;
  const headers = route.request().headers();
  const signed = {
    path: new URL(route.request().url()).pathname, body: route.request().postData(), session: headers.authorization.replace('Bearer ', ''),
    fields: Object.fromEntries(new URLSearchParams(headers['paycore-signature'])),
  };
  return { route, signed };
}

/** Sends a signed request with its session, or without one as the operator. It waits for the session's rate limit. */
export async function sendSigned({ path, body, fields, session }) {
  for (;;) {
    const answer = await send(path, body, { 'Paycore-Signature': String(new URLSearchParams(fields)) }, session);
    if (answer.body.code !== 'RATE_LIMITED') return answer;
    await new Promise((resume) => setTimeout(resume, 200));
  }
}
