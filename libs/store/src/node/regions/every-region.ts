/**
 * The part of EACH_QUORUM that involves the other regions (G6). A read fetches the row from every region, reads it here, and then
 * pushes the result to the regions that lack it. A COMMIT waits until a quorum of every region has its deltas.
 *
 * Sending only a write's own delta would not be enough. A removal that finds nothing here would be acknowledged while another
 * region, which an earlier removal has not reached, still shows the item (compare F4).
 */
import { catchError, defer, EMPTY, expand, forkJoin, last, type Observable, of } from 'rxjs';
import { TriptychError, type CallContext, type RowKey } from '@app/contracts';
import type { Clock } from '@app/time';
import type { CausalContext } from '../../core/causality/causal-context.js';
import type { Delta } from '../../core/row/delta.js';
import type { ClientCall } from '../replication/client-call.js';
import type { QuorumAnswer } from '../replication/quorum-read.js';
import type { RowStore } from '../rows/row-store.js';
import type { LinkedRegion } from './linked-region.js';
import type { RegionLinks } from './region-links.js';
import type { RemoteRow, RowFetch } from './row-fetch.js';
import { rethrowViolation } from '../store-error.js';

export interface EveryRegionPorts {
  readonly links: RegionLinks;
  readonly fetch: RowFetch;
  readonly rows: RowStore;
  readonly clock: Clock;
}

type Use<T> = (answer: QuorumAnswer<T>) => void;

/** The share of the remaining time in which to report a failure. A caller that times out would blame this node. */
const REPORTING_SHARE = 0.1;

export class EveryRegion {
  constructor(private readonly ports: EveryRegionPorts) {}

  /**
   * Fails `call` with STORE_QUORUM_UNAVAILABLE if any region cannot take part.
   * @param level the replicas that must respond in each other region
   * @param readHere reads the row in this region, and fails `call` if it cannot
   */
  read<T>(
    call: ClientCall<unknown>,
    key: RowKey,
    level: 'QUORUM' | 'ALL',
    context: CallContext,
    readHere: (use: Use<T>) => void,
    use: Use<T>,
  ): void {
    const regions = this.#regionsOf(key);
    const until = this.#shortened(context);
    const fetchFrom = (region: LinkedRegion) => this.ports.fetch.fetch(region, key, until, { level });
    inEach(call, regions, 'STORE_QUORUM_UNAVAILABLE', fetchFrom, (fetched) =>
      readHere((answer) => {
        const push = (region: LinkedRegion, at: number) => this.#push(region, key, answer.row.context, fetched[at]!, until);
        inEach(call, regions, 'STORE_QUORUM_UNAVAILABLE', push, () => use(answer));
      }),
    );
  }

  /** Calls `done` once a quorum of every other region has the deltas. Otherwise fails `call` with STORE_WRITE_UNCERTAIN. */
  commit(call: ClientCall<unknown>, key: RowKey, deltas: readonly Delta[], context: CallContext, done: () => void): void {
    const until = this.#shortened(context);
    const difference = { kind: 'deltas', deltas, isPartial: false } as const;
    const send = (region: LinkedRegion) => this.ports.fetch.fetch(region, key, until, { level: 'QUORUM', difference });
    inEach(call, this.#regionsOf(key), 'STORE_WRITE_UNCERTAIN', send, done);
  }

  /** Sends differences until a quorum of the region has `target`. A large difference takes several messages. */
  #push(region: LinkedRegion, key: RowKey, target: CausalContext, known: RemoteRow, context: CallContext): Observable<unknown> {
    const { rows } = this.ports;
    const send = ({ knowledge }: RemoteRow): Observable<RemoteRow> =>
      defer(() => this.ports.fetch.fetch(region, key, context, { level: 'QUORUM', difference: rows.difference(key, knowledge) }));
    return of(known).pipe(
      expand((theirs) => (theirs.onQuorum.covers(target) ? EMPTY : send(theirs))),
      last(),
    );
  }

  #regionsOf(key: RowKey): readonly LinkedRegion[] {
    const { links } = this.ports;
    return links.isRegional(key) ? [] : links.all;
  }

  #shortened(context: CallContext): CallContext {
    const nowMs = this.ports.clock.monotonicMs();
    return { ...context, deadlineMs: nowMs + (context.deadlineMs - nowMs) * (1 - REPORTING_SHARE) };
  }
}

/** Runs a step for all regions at once, and continues with their results. The first failure fails `call` with `code`. */
function inEach<T>(
  call: ClientCall<unknown>,
  regions: readonly LinkedRegion[],
  code: 'STORE_QUORUM_UNAVAILABLE' | 'STORE_WRITE_UNCERTAIN',
  step: (region: LinkedRegion, index: number) => Observable<T>,
  then: (results: readonly T[]) => void,
): void {
  if (regions.length === 0) return then([]);
  const steps = regions.map((region, index) =>
    step(region, index).pipe(
      catchError((cause: Error) => {
        rethrowViolation(cause);
        throw new TriptychError(code, `every region must respond: ${cause.message}`, { region: region.name }, { cause });
      }),
    ),
  );
  const running = forkJoin(steps).subscribe({
    next: (results) => call.attempt(() => then(results)),
    error: (error: unknown) => call.fail(error),
  });
  // If the steps ended at once, the next step has already registered its own cancellation.
  if (!running.closed) call.onCancel(() => running.unsubscribe());
}
