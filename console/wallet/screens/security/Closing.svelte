<!-- A notice of a forced close, and the one objection that it takes. -->
<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import type { Closure } from '../../api/resources';
  import { write } from '../../api/write';
  import { session } from '../../state/session.svelte';
  import { statementOf } from '../../text/statement';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Reference from '../../ui/Reference.svelte';
  import Screen from '../../ui/Screen.svelte';
  import ClosureStatus from './ClosureStatus.svelte';

  const [POLL_MS, STATEMENT_BYTES] = [5000, 1024];
  const name = `${session.account}/closure`;
  const found = query<Closure>(() => name, POLL_MS);
  let typed = $state('');
</script>

<Screen title={t('Closing', '注销进度')} back="/">
  <Loaded query={found}>
    {#snippet children(closure)}
      <ClosureStatus {closure} />
      {#if closure.notice?.objection}
        <p class="card">
          <small>{closure.state === 'objected' ? t('Your objection', '你的异议') : t('Your objection was dismissed', '你的异议已被驳回')}</small>
          <bdi>{closure.notice.objection}</bdi>
        </p>
      {:else if closure.state === 'notified' || closure.state === 'closing'}
        <Form verb={t('Object', '提出异议')} run={() => write(`${name}:object`, { statement: statementOf(typed, STATEMENT_BYTES) })}>
          <label class="card">
            {t('Why it should stay open', '异议理由')}<textarea bind:value={typed} rows="3" required></textarea>
            <small>{t('You can object once.', '只能提出一次异议。')}</small>
          </label>
        </Form>
      {/if}
      <Reference of={session.account} title={t('Your account', '我的账号')} />
    {/snippet}
  </Loaded>
</Screen>
