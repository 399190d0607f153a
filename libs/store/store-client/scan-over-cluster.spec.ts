/** Tests listing the rows of a table, using the production node code in virtual time. */
import { describe, expect, it } from 'vitest';
import type { TriptychError } from '@app/contracts';
import type { TableScanReply } from '@app/list-store';
import { TestCluster } from '@app/store/testing';
import { type ClusterClient, clientOf } from './testing/client-of-cluster.js';

const PARTS = 3;
const allSlots = Array.from({ length: 4_096 }, (_, slot) => slot);

class Scanning {
  readonly cluster = new TestCluster({ seed: 3, nodesPerZone: 2 });
  readonly client: ClusterClient = clientOf(this.cluster);

  constructor(readonly userCount: number) {
    for (let user = 0; user < userCount; user++)
      this.cluster.add(`user-${user}`, 'x', { via: this.cluster.replicasOf(`user-${user}`)[user % 3]! });
    this.cluster.advance(500);
  }

  page(part: number, after?: string): TableScanReply {
    return this.cluster.run(
      this.client.store.scan(
        { table: 'favorites', part, parts: PARTS, ...(after !== undefined && { after }) },
        this.cluster.context(2_000),
      ),
    );
  }

  /** The versions of all rows, by name. */
  all(): Map<string, string> {
    const found: [string, string][] = [];
    for (let part = 0; part < PARTS; part++) {
      let after: string | null | undefined;
      do {
        const { rows, next } = this.page(part, after ?? undefined);
        found.push(...rows.map(({ row, version }): [string, string] => [row, version]));
        after = next;
      } while (after !== null);
    }
    expect(new Set(found.map(([row]) => row)).size).toBe(found.length);
    return new Map(found);
  }

  users(): string[] {
    return Array.from({ length: this.userCount }, (_, user) => `user-${user}`);
  }
}

describe('[N3] a scan of a table', () => {
  it('names each row once, page by page, with a version that changes with the row', () => {
    const scanning = new Scanning(3_200);
    const before = scanning.all();
    expect([...before.keys()].sort()).toEqual(scanning.users().sort());
    expect(scanning.all()).toEqual(before);
    scanning.cluster.remove('user-7', 'x', { via: scanning.cluster.replicasOf('user-7')[0]! });
    scanning.cluster.advance(500);
    const changed = [...scanning.all()].filter(([row, version]) => before.get(row) !== version);
    expect(changed.map(([row]) => row)).toEqual(['user-7']);
  });

  it('is complete without a zone, and refused without two', () => {
    const scanning = new Scanning(60);
    const { transport } = scanning.client;
    for (const node of ['a1', 'a2']) transport.crash(node);
    expect([...scanning.all().keys()].sort()).toEqual(scanning.users().sort());
    for (const node of ['b1', 'b2']) transport.crash(node);
    expect(() => scanning.page(0)).toThrow(expect.objectContaining<Partial<TriptychError>>({ code: 'STORE_QUORUM_UNAVAILABLE' }));
  });

  it('does not rely on a node that may have lost rows', () => {
    const scanning = new Scanning(60);
    const { cluster, client } = scanning;
    client.transport.crash('a1');
    client.transport.crash('a2');
    cluster.node('b1').syncSlots(allSlots, 'regained');
    expect(() => scanning.page(0)).toThrow(expect.objectContaining<Partial<TriptychError>>({ code: 'STORE_QUORUM_UNAVAILABLE' }));
  });

  it('relies on a rebuilt node, which never syncs the slots of other nodes', () => {
    const scanning = new Scanning(60);
    const { cluster, client } = scanning;
    cluster.node('b1').syncSlots(allSlots, 'regained');
    cluster.advance(60_000);
    client.transport.crash('a1');
    expect([...scanning.all().keys()].sort()).toEqual(scanning.users().sort());
    const ofOlderRing = { table: 'favorites', fromSlot: 0, toSlot: 4_096, limit: 1, epoch: 0 };
    expect(() => cluster.run(cluster.node('b1').scan(ofOlderRing))).toThrow('has not synced');
  });

  it('refuses a part that does not exist', () => {
    const scanning = new Scanning(0);
    for (const part of [-1, 3, 0.5]) expect(() => scanning.page(part)).toThrow('0 <= part < parts <= 4096');
  });
});
