/**
 * A network link to the stores that a test can cut. While it is cut, calls fail at their deadline, and streams fail after two
 * seconds.
 */
import { type CallContext, TriptychError } from '@app/contracts';
import type { ListStore, TableScan } from '@app/list-store';
import type { SimClock } from '@app/time';
import { concat, defer, filter, NEVER, Observable, Subject, takeUntil } from 'rxjs';
import type { MigrationSide } from '../migration-plan.js';

const STREAM_MS = 2_000;
const unreachable = (): TriptychError => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'cut off', { needed: 2, alive: 0 });

export class Link {
  #isCut = false;
  readonly #cuts = new Subject<void>();

  constructor(private readonly clock: SimClock) {}

  cut(): void {
    this.#isCut = true;
    this.#cuts.next();
  }

  heal(): void {
    this.#isCut = false;
  }

  through<S extends ListStore & TableScan>(
    side: MigrationSide & { readonly store: S },
  ): MigrationSide & { readonly store: ListStore & TableScan } {
    const { store } = side;
    const call =
      <Request, Reply>(send: (request: Request, context: CallContext) => Observable<Reply>) =>
      (request: Request, context: CallContext): Observable<Reply> =>
        defer(() => (this.#isCut ? this.#failsAt(context.deadlineMs) : send(request, context)));
    const reached: ListStore & TableScan = {
      write: call((request, context) => store.write(request, context)),
      writeAll: call((request, context) => store.writeAll(request, context)),
      clear: call((request, context) => store.clear(request, context)),
      addAll: call((request, context) => store.addAll(request, context)),
      list: call((request, context) => store.list(request, context)),
      get: call((request, context) => store.get(request, context)),
      count: call((request, context) => store.count(request, context)),
      scan: call((request, context) => store.scan(request, context)),
      ownerIndex: store.ownerIndex,
      watch: (request, context) => {
        const lost$ = defer(() => this.#failsAt(this.clock.monotonicMs() + STREAM_MS));
        const events$ = concat(store.watch(request, context), NEVER).pipe(
          filter(() => !this.#isCut),
          takeUntil(this.#cuts),
        );
        return defer(() => (this.#isCut ? lost$ : concat(events$, lost$)));
      },
    };
    return { ...side, store: reached };
  }

  #failsAt(atMs: number): Observable<never> {
    return new Observable((subscriber) =>
      this.clock.after(Math.max(0, atMs - this.clock.monotonicMs()), () => subscriber.error(unreachable())),
    );
  }
}
