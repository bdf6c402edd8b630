/** Counts the changes made in this tab. Every query reloads when it grows. */
export const changes = $state({ count: 0 });
