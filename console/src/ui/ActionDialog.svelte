<!--
  An action's form. One idempotency key stands for one intent: while the outcome is open, the values cannot be changed and
  the same key is sent again. After a final error the next attempt is a new intent.
-->
<script lang="ts">
  import { type Action, InputError, type Outcome, Report, dialog, newKey } from '../actions/action.svelte';
  import { Problem } from '../api/http';
  import { t } from '../state/preferences.svelte';
  import { session } from '../state/session.svelte';
  import Copyable from './Copyable.svelte';
  import ProblemNote from './ProblemNote.svelte';

  const props: { action: Action } = $props();
  // svelte-ignore state_referenced_locally (each action gets a dialog of its own)
  const { action } = props;
  const fields = Object.entries(action.fields);

  let element: HTMLDialogElement;
  let typed = $state(Object.fromEntries(fields.map(([name, field]) => [name, field.value ?? field.choices?.[0]?.[0] ?? ''])));
  let key = $state(newKey());
  let isSending = $state(false);
  let problem = $state<Problem>();
  let outcome = $state<Outcome>();
  const values = $derived(Object.fromEntries(Object.entries(typed).map(([name, value]) => [name, String(value ?? '').trim()])));
  const isLocked = $derived(isSending || problem?.isOpen);

  $effect(() => element.showModal());

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (isSending) return;
    isSending = true;
    try {
      const result = await action.run(values, key);
      outcome = result instanceof Report ? result.outcome : {};
      if (outcome.secret) return;
      dialog.message = outcome.message ?? t(`${action.title}: done`, `${action.title}：已完成`);
      element.close();
    } catch (error) {
      if (error instanceof InputError) problem = new Problem({ code: '', detail: error.message });
      else if (error instanceof Problem) problem = error;
      else throw error;
      if (!problem.isOpen) key = newKey();
    } finally {
      isSending = false;
      session.revision++;
    }
  }
</script>

<dialog
  bind:this={element}
  aria-labelledby="action-title"
  oncancel={(event) => isSending && event.preventDefault()}
  onclose={() => dialog.action === action && (dialog.action = undefined)}
>
  <form class="stack" onsubmit={submit}>
    <div>
      <h2 id="action-title">{action.title}</h2>
      {#if action.hint}<p class="muted">{action.hint}</p>{/if}
    </div>
    {#if outcome?.secret}
      <p role="alert">{outcome.message}</p>
      <Copyable title={t('Secret', '密钥')} text={outcome.secret} />
    {:else}
      {#each fields.filter(([, field]) => !field.isHidden) as [name, { label, kind, choices, isOptional }] (name)}
        <label>
          {label}{isOptional ? t(' (optional)', '（选填）') : ''}
          {#if choices}
            <select {name} disabled={isLocked} bind:value={typed[name]}>
              {#each choices as [value, text] (value)}<option {value}>{text}</option>{/each}
            </select>
          {:else}
            <input
              {name}
              type={kind === 'account' || kind === 'amount' ? 'text' : kind}
              list={kind === 'account' ? 'accounts' : undefined}
              inputmode={kind === 'amount' ? 'decimal' : undefined}
              required={!isOptional}
              readonly={isLocked}
              autocomplete="off"
              autocapitalize="off"
              bind:value={typed[name]}
            />
          {/if}
        </label>
      {/each}
      <Copyable title={t('Command line', '命令行')} text={action.command(values, key)} />
      <ProblemNote {problem} />
      {#if problem?.isOpen}
        <p class="note">{t('There is no final outcome yet. Retry sends the same request again.', '尚无最终结果。重试会再次发送同一请求。')}</p>
      {/if}
    {/if}
    <div class="row">
      <button type="button" disabled={isSending} onclick={() => element.close()}>{outcome ? t('Close', '关闭') : t('Cancel', '取消')}</button>
      {#if !outcome}
        <button class="primary" aria-busy={isSending}>
          {isSending ? t('Sending…', '发送中…') : problem?.isOpen ? t('Retry', '重试') : action.title}
        </button>
      {/if}
    </div>
  </form>
</dialog>

<style>
  dialog { width: min(30rem, 100vw - 1.5rem); max-width: none; padding: 1.4rem; border: 1px solid var(--rule); border-radius: 12px; background: var(--surface); color: inherit; }
  dialog::backdrop { background: #15141299; }
  form { gap: 0.8rem; }
  h2 { font-size: 1.15rem; overflow-wrap: anywhere; }
  .row { justify-content: end; }
</style>
