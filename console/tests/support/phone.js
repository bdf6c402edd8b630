// A phone with the wallet, and what must hold on every screen.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { WAIT_MS, browser, checkLook } from './browser.js';
import * as secure from './secure.js';

const TOKEN = /pc[sl]_\w/;
/** Chromium warns that a passkey is not also asked for as RSA, which paycore does not verify. */
const ONLY_P256 = /^publicKey\.pubKeyCredParams is missing/;

/** The address at which a tenant's server would open a screen for a customer. */
export async function signedIn(account, route = '/', label = 'Phone') {
  const { wallet_url } = await secure.api(`${account}/sessions`, { label, ttl_ms: 86_400_000 });
  return wallet_url.replace('#/?', `#${route}?`);
}

/**
 * Opens an address and runs a path. It fails on a console error, an alert, a request to another origin than `shop`, and a token in an
 * address, a referrer or the gateway's log. Chromium logs every 4xx answer as an error, so `refusals` names those that the path expects.
 */
export async function onPhone(address, { refusals = [], shop }, path) {
  const context = await browser.newContext({
    viewport: { width: 375, height: 740 }, hasTouch: true, locale: 'en-US', reducedMotion: 'reduce', ignoreHTTPSErrors: true,
  });
  context.setDefaultTimeout(WAIT_MS);
  const origins = [address, shop].filter(Boolean).map((url) => new URL(url).origin);
  const faults = [];
  context.on('weberror', (error) => faults.push(error.error().stack));
  context.on('dialog', (dialog) => faults.push(`a script ran: ${dialog.message()}`) && dialog.dismiss());
  context.on('request', (request) => {
    const [url, { referer }] = [new URL(request.url()), request.headers()];
    if (!origins.includes(url.origin)) faults.push(`another origin: ${url}`);
    if (referer || TOKEN.test(url.pathname + url.search)) faults.push(`${url} has a token, or the referrer ${referer}`);
  });
  context.on('console', (message) => {
    const { url } = message.location();
    const isExpected = message.text().startsWith('Failed to load resource') && refusals.some((refusal) => refusal.test(url));
    if (['error', 'warning'].includes(message.type()) && !isExpected && !ONLY_P256.test(message.text())) faults.push(`${message.text()} (${url})`);
  });
  if (shop) await context.route(`${origins[1]}/**`, (route) => route.fulfill({ contentType: 'text/html', body: '<link rel="icon" href="data:,">' }));
  // With $WALLET_BUILD, the script and the styles come from that folder, uncompressed. The size test then fails.
  const build = process.env.WALLET_BUILD;
  if (build) await context.route('**/wallet/wallet.*', (route) => route.fulfill({ path: join(build, route.request().url().split('/').pop()) }));
  const phone = new Phone(await context.newPage());
  try {
    await phone.page.goto(address);
    assert.doesNotMatch(await phone.page.evaluate(() => location.href), TOKEN);
    await path(phone);
    assert.deepEqual(faults, []);
    assert.doesNotMatch(secure.gatewayLog(), TOKEN);
  } catch (error) {
    process.stderr.write(`${[...faults, await phone.page.locator('body').innerText()].join('\n')}\n`);
    throw error;
  } finally {
    await context.close();
  }
}

export class Phone {
  constructor(page) {
    Object.assign(this, { page, main: page.locator('main'), sheet: page.getByRole('dialog') });
  }

  /** The button or link whose name starts with a text. */
  control(name, within = this.page) {
    const start = new RegExp(`^${name.replace(/[.*+?()[\]]/g, '\\$&')}(?!\\w)`);
    return within.getByRole('button', { name: start }).or(within.getByRole('link', { name: start })).first();
  }

  async tap(...names) {
    for (const name of names) await this.control(name).click();
  }

  async fill(values) {
    for (const [label, value] of Object.entries(values)) await this.main.getByLabel(label).first().fill(value);
  }

  choose(name) {
    return this.page.getByRole('radio', { name }).check();
  }

  sees(text, within = this.main) {
    return within.getByText(text).first().waitFor();
  }

  goTo(route) {
    return this.page.evaluate((hash) => (location.hash = hash), route);
  }

  /** Checks what the sheet shows before the password, and types that in. */
  async type(shown, password = secure.PASSWORD) {
    const field = this.sheet.getByLabel('Payment password');
    await field.waitFor();
    assert.match((await this.sheet.innerText()).replace(/\s+/g, ' '), shown);
    await field.fill(password);
  }

  submit() {
    return this.sheet.locator('form .primary').click();
  }

  /** Gives the password for a request that has no receipt. */
  async approve(shown) {
    await this.type(shown);
    await this.submit();
    await this.sheet.waitFor({ state: 'detached' });
  }

  /** The calls to the API that a step makes, such as `GET envelopes/env_…`. */
  async callsOf(step) {
    const calls = [];
    const note = (request) => request.url().includes('/v1/') && calls.push(`${request.method()} ${request.url().split('/v1/')[1]}`);
    this.page.on('request', note);
    await step();
    this.page.off('request', note);
    return calls;
  }

  /** Runs a step whose write is carried out, but whose first answer is lost. */
  async losingAnswer(url, step) {
    await this.page.route(url, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await Promise.all([this.page.waitForResponse(url), step()]);
  }

  /** Opens a screen whose first read of `url` fails, and waits until it has recovered. */
  async openAfterOutage(name, url) {
    const fail = (route) => route.abort();
    await this.page.route(url, fail);
    await this.tap(name);
    await this.sees('There is no connection.');
    await this.page.unroute(url, fail);
    await this.main.getByRole('alert').waitFor({ state: 'detached' });
  }

  /** Taps a button while the wallet is frozen, which must be said before any password is asked for. */
  async tapWhileFrozen(name, account) {
    await secure.api(`${account}:freeze`, { scope: 'debit', authority: 'risk' });
    await this.tap(name);
    await this.sees('This wallet is frozen.');
    assert.equal(await this.sheet.count(), 0);
    await secure.api(`${account}:unfreeze`, { authority: 'risk' });
  }

  async closeReceipt() {
    await this.sees('Successful', this.sheet);
    await this.control('Done', this.sheet).click();
    await this.sheet.waitFor({ state: 'detached' });
  }

  async pay(shown) {
    await this.type(shown);
    await this.submit();
    await this.closeReceipt();
  }

  async audit(name) {
    await this.page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
    assert.equal(await this.page.locator(`a[href="${secure.SUPPORT_URL}"]`).count(), await this.page.getByText(/customer support|客服/i).count(), 'support has no link');
    await checkLook(this.page, `wallet-${name}`, false);
  }
}
