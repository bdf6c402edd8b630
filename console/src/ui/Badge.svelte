<script lang="ts">
  import { type Tone, label, toneOf } from '../text/labels';

  let { value = '', text, tone }: { value?: string; text?: string; tone?: Tone } = $props();
</script>

<span class={tone ?? toneOf(value)}>{text ?? label(value)}</span>

<style>
  span { display: inline-block; padding: 0.08rem 0.55rem; border-radius: 1rem; font-size: 0.75rem; font-weight: 600; letter-spacing: 0; white-space: nowrap; }
  .plain { background: var(--sunken); color: var(--muted); }
  .good { background: var(--good-wash); color: var(--good); }
  .warn { background: var(--warn-wash); color: var(--warn); }
  .bad { background: var(--bad-wash); color: var(--bad); }
</style>
