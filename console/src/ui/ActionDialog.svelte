<!-- An action's form, and then its secrets if it has any. -->
<script lang="ts">
  import { type Intent, dialog } from '../actions/dialog.svelte';
  import { t } from '../state/preferences.svelte';
  import Copyable from './Copyable.svelte';
  import ProblemNote from './ProblemNote.svelte';

  const props: { intent: Intent } = $props();
  // svelte-ignore state_referenced_locally (each intent gets a dialog of its own)
  const { intent } = props;
  const { title } = intent.action;
  const wasConfirmed = intent.isOpen;
  const { action, typed, isSending, isOpen, isPartlyDone, problem, outcome } = $derived(intent);
  const isLocked = $derived(isSending || isOpen);

  let element: HTMLDialogElement;

  $effect(() => element.showModal());
  $effect(() => {
    if (!outcome || outcome.secrets) return;
    dialog.message = outcome.message ?? t(`${title}: done`, `${title}：已完成`);
    element.close();
  });

  function submit(event: SubmitEvent) {
    event.preventDefault();
    if (!isSending && !outcome) void intent.send();
  }
</script>

<dialog
  bind:this={element}
  aria-labelledby="action-title"
  oncancel={(event) => isSending && event.preventDefault()}
  onclose={() => dialog.close(intent)}
>
  <form class="stack" onsubmit={submit}>
    <div>
      <h2 id="action-title">{action.title}</h2>
      {#if action.hint}<p class="muted">{action.hint}</p>{/if}
    </div>
    {#if outcome?.secrets}
      <p role="alert">{outcome.message}</p>
      {#each outcome.secrets as [title, text] (title)}<Copyable {title} {text} />{/each}
      {#if outcome.link}<p><a href={outcome.link[1]} target="_blank" rel="noreferrer">{outcome.link[0]}</a></p>{/if}
    {:else}
      {#each Object.entries(action.fields).filter(([, field]) => !field.isHidden) as [name, { label, kind, choices, isOptional }] (name)}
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
      {#if intent.asksReason}
        <label>
          {t('Reason for the audit log (optional)', '操作原因，记入审计日志（选填）')}
          <input name="reason" readonly={isLocked} autocomplete="off" bind:value={intent.reason} />
        </label>
      {/if}
      {#if action.isIrreversible}
        <label class="confirmation">
          <input type="checkbox" required defaultChecked={wasConfirmed} disabled={isLocked} />
          {t('I understand that this cannot be undone', '我已知晓此操作无法撤销')}
        </label>
      {/if}
      <Copyable title={t('Command line', '命令行')} text={intent.command} />
      <ProblemNote {problem} />
      {#if problem && isOpen}
        <p class="note">{t('There is no final outcome yet. Retry sends the same request again.', '尚无最终结果。重试会再次发送同一请求。')}</p>
      {/if}
    {/if}
    <div class="row">
      <button type="button" disabled={isSending} onclick={() => element.close()}>{outcome || isOpen || isPartlyDone ? t('Close', '关闭') : t('Cancel', '取消')}</button>
      {#if !outcome}
        <button class="primary" aria-busy={isSending}>
          {isSending ? t('Sending…', '发送中…') : isOpen ? t('Retry', '重试') : action.title}
        </button>
      {/if}
    </div>
  </form>
</dialog>

<style>
  dialog { width: min(30rem, 100vw - 1.5rem); max-width: none; padding: 1.4rem; border: 1px solid var(--rule); border-radius: 12px; background: var(--surface); color: inherit; }
  dialog::backdrop { background: #15141299; }
  form { gap: 0.8rem; }
  p { overflow-wrap: anywhere; }
  h2 { font-size: 1.15rem; overflow-wrap: anywhere; }
  .confirmation { display: flex; align-items: center; gap: 0.6rem; padding: 0.3rem 0.8rem; border-radius: 6px; background: var(--warn-wash); color: var(--warn); font-size: inherit; }
  .confirmation input { flex: none; width: 1.1rem; margin: 0; accent-color: var(--warn); }
  .row { justify-content: end; }
</style>
