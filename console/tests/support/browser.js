// A visit to the console, and what must hold on every page.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import axe from 'axe-core';
import { chromium } from 'playwright-core';
import * as demo from './demo.js';

/** A debug build on a busy machine is slow. A test that passes never waits this long. */
export const WAIT_MS = Number(process.env.CONSOLE_WAIT_MS ?? 60_000);

const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 360, height: 740 };

/** Every user-written text in the tests. As markup it would run code and load a file. */
export const MARKUP = `<script>alert('x')</script><img src=x>`;

const candidates = process.env.PATH.split(delimiter).flatMap((path) => ['chromium', 'chromium-browser'].map((name) => join(path, name)));
const executablePath = candidates.find(existsSync);
assert(executablePath, 'chromium is not on the PATH');
export const browser = await chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic'] });

/** With $CONSOLE_BUILD, the script and the styles come from that folder instead of the binary. */
async function useFreshBuild(page) {
  const folder = process.env.CONSOLE_BUILD;
  if (folder) await page.route('**/console/*', (route) => route.fulfill({ path: join(folder, route.request().url().split('/').pop()) }));
}

/**
 * Opens a page, runs a path through it, and fails on a console error, an alert or a request to another origin.
 * Chromium logs every 4xx answer as an error, so `refusals` names the requests that the path expects to be refused.
 */
export async function visit(address, { origin = demo.origin, env, refusals = [] }, path) {
  const context = await browser.newContext({ viewport: DESKTOP, locale: 'en-US', colorScheme: 'light', reducedMotion: 'reduce' });
  context.setDefaultTimeout(WAIT_MS);
  const page = await context.newPage();
  const faults = [];
  // The console asks whether an alias is free.
  const expected = [...refusals, /\/aliases\/acc_\w+$/];
  const user = new Visit(page, env);
  page.on('pageerror', (error) => faults.push(error.stack));
  page.on('dialog', (dialog) => faults.push(`a script ran: ${dialog.message()}`) && dialog.dismiss());
  page.on('request', (request) => new URL(request.url()).origin !== origin && faults.push(`another origin: ${request.url()}`));
  page.on('console', (message) => {
    const { url } = message.location();
    const isExpected = message.text().startsWith('Failed to load resource') && (user.lost.has(url) || expected.some((refusal) => refusal.test(url)));
    if (['error', 'warning'].includes(message.type()) && !isExpected) faults.push(`${message.text()} (${url})`);
  });
  try {
    await useFreshBuild(page);
    await page.goto(`${origin}/#/${address}`);
    await path(user);
    assert.deepEqual(faults, []);
  } catch (error) {
    process.stderr.write(`${[...faults, await page.locator('body').innerText()].join('\n')}\n`);
    throw error;
  } finally {
    await context.close();
  }
}

class Visit {
  constructor(page, env) {
    Object.assign(this, { page, env, lost: new Set(), dialog: page.getByRole('dialog') });
  }

  button(name, within = this.page) {
    return within.getByRole('button', { name, exact: true });
  }

  panel(name) {
    return this.page.getByRole('region', { name });
  }

  /** The table rows that contain all these texts. */
  row(...texts) {
    return texts.reduce((rows, hasText) => rows.filter({ hasText }), this.page.locator('tbody tr'));
  }

  /** The cells of an account's T-account, row by row. */
  cellsOf(name) {
    return this.page.getByRole('table', { name, exact: true }).locator('td').allInnerTexts();
  }

  async signIn(key) {
    await this.page.getByLabel('API key').fill(key);
    await this.button('Sign in').click();
  }

  goTo(address) {
    return this.page.evaluate((hash) => (location.hash = hash), `#/${address}`);
  }

  follow(name) {
    return this.page.getByRole('link', { name }).first().click();
  }

  /** Waits for a text to be visible. */
  sees(text, within = this.page.locator('main')) {
    return within.getByText(text).first().waitFor();
  }

  /** Opens an action's dialog, fills it in, and returns the command line that it shows. */
  async fill(button, values = {}) {
    await (typeof button === 'string' ? this.button(button) : button).click();
    for (const [name, value] of Object.entries(values)) {
      const field = this.dialog.locator(`[name=${name}]`);
      await ((await field.evaluate((element) => element.tagName)) === 'SELECT' ? field.selectOption(value) : field.fill(value));
    }
    return this.dialog.getByRole('group', { name: /Command line|命令行/ }).locator('pre').innerText();
  }

  submit() {
    return this.dialog.locator('button.primary').click();
  }

  /** Submits the dialog, and returns the secrets that it then shows, by title. */
  async submitForSecrets() {
    await this.submit();
    await this.dialog.getByRole('group', { name: 'secret' }).first().waitFor();
    const secrets = await this.dialog.getByRole('group').evaluateAll((groups) => groups.map((group) => [group.ariaLabel, group.querySelector('pre').textContent]));
    await this.button('Close').click();
    return Object.fromEntries(secrets);
  }

  /** Submits the dialog. Its first write is carried out, but the answer is lost. */
  async submitAndLoseAnswer() {
    let isLost = false;
    const lose = async (route, request) => {
      if (isLost || request.method() !== 'POST' || request.url().endsWith('audit:run')) return route.fallback();
      isLost = true;
      this.lost.add(request.url());
      await route.fetch();
      await route.abort();
    };
    await this.page.route('**/v1/**', lose);
    await this.submit();
    await this.button('Retry').waitFor();
    await this.page.unroute('**/v1/**', lose);
  }

  /** Carries an action out, and then runs its command line. A write loses its first answer, and is retried with the same key. */
  async act(button, values, { onlyReads, message } = {}) {
    const line = await this.fill(button, values);
    if (!onlyReads) {
      await this.submitAndLoseAnswer();
      await this.sees(/--idempotency-key \S+/.exec(line)?.[0] ?? line, this.dialog);
    }
    await Promise.all([message && this.sees(message, this.page.getByRole('status')), this.submit()]);
    await this.dialog.waitFor({ state: 'detached' });
    return this.run(line);
  }

  /** Answers the next such request with a final error, in the gateway's place. */
  refuseOnce(url, code) {
    const answer = { status: 422, contentType: 'application/problem+json', json: { code, detail: 'refused by the test' } };
    return this.page.route(url, (route) => route.fulfill(answer), { times: 1 });
  }

  /** Submits an action, waits for its error, and closes it. */
  async isRefused(button, values, error) {
    await this.fill(button, values);
    await this.submit();
    await this.sees(error, this.dialog);
    await this.page.keyboard.press('Escape');
    await this.dialog.waitFor({ state: 'detached' });
  }

  /** Under the same idempotency key, only the same request is replayed. So a replay shows that the line does what the form did. */
  async run(line) {
    const hasKey = line.includes('--idempotency-key');
    const output = await demo.shell(hasKey ? `${line} -o json` : line, this.env);
    // These print the object instead of the outcome. Another request under the key would still fail.
    if (hasKey && !/^paycore (service-order|score|credit decide) /.test(line)) assert.match(output, /"replayed": true/, line);
    return output;
  }

  /** Checks what is on the screen: in English, light and wide; then in Chinese, dark and at a phone's width. */
  async audit(name) {
    const { page } = this;
    await page.locator('main [aria-busy=true]').first().waitFor({ state: 'detached' });
    await this.checkLook(`${name}-desktop`);
    await this.button('Dark').click();
    await this.button('中文').click();
    await page.setViewportSize(PHONE);
    assert.equal(await page.locator('html').getAttribute('lang'), 'zh-CN');
    assert.match(await page.locator('main').innerText(), /\p{Script=Han}/u);
    await this.checkLook(`${name}-phone`);
    await page.setViewportSize(DESKTOP);
    await this.button('浅色').click();
    await this.button('English').click();
  }

  checkLook(name) {
    return checkLook(this.page, name);
  }
}

/** Fails on a serious axe finding, on sideways scrolling and on a text that became markup. With $CONSOLE_SCREENSHOTS, it saves a picture. */
export async function checkLook(page, name, fullPage = true) {
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source);
  const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ['violations'] }));
  const serious = violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
  assert.deepEqual(serious.map(({ id, nodes }) => `${id}: ${nodes.map((node) => node.html).join(' ')}`), [], name);
  assert(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} scrolls sideways`);
  assert.equal(await page.locator('body :is(script, img)').count(), 0, 'a text became markup');
  const folder = process.env.CONSOLE_SCREENSHOTS;
  if (folder) await page.screenshot({ path: join(folder, `${name}.png`), fullPage });
}
