<script lang="ts" generics="T extends string | number">
  import Name from './Name.svelte';

  /** The name of a choice's `payee` takes its title's place. */
  interface Props { title: string; choices: { value: T; title: string; payee?: string; note?: string }[]; value: T }
  let { title, choices, value = $bindable() }: Props = $props();
  const name = $props.id();
</script>

<fieldset>
  <legend class="heading">{title}</legend>
  <div class="list">
    {#each choices as choice (choice.value)}
      <label class="row">
        <span class="grow">{#if choice.payee}<Name of={choice.payee} otherwise={choice.title} />{:else}{choice.title}{/if}{#if choice.note}<small>{choice.note}</small>{/if}</span>
        <input type="radio" {name} checked={choice.value === value} onchange={() => (value = choice.value)} />
      </label>
    {/each}
  </div>
</fieldset>

<style>
  fieldset { min-width: 0; margin: 0; padding: 0; border: 0; }
  legend { margin-bottom: 0.5rem; }
  input { flex: none; width: 1.25rem; height: 1.25rem; min-height: 0; margin: 0; accent-color: var(--jade); }
</style>
