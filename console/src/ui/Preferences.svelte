<script lang="ts">
  import { preferences, t, toggle } from '../state/preferences.svelte';
</script>

<div class="row">
  <button class="small" lang={t('zh-CN', 'en')} onclick={() => toggle('isChinese')}>{t('中文', 'English')}</button>
  <button class="small" onclick={() => toggle('isDark')}>{preferences.isDark ? t('Light', '浅色') : t('Dark', '深色')}</button>
  <a class="note" href="/docs/">API</a>
</div>
