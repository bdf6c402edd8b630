<script lang="ts">
  import type { Delivery } from '../../api/resources';
  import { t } from '../../state/preferences.svelte';
  import { label } from '../../text/labels';
  import Badge from '../../ui/Badge.svelte';

  let { delivery }: { delivery: Delivery } = $props();
  const isDelivered = $derived(delivery.status >= 200 && delivery.status < 300);
  const reasons: Record<string, string> = $derived({
    timeout: t('No answer in time', '响应超时'),
    connection_refused: t('Connection refused', '连接被拒绝'),
    connection_failed: t('Connection failed', '连接失败'),
    dns: t('Host name not found', '域名解析失败'),
    tls: t('TLS handshake failed', 'TLS 握手失败'),
    blocked_address: t('Private address', '内网地址被拦截'),
    proxy: t('Proxy failed', '代理出错'),
    retry_queue_full: t('Too many retries waiting', '重试队列已满'),
  });
</script>

<Badge
  tone={isDelivered ? 'good' : delivery.is_given_up ? 'bad' : 'warn'}
  text={isDelivered ? t('Delivered', '已送达') : delivery.is_given_up ? t('Given up', '已放弃') : t('Failed', '失败')}
/>
{delivery.status ? `HTTP ${delivery.status}` : (reasons[delivery.failure ?? ''] ?? label(delivery.failure ?? ''))}
