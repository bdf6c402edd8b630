// A visit to the console, and what must hold on every page.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import axe from 'axe-core';
import { chromium } from 'playwright-core';
import * as demo from './demo.js';

/** A debug build on a busy machine is slow. A test that passes never waits this long. */
const WAIT_MS = 60_000;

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
  context.setDefaultTimeout(Number(process.env.CONSOLE_WAIT_MS ?? WAIT_MS));
  const page = await context.newPage();
  const faults = [];
  page.on('pageerror', (error) => faults.push(error.stack));
  page.on('dialog', (dialog) => faults.push(`a script ran: ${dialog.message()}`) && dialog.dismiss());
  page.on('request', (request) => new URL(request.url()).origin !== origin && faults.push(`another origin: ${request.url()}`));
  page.on('console', (message) => {
    const { url } = message.location();
    const isExpected = message.text().startsWith('Failed to load resource') && refusals.some((refusal) => refusal.test(url));
    if (['error', 'warning'].includes(message.type()) && !isExpected) faults.push(`${message.text()} (${url})`);
  });
  try {
    await useFreshBuild(page);
    await page.goto(`${origin}/#/${address}`);
    await path(new Visit(page, env));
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
    Object.assign(this, { page, env, dialog: page.getByRole('dialog') });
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
    return this.dialog.getByRole('group', { name: 'Command line' }).locator('pre').innerText();
  }

  submit() {
    return this.dialog.locator('button.primary').click();
  }

  /** Submits the dialog, and returns the secret that it then shows. */
  async submitForSecret() {
    await this.submit();
    const secret = await this.dialog.getByRole('group', { name: 'Secret' }).locator('pre').innerText();
    await this.button('Close').click();
    return secret;
  }

  /** Carries an action out, and then runs its command line. */
  async act(button, values) {
    const line = await this.fill(button, values);
    await this.submit();
    await this.dialog.waitFor({ state: 'detached' });
    return this.run(line);
  }

  /** Under the same idempotency key, only the same request is replayed. So a replay shows that the line does what the form did. */
  async run(line) {
    const hasKey = line.includes('--idempotency-key');
    const output = await demo.shell(hasKey ? `${line} -o json` : line, this.env);
    // These print the object instead of the outcome. Another request under the key would still fail.
    if (hasKey && !/^paycore (service-order|score) /.test(line)) assert.match(output, /"replayed": true/, line);
    return output;
  }

  /** Checks what is on the screen: in English, light and wide; then in Chinese, dark and at a phone's width. */
  async audit(name) {
    const { page } = this;
    await page.locator('main [aria-busy=true]').first().waitFor({ state: 'detached' });
    await page.evaluate(axe.source);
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

  async checkLook(name) {
    const { violations } = await this.page.evaluate(() => window.axe.run({ resultTypes: ['violations'] }));
    const serious = violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
    assert.deepEqual(serious.map(({ id, nodes }) => `${id}: ${nodes.map((node) => node.html).join(' ')}`), [], name);
    assert(await this.page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} scrolls sideways`);
    assert.equal(await this.page.locator('body :is(script, img)').count(), 0, 'a text became markup');
    const folder = process.env.CONSOLE_SCREENSHOTS;
    if (folder) await this.page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
  }
}
