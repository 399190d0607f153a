import { map, of } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { PATTERNS, type RowKey } from '@app/contracts';
import type { FeedPage } from '@app/list-store';
import { ageRows, testCluster } from '@app/store/testing';
import { clientOf } from './testing/client-of-cluster.js';

const ANN: RowKey = { table: 'favorites', row: 'ann' };
const ALL_SLOTS = Array.from({ length: 4_096 }, (_, slot) => slot);

type Outcome = 'skipped' | 'listed' | 'absent';

class Scene {
  readonly cluster = testCluster();
  readonly client = clientOf(this.cluster);
  /** Changes the listings of a node, as JSON. */
  readonly edits = new Map<string, (key: string, value: unknown) => unknown>();

  constructor() {
    const { transport } = this.client;
    const call = transport.call.bind(transport);
    transport.call = (to, pattern, ...rest) => {
      const edit = pattern === PATTERNS.scan || pattern === PATTERNS.journal ? this.edits.get(to.node!) : undefined;
      const keepBytes = (key: string, value: unknown): unknown =>
        key === 'digest' && typeof value === 'object' && value !== null ? new Uint8Array(16) : edit!(key, value);
      return call(to, pattern, ...rest).pipe(map((reply) => (edit ? JSON.parse(JSON.stringify(reply), keepBytes) : reply)));
    };
  }

  /** Ann adds an item and removes it, while the nodes see only as many of those two writes as given. */
  leave(seen: Readonly<Record<string, 0 | 1>> = {}): this {
    const { cluster } = this;
    const miss = (count: number): void => {
      for (const [node, writes] of Object.entries(seen)) if (writes === count) cluster.isolate(node);
    };
    miss(0);
    cluster.add('ann', 'heat', { via: 'a1' });
    cluster.advance(50);
    miss(1);
    cluster.remove('ann', 'heat', { via: 'a1' });
    cluster.advance(50);
    // No repair may deliver the writes later.
    for (const node of Object.keys(seen)) vi.spyOn(cluster.node(node), 'peer').mockReturnValue(of());
    for (const node of Object.keys(seen)) vi.spyOn(cluster.node(node).rows, 'applyDifference').mockReturnValue();
    cluster.heal();
    return this;
  }

  scan(skipsEmpty = true): Outcome {
    const request = { table: 'favorites', part: 0, parts: 1, ...(skipsEmpty && { skipsEmpty }) };
    const { rows, skipped = [] } = this.cluster.run(this.client.store.scan(request, this.cluster.context()));
    return rows.length > 0 ? 'listed' : skipped.length > 0 ? 'skipped' : 'absent';
  }

  read(position: unknown, mayScan = true): FeedPage<unknown> {
    const feed = this.client.store.changes;
    const parts = [{ part: feed.partOf!(ANN), position: position as never, lagMs: undefined }];
    return this.cluster.run(
      feed.read({ table: 'favorites', suffix: '', follower: 'mirror', parts, mayScan }, this.cluster.context()),
    )[0]!;
  }

  follow(position?: unknown): Outcome {
    const { scanned, empty } = this.read(position);
    return scanned.length > 0 ? 'listed' : empty.length > 0 ? 'skipped' : 'absent';
  }
}

const asOldRelease = (key: string, value: unknown): unknown => (key === 'isEmpty' || key === 'votedInEpoch' ? undefined : value);

describe('[N5] a scan and a first pass', () => {
  it.each<[string, Outcome, (scene: Scene) => unknown]>([
    ['is empty on every replica', 'skipped', (scene) => scene.leave()],
    ['is empty on two replicas, while the third is down', 'skipped', (scene) => scene.leave().client.transport.crash('c1')],
    ['is empty on two replicas, while the third has missed the removal', 'skipped', (scene) => scene.leave({ c1: 1 })],
    ['is empty on one replica and absent on another', 'skipped', (scene) => scene.leave({ c1: 0 }).client.transport.crash('b1')],
    ['is empty on two replicas beside one of 0.4.0', 'skipped', (scene) => scene.leave().edits.set('c1', asOldRelease)],
    ['has an item', 'listed', ({ cluster }) => cluster.add('ann', 'heat')],
    ['is empty on only one of two replicas', 'listed', (scene) => scene.leave({ c1: 1 }).client.transport.crash('b1')],
    [
      'has an item on one replica, and seems absent on the others',
      'listed',
      (scene) => {
        scene.cluster.add('ann', 'heat', { level: 'ALL' });
        for (const node of ['b1', 'c1']) scene.edits.set(node, (key, value) => (key === 'rows' ? [] : value));
      },
    ],
    [
      'is empty on one replica, and absent on one of 0.4.0',
      'listed',
      (scene) => {
        scene.leave({ c1: 0 }).client.transport.crash('b1');
        scene.edits.set('c1', asOldRelease);
      },
    ],
    ['is empty on replicas of 0.4.0', 'listed', (scene) => scene.leave().edits.set('b1', asOldRelease).set('c1', asOldRelease)],
    [
      'is damaged on two replicas',
      'listed',
      (scene) => ['b1', 'c1'].forEach((node, at) => (at === 0 ? scene.leave() : scene).cluster.node(node).rows.markDamaged(ANN)),
    ],
    [
      'is quarantined on two replicas',
      'listed',
      (scene) => {
        scene.leave();
        for (const node of ['b1', 'c1']) scene.cluster.node(node).rows['containment'].quarantine(ANN);
      },
    ],
    [
      'is empty in an epoch that the client does not know',
      'listed',
      (scene) => {
        scene.leave().cluster.setWeight('a1', 2);
        scene.cluster.advance(1_000);
      },
    ],
  ])('for a row that %s: %s', (_, outcome, prepare) => {
    const scene = new Scene();
    prepare(scene);
    expect([scene.scan(), scene.follow()]).toEqual([outcome, outcome]);
  });

  it('do not count replicas without a vote', () => {
    const scene = new Scene().leave();
    for (const node of ['b1', 'c1']) scene.cluster.node(node).syncSlots(ALL_SLOTS, 'regained');
    expect(scene.follow()).toBe('listed');
  });

  it('skip nothing during a membership change, and ignore the rows that a former replica still has', () => {
    const cluster = testCluster();
    const keys = Array.from({ length: 40 }, (_, at) => ({ table: 'favorites', row: `guest-${at}` }));
    ageRows(cluster, keys, 1);
    const skippedCount = (): number =>
      cluster.run(clientOf(cluster).store.scan({ table: 'favorites', part: 0, parts: 1, skipsEmpty: true }, cluster.context()))
        .skipped!.length;
    const isChanging = (): boolean[] => ['a1', 'b1', 'c1'].map((node) => cluster.node(node).members.membership!.next !== null);
    cluster.beginChange({ kind: 'join', member: cluster.memberOf(cluster.newNode('a')) });
    expect(cluster.clock.runUntil(() => isChanging().every(Boolean), 10_000)).toBe(true);
    expect(skippedCount()).toBe(0);
    expect(cluster.clock.runUntil(() => !isChanging().some(Boolean), 120_000)).toBe(true);
    cluster.advance(1_000);
    expect(skippedCount()).toBe(keys.length);
    const { rows } = cluster.run(cluster.node('a1').scan({ table: 'favorites', fromSlot: 0, toSlot: 4_096, limit: 100 }));
    expect(rows.length).toBe(keys.length);
    expect(rows.map(({ isEmpty }) => isEmpty === true)).toEqual(rows.map(({ row }) => cluster.replicasOf(row).includes('a1')));
  });

  it('are the only ones to skip: a plain scan and a scan after a gap do not', () => {
    const scene = new Scene().leave();
    const { position } = scene.read(undefined, false);
    expect([scene.scan(false), scene.follow(position)]).toEqual(['listed', 'skipped']);
    scene.cluster.restart('c1');
    scene.cluster.advance(5_000);
    expect(scene.follow(position)).toBe('listed');
  });
});

it('[N5] a page holds eight times as many empty rows as others', () => {
  const cluster = testCluster();
  ageRows(
    cluster,
    Array.from({ length: 100 }, (_, at) => ({ table: 'favorites', row: `guest-${at}` })),
    1,
  );
  const request = { table: 'favorites', fromSlot: 0, toSlot: 4_096, limit: 10 };
  const pages = [request, { ...request, skipsEmpty: true as const }].map((asked) => cluster.run(cluster.node('a1').scan(asked)));
  expect(pages.map(({ rows }) => rows.length)).toEqual([10, 80]);
});
