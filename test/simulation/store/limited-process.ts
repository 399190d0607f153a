/** A process of an application that declares one list with limits. It reads a long list in pages of a few items. */
import { concatMap, type Subscription, tap } from 'rxjs';
import { pause } from '@app/circuit';
import type { CallContext, Item } from '@app/contracts';
import { type ListStore, LIST_PAGE_ITEMS } from '@app/list-store';
import { guardedStore, partsOfRow, publishList } from '@app/privacy';
import { DeclaredLimits, limitedStore, type LimitedStore, type ListLimits } from '@app/retention';
import type { Clock } from '@app/time';
import { between } from './fault.js';
import type { Gateway } from './gateway.js';
import type { LeaverScene } from './leavers.js';
import type { List } from './limit-checks.js';

/** What one request has done in the store. */
export interface Trace {
  readonly left: Set<string>;
  readonly changed: Set<string>;
  /** The date and position with which each item was last read. */
  readonly versions: Map<string, string>;
  /** Set once the end of the row has been read. An item that first appears in a further read has changed. */
  hasReadAll?: boolean;
  datedMs: number;
}

export interface Process {
  readonly store: LimitedStore;
  readonly running: Subscription;
}

/** The traces of the requests in flight, by their trace id. */
export type Traces = Map<string, Trace>;

const SLOW_PAGE_SHARE = 0.3;
const SLOW_PAGE_MS: readonly [number, number] = [1, 150];

/** The gateway's clock is as wrong as that of a host in its zone. */
export const clockOf = ({ zone }: Gateway, { cluster }: LeaverScene): Clock =>
  cluster.clock.at(() => {
    const host = cluster.nodes.find((node) => node.startsWith(zone));
    return host === undefined ? 0 : cluster.skewOf(host);
  });

/** Returns the gateway's store with short pages, between which other requests have time to change the row. */
export function pagedStore({ store }: Gateway, scene: LeaverScene, pageItems: number, traces: Traces): ListStore {
  const { cluster, random } = scene;
  const returned = (context: CallContext, items: readonly (Item | null)[], changed: readonly string[] = []): void => {
    const trace = traces.get(context.traceId);
    for (const { item, writtenAtMs, position } of items.filter((one) => one !== null)) {
      const version = `${writtenAtMs} ${position}`;
      if ((trace?.versions.get(item) ?? (trace?.hasReadAll ? '' : version)) !== version) trace?.changed.add(item);
      trace?.versions.set(item, version);
      trace?.left.add(item);
    }
    for (const item of changed) trace?.changed.add(item);
  };
  const dated = ({ refreshAtMs = 0 }: { readonly refreshAtMs?: number }, context: CallContext): void => {
    const trace = traces.get(context.traceId);
    if (trace) trace.datedMs = refreshAtMs;
  };
  return {
    write: (request, context) => (dated(request, context), store.write(request, context)),
    writeAll: (request, context) => (dated(request, context), store.writeAll(request, context)),
    addAll: (...call) => store.addAll(...call),
    clear: (...call) => store.clear(...call),
    count: (...call) => store.count(...call),
    watch: (...call) => store.watch(...call),
    get: (request, context) => store.get(request, context).pipe(tap(({ items }) => returned(context, items))),
    list(request, context) {
      const limit = request.limit === LIST_PAGE_ITEMS && partsOfRow(request) !== null ? pageItems : request.limit;
      const page$ = store.list({ ...request, limit }, context).pipe(
        tap((page) => {
          returned(context, page.items, page.changed);
          const trace = traces.get(context.traceId);
          if (trace && !page.more && partsOfRow(request) !== null) trace.hasReadAll = true;
        }),
      );
      if (request.after === undefined) return page$;
      scene.count('limits: later page');
      if (random.fraction() >= SLOW_PAGE_SHARE) return page$;
      return pause(cluster.clock, between(random, SLOW_PAGE_MS)).pipe(concatMap(() => page$));
    },
    retention: {
      ...store.retention,
      evict: (request, context) =>
        store.retention.evict(request, context).pipe(
          tap(() => {
            scene.count('limits: eviction');
            for (const { item } of request.items) traces.get(context.traceId)?.left.delete(item);
          }),
        ),
    },
  };
}

export function startProcess(paged: ListStore, clock: Clock, list: List, limits: ListLimits): Process {
  const store = guardedStore({ store: paged }, clock);
  const stored = partsOfRow(list)!.list;
  const described = { ...stored, declaredAs: stored.name, schema: null };
  const source = new DeclaredLimits(store, clock).declare({
    key: list,
    name: stored.name,
    limits,
    publish: (notice, context) => publishList(store, described, context, notice),
  });
  return { store: limitedStore(store, source, clock), running: source.keep(() => {}).subscribe() };
}
