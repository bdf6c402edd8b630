<!-- The accounts that get a copy of a card's reminders. The API replaces the whole list, so it is read again before each change. -->
<script lang="ts">
  import { get, idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { shortId } from '../../../src/text/labels';
  import { describe, findPayee } from '../../api/payees';
  import type { Card } from '../../api/resources';
  import { write } from '../../api/write';
  import { sheet } from '../../pay/sheet.svelte';
  import { session } from '../../state/session.svelte';
  import { Mistake } from '../../text/problems';
  import { cardName } from '../../text/words';
  import Form from '../../ui/Form.svelte';
  import Row from '../../ui/Row.svelte';

  let { card }: { card: Card } = $props();
  const ACCOUNTS_MAX = 4;
  const path = $derived(`${card.name}:share-reminder`);
  const title = $derived(t('Share the reminder', '共享提醒'));
  let typed = $state('');
  const allBut = async (account: string) => (await get<Card>(card.name)).reminder_accounts.filter((each) => each !== account);

  async function share() {
    const other = await findPayee(typed);
    if (other.account === session.account) throw new Mistake(t('That is your own account.', '不能共享给自己。'));
    const { name, id } = describe(other);
    sheet.open({
      title, facts: [[t('Card', '银行卡'), cardName(card)], [t('With', '共享给'), name || id, name && id]],
      path, body: { accounts: [...(await allBut(other.account)), other.account] }, password: 'check',
    });
    typed = '';
  }
</script>

<h2 class="heading">{title}</h2>
{#if card.reminder_accounts.length}
  <div class="list">
    {#each card.reminder_accounts as account (account)}
      <Row icon="person" payee={account} note={shortId(idOf(account))}>
        <Form verb={t('Stop', '停止共享')} look="small danger" run={async () => write(path, { accounts: await allBut(account) })} />
      </Row>
    {/each}
  </div>
{/if}
{#if card.reminder_accounts.length < ACCOUNTS_MAX}
  <Form verb={t('Share', '共享')} look="" run={share}>
    <label class="card">
      {t('Phone number, handle or account', '手机号、用户名或账号')}<input bind:value={typed} autocapitalize="off" autocomplete="off" required />
      <small>{t(`Up to ${ACCOUNTS_MAX} people see each bill’s amount and due date. They cannot use the card.`, `最多 ${ACCOUNTS_MAX} 人，可看到每期账单金额和还款日，但不能使用此卡。`)}</small>
    </label>
  </Form>
{/if}
