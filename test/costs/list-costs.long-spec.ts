/**
 * The costs of list-costs.spec.ts as CPU time (user and system, all threads), with real LMDB on a real disk, for one node that is
 * coordinator and only replica. Groups of operations on the two rows alternate and medians are compared, so that other work on the
 * machine affects both.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Observable, throwError, lastValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { nodeId, TriptychError, zoneId, type CallContext, type RingMember, STORED_TABLES } from '@app/contracts';
import { ClusterView, StoreNode, type StorageEngine } from '@app/store';
import { systemClock, systemRandom } from '@app/time';
import { openLmdbEngine } from '../../libs/store/src/adapters/lmdb-engine.js';
import { initialMembership } from '../../libs/store/src/core/membership/membership.js';
import type { Delta } from '../../libs/store/src/core/row/delta.js';
import { Films, VALUE } from './films.js';

const TOLERATED = 1.2;
const GROUPS = 41;
/** Several milliseconds of work, so that no group consists mostly of garbage collection. */
const GROUP_SIZE = { writes: 200, lists: 2_000 };
/** Operations in flight, as from a gateway. One write at a time would only measure the disk. */
const AT_ONCE = 20;

const member: RingMember = { node: nodeId('a1'), zone: zoneId('zone-a'), region: 'r', host: 'h', port: 1, weight: 1 };
const row = (user: string) => ({ table: 'favorites', row: user });
const context = (): CallContext => ({
  deadlineMs: systemClock.monotonicMs() + 60_000,
  traceId: 't',
  priority: 'read',
  principal: { kind: 'service', name: 't' },
});

let directory: string;
let engine: StorageEngine;
let node: StoreNode;

beforeAll(() => {
  directory = fs.mkdtempSync(path.join(tmpdir(), 'triptych-costs-'));
  const opened = openLmdbEngine({
    directory: path.join(directory, 'data'),
    clusterId: 'costs',
    nodeId: 'a1',
    clock: systemClock,
  });
  engine = opened.engine;
  const transport = {
    call: () => throwError(() => new TriptychError('WIRE_UNREACHABLE', 'there is no other node')),
    isDown: () => true,
  };
  const view = new ClusterView(member, 'costs', 1);
  node = new StoreNode({
    view,
    founding: initialMembership([member], 1, 'nothing'),
    engine,
    transport,
    clock: systemClock,
    random: systemRandom,
    digestKey: new Uint8Array(16),
    recovery: opened.recovery,
    tables: STORED_TABLES,
  });
});
afterAll(async () => {
  node.stop();
  await new Promise<void>((resolve) => engine.close(() => resolve()));
  fs.rmSync(directory, { recursive: true });
});

async function apply(user: string, deltas: readonly Delta[]): Promise<void> {
  for (let from = 0; from < deltas.length; from += 1_000) {
    await new Promise<void>((resolve, reject) =>
      node.rows.applyAll(row(user), deltas.slice(from, from + 1_000), (error) => (error ? reject(error) : resolve())),
    );
  }
}

const ask = <T>(reply$: Observable<T>): Promise<T> => lastValueFrom(reply$);
const list = (user: string): Promise<unknown> => ask(node.list({ ...row(user), limit: 50, level: 'QUORUM' }, context()));
let added = 0;
async function addAndRemove(user: string): Promise<void> {
  const item = `more-${added++}`;
  for (const operation of [{ kind: 'add', value: VALUE }, { kind: 'remove' }] as const) {
    const { delta } = await ask(node.prepare({ ...row(user), item, operation, level: 'QUORUM' }, context()));
    await ask(node.commit({ ...row(user), delta: delta!, level: 'QUORUM' }, context()));
  }
}

/** CPU time per operation, us: medians over alternating groups. */
async function interleaved(
  groupSize: number,
  one: () => Promise<unknown>,
  other: () => Promise<unknown>,
): Promise<[number, number]> {
  const times: [number[], number[]] = [[], []];
  const measure = async (operation: () => Promise<unknown>): Promise<number> => {
    const before = process.cpuUsage();
    for (let done = 0; done < groupSize; done += AT_ONCE) await Promise.all(Array.from({ length: AT_ONCE }, operation));
    const { user, system } = process.cpuUsage(before);
    return (user + system) / groupSize;
  };
  for (let group = -3; group < GROUPS; group++) {
    const first = await measure(one);
    const second = await measure(other);
    if (group < 0) continue; // to warm up
    times[0].push(first);
    times[1].push(second);
  }
  const median = (values: number[]): number => values.sort((a, b) => a - b)[values.length >> 1]!;
  return [median(times[0]), median(times[1])];
}

describe('[T7] on LMDB', () => {
  it.each([10, 100])(
    'adding a film to a list of 10,000 and removing it costs at most 1.2 times as much as in a list of %i',
    async (films) => {
      const user = `short-${films}`;
      await apply('long', new Films().many(9_900));
      await apply(user, new Films().many(films));
      const [long, short] = await interleaved(
        GROUP_SIZE.writes,
        () => addAndRemove('long'),
        () => addAndRemove(user),
      );
      console.log({ longUs: long, shortUs: short, ratio: long / short });
      expect(long / short).toBeLessThanOrEqual(TOLERATED);
    },
  );

  it('listing 50 films after 100,000 adds and removes costs at most 1.2 times as much as in a new row', async () => {
    const films = new Films();
    for (let incarnation = 0; incarnation < 20; incarnation++) {
      films.restarted(incarnation);
      const history = films.many(2_500);
      await apply('old', [...history, ...history.map((film) => films.remove(film))]);
    }
    for (const user of ['old', 'fresh']) await apply(user, films.many(60));
    const [old, fresh] = await interleaved(
      GROUP_SIZE.lists,
      () => list('old'),
      () => list('fresh'),
    );
    console.log({ oldUs: old, freshUs: fresh, ratio: old / fresh });
    expect(old / fresh).toBeLessThanOrEqual(TOLERATED);
  });
});
