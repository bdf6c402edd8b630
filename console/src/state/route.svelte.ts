// The address after `#/`: a page, and the id of what it shows.

function read() {
  const [page = '', id = ''] = location.hash.replace(/^#\/?/, '').split('/');
  // Ids and aliases have no other characters, and an id becomes part of API paths.
  return { page, id: /^\w[\w.-]*$/.test(id) ? id : '' };
}

export const route = $state(read());

addEventListener('hashchange', () => Object.assign(route, read()));

export const href = (page: string, id = '') => (id ? `#/${page}/${id}` : `#/${page}`);

export function go(page: string, id = '') {
  location.hash = href(page, id);
}
