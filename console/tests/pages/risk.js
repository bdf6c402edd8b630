import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api, fen, open } from '../support/demo.js';

const RULES = `# ${MARKUP}
rule reported_payee: challenge if payee_reporters >= 1
rule large: flag if amount_minor >= 20_000
shadow busy: hold if payments_hour > 2
`;

test('Risk: findings with their rules, a chart for each rule, and reports', async (context) => {
  const [wallet, shop] = [await open('acc_careful', 90_000), await open('acc_lottery')];
  await api(`${wallet}/password:set`, { new_password: '135790' });
  await api(`${wallet}:protect`, {});
  const { text } = await api('risk/rules');
  context.after(() => api('risk/rules:publish', { text }));
  await api('risk/rules:publish', { text: RULES });
  async function pay(minor) {
    await api(`${wallet}/authorizations`, { password: '135790', payments: [{ payee: shop, amount: fen(minor) }] });
    return (await api('transfers', { debit_account: wallet, credit_account: shop, amount: fen(minor) })).transfer;
  }
  const [small, asked] = [await pay(100), await pay(200), await pay(25_000)];
  await api(`${wallet}/fraud-reports:request`, { transfer: asked });
  const states = async () => (await api(`fraud-reports?payer_account=${wallet}`)).data.map(({ state, amount }) => `${state} ${amount.amount}`).sort();

  await visit('risk', { refusals: [/\/endpoint$/] }, async (user) => {
    const { page } = user;
    const [findings, requests, reports] = ['Flagged payments', 'Customers’ requests', 'Reports of fraud'].map((name) => user.panel(name));
    const chart = (name) => page.getByRole('group', { name, exact: true });
    await user.sees('large, busy (shadow)', findings);
    await user.sees('With shadow rules: Hold', findings);
    await user.act(user.button('Report', findings));
    await user.sees('¥250.00', reports);
    assert.deepEqual(await states(), ['reported 25000', 'requested 200']);

    await assert.rejects(pay(300), /RISK_CHALLENGED/);
    await page.reload();
    await user.sees('Matched 1, of which stopped 1', chart('reported_payee'));
    await user.sees('Matched 1, of which stopped 0', chart('large'));
    await user.sees('Matched 2, of which stopped 1', chart('busy'));
    assert.match(await chart('busy').locator('rect title').last().textContent(), /: 2$/);
    await user.audit('risk');
    await page.getByText('The published rule file').click();
    await user.sees(MARKUP);

    await findings.getByLabel('Rule', { exact: true }).selectOption('reported_payee');
    await user.row('¥250.00', 'large').waitFor({ state: 'detached' });
    await user.row('¥3.00', 'Challenge', 'Stopped').waitFor();

    await user.act(user.button('Dismiss', requests));
    await user.act(user.button('Withdraw', reports));
    assert.deepEqual(await states(), []);
    await user.act('Only flag payments');
    await user.sees('Rules only flag');
    await user.act('Enforce the rules');
    await user.sees('Rules can stop payments');

    await user.goTo(small.replace('transfers', 'payments'));
    await user.act('Report as fraud');
    assert.deepEqual(await states(), ['reported 100']);
  });
});
