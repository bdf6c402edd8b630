// Data that a component shows. It is loaded again when its key changes, after every action, and optionally on a timer.

import { untrack } from 'svelte';
import { Problem, get } from '../api/http';
import { changes } from './changes.svelte';

/** How soon a read is repeated after a failure that can pass. */
const RETRY_MS = 2_000;

export class Query<T> {
  /** The latest result for the current key. It stays while a reload fails. */
  data = $state.raw<T>();
  problem = $state.raw<Problem>();
  loadedAt = $state(0);
  #reloads = $state(0);

  /** Call it while a component is created. An empty key loads nothing. */
  constructor(keyOf: () => string, load: (key: string) => Promise<T>, everyMs?: number) {
    const key = $derived(keyOf());
    $effect.pre(() => {
      void key;
      this.data = this.problem = undefined;
    });
    $effect(() => {
      void [changes.count, this.#reloads];
      const current = key;
      if (!current) return;
      let timer: number | undefined;
      let isCurrent = true;
      const run = async () => {
        let again = everyMs;
        try {
          if (!document.hidden || this.data === undefined) {
            const data = await load(current);
            if (isCurrent) [this.data, this.problem, this.loadedAt] = [data, undefined, Date.now()];
          }
        } catch (error) {
          if (!(error instanceof Problem)) throw error;
          if (isCurrent) this.problem = error;
          again = error.isOpen ? RETRY_MS : undefined;
        }
        if (isCurrent && again) timer = setTimeout(run, again);
      };
      void untrack(run);
      return () => {
        isCurrent = false;
        clearTimeout(timer);
      };
    });
  }

  reload() {
    untrack(() => this.#reloads++);
  }
}

/** The resource at a path below `/v1/`. */
export const query = <T>(path: () => string, everyMs?: number) => new Query(path, get<T>, everyMs);
