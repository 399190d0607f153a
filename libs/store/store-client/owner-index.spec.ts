/** Tests how each node keeps its index of owners equal to its rows, using the production node code in virtual time. */
import { describe, expect, it, vi } from 'vitest';
import { codeOf, entryKeysAt, withKnobs } from '@app/store/testing';
import { namesOf } from '@app/store';
import { users, Wishes, WISHES, wishesOf } from './testing/wishes.js';

const MANY = Array.from({ length: 30 }, (_, number) => `book-${number}`);
/** Rows with MANY items are split into records, and the others are not. */
const SMALL_ROWS = { settings: { inlineRowBytes: 300 } };
const inTinySlices = (run: () => void): void => withKnobs((size) => (size >= 64 * 1024 ? 1 : size), run);

/** Damages a row at one node, and lets the node find that. */
function damage({ cluster }: Wishes, node: string, user: string): void {
  const key = wishesOf(user);
  cluster.rotRecord(node, namesOf(key).keys.header(), 9);
  cluster.node(node).rows.markDamaged(key);
  cluster.advance(10);
}

function quarantine({ cluster }: Wishes, node: string, user: string): void {
  const { rows } = cluster.node(node);
  const get = vi.spyOn(cluster.engine(node), 'get').mockImplementation(() => {
    throw new RangeError('planted');
  });
  codeOf(() => rows.item(wishesOf(user), 'dune'));
  get.mockRestore();
  cluster.advance(10);
  expect(rows.isQuarantined(wishesOf(user))).toBe(true);
}

function removeOrphans({ cluster }: Wishes, node: string): void {
  let isDone = false;
  cluster.node(node).removeOrphans(() => (isDone = true));
  expect(cluster.clock.runUntil(() => isDone, 2_000)).toBe(true);
}

describe('[F57] the entries of a row', () => {
  it('are written in its own batch, and only for an indexed list', () => {
    const [plain, indexed] = [new Wishes(), new Wishes().index()];
    const batchesOfAdd = (wishes: Wishes): number => {
      const { batches } = wishes.cluster.engine('a1').stats();
      wishes.add(['ann'], 'dune');
      return wishes.cluster.engine('a1').stats().batches - batches;
    };
    expect([batchesOfAdd(plain), batchesOfAdd(indexed)]).toEqual([1, 1]);
    expect([plain.entriesAt('a1'), indexed.entriesAt('a1')]).toEqual([[], ['ann:wishes dune']]);
  });

  it('follow hints, repair, a power loss and a copy to an empty disk', () => {
    const wishes = new Wishes(SMALL_ROWS)
      .index()
      .add(users(10), 'dune', 'emma')
      .add(['u0', 'u1'], ...MANY);
    const { cluster, transport } = wishes;
    transport.crash('c1');
    wishes.remove(users(5), 'dune', 'book-3').add(['ann'], 'dune');
    transport.start('c1');
    cluster.advance(5_000);
    cluster.powerLoss('a1');
    cluster.start('a1');
    cluster.loseDisk('b1');
    cluster.start('b1');
    cluster.advance(30_000);
    expect(wishes.errors()).toEqual([]);
    expect(cluster.nodes.map((node) => wishes.entriesAt(node).length)).toEqual([74, 74, 74]);
  });

  it('are gone once an operator has dropped the index, and return with the next declaration', () => {
    const wishes = new Wishes().index().add(users(5), 'dune');
    const { cluster, transport } = wishes;
    transport.crash('c1');
    cluster.node('a1').dropIndex('wishes', 'ann', 5_000, (answer) => expect(answer.ok).toBe(true));
    cluster.advance(2_000);
    transport.start('c1');
    wishes.remove(['u0'], 'dune').add(['ann'], 'dune');
    cluster.advance(5_000);
    for (const node of cluster.nodes) expect([wishes.entriesAt(node), wishes.phaseAt(node)]).toEqual([[], undefined]);
    expect(codeOf(() => wishes.page('dune'))).toBe('INDEX_NOT_READY');
    expect(wishes.index().owners('dune')).toEqual(['ann', ...users(5).slice(1)]);
  });
});

describe('[F59] a build', () => {
  it('indexes the existing rows under concurrent writes, resumes after a crash, and fails queries until it ends', () =>
    inTinySlices(() => {
      const all = users(40);
      const wishes = new Wishes(SMALL_ROWS).add(all, 'dune').add(['u1', 'u20'], ...MANY);
      const { cluster, store } = wishes;
      wishes.declare();
      expect(cluster.clock.runUntil(() => wishes.entriesAt('a1').length >= 5, 1_000)).toBe(true);
      expect(() => wishes.page('dune')).toThrow('is still building it');
      cluster.restart('a1');
      const resumedAt = wishes.entriesAt('a1').length;
      expect([wishes.phaseAt('a1'), resumedAt > 0]).toEqual(['building', true]);
      for (const user of all.slice(0, 30)) {
        cluster.begin(store.writeAll({ ...wishesOf(user), add: [], remove: ['dune'] }, cluster.context()));
        cluster.advance(1);
      }
      cluster.advance(5_000);
      expect(wishes.index().owners('dune')).toEqual(all.slice(30));
      expect(wishes.errors()).toEqual([]);
    }));

  it('writes no entry for an item whose removal is in flight', () => {
    const wishes = new Wishes().add(['ann'], 'dune');
    const { cluster } = wishes;
    cluster.node('b1').room.setLevel('low');
    wishes.declare();
    cluster.advance(2_000);
    cluster.disk('b1').stall();
    wishes.remove(['ann'], 'dune');
    cluster.node('b1').room.setLevel('ok');
    cluster.advance(1_500);
    cluster.disk('b1').resume();
    expect(wishes.index().entriesAt('b1')).toEqual([]);
  });

  it('pauses before the disk reserve', () => {
    const wishes = new Wishes().add(['ann'], 'dune');
    const { cluster } = wishes;
    for (const node of ['a1', 'b1']) cluster.node(node).room.setLevel('low');
    wishes.declare();
    cluster.advance(10_000);
    expect([wishes.phaseAt('a1'), wishes.entriesAt('a1')]).toEqual(['paused', []]);
    expect(() => wishes.page('dune')).toThrow('has paused the build for lack of disk space');
    cluster.node('a1').room.setLevel('ok');
    cluster.advance(2_000);
    expect(wishes.owners('dune')).toEqual(['ann']);
  });
});

describe('[F60] a row in doubt', () => {
  const candidatesAt = ({ cluster }: Wishes, node: string, item: string): readonly string[] =>
    cluster.run(cluster.node(node).owners({ ...WISHES, item, limit: 10, epoch: 0 })).rows;

  it('is a candidate for every item while it is damaged or quarantined, also after a restart', () => {
    const wishes = new Wishes({ settings: { onFault() {} } }).add(['ann', 'bob', 'eve'], 'dune');
    const { cluster } = wishes;
    damage(wishes, 'a1', 'ann');
    wishes.index();
    damage(wishes, 'a1', 'bob');
    cluster.restart('a1');
    quarantine(wishes, 'a1', 'eve');
    expect(candidatesAt(wishes, 'a1', 'emma').toSorted()).toEqual(['ann:wishes', 'bob:wishes', 'eve:wishes']);
  });

  it('loses its orphans before a purge, and its wildcard once it is rebuilt', () => {
    const wishes = new Wishes().index().add(['ann', 'bob'], 'dune', 'emma');
    damage(wishes, 'a1', 'ann');
    wishes.remove(['ann'], 'dune');
    expect(wishes.entriesAt('a1')).toContain('ann:wishes dune');
    removeOrphans(wishes, 'a1');
    expect(wishes.entriesAt('a1')).not.toContain('ann:wishes dune');
    expect(candidatesAt(wishes, 'a1', 'emma')).toContain('ann:wishes');
    wishes.cluster.restart('a1');
    wishes.cluster.advance(70_000);
    expect(wishes.entriesAt('a1')).toEqual(['ann:wishes emma', 'bob:wishes dune', 'bob:wishes emma']);
  });

  it.each([
    'damage erase purge',
    'erase damage purge',
    'damage erase rebuild purge',
    'erase damage rebuild purge',
    'damage rebuild erase purge',
    'damage restart erase purge',
    'damage erase restart purge',
    'damage erase rebuild restart purge',
    'damage erase purge restart',
    'damage erase purge rebuild',
    'quarantine erase purge',
    'erase quarantine purge',
    'quarantine erase purge restart',
  ])('is named by no entry after: %s', (order) => {
    const wishes = new Wishes({ settings: { onFault() {} } }).index().add(['ann', 'bob'], 'dune', 'emma');
    const { cluster } = wishes;
    const isDamaged = (): boolean => cluster.node('a1').rows.header(wishesOf('ann')).isDamaged;
    const steps: Record<string, () => unknown> = {
      damage: () => damage(wishes, 'a1', 'ann'),
      quarantine: () => quarantine(wishes, 'a1', 'ann'),
      erase: () => wishes.remove(['ann'], 'dune', 'emma'),
      rebuild: () => expect(cluster.clock.runUntil(() => !isDamaged(), 50_000)).toBe(true),
      restart: () => (cluster.restart('a1'), cluster.advance(1_000)),
      purge: () => removeOrphans(wishes, 'a1'),
    };
    for (const step of order.split(' ')) steps[step]!();

    expect(entryKeysAt(cluster, 'a1', WISHES).filter((entry) => Buffer.from(entry).includes('ann'))).toEqual([]);
    expect(isDamaged()).toBe(!/rebuild|quarantine.*restart/.test(order));
    if (isDamaged()) expect(candidatesAt(wishes, 'a1', 'emma').toSorted()).toEqual(['ann:wishes', 'bob:wishes']);
    cluster.restart('a1');
    cluster.advance(70_000);
    expect(wishes.entriesAt('a1')).toEqual(['bob:wishes dune', 'bob:wishes emma']);
  });

  it('appears once in pages of any size, also among wildcards whose rows are gone', () => {
    const all = users(12);
    const wishes = new Wishes().index().add(all, 'dune');
    const { cluster } = wishes;
    const node = cluster.node('a1');
    for (const user of all) damage(wishes, 'a1', user);
    const page = (limit: number, after?: string): string[] => {
      const { rows, more } = cluster.run(node.owners({ ...WISHES, item: 'emma', limit, epoch: 0, ...(after && { after }) }));
      return [...rows, ...(more ? page(limit, rows.at(-1)!) : [])];
    };
    for (const user of all.slice(4)) node.rows.drop(wishesOf(user), (error) => expect(error).toBeUndefined());
    cluster.advance(10);
    const kept = all.slice(0, 4).map((user) => wishesOf(user).row);
    for (const limit of [1, 2, 20]) expect(page(limit).sort()).toEqual(kept.toSorted());
  });

  it('gets its entries again if a sweep ran while its token entry was missing', () => {
    const wishes = new Wishes().index().add(['ann'], 'dune');
    const { cluster } = wishes;
    const key = wishesOf('ann');
    const tokenEntry = { start: Buffer.from('\0t\0'), end: Buffer.from('\0t\x01') };
    const lost: { key: Uint8Array; value: null }[] = [];
    cluster.engine('a1').scan(tokenEntry, (entry) => void lost.push({ key: Uint8Array.from(entry), value: null }));
    cluster.engine('a1').write(lost, () => {});
    cluster.rotRecord('a1', entryKeysAt(cluster, 'a1', WISHES)[0]!, 3);
    codeOf(() => candidatesAt(wishes, 'a1', 'dune'));
    cluster.advance(10);
    removeOrphans(wishes, 'a1');
    cluster.node('a1').rows.ensureTokenEntry(key);
    cluster.advance(10);
    expect(candidatesAt(wishes, 'a1', 'dune')).toEqual(['ann:wishes']);
    cluster.advance(70_000);
    expect(wishes.entriesAt('a1')).toEqual(['ann:wishes dune']);
  });

  it('replaces an entry that fails its checksum', () => {
    const wishes = new Wishes().index().add(['ann'], 'dune');
    const { cluster } = wishes;
    cluster.rotRecord('a1', entryKeysAt(cluster, 'a1', WISHES)[0]!, 3);
    expect(codeOf(() => candidatesAt(wishes, 'a1', 'dune'))).toBe('STORE_RECORD_CORRUPT');
    cluster.advance(10);
    expect(candidatesAt(wishes, 'a1', 'dune')).toEqual(['ann:wishes']);
    cluster.advance(70_000);
    expect(wishes.entriesAt('a1')).toEqual(['ann:wishes dune']);
  });

  it('cannot be told from a damaged key, so the index is built again', () => {
    const wishes = new Wishes().index().add(['ann'], 'dune');
    const { cluster } = wishes;
    const [key] = entryKeysAt(cluster, 'a1', WISHES) as [Buffer];
    const value = cluster.table('a1').get(key)!;
    const damaged = Buffer.from(key.toString('latin1').replace('ann:', 'anm:'), 'latin1');
    cluster.table('a1').apply([
      { key: damaged, value },
      { key, value: null },
    ]);
    // The checkpoint finds the damage.
    cluster.engine('a1').takeCheckpoint();
    cluster.advance(5_000);
    expect(wishes.entriesAt('a1')).toEqual(['ann:wishes dune']);
  });
});
