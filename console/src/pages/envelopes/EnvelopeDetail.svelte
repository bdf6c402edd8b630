<script lang="ts">
  import { dialog } from '../../actions/dialog.svelte';
  import { claim } from '../../actions/envelopes';
  import { nameOf } from '../../api/http';
  import type { Envelope } from '../../api/resources';
  import { aliases } from '../../state/aliases.svelte';
  import { t } from '../../state/preferences.svelte';
  import { query } from '../../state/query.svelte';
  import { session } from '../../state/session.svelte';
  import { href } from '../../state/route.svelte';
  import { shortId } from '../../text/labels';
  import { money } from '../../text/money';
  import { time } from '../../text/time';
  import Badge from '../../ui/Badge.svelte';
  import Heading from '../../ui/Heading.svelte';
  import Loaded from '../../ui/Loaded.svelte';
  import Meter from '../../ui/Meter.svelte';
  import Name from '../../ui/Name.svelte';
  import Panel from '../../ui/Panel.svelte';
  import EnvelopeState from './EnvelopeState.svelte';
  import QrCode from './QrCode.svelte';

  let { id, back }: { id: string; back: string } = $props();
  const found = query<Envelope>(() => nameOf('envelopes', id), 700);
</script>

<Heading title={shortId(id)} back={['envelopes', back]} />
<Loaded query={found}>
  {#snippet children(envelope)}
    {const { shares, share_count } = $derived(envelope)}
    {const opened = $derived(t(`${shares.length} of ${share_count} opened`, `已领取 ${shares.length} / ${share_count} 个`))}
    <div class="layout">
      <div class="packet">
        <div class="flap">
          <p>{t('From', '来自')} {shortId(aliases.of(envelope.sender_account))}</p>
          <p class="greeting">{envelope.greeting}</p>
        </div>
        <button disabled={envelope.state !== 'open' || !session.canWrite} onclick={() => dialog.open(claim(envelope))}>{t('Open', '開')}</button>
        <p class="figure">{money(envelope.remaining)}</p>
        <p>{t(`left of ${money(envelope.amount)}`, `剩余，共 ${money(envelope.amount)}`)}</p>
      </div>
      <div class="stack">
        <Panel title={t('Shares', '领取记录')}>
          {#snippet tools()}<span class="note">{opened}</span><EnvelopeState state={envelope.state} />{/snippet}
          <Meter title={opened} part={shares.length / share_count} />
          <ol>
            {#each { length: share_count }, index (index)}
              {const share = $derived(shares[index])}
              {#if share}
                <li class={['taken', { luckiest: share.is_luckiest }]}>
                  <strong>{money(share.amount)}</strong>
                  <span class="note"><Name name={share.account} /></span>
                  {#if share.is_luckiest}<Badge tone="warn" text={t('★ Luckiest', '★ 手气最佳')} />{/if}
                </li>
              {:else}
                <li class="note">{t('Unopened', '未领取')}</li>
              {/if}
            {/each}
          </ol>
        </Panel>
        <div class="box row">
          <QrCode text="{location.origin}/{href('envelopes', id)}" title={t('QR code of this page', '本页二维码')} />
          <div class="scan">
            <h2>{t('Open it on a phone', '用手机打开')}</h2>
            <p class="muted">{t('The code leads to this page. The phone must be able to reach this gateway.', '二维码指向本页，手机需要能访问本网关。')}</p>
            <p class="muted">{t(`What is left at ${time(envelope.expire_time)} goes back.`, `${time(envelope.expire_time)} 后，剩余金额将退回。`)}</p>
          </div>
        </div>
      </div>
    </div>
  {/snippet}
</Loaded>

<style>
  .layout { display: flex; flex-wrap: wrap; justify-content: center; align-items: start; gap: 1rem; }
  .layout > .stack { flex: 1 1 24rem; }
  .packet { flex: 0 1 17rem; overflow: hidden; padding-bottom: 2.5rem; border-radius: 14px; background: #ad2a19; color: #ffedc2; text-align: center; overflow-wrap: anywhere; }
  .flap { min-height: 14.5rem; margin: 0 -2.5rem; padding: 3rem 4rem 4rem; border-radius: 0 0 50% 50% / 0 0 30% 30%; background: #bd3520; box-shadow: 0 2px 5px #0003; }
  .greeting { margin-top: 0.6rem; font-size: 1.35rem; font-weight: 600; line-height: 1.3; }
  .packet button { width: 5.2rem; height: 5.2rem; margin: -2.6rem 0 1.4rem; border: 0; border-radius: 50%; background: var(--gold); color: #5d2a0c; font-size: 1.2rem; font-weight: 700; }
  .packet button:disabled { background: #d0917a; opacity: 1; }
  .packet button:focus-visible { outline-color: #fff; }
  .figure { font-size: 2rem; }
  ol { display: grid; gap: 0.6rem; grid-template-columns: repeat(auto-fill, minmax(8rem, 1fr)); }
  li { display: grid; min-height: 5.2rem; padding: 0.4rem; place-content: center; justify-items: center; border: 1px dashed var(--edge); border-radius: 8px; overflow-wrap: anywhere; }
  strong { font-size: 1.1rem; }
  .taken { border: 0; background: var(--accent-wash); animation: appear 0.4s; }
  .luckiest { background: var(--warn-wash); }
  .scan { flex: 1 1 12rem; padding-left: 0.5rem; }
  @keyframes appear { from { transform: scale(0.85); } }
</style>
