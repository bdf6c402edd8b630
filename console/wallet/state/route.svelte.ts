// The address after `#/`: a screen, the id of what it shows, and options. Tokens are taken out of it before anything else happens.

import { session } from './session.svelte';

function read() {
  const [path = '', search] = location.hash.replace(/^#\/?/, '').split('?');
  const [screen = '', last = ''] = path.split('/');
  // An id becomes part of API paths.
  const id = /^\w[\w.-]*$/.test(last) ? last : '';
  const { session: token, link, ...options } = Object.fromEntries(new URLSearchParams(search));
  const rest = String(new URLSearchParams(options));
  if (token !== undefined || link !== undefined) history.replaceState(null, '', `#/${path}${rest && `?${rest}`}`);
  if (link && /^\w[\w.~-]*$/.test(link)) sessionStorage.setItem(`wallet.link.${id}`, link);
  if (token) session.signIn(token);
  return { screen, id, options, path: `/${screen}${id && `/${id}`}` };
}

export const route = $state(read());

addEventListener('hashchange', () => Object.assign(route, read()));

/** The token of the checkout link by which this tab came to a charge. */
export const linkOf = (charge: string) => sessionStorage.getItem(`wallet.link.${charge}`);

export function go(path: string) {
  location.hash = path;
}

/** Leaves a finished form, so that the back button does not offer it again. */
export function replace(path: string) {
  location.replace(`#${path}`);
  Object.assign(route, read());
}

/** The address of a screen, for another phone. */
export const addressOf = (path: string) => `${location.origin}/wallet#${path}`;
