import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api, keyedGateway, shell } from '../support/demo.js';

const TENANT = 9;

/** One case for each list, two disputes, and no debt to recover yet. */
const CASES = `
  for name in applicant debtor buyer store; do paycore account open --currency CNY --alias acc_$name; done
  paycore customer identity acc_applicant --class 3 --name-checked --face-checked
  echo 6200000000000005 | paycore card bind acc_applicant sim --label salary
  paycore credit apply acc_applicant --born 1990-05-17 --limit 3000
  paycore score open acc_applicant --born 1990-05-17
  paycore score complaint acc_applicant --case C-9
  paycore score appeal acc_applicant 1 --statement 'I returned the bicycle'
  printf '%s\\n' loan_id,account,principal,periods,model,start_date,paid_periods L-9,acc_debtor,2400,12,listed,2026-07-01,2 > cases.csv
  paycore credit import cases.csv --currency CNY --due-after-days 8
  paycore credit open acc_buyer --limit 5000 --decision D-9
  paycore account set-metadata acc_store --metadata merchant=true
  paycore credit pay acc_buyer acc_store 1200
  for price in 300 40; do
    bought=$(paycore credit pay acc_buyer acc_store $price)
    paycore credit dispute acc_buyer $(grep -om1 'tr_[0-9-]*' <<< "$bought") --reason "$STATEMENT"
  done
  paycore credit request-restructuring acc_buyer --periods 9 --reason 'I lost my job'`;

async function openCase(user, list, text) {
  await user.goTo('lending');
  await user.panel(list).locator('tr', { hasText: text }).getByRole('link', { name: 'Review' }).click();
  await user.panel('Facts').waitFor();
}

async function confirm(user, button, values) {
  const line = await user.fill(button, values);
  await user.dialog.getByLabel('cannot be undone').check();
  return line;
}

/** Decides with a double click, and checks that the dialog's command line is the same request. */
async function decide(user, button, values) {
  const line = await confirm(user, button, values);
  await user.dialog.locator('button.primary').dblclick();
  await user.dialog.waitFor({ state: 'detached' });
  await user.run(line);
}

/** Another lender makes the same decision while the dialog is open. */
async function isOvertaken(user, button, values, error) {
  const line = await confirm(user, button, values);
  await shell(`${line}-other`, user.env);
  await user.submit();
  await user.sees(error, user.dialog);
  await user.checkLook('case-overtaken');
  await user.button('Cancel').click();
}

/** Another lender decides after this one's dialog has checked the case, and before its request arrives. */
async function isRaced(user, button, values, otherReason) {
  const line = await confirm(user, button, values);
  const race = async (route) => {
    await shell(line.replace(values.reason, otherReason), user.env);
    await route.fallback();
  };
  await user.page.route(/:correct$/, race, { times: 1 });
  await user.submit();
  await user.sees('This case has changed', user.dialog);
  await user.button('Cancel').click();
}

test('Cases: a lender’s key decides one from each work list', async () => {
  const { origin, env } = await keyedGateway();
  const newKey = (scope) => shell(`paycore keys new --tenant ${TENANT} --scope ${scope} --name cases-${scope}`, env);
  const [lenderKey, readKey] = [await newKey('lender'), await newKey('read')];
  await shell(`paycore treasury cap ${TENANT} 100000 --currency CNY --lending`, env);
  await shell(CASES, { ...env, PAYCORE__CLIENT__TENANT: String(TENANT), STATEMENT: MARKUP });

  await visit('lending', { origin, env: { ...env, PAYCORE_API_KEY: lenderKey }, refusals: [/\/(caller|score)$/, /:(decide|correct)$/, /\/quote\?/] }, async (user) => {
    const [facts, plan] = [user.panel('Facts'), user.panel('Restructuring plan')];
    await user.signIn(readKey);
    await openCase(user, 'Overdue lines', 'acc_debtor');
    await user.sees('It covers the overdue principal', plan);
    await user.sees('sign in with a lender’s key');
    assert.equal(await user.panel('Decision').getByRole('button').or(user.button('Restructure')).count(), 0);
    await user.button('Sign out').click();
    await user.signIn(lenderKey);

    await isOvertaken(user, 'Waive charges', { amount: '5', reason: 'Goodwill' }, 'This case has changed');
    await user.row('Waived', 'Goodwill', '¥5.00').waitFor();
    await isRaced(user, 'Waive charges', { amount: '3', reason: 'Second' }, 'First');
    await user.row('Waived', 'First', '¥3.00').waitFor();
    assert.equal(await user.row('Waived', 'Second').count(), 0);
    // A rejected correction uses up a key too, and must not block the next one.
    await confirm(user, 'Waive charges', { amount: '90000', reason: 'Mistyped' });
    await user.submit();
    await user.dialog.getByRole('alert').waitFor();
    await user.dialog.locator('[name=amount]').fill('1');
    await user.submit();
    await user.row('Waived', 'Mistyped', '¥1.00').waitFor();
    await user.audit('case-overdue');
    await user.fill('Write off', { reason: 'Not confirmed' });
    await user.submit();
    await user.button('Cancel').click();
    await decide(user, 'Write off', { reason: '失联 100%' });
    await user.sees('no longer open');

    await openCase(user, 'Referred applications', 'No score');
    await user.sees(/Requested limit\s*¥3,000\.00/, facts);
    await confirm(user, 'Grant the application', { limit: '900000', reason: ' ' });
    await user.submit();
    await user.sees('Give a reason', user.dialog);
    await user.dialog.getByLabel('Reason').fill('Too generous');
    await user.submit();
    await user.sees('at most ¥200,000.00', user.dialog);
    await user.button('Cancel').click();
    await decide(user, 'Grant the application', { limit: '2000', reason: 'Payslip seen' });
    await user.row('pay-later', 'Active', '¥2,000.00').waitFor();

    await openCase(user, 'Score appeals', 'bicycle');
    await user.sees('C-9', facts);
    await decide(user, 'Uphold the appeal', { reason: 'Bicycle found' });
    await user.sees('Upheld', facts);

    await openCase(user, 'Open disputes', '¥300.00');
    await user.sees(MARKUP, facts);
    await user.sees('acc_store', facts);
    await decide(user, 'Uphold the dispute', { reason: 'Never delivered' });
    await user.row('Dispute upheld', 'Never delivered', '¥300.00').waitFor();
    await openCase(user, 'Open disputes', '¥40.00');
    await isOvertaken(user, 'Reject the dispute', { reason: 'Signed for' }, 'decided or ended in the meantime');

    await openCase(user, 'Restructuring requests', 'I lost my job');
    assert.equal(await plan.getByLabel('Periods').inputValue(), '9');
    await plan.getByLabel('Annual rate').fill('90');
    await user.sees(/COST_CAP_EXCEEDED|TERMS_NOT_AGREED/, plan);
    assert.equal(await user.button('Restructure').count(), 0);
    await plan.getByLabel('Annual rate').fill('');
    await user.sees(/Principal\s*¥1,240\.00\s*Cost\s*¥74\.40/, plan);
    await decide(user, 'Restructure', { reason: 'Hardship' });
    await user.row('Restructuring granted', '¥1,240.00').waitFor();

    await openCase(user, 'Debts to recover', 'Written off');
    await decide(user, 'Forgive debt', { reason: 'No assets' });
    await user.sees(/Owed\s*¥0\.00/, facts);
    await user.follow('← Lending');
    await user.page.getByText('None open').nth(5).waitFor();
  });

  const { data } = await api('audit/records?actor=key:cases-lender&limit=100');
  const reasons = ['Goodwill', 'First', 'Mistyped', '失联 100%', 'Payslip seen', 'Bicycle found', 'Never delivered', 'Signed for', 'Hardship', 'No assets'];
  assert.deepEqual(data.map(({ reason }) => reason).sort(), reasons.sort());
});
