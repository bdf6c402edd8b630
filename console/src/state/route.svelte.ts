// The address after `#/`: a page, the id of what it shows, and parameters.

import { withQuery } from '../api/http';

function read() {
  const [path = '', parameters = ''] = location.hash.replace(/^#\/?/, '').split('?');
  const [page = '', id = ''] = path.split('/');
  // Ids and aliases have no other characters, and an id becomes part of API paths.
  return { page, id: /^\w[\w.-]*$/.test(id) ? id : '', parameters: Object.fromEntries(new URLSearchParams(parameters)) };
}

export const route = $state(read());

addEventListener('hashchange', () => Object.assign(route, read()));

export const href = (page: string, id = '') => (id ? `#/${page}/${id}` : `#/${page}`);

export const searchHref = (q: string, merchant = '') => withQuery('#/search', { q, merchant });

export function go(page: string, id = '') {
  location.hash = href(page, id);
}
