<script lang="ts">
  import { endpointPath, replayAccount, replayTenant, rotateSecret, setEndpoint, showSecret, stopEndpoint } from '../../actions/webhooks';
  import type { Clock, Endpoint } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { count } from '../../text/labels';
  import { date, time } from '../../text/time';
  import Act from '../../ui/Act.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Panel from '../../ui/Panel.svelte';
  import Sliced from '../../ui/Sliced.svelte';
  import DeliveryResult from './DeliveryResult.svelte';

  let { account }: { account: string } = $props();
  const found = query<Endpoint>(() => endpointPath(account), 1500);
  const clock = query<Clock>(() => 'clock');
</script>

<Panel title={account ? t(`Webhook endpoint of ${account}`, `${account} 的回调地址`) : t('Webhook endpoint of the tenant', '租户的回调地址')}>
  {#snippet tools()}
    <Act action={setEndpoint(account, found.data)} text={t('Set URL', '设置地址')} disabled={!found.data && found.problem?.isOpen !== false} />
    {#if found.data && clock.data}
      <Act action={account ? replayAccount(account) : replayTenant(date(clock.data.time))} text={t('Replay', '重放')} />
      <Act action={showSecret(account)} text={t('Secret', '密钥')} />
      <Act action={rotateSecret(account)} text={t('Rotate', '轮换')} />
      <Act action={stopEndpoint(account)} text={t('Stop', '停止')} disabled={found.data.state !== 'on'} />
    {/if}
  {/snippet}
  <Loaded query={found} absent={['ORDER_NOT_FOUND', t('No endpoint is set.', '尚未设置回调地址。')]}>
    {#snippet children({ url, state, deliveries, retries, resume_time, is_incomplete, retry_count, given_up_count })}
      <p class="row">
        <Badge value={state} /><code>{url}</code>
        {#if retry_count}<Badge tone="warn" text="{t('Awaiting a retry', '等待重试')}: {count(retry_count)}" />{/if}
        {#if given_up_count}<Badge tone="bad" text="{t('Given up', '已放弃')}: {count(given_up_count)}" />{/if}
      </p>
      {#if is_incomplete}<p role="alert">{t('The last change has not reached every shard. Repeat it.', '上一次更改尚未到达所有分片，请重复该操作。')}</p>{/if}
      {#if resume_time}<p>{t(`The receiver asked for a pause until ${time(resume_time)}.`, `接收方要求暂停投递至 ${time(resume_time)}。`)}</p>{/if}
      <Sliced
        title={t('Deliveries', '投递记录')}
        rows={deliveries.toReversed()}
        headings={[t('Time', '时间'), t('Event', '事件'), t('#Attempt', '#第几次'), t('Result', '结果'), t('Next attempt', '下次重试')]}
      >
        {#snippet row(delivery)}
          {const retry = $derived(retries.find(({ event }) => event === delivery.event))}
          <td class="muted">{time(delivery.time)}</td>
          <td>{delivery.event}</td>
          <td class="number">{delivery.tries}</td>
          <td><DeliveryResult {delivery} /></td>
          <td class="muted">{retry && time(retry.next_time)}</td>
        {/snippet}
      </Sliced>
    {/snippet}
  </Loaded>
</Panel>

<style>
  code { overflow-wrap: anywhere; }
</style>
