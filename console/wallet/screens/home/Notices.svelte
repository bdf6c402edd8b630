<script lang="ts">
  import { t } from '../../../src/state/preferences.svelte';
  import Screen from '../../ui/Screen.svelte';
  import NoticeList from './NoticeList.svelte';
</script>

<Screen title={t('Notices', '消息')} back="/"><NoticeList count={50} /></Screen>
