<script lang="ts">
  import { nameOf } from '../../api/http';
  import type { Score } from '../../api/resources';
  import { aliases } from '../../state/aliases.svelte';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import AccountPicker from '../../ui/AccountPicker.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import History from './History.svelte';
  import Incidents from './Incidents.svelte';
  import Orders from './Orders.svelte';
  import Parts from './Parts.svelte';

  let { title, id }: { title: string; id: string } = $props();
  const shown = $derived(id || aliases.sample('acc_tang'));
  const account = $derived(shown && nameOf('accounts', shown));
  const found = query<Score>(() => account && `${account}/score`, 3000);
</script>

<Heading {title}><AccountPicker page="score" account={shown} /></Heading>
{#if account}
  <Loaded query={found} absent={['SCORE_NOT_OPENED', t('This account has no Pay Score.', '该账户尚未开通支付分。')]}>
    {#snippet children(score)}
      <div class="overview">
        <Parts {score} />
        <History {account} />
      </div>
      <Incidents {account} incidents={score.incidents} />
    {/snippet}
  </Loaded>
{:else}
  <p class="box empty">{t('Choose an account to see its score.', '请选择账户以查看其支付分。')}</p>
{/if}
<Orders customer={shown} />

<style>
  .overview { display: grid; gap: 1rem; grid-template-columns: minmax(0, 1fr); }
  @media (min-width: 68rem) {
    .overview { grid-template-columns: 17rem minmax(0, 1fr); }
  }
</style>
