import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fen } from '../support/demo.js';
import { onPhone, signedIn } from '../support/phone.js';
import { advanceTo, api, customer, dateIn, grantCredit, merchant } from '../support/secure.js';

const yuan = ({ amount }) => `¥${(amount / 100).toLocaleString('en-US', { minimumFractionDigits: 2 })}`;
const toDo = (phone) => phone.page.getByRole('region', { name: 'To do' });
const overdueAmong = (notices) => notices.flatMap((notice) => /^Your credit bill is overdue (\w+ \w+)/.exec(notice)?.[1] ?? []).sort();

/** The rows of a list, once their names are read. */
async function rowsOf(phone, list) {
  await list.getByRole('link').first().waitFor();
  await phone.page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
  return (await list.getByRole('link').allInnerTexts()).map((text) => text.replace(/\s+/g, ' ').trim());
}

test('Wallet pins: two overdue lines, a bill and an offer are each pinned once, and every row has a name', async () => {
  const [shop, biller] = [await merchant('Teahouse'), await merchant('Spring Water')];
  const { resource: friend } = await api('accounts', { currency_code: 'CNY', opening_balance: fen(100_000) });
  await api(`${friend}/payee:set`, { display_name: 'Wang' });
  const me = await customer('Lin', async (account) => {
    await grantCredit(account);
    await api(`${account}/credit-lines`, { product: 'cash-loan', limit: fen(500_000), bill_day: 1, decision_id: 'D-2' });
    await api(`${account}/credit-lines/pay-later:pay`, { payee: shop, amount: fen(310_000) });
    await api(`${account}/credit-lines/cash-loan:draw`, { amount: fen(500_000) });
  });
  const readLine = (product) => api(`${me}/credit-lines/${product}`);
  await advanceTo((await readLine('pay-later')).next_bill_date);
  const [{ due_date }] = (await readLine('pay-later')).open_bills;
  await onPhone(await signedIn(me), {}, async (phone) => {
    assert((await rowsOf(phone, toDo(phone))).includes(`Pay Later Pay by ${due_date.slice(5)} ¥3,100.00`));
  });

  await advanceTo(new Date(Date.parse(due_date) + 21 * 86_400_000).toISOString().slice(0, 10));
  await api(`${biller}/biller:set`, { kind: 'water' });
  const { name: bill_link } = await api(`${me}/bill-links`, { biller_account: biller, customer_number: '2048' });
  const billDue = await dateIn(10);
  await api('charges', { merchant_account: biller, amount: fen(4_680), bill_link, due_date: billDue });
  const offer = (amount) => api('offers', { sender_account: friend, receiver_account: me, amount: fen(amount) });
  await offer(2_000);
  await api(`${(await offer(1_000)).resource}:accept`, { receiver_account: me });
  const { resource: envelope } = await api('envelopes', { sender_account: friend, amount: fen(888), share_count: 1, split: 'even' });
  await api(`${envelope}:claim`, { receiver_account: me });
  const [loan, later] = [await readLine('cash-loan'), await readLine('pay-later')];

  await onPhone(await signedIn(me), {}, async (phone) => {
    const pins = await rowsOf(phone, toDo(phone));
    assert.deepEqual([...pins.slice(0, 2).sort(), ...pins.slice(2)], [
      `Cash Loan Overdue for 21 days ${yuan(loan.past_due)}`,
      `Pay Later Overdue for 21 days ${yuan(later.past_due)}`,
      'Wang Accept this transfer ¥20.00',
      `Spring Water Pay by ${billDue.slice(5)} ¥46.80`,
    ]);
    await phone.sees(/Wang.*Red envelope\s*\+¥8\.88/);
    await phone.sees(/Wang.*Transfer to accept\s*\+¥10\.00/);
    await phone.audit('pins');

    await phone.tap('All notices');
    await phone.sees('A card was added');
    const notices = await rowsOf(phone, phone.main);
    assert.deepEqual(overdueAmong(notices), ['Cash Loan', 'Pay Later']);
    for (const start of ['A household bill arrived Spring Water', 'You opened a red envelope Wang', 'A transfer was accepted Wang']) {
      assert(notices.some((notice) => notice.startsWith(start)), `${start} is not among ${notices}`);
    }
    await phone.audit('named-notices');

    await phone.tap('Back', 'Pay Later Overdue', 'Overdue', 'Continue');
    await phone.pay(/To Pay Later/);
    await phone.goTo('/');
    assert.deepEqual((await rowsOf(phone, toDo(phone))).filter((pin) => pin.includes('Overdue')), [`Cash Loan Overdue for 21 days ${yuan(loan.past_due)}`]);
    await phone.tap('All notices');
    await phone.sees('A card was added');
    assert.deepEqual(overdueAmong(await rowsOf(phone, phone.main)), ['Cash Loan']);
  });
});
