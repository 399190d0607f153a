/** Every implementation of the services, in virtual time, for the contract suite. */
import { finalize, Observable } from 'rxjs';
import { CircuitRegistry, ownCircuit, storeRead, storeWrite } from '@app/circuit';
import { assert, type CallContext, type CommitAllRequest, type CommitRequest, serviceContext, zoneId } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { defaultListStorePolicy, ReplicatedListStore, type StoreTransport } from '@app/store-client';
import { MemoryListStore } from '@app/list-store/testing';
import { ClusterTransport } from '@app/store-client/testing';
import type { Film } from '../index.js';
import { TestCluster } from '@app/store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { WireClient, WireServer } from '@app/wire';
import { identityOf } from '../../../wire/src/testing/sim-wire.js';
import { SimWireNetwork } from '../../../wire/src/testing/sim-wire-network.js';
import { remoteService, serveService } from '@app/services';
import { serviceDeclarations } from '../services/declarations.js';
import type { Services } from '../services/services.js';
import { catalogWrites } from './catalog-writes.js';
import { loadFilms, servicesOver } from './memory-services.js';
import type { ServicesHarness } from './services-driver.js';

/** Longer than any caller waits. */
const SILENCE_MS = 3_600_000;

export function servicesInMemory(films: readonly Film[], clock = new SimClock()): ServicesHarness {
  const store = new MemoryListStore(clock);
  loadFilms(store, films);
  const open = new OpenCalls();
  return {
    services: servicesOver(open.watched(store), clock),
    clock,
    stall: () => (store.delayMs = SILENCE_MS),
    inFlight: () => open.count,
    loseNextReply: (applied) => store.loseNextReply(applied),
  };
}

/** Runs the services on production store nodes in three zones, through the production client. */
export function servicesOverCluster(films: readonly Film[]): ServicesHarness {
  const cluster = new TestCluster({ seed: 5 });
  const { clock } = cluster;
  const transport = new ClusterTransport(cluster);
  const store = clientOf(cluster, transport);
  for (const write of catalogWrites(films)) cluster.run(store.write(write, serviceContext('test', Infinity)));
  const open = new OpenCalls();
  return {
    services: servicesOver(open.watched(store), clock),
    clock,
    stall: () => cluster.nodes.forEach((node) => transport.stop(node)),
    inFlight: () => open.count,
    loseNextReply: losing(transport),
  };
}

function clientOf(cluster: TestCluster, transport: StoreTransport): ReplicatedListStore {
  const { clock } = cluster;
  const circuits = new CircuitRegistry({ 'store-read': storeRead, 'store-write': storeWrite }, (name, policy) =>
    ownCircuit(name, policy, clock),
  );
  const seeds = cluster.ring.members;
  const store = new ReplicatedListStore({
    seeds,
    nodeName: 'gateway',
    zone: zoneId('zone-a'),
    transport,
    circuits,
    clock,
    random: new SeededRandom(3),
    policy: defaultListStorePolicy,
  });
  store.start();
  cluster.advance(10);
  store.stop();
  return store;
}

/** Makes the next write lose its first COMMIT or that COMMIT's reply, followed by enough attempts for the client to give up. */
function losing(transport: ClusterTransport): (applied: boolean) => void {
  const LOST_ATTEMPTS = 12;
  const lost: boolean[] = [];
  const timesLost = new Map<string, number>();
  transport.lose = (pattern, payload) => {
    if (!pattern.startsWith('store.commit')) return null;
    const commit = payload as CommitRequest | CommitAllRequest;
    const delta = Buffer.from('delta' in commit ? commit.delta : commit.deltas[0]!).toString('hex');
    const times = timesLost.get(delta);
    if (times === undefined && lost.length === 0) return null;
    timesLost.set(delta, (times ?? 0) + 1);
    if (times === undefined) return lost.shift()!;
    return times < LOST_ATTEMPTS ? false : null;
  };
  return (applied) => lost.push(applied);
}

export interface RemoteHarness extends ServicesHarness {
  readonly client: WireClient;
  readonly server: WireServer;
}

/** The same services hosted in another process, over a simulated network. */
export function remoteServices({ services, clock, ...harness }: ServicesHarness): RemoteHarness {
  const random = new SeededRandom(9);
  const network = new SimWireNetwork(clock, random);
  const server = new WireServer({ identity: identityOf('services-1', 'services'), network, clock, report: () => {} });
  for (const name of Object.keys(serviceDeclarations) as (keyof Services)[])
    serveService<object>(serviceDeclarations[name], services[name], server, clock);
  let port = 0;
  server.listen({ host: 'sim', port: 0 }).subscribe((listening) => (port = listening));
  clock.advance(0);
  const client = new WireClient({
    address: { host: 'sim', port },
    peer: 'services-1',
    identity: identityOf('gateway-a', 'gateway'),
    network,
    clock,
    random,
  });
  client.connect();
  assert(
    clock.runUntil(() => client.isConnected, 1_000),
    'the client is connected',
  );
  const remote = Object.fromEntries(
    Object.entries(serviceDeclarations).map(([name, declaration]) => [name, remoteService<object>(declaration, client)]),
  ) as unknown as Services;
  return { ...harness, services: remote, clock, client, server };
}

/** Counts the open calls to a store. */
class OpenCalls {
  count = 0;

  watched(store: ListStore): ListStore {
    const counted =
      <Request, Reply>(call: (request: Request, context: CallContext) => Observable<Reply>) =>
      (request: Request, context: CallContext): Observable<Reply> =>
        new Observable((subscriber) => {
          // Reading the catalog into memory is shared by all callers, and outlives them by design.
          const weight = context.principal.name === 'catalog-reader' ? 0 : 1;
          this.count += weight;
          return call(request, context)
            .pipe(finalize(() => (this.count -= weight)))
            .subscribe(subscriber);
        });
    return {
      write: counted((request: Parameters<ListStore['write']>[0], context) => store.write(request, context)),
      writeAll: counted((request: Parameters<ListStore['writeAll']>[0], context) => store.writeAll(request, context)),
      clear: counted((request: Parameters<ListStore['clear']>[0], context) => store.clear(request, context)),
      addAll: counted((request: Parameters<ListStore['addAll']>[0], context) => store.addAll(request, context)),
      list: counted((request: Parameters<ListStore['list']>[0], context) => store.list(request, context)),
      get: counted((request: Parameters<ListStore['get']>[0], context) => store.get(request, context)),
      count: counted((request: Parameters<ListStore['count']>[0], context) => store.count(request, context)),
      watch: counted((request: Parameters<ListStore['watch']>[0], context) => store.watch(request, context)),
    };
  }
}
