<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { CreditLine } from '../../api/resources';
  import { session } from '../../state/session.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Screen from '../../ui/Screen.svelte';
  import RateTable from './RateTable.svelte';

  let { id }: { id: string } = $props();
  const line = query<CreditLine>(() => `${session.account}/credit-lines/${id}`);
</script>

<Screen title={t('Rates and penalties', '利率与罚息')} back="/line/{id}">
  <Loaded query={line}>{#snippet children({ rates })}<RateTable {rates} />{/snippet}</Loaded>
</Screen>
