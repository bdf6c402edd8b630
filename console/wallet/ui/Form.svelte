<!-- A form that runs once at a time, and shows what went wrong. Without fields it is a single button. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { caught } from '../text/problems';
  import Message from './Message.svelte';

  interface Props { verb: string; run: () => unknown; look?: string; disabled?: boolean; children?: Snippet }
  let { verb, run, look = 'primary', disabled = false, children }: Props = $props();
  let isBusy = $state(false);
  let error = $state('');

  async function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    if (isBusy) return;
    [isBusy, error] = [true, ''];
    try {
      await run();
    } catch (thrown) {
      error = caught(thrown);
    } finally {
      isBusy = false;
    }
  }
</script>

<form class="stack" {onsubmit} oninput={() => (error = '')}>
  {@render children?.()}
  {#if error}<p class="error" role="alert"><Message text={error} /></p>{/if}
  <button class={look} {disabled} aria-busy={isBusy}>{verb}</button>
</form>
