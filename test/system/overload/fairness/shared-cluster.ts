/** Three simulated nodes behind their real message handlers, and store clients that call them as applications. */
import { catchError, defer, EMPTY, map, Observable, of, repeat } from 'rxjs';
import { type CallContext, type RowKey, type TriptychError } from '@app/contracts';
import { encodeClientRequest } from '@app/store';
import type { ReplicatedListStore } from '@app/store-client';
import { testCluster } from '@app/store/testing';
import { type Peer, type WireHandler, type WireServer } from '@app/wire';
import { UNLIMITED_DEMAND } from '../../../../libs/store/src/node/rows/row-watch.js';
import { NodeMessages } from '../../../../libs/store/src/server/node-messages.js';
import { type ApplicationLimits, Tenants } from '../../../../libs/store/src/server/sharing/tenants.js';
import { clientOf } from '../../../../libs/store/store-client/testing/client-of-cluster.js';
import { ClusterTransport } from '../../../../libs/store/store-client/testing/cluster-transport.js';

/** A node begins one call at a time, and needs this long for each. Calls that are admitted together thus delay everyone. */
const BUSY_MS = 0.5;

export const rowOf = (user: string, list: string): RowKey => ({ table: 'user-maps', row: `${user}:${list}` });

export class SharedCluster {
  readonly tenants = new Map<string, Tenants>();
  readonly #handlers = new Map<string, WireHandler>();

  constructor(readonly cluster = testCluster()) {
    const { clock } = cluster;
    for (const name of cluster.nodes) {
      const node = cluster.node(name);
      const tenants = new Tenants({
        admission: node.admission,
        clock,
        sizes: node.summary.sizes,
        systemRowOf: node.systemRowOf,
        ringShare: () => 1,
      });
      this.tenants.set(name, tenants);
      let freeAtMs = 0;
      const whenFree = <T>(begin: () => Observable<T>): Observable<T> =>
        new Observable((subscriber) => {
          freeAtMs = Math.max(freeAtMs, clock.monotonicMs()) + BUSY_MS;
          return clock.after(freeAtMs - clock.monotonicMs(), () => defer(begin).subscribe(subscriber));
        });
      const handle = (pattern: string, handler: WireHandler): unknown => this.#handlers.set(`${name} ${pattern}`, handler);
      const admit: Tenants['admit'] = (kind, request, context, peer, begin) =>
        tenants.admit(kind, request, context, peer, () => whenFree(begin));
      new NodeMessages(node, { admit, servedPeer: () => {} }, { answer: () => EMPTY }).serveDirectly({ handle } as WireServer);
    }
    // The first request activates the tables of declared lists.
    cluster.begin(cluster.node('a1').list({ ...rowOf('ann', 'wishes'), limit: 1 }, cluster.context()));
    cluster.advance(5_000);
  }

  /** Returns a client in the first zone. Without arguments, it has no credential. */
  client(application?: string, ...write: string[]): ReplicatedListStore {
    const peer: Peer = {
      name: `${application}-4f09c1d27a`,
      role: '',
      remote: '',
      ...(application && { rights: { read: [], write } }),
    };
    const transport = new ClusterTransport(this.cluster);
    transport.call = ({ node }, pattern, request, context) =>
      new Observable((subscriber) => {
        const payload = encodeClientRequest(pattern, request);
        const reply$ = defer(() => this.#handlers.get(`${node} ${pattern}`)!(payload, context, peer, UNLIMITED_DEMAND));
        return this.cluster.clock.after(0.5, () => reply$.subscribe(subscriber));
      });
    return clientOf(this.cluster, 'zone-a', transport).store;
  }

  limit(application: string, limits: ApplicationLimits): void {
    for (const tenants of this.tenants.values()) tenants.setLimits(new Map([[application, limits]]));
  }

  /** Runs a call, and returns `ok` or its error code. */
  outcomeOf(call: Call): string {
    return this.cluster.run(this.#outcome(call));
  }

  /** Repeats a call in `count` loops, and counts the outcomes. */
  loops(count: number, callOf: (loop: number) => Call): Record<string, number> {
    const outcomes: Record<string, number> = {};
    for (let loop = 0; loop < count; loop++)
      this.#outcome(callOf(loop))
        .pipe(repeat())
        .subscribe((outcome) => (outcomes[outcome] = (outcomes[outcome] ?? 0) + 1));
    return outcomes;
  }

  #outcome(call: Call): Observable<string> {
    return defer(() => call(this.cluster.context(2_000))).pipe(
      map(() => 'ok'),
      catchError(({ code }: TriptychError) => of(code)),
    );
  }
}

export type Call = (context: CallContext) => Observable<unknown>;
