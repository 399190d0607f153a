/** Reads lists through a gateway while they change, on both engines and across a migration's cutover, in virtual time. */
import { concatMap, defer, type Observable } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Operation, serviceContext } from '@app/contracts';
import type { ListStore, SessionMemory } from '@app/list-store';
import { aFilm, memoryServices } from '@app/films/testing';
import { causalSessionMemory } from '@app/store-client';
import { testCluster } from '@app/store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { CatalogReader } from '../../../libs/films/src/search/catalog-reader.js';
import { askOverTime, testGateway } from '../../../apps/gateway/src/testing/test-gateway.js';
import { CassandraListStore } from '../../../libs/engines/cassandra-store/cassandra-list-store.js';
import { stampedSessionMemory } from '../../../libs/engines/cassandra-store/seen.js';
import { MemoryPartitions } from '../../../libs/engines/cassandra-store/testing/memory-partitions.js';
import { SimulatedMigration } from '../../../libs/engines/migration/testing/simulated-migration.js';
import { servicesOver } from '../../../libs/films/src/testing/memory-services.js';
import { Gateway } from '../../simulation/papers/gateway.js';
import { NO_HINTS } from '../../simulation/papers/schedule.js';

interface Engine {
  readonly clock: SimClock;
  readonly store: ListStore;
  readonly sessionMemory?: SessionMemory;
}

function builtIn(cluster = testCluster(), zone = 'a'): Engine {
  const { store } = new Gateway(cluster, zone);
  cluster.advance(100);
  return { clock: cluster.clock, store, sessionMemory: causalSessionMemory };
}

function cassandra(): Engine {
  const clock = new SimClock();
  const store = new CassandraListStore({ partitions: new MemoryPartitions(), clock, random: new SeededRandom(1) });
  return { clock, store, sessionMemory: stampedSessionMemory };
}

const migrating = (migration = new SimulatedMigration(1)): Engine => ({
  clock: migration.clock,
  store: migration.gateways[0]!.migrating.store,
});

/** Few distinct titles, so that many tie. Every fifth film is not in the catalog. */
const FILMS = Array.from({ length: 30 }, (_, at) => `f${at}`);
const TITLES = ['Élan', 'elan', 'Part 10', 'part 9', 'Zoo'];
const CATALOG = FILMS.flatMap((id, at) => (at % 5 === 4 ? [] : [aFilm(id, { title: TITLES[at % 7] ?? id })]));
const QUERIES = ['position', 'added', 'title'].flatMap((sort) =>
  ['asc', 'desc'].flatMap((order) => ['', '&device=tv'].map((filter) => `sort=${sort}&order=${order}${filter}`)),
);
const addOf = (film: string): Operation => ({
  kind: 'add',
  value: Buffer.from(`\u0001${JSON.stringify({ device: FILMS.indexOf(film) % 4 === 0 ? 'phone' : 'tv' })}`),
});

async function gatewayOver({ clock, store, sessionMemory }: Engine, list: ListStore['list'] = (...call) => store.list(...call)) {
  const context = () => serviceContext('test', clock.monotonicMs() + 2_000, 'write');
  const { favorites } = servicesOver({ list } as ListStore, clock);
  const gateway = await testGateway({ clock, services: { ...memoryServices(clock, CATALOG), favorites }, sessionMemory });
  const following = gateway.app.get(CatalogReader).following$.subscribe();
  onTestFinished(() => (following.unsubscribe(), gateway.close()));
  const write = (row: string, item: string, operation: Operation): Observable<unknown> =>
    store.write({ table: 'favorites', row, item, operation, level: 'QUORUM' }, context());
  return {
    write,
    run(call$: Observable<unknown>): void {
      let isDone = false;
      call$.subscribe({ complete: () => (isDone = true) });
      clock.runUntil(() => isDone, 5_000);
    },
    get: (user: string, query: string, headers = {}) => askOverTime(gateway, `/v1/users/${user}/favorites?${query}`, { headers }),
  };
}

const idsOf = ({ items }: { readonly items: readonly { readonly filmId: string }[] }): string[] =>
  items.map(({ filmId }) => filmId);

describe.each([
  ['the built-in engine', builtIn],
  ['Cassandra', cassandra],
  ['a migration', migrating],
])('on %s', (_, engineOf) => {
  it('a walk returns each untouched film once and in order, whatever happens to the others and to its cursor', async () => {
    const engine = engineOf();
    let change: (() => Observable<unknown>) | undefined;
    // Short pages make a scan take several reads, and the list also changes between those.
    const gateway = await gatewayOver(engine, (request, context) => {
      const list$ = defer(() =>
        engine.store.list({ ...request, limit: Math.min(request.limit, request.whole ? 6 : 500) }, context),
      );
      return change === undefined ? list$ : change().pipe(concatMap(() => list$));
    });
    for (const [seed, query] of [...QUERIES, ...QUERIES].entries()) {
      const random = new SeededRandom(seed);
      const user = `user-${seed}`;
      const present = new Set<string>();
      while (present.size < 20) present.add(random.pick(FILMS));
      for (const film of present) {
        engine.clock.advance(random.below(2));
        gateway.run(
          gateway.write(user, film, { ...addOf(film), placement: random.pick(['first', 'last'] as const) } as Operation),
        );
      }
      change = undefined;
      const before = idsOf((await gateway.get(user, `${query}&limit=500`)).body);
      const touched = new Set<string>();
      const victims = FILMS.filter(() => random.below(3) === 0);
      const touch = (film: string): Observable<unknown> => {
        touched.add(film);
        if (!present.has(film)) return (present.add(film), gateway.write(user, film, addOf(film)));
        if (random.below(2) === 0) return (present.delete(film), gateway.write(user, film, { kind: 'remove' }));
        return gateway.write(user, film, { kind: 'move', placement: random.pick(['first', 'last'] as const) });
      };
      change = () => touch(random.pick(victims));
      const walked: string[] = [];
      for (let cursor: string | null = ''; cursor !== null;) {
        const { body } = await gateway.get(user, `${query}&limit=${2 + random.below(3)}&cursor=${cursor}`);
        walked.push(...idsOf(body));
        cursor = body.nextCursor;
        if (cursor !== null && random.below(2) === 0) gateway.run(touch(walked.at(-1)!));
      }
      const untouched = (films: string[]): string[] => films.filter((film) => !touched.has(film));
      expect(untouched(before).length).toBeGreaterThan(1);
      expect([seed, query, untouched(walked)]).toEqual([seed, query, untouched(before)]);
      if (query.includes('title')) expect(new Set(walked).size).toBe(walked.length);
    }
  });
});

it("a walk continues across a cutover, and repeats films rather than skip any if its cursor's film is gone", async () => {
  const migration = new SimulatedMigration(1);
  const gateway = await gatewayOver(migrating(migration));
  for (const user of ['kept', 'gone']) for (const film of FILMS.slice(0, 12)) gateway.run(gateway.write(user, film, addOf(film)));
  const walks = [];
  for (const user of ['kept', 'gone']) {
    for (const query of QUERIES) {
      const all = idsOf((await gateway.get(user, query)).body);
      walks.push({ user, query, all, cursor: (await gateway.get(user, `${query}&limit=4`)).body.nextCursor });
    }
  }
  migration.serve('new');
  const gone = new Set(walks.map(({ all }) => all[3]!));
  for (const film of gone) gateway.run(gateway.write('gone', film, { kind: 'remove' }));
  for (const { user, query, all, cursor } of walks) {
    const rest = idsOf((await gateway.get(user, `${query}&cursor=${cursor}`)).body);
    const expected = all.slice(4).filter((film) => user === 'kept' || !gone.has(film));
    expect([user, query, user === 'kept' ? rest : rest.slice(-expected.length)]).toEqual([user, query, expected]);
  }
});

it.each([true, false])(
  "a walk across a cutover skips no film if its cursor's film has moved; dual writes: %s",
  async (writesBoth) => {
    const migration = new SimulatedMigration(1);
    const gateway = await gatewayOver(migrating(migration));
    const walks = [];
    for (const [at, query] of QUERIES.entries()) {
      const user = `user-${at}`;
      // All films have the same date.
      const add = FILMS.slice(0, 12).map((item) => ({ item, value: (addOf(item) as { readonly value: Uint8Array }).value }));
      const context = serviceContext('test', migration.clock.monotonicMs() + 2_000, 'write');
      gateway.run(migrating(migration).store.writeAll({ table: 'favorites', row: user, add, level: 'QUORUM' }, context));
      const all = idsOf((await gateway.get(user, query)).body);
      walks.push({ user, query, all, cursor: (await gateway.get(user, `${query}&limit=4`)).body.nextCursor });
    }
    migration.serve('new');
    migration.run(migration.steps().apply({ writesBoth }));
    for (const { user, query, all, cursor } of walks) {
      gateway.run(gateway.write(user, all[3]!, { kind: 'move', placement: query.includes('desc') ? 'first' : 'last' }));
      const rest = idsOf((await gateway.get(user, `${query}&cursor=${cursor}`)).body);
      expect([query, rest.filter((film) => all.indexOf(film) > 3)]).toEqual([query, all.slice(4)]);
    }
  },
);

it("an engine rejects the other engine's cursors, which outlive a migration", async () => {
  const gateways = [await gatewayOver(builtIn()), await gatewayOver(cassandra())];
  for (const gateway of gateways) for (const film of FILMS.slice(0, 4)) gateway.run(gateway.write('ann', film, addOf(film)));
  for (const [from, to] of [gateways, gateways.toReversed()]) {
    for (const query of QUERIES) {
      const { nextCursor } = (await from!.get('ann', `${query}&limit=1`)).body;
      const { body } = await to!.get('ann', `${query}&cursor=${nextCursor}`);
      expect([query, body.code]).toEqual([query, query.includes('title') ? undefined : 'CURSOR_INVALID']);
    }
  }
});

it('a stale replica confirms an old tag only if neither the level nor the session asks for more', async () => {
  const cluster = testCluster({ settings: { hints: NO_HINTS } });
  const [here, there] = [await gatewayOver(builtIn(cluster, 'a')), await gatewayOver(builtIn(cluster, 'c'))];
  for (const [user, stronger] of Object.entries({ ann: 'quorum', bob: 'session', cy: 'linearizable' })) {
    cluster.network.hold = () => false;
    cluster.add(user, 'f0', { via: 'a1', level: 'ALL' });
    const tag = { 'if-none-match': (await here.get(user, '')).headers['etag']! };
    cluster.network.hold = ({ to, kind }) => to === 'c1' && kind === 'apply';
    cluster.add(user, 'f1', { via: 'a1' });
    const session = stronger === 'session' && {
      'session-token': (await here.get(user, '', { consistency: 'one' })).headers['session-token']!,
    };
    expect(await there.get(user, '', { ...tag, consistency: 'one' })).toMatchObject({
      status: 304,
      headers: { 'served-by': expect.stringContaining('node=c1'), 'consistency-achieved': expect.stringMatching(/^one/) },
    });
    const fresh = await there.get(user, '', { ...tag, consistency: stronger, ...session });
    expect([stronger, fresh.status, fresh.body.total]).toEqual([stronger, 200, 2]);
  }
});
