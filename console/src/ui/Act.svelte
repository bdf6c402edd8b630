<!-- A button that opens an action's dialog. A read-only key gets none, unless the action only reads. A lender's key gets its decisions. -->
<script lang="ts">
  import type { Action } from '../actions/action.svelte';
  import { dialog } from '../actions/dialog.svelte';
  import { session } from '../state/session.svelte';

  interface Props { action: Action; text?: string; look?: 'primary' | 'small' | ''; disabled?: boolean; onlyReads?: boolean; isDecision?: boolean }
  let { action, text, look = 'small', disabled, onlyReads, isDecision }: Props = $props();
</script>

{#if session.canWrite || onlyReads || (isDecision && session.canLend)}
  <button class={look} {disabled} onclick={() => dialog.open(action)}>{text ?? action.title}</button>
{/if}
