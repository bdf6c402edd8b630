// The pages, and who sees them.

import type { Component } from 'svelte';
import type { Caller } from './api/resources';
import Accounts from './pages/accounts/Accounts.svelte';
import Cluster from './pages/cluster/Cluster.svelte';
import Faults from './pages/cluster/Faults.svelte';
import Credit from './pages/credit/Credit.svelte';
import Envelopes from './pages/envelopes/Envelopes.svelte';
import Lending from './pages/lending/Lending.svelte';
import Overview from './pages/overview/Overview.svelte';
import Payments from './pages/payments/Payments.svelte';
import TrialBalance from './pages/reports/TrialBalance.svelte';
import Risk from './pages/risk/Risk.svelte';
import Score from './pages/score/Score.svelte';
import Search from './pages/search/Search.svelte';
import Webhooks from './pages/webhooks/Webhooks.svelte';
import { t } from './state/preferences.svelte';

export interface PageEntry {
  path: string;
  title: string;
  /** An outline on a 24 by 24 grid. A page without one is not in the menu. */
  icon?: string;
  component: Component<{ title: string; id: string }>;
}

export function pagesOf({ scope, is_demo }: Caller): PageEntry[] {
  const pages: (PageEntry | false)[] = [
    scope === 'admin' && { path: 'cluster', title: t('Cluster', '集群'), icon: 'M4 4h16v6H4zM4 14h16v6H4zM8 7h.01M8 17h.01', component: Cluster },
    { path: 'overview', title: t('Overview', '总览'), icon: 'M4 20h16M7 16v-5M12 16V5M17 16V9', component: Overview },
    { path: 'accounts', title: t('Accounts', '账户'), icon: 'M5 3h14v18H5zM9 3v18M12 8h4M12 12h4', component: Accounts },
    { path: 'payments', title: t('Transfers and charges', '转账与收款'), icon: 'M4 8h16l-4-4M20 16H4l4 4', component: Payments },
    { path: 'risk', title: t('Risk', '风控'), icon: 'M12 3l8 3v6c0 4.5-3.4 7.6-8 9-4.6-1.4-8-4.5-8-9V6zM12 8v5M12 16h.01', component: Risk },
    { path: 'trial-balance', title: t('Trial balance', '试算平衡'), icon: 'M12 4v16M8 20h8M6 7h12M6 7l-3 7h6zM18 7l-3 7h6z', component: TrialBalance },
    { path: 'envelopes', title: t('Red envelopes', '红包'), icon: 'M5 3h14v18H5zM5 7l7 4 7-4M12 11v3', component: Envelopes },
    { path: 'credit', title: t('Cards and credit', '银行卡与信用'), icon: 'M3 5h18v14H3zM3 10h18M7 15h4', component: Credit },
    { path: 'lending', title: t('Lending', '贷款管理'), icon: 'M3 9l9-5 9 5zM6 12v5M12 12v5M18 12v5M3 20h18', component: Lending },
    { path: 'score', title: t('Pay Score', '支付分'), icon: 'M4.5 19a9 9 0 1 1 15 0M12 14l4-5', component: Score },
    { path: 'webhooks', title: t('Webhooks and keys', '回调与密钥'), icon: 'M11 13l9-9M16 8l3 3M12 16a4 4 0 1 1-8 0 4 4 0 0 1 8 0', component: Webhooks },
    scope === 'admin' && is_demo && { path: 'faults', title: t('Faults', '故障演练'), icon: 'M13 3L5 14h6l-1 7 9-11h-6z', component: Faults },
    { path: 'search', title: t('Search', '搜索'), component: Search },
  ];
  return pages.filter((page) => page !== false);
}
