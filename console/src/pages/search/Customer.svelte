<!-- An account among the results, with enough to tell whether it is the right person. -->
<script lang="ts">
  import { idOf } from '../../api/http';
  import type { Account, Payee } from '../../api/resources';
  import { aliases } from '../../state/aliases.svelte';
  import { t } from '../../state/preferences.svelte';
  import { Query, query } from '../../state/query.svelte';
  import { href } from '../../state/route.svelte';
  import { accountTitle } from '../../text/labels';
  import ProblemNote from '../../ui/ProblemNote.svelte';
  import Figures from '../accounts/Figures.svelte';
  import Identity from '../accounts/Identity.svelte';
  import { readStanding } from '../accounts/standing';

  let { account }: { account: Account } = $props();
  const payee = query<Payee>(() => `${account.name}/payee`);
  const standing = new Query(() => account.name, () => readStanding(account));
</script>

<section class="box stack tight" aria-label={t('Account', '账户')} aria-busy={!standing.data && !standing.problem}>
  <h2><a href={href('accounts', idOf(account.name))}><bdi>{accountTitle(aliases.of(account.name), payee.data)}</bdi> →</a></h2>
  <Identity {account} payee={payee.data} />
  <Figures {account} standing={standing.data} />
  <ProblemNote problem={standing.problem} />
</section>

<style>
  h2 { font-size: 1.25rem; overflow-wrap: anywhere; }
  section > :global(dl) { padding: 0.5rem 0 0; border: 0; }
</style>
