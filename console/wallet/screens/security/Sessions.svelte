<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { query } from '../../../src/state/query.svelte';
  import { time } from '../../../src/text/time';
  import type { Credential } from '../../api/resources';
  import { write } from '../../api/write';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Row from '../../ui/Row.svelte';
  import Screen from '../../ui/Screen.svelte';

  const sessions = query<{ credentials: Credential[] }>(() => `${session.account}/credentials`);
</script>

<Screen title={t('Signed-in devices', '登录设备')} back="/me">
  <Loaded query={sessions}>
    {#snippet children({ credentials })}
      <div class="list">
        {#each credentials.toReversed() as { name, label, create_time } (name)}
          <Row title={label || t('Unnamed device', '未命名设备')} note={time(create_time).slice(0, 16)}>
            {#if name === session.credential?.name}
              <small>{t('This device', '本机')}</small>
            {:else}
              <Form verb={t('Sign out', '下线')} look="small danger" run={() => write(`${name}:revoke`)} />
            {/if}
          </Row>
        {/each}
      </div>
    {/snippet}
  </Loaded>
</Screen>
