import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MARKUP, visit } from '../support/browser.js';
import { api, open, shell } from '../support/demo.js';

test('Lending: the portfolio, its CSV, and the work lists', async () => {
  const late = await open('acc_late');
  await open('acc_later');
  await shell(`printf '%s\\n' loan_id,account,principal,periods,model,start_date,paid_periods \\
    L-1,acc_late,1200,12,listed,2026-07-01,4 L-2,acc_later,2400,12,listed,2026-07-01,0 > loans.csv
    paycore credit import loans.csv --currency CNY --due-after-days 8
    paycore customer identity acc_late --class 3 --name-checked --face-checked
    echo 6200000000000013 | paycore card bind acc_late sim --label salary
    paycore score open acc_late --born 1990-05-17
    paycore score complaint acc_late --case C-1`);
  await api(`${late}/score/incidents/1:appeal`, { statement: MARKUP });

  await visit('lending', { refusals: [/\/score$/] }, async (user) => {
    const receivables = user.page.getByRole('table', { name: 'Receivables' });
    await receivables.locator('tr', { hasText: 'cash-loan' }).getByText('¥3,200.00').waitFor();
    const overdue = user.panel('Overdue lines').locator('tbody tr');
    await overdue.first().waitFor();
    assert.match((await overdue.allInnerTexts()).join('\n'), /acc_later\s+cash-loan\s+2026-08-09\s+2026-11-08 00:00\s+Late[^]*acc_late\s+cash-loan\s+2026-12-09/);
    await user.sees(MARKUP, user.panel('Score appeals'));
    await user.audit('lending');

    const download = user.page.waitForEvent('download');
    await user.button('Download CSV').click();
    assert.equal(readFileSync(await (await download).path(), 'utf8').trim(), await shell('paycore credit portfolio --csv'));
    await user.row('acc_later').getByRole('link', { name: 'Review' }).click();
    await user.follow('cash-loan');
    await user.sees('Credit line: cash-loan');
  });
});
