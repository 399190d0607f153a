import { defer, type Observable, of } from 'rxjs';
import type { DecreeLog, Decrees } from '../decree-log.js';

/** Decrees in memory, which never expire. */
export class MemoryDecreeLog implements DecreeLog {
  readonly decrees = new Map<string, Decrees>();

  read(name: string): Observable<Decrees> {
    return defer(() => of(this.#decreesOf(name)));
  }

  replace(name: string, before: Decrees['history'], next: Decrees): Observable<Decrees['history']> {
    return defer(() => {
      if (this.#decreesOf(name).history.join() === before.join()) this.decrees.set(name, next);
      return of(this.#decreesOf(name).history);
    });
  }

  forget(name: string, id: string): Observable<unknown> {
    return defer(() => {
      const { history } = this.#decreesOf(name);
      return of(history.at(-1) === id && this.decrees.set(name, { history, mutation: null }));
    });
  }

  #decreesOf(name: string): Decrees {
    return this.decrees.get(name) ?? { history: [], mutation: null };
  }
}
