<script lang="ts">
  import { t, toggle } from '../../src/state/preferences.svelte';
</script>

<button class="plain" lang={t('zh-CN', 'en')} onclick={() => toggle('isChinese')}>{t('中文', 'English')}</button>
