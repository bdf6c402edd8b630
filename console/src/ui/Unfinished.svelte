<!-- The requests that were left without an outcome. A new form would send them under a new key, and could pay twice. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { dialog } from '../actions/dialog.svelte';
  import { t } from '../state/preferences.svelte';

  onMount(() => dialog.recover());
</script>

{#each dialog.unfinished as intent (intent)}
  <div class="box row apart" role="alert">
    <p>{t(`"${intent.action.title}" may have taken effect. Resume it instead of starting again.`, `“${intent.action.title}”可能已生效。请继续该操作，不要重新发起。`)}</p>
    <div class="row">
      <button class="small" onclick={() => dialog.resume(intent)}>{t('Resume', '继续')}</button>
      <button class="small" onclick={() => dialog.dismiss(intent)}>{t('Dismiss', '忽略')}</button>
    </div>
  </div>
{/each}

<style>
  .box { position: sticky; top: 0.5rem; z-index: 1; background: var(--warn-wash); }
</style>
