<!-- Saves all that is kept about the wallet as one file. -->
<script lang="ts">
  import { Problem, getText } from '../../../src/api/http';
  import { save } from '../../../src/api/save';
  import { t } from '../../../src/state/preferences.svelte';
  import { session } from '../../state/session.svelte';
  import Form from '../../ui/Form.svelte';

  async function download() {
    const text = await getText(`${session.account}/personal-data`);
    try {
      JSON.parse(text);
    } catch {
      // A proxy can pass on an aborted response as a complete one.
      throw new Problem({ code: 'UNREACHABLE', detail: 'the download is incomplete' });
    }
    save('personal-data.json', text, 'application/json');
  }
</script>

<Form verb={t('Download my data', '下载个人信息')} look="" run={download} />
