/** The safety rules of the migration steps, with two gateways and in-memory stores, in virtual time. */
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import type { ListEngine } from '@app/engines';
import { type MigrationPlan, type Side } from '@app/migration';
import { type Output, plainOutput } from '@app/terminal';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readList } from '@app/list-store';
import { publishList } from '@app/privacy';
import { defineList, describeList } from '@app/services';
import { context, SimulatedMigration } from '../../engines/migration/testing/simulated-migration.js';
import type { Connection } from './connection.js';
import { Migration } from './migration.js';

let cluster: SimulatedMigration;
let directory: string;
beforeEach(() => {
  cluster = new SimulatedMigration(1);
  directory = mkdtempSync(path.join(tmpdir(), 'triptych-migration-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Starts a command as `user`. `onPrint` lets a test interfere at a given step. */
function command({
  user = 'ann',
  onPrint = (_line: string): void => {},
  progress = undefined as Output['progress'] | undefined,
} = {}) {
  const { migrating, settings, link } = cluster.open('migrate', { isReporting: false });
  cluster.clock.advance(500);
  const stop = new AbortController();
  const lines: string[] = [];
  /** What was recorded, and what the gateways were doing at that time. */
  const records: { writesBoth: boolean; serving: string | null; gatewaysWriteBoth: boolean }[] = [];
  const connection: Connection = {
    engine: { store: migrating.store, migration: migrating, sides: cluster.sides as Record<Side, ListEngine> },
    settings,
    replicationFactor: 3,
    release: '0.9.0-abc',
    directory,
    record: (change) => {
      const { writesBoth, serving } = { ...settings.current.migration, ...change };
      records.push({ writesBoth, serving, gatewaysWriteBoth: plans().every((plan) => plan.writesBoth) });
    },
  };
  const print = (line: string): void => {
    lines.push(line);
    onPrint(line);
  };
  const output = { ...plainOutput(print), ...(progress && { progress }) };
  const ports = { clock: cluster.clock, output, pace: { workers: 64 }, signal: stop.signal };
  return { migration: new Migration(connection, user, ports), connection, ports, stop, lines, records, link };
}

/** Advances virtual time until the condition holds. */
async function until(condition: () => boolean): Promise<void> {
  const deadlineMs = cluster.clock.monotonicMs() + 120_000;
  while (!condition()) {
    if (cluster.clock.monotonicMs() > deadlineMs) throw new Error('the condition does not hold after two minutes');
    cluster.clock.advance(25);
    await setImmediate();
  }
}

async function finish<T>(step: Promise<T>): Promise<T> {
  let isSettled = false;
  void Promise.allSettled([step]).then(() => (isSettled = true));
  await until(() => isSettled);
  return step;
}

const plans = (): MigrationPlan[] => cluster.gateways.map(({ migrating }) => migrating.plan);
const expectPlans = (plan: Partial<MigrationPlan>): void => expect(plans()).toMatchObject([plan, plan]);
const KEY = { table: 'favorites', row: 'ann' };
const add = (side: Side, item: string): unknown =>
  cluster.run(cluster.sides[side].store.write({ ...KEY, item, operation: { kind: 'add', value: Uint8Array.of(1) } }, context()));
const filmsIn = (side: Side): string[] => cluster.run(readList(cluster.sides[side].store, KEY, context))!.map(({ item }) => item);
const turnOnDualWrites = (): Promise<void> => finish(command().migration.setDualWrites(true));

it('every step requires a cluster with two stores', () => {
  const { connection, ports } = command();
  const engine = { ...connection.engine, migration: null, sides: { old: connection.engine.sides.old } };
  expect(() => new Migration({ ...connection, engine }, 'ann', ports)).toThrow('no migration is configured');
});

describe('a cutover', () => {
  it('copies the remaining differences first, releases the writes, and records the new store', async () => {
    add('old', 'alien');
    await turnOnDualWrites();
    const { migration, records } = command();
    expect(await finish(migration.cutOver('new'))).toBe(true);
    expectPlans({ serving: 'new', writesBoth: true, holdsWrites: false });
    expect(filmsIn('new')).toEqual(['alien']);
    expect(records.at(-1)).toMatchObject({ serving: 'triptych' });
  });

  it('brings along the declared lists, from before and during dual writes', async () => {
    const keys = ['user-sets', 'user-maps'].map((table) => ({ table, row: 'ann:hidden' }));
    const operation = { kind: 'add', value: Uint8Array.of(1) } as const;
    const { store } = cluster.gateways[0]!.migrating;
    for (const key of keys) cluster.run(store.write({ ...key, item: 'alien', operation }, context()));
    await turnOnDualWrites();
    for (const key of keys) cluster.run(store.write({ ...key, item: 'brazil', operation }, context()));
    expect(await finish(command().migration.cutOver('new'))).toBe(true);
    for (const key of keys)
      expect(cluster.run(readList(cluster.sides.new.store, key, context))).toMatchObject([{ item: 'alien' }, { item: 'brazil' }]);
  });

  it('is rejected, like a copy and a check, once a gateway has a later release than the command', async () => {
    cluster.open('same', { release: '0.9.0-def' });
    await turnOnDualWrites();
    cluster.open('later', { release: '0.10.0' });
    const { migration } = command();
    const check = () => migration.check({ report: path.join(directory, 'report'), repair: false });
    for (const step of [() => migration.copy({ once: true }), check, () => migration.cutOver('new')])
      await expect(finish<unknown>(step())).rejects.toThrow('later runs release 0.10.0');
    expectPlans({ serving: 'old', holdsWrites: false });
  });

  it('completes a backfill that omitted the declared lists, and marks the step as gateways of 0.4.0 require', async () => {
    const { migrating, settings } = cluster.gateways[0]!;
    const key = { table: 'user-sets', row: 'ann:hidden' };
    cluster.run(migrating.store.write({ ...key, item: 'alien', operation: { kind: 'add', value: Uint8Array.of(1) } }, context()));
    const { migration } = command();
    await finish(migration.copy({ once: true }));
    // An earlier release leaves the same checkpoints, except for those of the list tables.
    cluster.run(cluster.sides.new.store.write({ ...key, item: 'alien', operation: { kind: 'remove' } }, context()));
    for (const file of globSync(`${directory}/migration/*/user-*`)) rmSync(file);
    await turnOnDualWrites();
    expect(await finish(migration.cutOver('new'))).toBe(true);
    expectPlans({ serving: 'new', holdsWrites: false });
    expect(cluster.run(readList(cluster.sides.new.store, key, context))).toMatchObject([{ item: 'alien' }]);
    const hold = settings.changes.findLast(({ set }) => set['migration.holds-writes'] === 'on');
    expect(hold?.reason).toBe('cutover, including declared lists');
  });

  it('makes no request that activates the tables of declared lists, if there are none', async () => {
    add('old', 'alien');
    const spies = Object.values(cluster.sides).flatMap(({ store }) =>
      (['list', 'get', 'count', 'watch', 'write', 'addAll'] as const).map((method) => vi.spyOn(store, method)),
    );
    await turnOnDualWrites();
    const { migration } = command();
    await finish(migration.check({ report: path.join(directory, 'report'), repair: true }));
    await finish(migration.cutOver('new'));
    const tables = new Set(spies.flatMap(({ mock }) => mock.calls.map(([{ table }]) => table)));
    expect(tables).toEqual(new Set(['catalog', 'favorites']));
  });

  it('does nothing if the store is already serving', async () => {
    const { migration, lines } = command();
    expect([await finish(migration.cutOver('old')), lines]).toEqual([true, ['the old store is already serving']]);
    expectPlans({ serving: 'old', writesBoth: false });
  });

  it('is rejected without dual writes', async () => {
    await expect(finish(command().migration.cutOver('new'))).rejects.toThrow('a cutover without dual writes could lose writes');
    expectPlans({ serving: 'old', writesBoth: false });
  });

  it('waits for every gateway to apply dual writes before it copies', async () => {
    await turnOnDualWrites();
    const { migration, lines } = command();
    // This gateway keeps reporting, but never applies a change.
    const stuck = cluster.open('gateway-c');
    Object.defineProperty(stuck.settings, 'version', { value: 0 });
    cluster.clock.advance(500);
    await expect(finish(migration.cutOver('new'))).rejects.toThrow('gateway-c did not apply the change in time');
    expect(lines).toEqual([]);
  });

  it('is rejected while another command is copying', async () => {
    await turnOnDualWrites();
    const other = command();
    const copying = other.migration.copy({ once: false });
    await until(() => other.lines.length > 0);
    await expect(finish(command().migration.cutOver('new'))).rejects.toThrow('another command is already copying lists');
    expectPlans({ serving: 'old' });
    other.stop.abort();
    expect(await finish(copying)).toBe(true);
  });

  it('is cancelled, and releases the writes, if dual writes were off at any time since its copy began', async () => {
    await turnOnDualWrites();
    const bob = command({ user: 'bob' }).migration;
    const onPrint = (line: string): void => {
      if (line.startsWith('copying')) void bob.setDualWrites(false).then(() => bob.setDualWrites(true));
    };
    await expect(finish(command({ onPrint }).migration.cutOver('new'))).rejects.toThrow(
      'bob changed which store receives writes',
    );
    expectPlans({ serving: 'old', writesBoth: true, holdsWrites: false });
  });

  it('does not switch if it is stopped during its copy', async () => {
    await turnOnDualWrites();
    const progress = () => ({ update: () => stop.abort(), end: () => {} });
    const { migration, stop } = command({ progress });
    expect(await finish(migration.cutOver('new'))).toBe(false);
    expectPlans({ serving: 'old', holdsWrites: false });
  });

  it('runs to its end if it is stopped while writes are held', async () => {
    await turnOnDualWrites();
    const { migration, stop } = command();
    const cutover = migration.cutOver('new');
    await until(() => plans().some((plan) => plan.holdsWrites));
    stop.abort();
    expect(await finish(cutover)).toBe(true);
    expectPlans({ serving: 'new', holdsWrites: false });
  });
});

describe('dual writes', () => {
  it('are recorded only while every gateway makes them', async () => {
    const { migration, records } = command();
    await finish(migration.setDualWrites(true));
    await finish(migration.setDualWrites(false));
    expect(records).toMatchObject([
      { writesBoth: true, gatewaysWriteBoth: true },
      { writesBoth: false, gatewaysWriteBoth: true },
      { writesBoth: false, gatewaysWriteBoth: false },
    ]);
  });

  it('can be turned off, but not on, while the other store is unreachable', async () => {
    await turnOnDualWrites();
    const { migration } = command();
    cluster.link.new.cut();
    await finish(migration.setDualWrites(false));
    await expect(finish(migration.setDualWrites(true))).rejects.toThrow('cannot reach triptych, so dual writes would');
    expectPlans({ writesBoth: false });
    expect(await finish(migration.status())).toMatchObject({ unreachable: 'cut off', copiedUpToMs: null });
  });
});

it('a command that has been stopped starts no further step', async () => {
  const { migration, stop, records } = command();
  stop.abort('SIGTERM');
  await expect(finish(migration.setDualWrites(true))).rejects.toBe('SIGTERM');
  await expect(finish(migration.setShadowTraffic({ shadowWrites: 1 }))).rejects.toBe('SIGTERM');
  cluster.clock.advance(1_000);
  expectPlans({ writesBoth: false, shadowWrites: 0 });
  expect(records).toEqual([]);
});

describe('a copy', () => {
  it('reports its progress, resumes from its checkpoints, and shows in the status', async () => {
    add('old', 'alien');
    const shares: number[] = [];
    const progress: Output['progress'] = () => ({ update: ({ done, total }) => shares.push(done! / total!), end: () => {} });
    const [first, second] = [command({ progress }), command()];
    const startMs = cluster.clock.wallMs();
    for (const { migration } of [first, second]) expect(await finish(migration.copy({ once: true }))).toBe(true);
    expect([...first.lines, ...second.lines]).toEqual([
      '1 list, 1 changed, 1 copied with 1 difference',
      '1 list, 0 changed, 0 copied with 0 differences',
    ]);
    expect([shares[0], shares.at(-1)]).toEqual([0, 1]);
    const status = await finish(second.migration.status());
    expect(status).toMatchObject({ serving: 'old', isCopying: false, unreachable: null, laggingGateways: [] });
    expect(status.copiedUpToMs).toBeGreaterThan(startMs);
  });

  it('fails instead of writing to a store that has begun to serve', async () => {
    await turnOnDualWrites();
    const { migration, lines } = command();
    const copying = migration.copy({ once: false }).catch(String);
    await until(() => lines.length > 0);
    // Switch without regard to the copy's lease, as another command would after the lease had lapsed.
    cluster
      .steps()
      .apply({ serving: 'new' })
      .subscribe({ error: () => {} });
    cluster.clock.advance(500);
    add('old', 'stale');
    expect(await finish(copying)).toContain('devices are now served by the other store');
    expect(filmsIn('new')).toEqual([]);
  });
});

describe('a check', () => {
  const check = (repair: boolean) => finish(command().migration.check({ repair, report: path.join(directory, 'report') }));

  it('reports differences, and changes the other store only if asked to repair', async () => {
    add('old', 'alien');
    add('new', 'heat');
    const { report, ...counts } = await check(false);
    expect(counts).toEqual({ lists: 1, differentLists: 1, differentItems: 2, unrepairedLists: 1 });
    expect(JSON.parse(readFileSync(report, 'utf8'))).toMatchObject({ ...KEY, missing: ['alien'], extra: ['heat'] });
    expect(filmsIn('new')).toEqual(['heat']);
    expect(await check(true)).toMatchObject({ differentLists: 1, unrepairedLists: 0 });
    expect([filmsIn('old'), filmsIn('new')]).toEqual([['alien'], ['alien']]);
  });

  it('does not repair while another command is copying', async () => {
    const other = command();
    const copying = other.migration.copy({ once: false });
    await until(() => other.lines.length > 0);
    await expect(check(true)).rejects.toThrow('another command is already copying lists');
    other.stop.abort();
    await finish(copying);
  });
});

it('a list with limits is copied and compared with the date of its last write', async () => {
  const { store } = cluster.sides.old;
  const history = { table: 'user-sets', row: 'ann:history' };
  const lease = { keepNewest: 2, renewedAtMs: 1 };
  cluster.run(publishList(store, describeList(defineList('history', { kind: 'set' })), context, lease));
  cluster.run(store.write({ ...history, item: 'a', operation: { kind: 'add', value: Uint8Array.of(1) } }, context()));
  add('old', 'heat');
  const reads = vi.spyOn(store, 'list');
  await finish(command().migration.copy({ once: true }));
  await finish(command().migration.check({ report: path.join(directory, 'report'), repair: false }));
  const flagsFor = ({ row }: typeof KEY) =>
    new Set(reads.mock.calls.filter(([one]) => one.row === row).map(([one]) => one.forLimits));
  expect([flagsFor(history), flagsFor(KEY)]).toEqual([new Set([true]), new Set([undefined])]);
});
