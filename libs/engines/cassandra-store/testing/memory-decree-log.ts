import type { Clock } from '@app/time';
import { defer, type Observable, of } from 'rxjs';
import { type DecreeLog, type Decrees, MUTATION_KEPT_MS } from '../decree-log.js';

/** Decrees in memory. Only their mutations expire, and only if there is a clock. */
export class MemoryDecreeLog implements DecreeLog {
  /** The logs of other datacenters that have been replicated to this one. */
  readonly arrived: MemoryDecreeLog[] = [];
  readonly #decrees = new Map<string, Decrees & { readonly atMs: number }>();

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs'> = { monotonicMs: () => 0 },
    readonly datacenter = 'local',
  ) {}

  read(name: string, _timeoutMs?: number, datacenter = this.datacenter): Observable<Decrees> {
    const other = this.arrived.find((log) => log.datacenter === datacenter);
    if (datacenter !== this.datacenter) return (other ?? new MemoryDecreeLog()).read(name);
    return defer(() => of(this.#decreesOf(name)));
  }

  replace(name: string, before: Decrees['history'], next: Decrees): Observable<Decrees['history']> {
    return defer(() => {
      if (this.#decreesOf(name).history.join() === before.join()) this.#set(name, next);
      return of(this.#decreesOf(name).history);
    });
  }

  forget(name: string, id: string): Observable<unknown> {
    return defer(() => {
      const { history } = this.#decreesOf(name);
      return of(history.at(-1) === id && this.#set(name, { history, mutation: null, stamp: null }));
    });
  }

  #set(name: string, decrees: Decrees): void {
    this.#decrees.set(name, { ...decrees, atMs: this.clock.monotonicMs() });
  }

  #decreesOf(name: string): Decrees {
    const { history = [], mutation = null, stamp = null, atMs = 0 } = this.#decrees.get(name) ?? {};
    return { history, stamp, mutation: this.clock.monotonicMs() - atMs < MUTATION_KEPT_MS ? mutation : null };
  }
}
