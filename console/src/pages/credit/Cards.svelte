<script lang="ts">
  import { bindCard } from '../../actions/cards';
  import type { Security } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import Act from '../../ui/Act.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import CardWithBill from './CardWithBill.svelte';

  let { account }: { account: string } = $props();
  const security = query<Security>(() => `${account}/security`);
</script>

<Panel title={t('Cards', '银行卡')}>
  {#snippet tools()}<Act action={bindCard(account)} />{/snippet}
  <Loaded query={security}>
    {#snippet children({ cards })}
      {#each cards as card (card.name)}
        <CardWithBill {account} {card} />
      {:else}
        <p class="empty">{t('No card is bound.', '尚未绑卡。')}</p>
      {/each}
    {/snippet}
  </Loaded>
</Panel>
