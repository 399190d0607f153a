import { map } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { LONGEST_WRITE_MS } from '@app/contracts';
import { zstdCompressor } from '../../adapters/zstd-compressor.js';
import type { PeerReply, PeerRequest } from '../../ports/transport.js';
import { addOf, favorites } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import type { TestClusterOptions } from '../../testing/test-machines.js';
import { keysOf } from '../rows/row-records.js';
import { decodePage, encodePage } from './stream-page.js';

/** In key order. Some names are prefixes of others. */
const USERS = Array.from({ length: 60 }, (_, i) => `user-${i}`).sort();
const [FIRST, LAST] = [USERS[0]!, USERS.at(-1)!];
const SETTINGS = {
  hints: { maxBytes: 0, maxBytesPerTarget: 0, maxInFlight: 1, bytesPerSecond: 1 },
  antiEntropy: { roundEveryMs: 1e9, lookEveryMs: 1e9, bytesPerSecond: 1 },
  slotSync: { pageBytes: 400, copyFromLeaves: 1 },
};

const isSorted = (request: PeerRequest): boolean => request.kind === 'stream' && request.isSorted === true;

class Scene {
  readonly cluster: TestCluster;
  /** The rows of all pages in key order, and the sources that sent them. */
  readonly sent: string[] = [];
  readonly sources = new Set<string>();
  edit = (reply: PeerReply, _request: PeerRequest): PeerReply => reply;

  constructor({ settings, ...options }: TestClusterOptions = {}) {
    const cluster = (this.cluster = testCluster({ ...options, settings: { ...SETTINGS, ...settings } }));
    for (const user of USERS) cluster.add(user, 'x', { level: 'ALL' });
    cluster.advance(3_000);
    for (const name of cluster.nodes) {
      const node = cluster.node(name);
      const answer = node.peer;
      const note = (reply: PeerReply, request: PeerRequest): PeerReply => {
        if (reply.kind === 'page' && isSorted(request)) {
          this.sent.push(...decodePage(reply.records, zstdCompressor).map(({ key }) => key.row));
          this.sources.add(name);
        }
        return this.edit(reply, request);
      };
      node.peer = (request, context) => answer(request, context).pipe(map((reply) => note(reply, request)));
    }
  }

  get sync() {
    return this.cluster.node('a1').stats().slotSync;
  }

  wipe(): this {
    this.cluster.loseDisk('a1');
    this.cluster.start('a1');
    this.cluster.clock.runUntil(() => this.cluster.node('a1').waitingSlots > 0, 5_000);
    return this;
  }

  untilSent(rowCount: number): this {
    this.cluster.clock.runUntil(() => this.sent.length >= rowCount, 5_000);
    return this;
  }

  expectRebuilt(like = 'c1', users = USERS): void {
    const { cluster } = this;
    cluster.advance(LONGEST_WRITE_MS + 5_000);
    expect(this.sync.waitingSlots).toBe(0);
    expect(users.filter((user) => cluster.digestAt('a1', user) !== cluster.digestAt(like, user))).toEqual([]);
  }
}

describe('[W14] a copy in key order', () => {
  it.each([2_000, 0])('sends each row once, and gives no vote before the wait ends (inline rows: %i bytes)', (inlineRowBytes) => {
    const scene = new Scene({ settings: { inlineRowBytes } }).wipe();
    scene.cluster.advance(LONGEST_WRITE_MS - 500);
    expect(scene.sync).toMatchObject({ waitingSlots: 4096, rowsSorted: USERS.length });
    scene.expectRebuilt();
    expect(scene.sent).toEqual(USERS);
    expect(scene.sync).toMatchObject({ rowsPulled: USERS.length, rowsCompared: 0, failures: 0 });
    expect(scene.cluster.node('a1').count({ table: 'favorites', item: 'x' }).sets).toMatchObject([{ count: USERS.length }]);
  });

  it.each([
    ['b1', 'c1'],
    ['c1', 'b1'],
  ])('does not count as a sync with its source, if %s is ahead of %s', (ahead, behind) => {
    const scene = new Scene();
    const { cluster } = scene;
    cluster.isolate(behind);
    for (const user of USERS) cluster.add(user, 'y', { via: 'a1' });
    cluster.advance(3_000);
    cluster.heal();
    scene.edit = (reply, request) => {
      // A sync that begins during the wait would not count anyway, so those fail.
      if (request.kind === 'slots' && scene.sync.failures === 0) return { kind: 'applied', hlc: reply.hlc };
      return reply.kind === 'page' && isSorted(request) ? { ...reply, records: encodePage([], zstdCompressor) } : reply;
    };
    scene.wipe().expectRebuilt(ahead);
    expect([scene.sent, cluster.locally(behind, FIRST)]).toEqual([USERS, ['x']]);
  });

  it('keeps the adds and removals that are made ahead of it and behind it', () => {
    const scene = new Scene();
    const { cluster } = scene;
    const own = [cluster.prepare(LAST, 'x', { kind: 'remove' }), cluster.prepare(LAST, 'y', addOf({}))];
    cluster.advance(100);
    scene.wipe().untilSent(10);
    cluster.network.hold = ({ kind }) => kind === 'stream';
    cluster.network.onDelivery = ({ kind }) => kind !== 'apply';
    for (const { result } of own) cluster.commit(LAST, result.delta!, { via: 'a1', level: 'ONE' });
    cluster.advance(100);
    cluster.network.onDelivery = ({ kind, to }) => kind !== 'apply' || to !== 'a1';
    cluster.remove(FIRST, 'x', { via: 'b1' });
    cluster.add(FIRST, 'y', { via: 'b1' });
    expect(scene.sent).not.toContain(LAST);
    cluster.network.release();
    scene.expectRebuilt('c1', USERS.slice(0, -1));
    expect([cluster.locally('a1', FIRST), cluster.locally('a1', LAST), scene.sent]).toEqual([['y'], ['y'], USERS]);
  });

  it('continues with another source if the first is lost, and the vote still waits for both', () => {
    const scene = new Scene().wipe().untilSent(30);
    scene.cluster.crash('b1');
    scene.cluster.advance(LONGEST_WRITE_MS + 3_000);
    expect([...scene.sources]).toEqual(['b1', 'c1']);
    expect(scene.sync).toMatchObject({ waitingSlots: 4096, rowsSorted: USERS.length });
    expect(scene.sent.length).toBeLessThan(USERS.length + 20);
    scene.cluster.start('b1');
    scene.expectRebuilt();
  });

  it('is completed by the sync after a power loss', () => {
    const scene = new Scene().wipe().untilSent(40);
    scene.cluster.powerLoss('a1');
    scene.cluster.start('a1');
    scene.expectRebuilt();
    expect(scene.sync.rowsPulled).toBeLessThan(USERS.length);
  });

  it('is given up if the same page fails on every source', () => {
    const scene = new Scene();
    scene.edit = (reply, request) =>
      reply.kind === 'page' && isSorted(request) && scene.sent.length > 20 ? { ...reply, records: Uint8Array.of(0) } : reply;
    scene.wipe().expectRebuilt();
    expect(scene.sync.rowsSorted).toBeLessThanOrEqual(20);
  });

  it('leaves corrupt, damaged and large rows to the sync', () => {
    const scene = new Scene();
    const { cluster } = scene;
    const [corrupt, damaged, large] = USERS as [string, string, string];
    cluster.add(large, 'y', { value: 'v'.repeat(4_000), level: 'ALL' });
    cluster.network.hold = ({ kind }) => kind === 'stream';
    scene.wipe();
    cluster.advance(500);
    cluster.table('b1').rot(keysOf(favorites(corrupt)).header());
    cluster.disk('b1').stall(); // the mark is only in memory
    cluster.node('b1').rows.markDamaged(favorites(damaged));
    cluster.network.release();
    cluster.advance(1_000);
    cluster.disk('b1').resume();
    cluster.advance(LONGEST_WRITE_MS + 5_000);
    expect(scene.sent).toEqual(USERS.slice(3));
    for (const user of USERS) expect(cluster.digestAt('a1', user)).toBe(cluster.digestAt('c1', user));
  });

  it('keeps to the rate limit', () => {
    const scene = new Scene({ settings: { slotSync: { ...SETTINGS.slotSync, bytesPerSecond: 300 } } }).wipe();
    scene.cluster.advance(4_000);
    expect(scene.sync.rowsSorted).toBeGreaterThan(0);
    expect(scene.sync.bytes).toBeLessThan(4 * 300 + 1_000);
  });

  it('gives a joining node only its own rows', () => {
    const { cluster, sent } = new Scene();
    const joined = cluster.addNode('a');
    expect(sent).toEqual(USERS.filter((user) => cluster.replicasOf(user).includes(joined)));
  });

  it('is not requested from a source that has many more slots', () => {
    const scene = new Scene();
    scene.edit = (reply) => (reply.kind === 'hashes' ? { ...reply, slotCount: 6 * 4096 } : reply);
    scene.wipe().expectRebuilt();
    expect(scene.sent).toEqual([]);
  });

  it('is not requested by a node that has most rows', () => {
    const scene = new Scene();
    const { cluster } = scene;
    const old = cluster.snapshotDisk('a1');
    cluster.add('ann', 'x');
    cluster.advance(3_000);
    cluster.restoreDisk('a1', old, 'copy');
    cluster.start('a1');
    scene.expectRebuilt('c1', ['ann']);
    expect(scene.sent).toEqual([]);
  });
});
