/** The wallet's route for a scanned or pasted text. A link's host is dropped, so no code leads away, and none brings a session. */
export function routeOfCode(text: string): string | undefined {
  const [, kind, id] = /^paycore:(?:accounts\/|charges\/)?(?=(acc|chg)_)([\w.-]+)$/.exec(text.trim()) ?? [];
  if (id) return `/${kind === 'acc' ? 'pay' : 'checkout'}/${id}?scanned=1`;
  const route = /\/wallet\/?#(\/(?:authorize|checkout|envelope|offer|order|pay)\/\w[\w.-]*)(?:\?|$)/.exec(text.trim())?.[1];
  return route?.startsWith('/checkout/') ? `${route}?scanned=1` : route;
}
