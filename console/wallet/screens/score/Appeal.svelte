<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import { write } from '../../api/write';
  import { replace } from '../../state/route.svelte';
  import { session } from '../../state/session.svelte';
  import { statementOf } from '../../text/statement';
  import Form from '../../ui/Form.svelte';
  import Screen from '../../ui/Screen.svelte';

  let { id }: { id: string } = $props();
  let statement = $state('');

  async function run() {
    await write(`${session.account}/score/incidents/${id}:appeal`, { statement: statementOf(statement, 256) });
    replace('/score');
  }
</script>

<Screen title={t('Appeal', '申诉')} back="/score">
  <Form verb={t('Submit the appeal', '提交申诉')} {run}>
    <div class="card stack">
      <p>{t('An answer is due within 48 hours. If you are right, the record is struck out.', '我们将在 48 小时内答复，申诉成立即撤销该记录。')}</p>
      <label>{t('What happened', '申诉理由')}<textarea bind:value={statement} rows="4" maxlength="256" required></textarea></label>
    </div>
  </Form>
</Screen>
