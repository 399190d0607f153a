/** Tests adds through a zone whose store node rebuilds a lost disk, using the production node code in virtual time. */
import { describe, expect, it } from 'vitest';
import { addOf, codeOf, favorites } from '@app/store/testing';
import { defaultListStorePolicy } from './list-store-policy.js';
import { ZoneA } from './testing/zone-a.js';

const USERS = 200;
const ADD_EVERY_MS = 10;

interface Add {
  readonly coordinator: string;
  readonly tookMs: number;
}

class Zone extends ZoneA {
  #adds = 0;

  /** Adds films at a steady rate, and expects all of them to be acknowledged. */
  add(count: number): Add[] {
    const { clock } = this.cluster;
    const adds: Add[] = [];
    for (let left = count; left > 0; left--, this.cluster.advance(ADD_EVERY_MS)) {
      const number = this.#adds++;
      const beganMs = clock.monotonicMs();
      this.store
        .write({ ...favorites(`user-${number % USERS}`), item: `film-${number}`, operation: addOf() }, this.contextOf())
        .subscribe(({ achieved }) => adds.push({ coordinator: achieved.node, tookMs: clock.monotonicMs() - beganMs }));
    }
    this.cluster.advance(200);
    expect(adds).toHaveLength(count);
    return adds;
  }

  /** Replaces the disk of a1, and lets it rebuild three quarters of its slots. The rest keeps its disk busy. */
  rebuildMostSlots(): void {
    const { cluster } = this;
    cluster.loseDisk('a1');
    cluster.start('a1');
    const node = cluster.node('a1');
    node.setRebuildRate(500);
    cluster.advance(2_000);
    while (node.waitingSlots > 1_024) cluster.advance(100);
    node.setRebuildRate(1);
    cluster.disk('a1').slow(30);
  }
}

const p99 = (adds: readonly Add[]): number =>
  adds.map(({ tookMs }) => tookMs).sort((a, b) => a - b)[Math.floor(0.99 * adds.length)]!;

describe('[W4] adds through the zone of a node without a vote', () => {
  it('avoid a rebuilding node even in the slots that it has synced, and return to it afterwards', () => {
    const zone = new Zone();
    const before = zone.add(USERS);
    zone.rebuildMostSlots();
    // One of these is rejected, which tells the client about the rebuild.
    zone.add(50);
    const during = zone.add(USERS);
    expect(zone.cluster.node('a1').waitingSlots).toBeGreaterThan(0);
    expect(p99(during)).toBeLessThan(2 * p99(before));
    expect(during.map(({ coordinator }) => coordinator)).not.toContain('a1');

    zone.cluster.node('a1').setRebuildRate(Infinity);
    zone.cluster.advance(defaultListStorePolicy.rebuildingForMs!);
    expect(zone.add(1)).toMatchObject([{ coordinator: 'a1' }]);
  });

  it('do not avoid a node that only waits for its peers after a restart', () => {
    const zone = new Zone();
    zone.add(1);
    zone.cluster.advance(2_000);
    zone.cluster.isolate('a1');
    zone.cluster.restart('a1');
    zone.cluster.advance(5_000);
    expect(codeOf(() => zone.cluster.add('ann', 'x', { via: 'a1' }))).toBe('STORE_NOT_SYNCED');
    zone.add(1);
    expect(zone.store.health.late()).toEqual([]);
  });
});
