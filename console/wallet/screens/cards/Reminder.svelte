<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { Card } from '../../api/resources';
  import { write } from '../../api/write';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { cardName } from '../../text/words';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Sharing from './Sharing.svelte';

  let { id }: { id: string } = $props();
  const name = $derived(`${session.account}/cards/${id}`);
  const card = query<Card>(() => name);
  let days = $derived(card.data?.remind_days || undefined);

  async function set(remind_days?: number) {
    await write(`${name}:remind`, { remind_days });
    replace(`/card/${id}`);
  }
</script>

<Screen title={t('Reminder', '还款提醒')} back="/card/{id}">
  <Loaded query={card}>
    {#snippet children(current)}
      <div class="list"><Row icon="bell" title={cardName(current)} note={t('You get one notice for each unpaid bill.', '每期未还账单会收到一条消息。')} /></div>
      <Form verb={t('Save', '保存')} run={() => set(days)}>
        <label class="card">{t('Days before the due date', '提前天数')}<input type="number" bind:value={days} min="1" max="25" required /></label>
      </Form>
      {#if current.remind_days}<Form verb={t('Turn off', '关闭提醒')} look="danger" run={() => set(0)} />{/if}
      <Sharing card={current} />
    {/snippet}
  </Loaded>
</Screen>
