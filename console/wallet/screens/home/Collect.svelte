<script lang="ts">
  import { idOf } from '../../../src/api/http';
  import { t } from '../../../src/state/preferences.svelte';
  import { shortId } from '../../../src/text/labels';
  import { addressOf } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import Name from '../../ui/Name.svelte';
  import Screen from '../../ui/Screen.svelte';
  import Share from '../../ui/Share.svelte';
  import NewPostings from './NewPostings.svelte';

  const id = idOf(session.account);
</script>

<Screen title={t('Receive', '收款')} back="/">
  <div class="card stack center">
    <h2><Name of={session.account} /><small>{shortId(id)}</small></h2>
    <Share address={addressOf(`/pay/${id}`)} title={t('Collection code', '收款码')} />
    <p class="note">{t('Whoever scans this code can pay you.', '对方扫码即可向你付款。')}</p>
  </div>
  <NewPostings />
</Screen>
