<script lang="ts">
  import { get } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { Query } from '../../../src/state/query.svelte';
  import { displayName } from '../../api/payees';
  import type { Household } from '../../api/resources';
  import { write } from '../../api/write';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { Mistake } from '../../text/problems';
  import { type Words, wordIn } from '../../text/words';
  import Choices from '../../ui/Choices.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';

  const KINDS: Words = { water: ['Water', '水费'], power: ['Power', '电费'], gas: ['Gas and heating', '燃气与供暖'], other: ['Other', '其他'] };

  const billers = new Query(() => `${session.account}/household`, async (path) => {
    const all = (await get<Household>(path)).billers.sort((one, other) => other.kind.localeCompare(one.kind));
    return Promise.all(all.map(async ({ biller_account, kind }) => ({ value: biller_account, title: await displayName(biller_account), kind })));
  });
  let biller = $state('');
  let typed = $state('');

  async function link() {
    const customer_number = typed.replace(/\s/g, '');
    if (!biller) throw new Mistake(t('Choose a biller.', '请选择缴费单位。'));
    if (!/^[\w|*-]{1,32}$/.test(customer_number)) throw new Mistake(t('A customer number has up to 32 letters and digits.', '户号为不超过 32 位的字母或数字。'));
    await write(`${session.account}/bill-links`, { biller_account: biller, customer_number });
    replace('/household');
  }
</script>

<Screen title={t('Link a number', '绑定户号')} back="/household">
  <Loaded query={billers}>
    {#snippet children(all)}
      <Form verb={t('Link', '绑定')} run={link}>
        <Choices title={t('Biller', '缴费单位')} choices={all.map((one) => ({ ...one, note: wordIn(KINDS, one.kind) }))} bind:value={biller} />
        <label class="card">
          {t('Customer number', '户号')}<input bind:value={typed} autocomplete="off" required />
          <small>{t('Copy it from a bill. A wrong number may bring you someone else’s bills.', '请照账单填写。户号有误可能收到他人的账单。')}</small>
        </label>
      </Form>
    {/snippet}
  </Loaded>
</Screen>
