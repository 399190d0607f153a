/** Compares a restore, which copies most records, with the plain merge of every replica of every row through a node's log. */
import { STORED_TABLES, nodeId, type RowKey } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { zstdCompressor } from '../../adapters/zstd-compressor.js';
import { actorIdFrom, dotText, type Dot } from '../../core/causality/dot.js';
import { seal, unseal } from '../../core/codec/log-record.js';
import { encodeHint, hintKey } from '../../core/hints/hint-record.js';
import { encodeDelta, type Delta } from '../../core/row/delta.js';
import { lastPosition } from '../../core/row/position.js';
import { decodeHeader, digestKeyOf, encodeHeader, RowHasher } from '../../core/row/row-header.js';
import { rowOfRecordKey } from '../../core/row/row-keys.js';
import { openMemoryEngine } from '../../testing/memory-engine.js';
import { MemoryTables } from '../../testing/memory-table.js';
import { SimDisk } from '../../testing/sim-disk.js';
import { MemoryArchive, MemoryCopier, replayed } from '../../testing/test-backup.js';
import type { Settle } from '../rows/row-drafts.js';
import { inlineOf } from '../rows/row-records.js';
import { RowStore } from '../rows/row-store.js';
import { recordsOf, type SealedRecord } from './archived-records.js';
import { fillDirectories } from './fill-directories.js';
import { placeMark } from './place-mark.js';
import { snapshotOfRecords } from './row-snapshot.js';
import { WorkingCopy } from './working-copy.js';
import { LEAF_COUNT } from '../../core/merkle/merkle-tree.js';
import type { RecordReader } from '../rows/row-records.js';
import { tokenCursor } from '../walk/token-cursor.js';

const KEYS: readonly RowKey[] = ['favorites', 'bookmarks'].flatMap((table) =>
  ['a', 'an', 'ann', 'ann\xff', 'bob', 'cay'].map((row) => ({ table, row })),
);
const siblingRuleOf = (table: string) => STORED_TABLES.find(({ name }) => name === table)!.siblings;
const NEW_HASHER = new RowHasher(digestKeyOf('new'));

interface Operation {
  readonly key: RowKey;
  readonly delta: Delta;
}

class Scene {
  readonly clock = new SimClock();
  readonly random: SeededRandom;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
  }

  open(clusterId: string, disk = new SimDisk(this.clock, this.random)) {
    const opened = openMemoryEngine({ disk, clusterId, nodeId: 'n', settings: { checkpoint: { pieceBytes: 700 } } });
    return {
      ...opened,
      disk,
      reader: opened.engine,
      rows: new RowStore(opened.engine, new RowHasher(digestKeyOf(clusterId)), siblingRuleOf, () => {}),
    };
  }

  done(begin: (settle: Settle) => void): void {
    let isDone = false;
    begin((error) => {
      if (error !== undefined) throw error;
      isDone = true;
    });
    this.clock.runUntil(() => isDone, 10_000);
  }

  /** Adds, replaces, moves and removes items. About one row in four outgrows a single record. */
  operations(): Operation[] {
    const { random } = this;
    return KEYS.flatMap((key) => {
      const actor = actorIdFrom(random.bytes(8));
      const live = new Map<string, Dot[]>();
      const isLarge = random.below(4) === 0;
      return Array.from({ length: isLarge ? 30 : random.below(8) }, (_, index) => {
        const item = `film-${random.below(isLarge ? 20 : 4)}`;
        const [dot, hlc] = [{ actor, counter: index + 1 }, random.below(1e9)];
        const held = live.get(item) ?? [];
        const position = lastPosition(hlc, dot);
        const cell = { facet: 'cell', position, value: random.bytes(isLarge ? 300 : 3) } as const;
        const version = random.pick([cell, cell, cell, { facet: 'place', position, bases: held } as const, null]);
        const supersedes = version === null || (version === cell && random.below(2) === 0) ? held : [];
        live.set(item, [...(supersedes === held ? [] : held), ...(version === null ? [] : [dot])]);
        return { key, delta: { item, dot, hlc, supersedes, version } };
      });
    });
  }

  /** Backs up a node that applies `operations`, keeps `hints`, and takes a checkpoint at some point unless `checkpointAt` is -1. */
  backUp(operations: readonly Operation[], hints: readonly Operation[], checkpointAt: number) {
    const { engine, rows, disk, tables } = this.open('old');
    const hinted = hints.map(({ key, delta }) => ({
      key: hintKey(nodeId('other'), delta),
      value: encodeHint({ key, delta: encodeDelta(delta) }),
    }));
    if (hinted.length > 0) this.done((settle) => engine.write(hinted, settle));
    for (const [index, { key, delta }] of operations.entries()) {
      this.done((settle) => rows.apply(key, delta, settle));
      if (index === checkpointAt) engine.takeCheckpoint();
    }
    this.clock.advance(1_000);
    const copier = new MemoryCopier(disk);
    let segment = '';
    placeMark(engine, { id: 'mark', sentAtMs: 1 }, (_, name) => (segment = name));
    this.clock.runUntil(() => segment !== '', 10_000);
    const archive = new MemoryArchive();
    const { names } = copier.copy(null, { id: 'mark', segment }, () => archive);
    return { chain: { archive, names, mark: 'mark' }, stored: [...recordsOf(tables.live!)] };
  }

  workingCopy(): WorkingCopy {
    return new WorkingCopy(new MemoryTables(new SimDisk(this.clock, this.random).mount()).create(), NEW_HASHER, STORED_TABLES);
  }

  /** Writes a node's directory, and returns its disk. */
  fill(records: Iterable<SealedRecord>): SimDisk {
    const simDisk = new SimDisk(this.clock, this.random);
    const disk = simDisk.mount();
    const directories = [{ clusterId: 'new', nodeId: 'n', disk, tables: new MemoryTables(disk) }];
    const replicasOf = () => [{ node: 'elsewhere' }, { node: 'n' }];
    for (const _ of fillDirectories(records, { directories, replicasOf, compressor: zstdCompressor, wallMs: 1 }))
      this.clock.advance(1);
    this.done((settle) => disk.close(settle));
    return simDisk;
  }

  /** Damages about one row record in ten, in one of four ways. */
  damaged(records: readonly SealedRecord[]): SealedRecord[] {
    const { random } = this;
    return records.flatMap(({ key, value }) => {
      if (key[0] === 0 || random.below(10) > 0) return [{ key, value }];
      const way = random.below(key.at(-1) === 0x68 && key.at(-2) === 0 ? 4 : 2);
      if (way === 0) return [];
      const at = random.below(value.length);
      if (way === 1) return [{ key, value: value.map((byte, index) => (index === at ? byte ^ 1 : byte)) }];
      const bytes = unseal(key, value)!;
      const header = decodeHeader(bytes);
      const changed = way === 2 ? { ...header, isDamaged: true } : { ...header, itemCount: header.itemCount + 1 };
      return [{ key, value: seal(key, encodeHeader(changed, inlineOf(bytes)?.bytes ?? null)) }];
    });
  }
}

function merged(copy: WorkingCopy, records: Iterable<SealedRecord>) {
  const merging = copy.merge(records);
  let step = merging.next();
  while (step.done !== true) step = merging.next();
  return step.value;
}

/** Returns all row state that is visible to a reader, a repair or the scrubber. */
function stateOf({ rows, reader }: { rows: RowStore; reader: RecordReader }) {
  return Array.from(tokenCursor(reader, { ranges: [{ start: 0, end: LEAF_COUNT }] }), ({ table, row }) => {
    const key = { table, row };
    const { itemCount, isDamaged } = rows.header(key);
    const items = rows.page(key, Infinity).items.map(({ item, position, value }) => {
      const dots = rows.versions(key, item).map(({ dot }) => dotText(dot));
      return `${item} ${position} ${Buffer.from(value).toString('hex')} ${dots.sort().join()}`;
    });
    return { ...key, digest: Buffer.from(rows.digest(key)).toString('hex'), itemCount, isDamaged, items };
  });
}

const hexOf = (records: Iterable<SealedRecord>): string[] =>
  Array.from(records, ({ key, value }) => Buffer.concat([key, value]).toString('hex'));
const SEEDS = Array.from({ length: 12 }, (_, index) => index + 1);

describe('a restored node', () => {
  it.each(SEEDS)('[B2] has every operation that any replica or hint has, with the hashes of its cluster (seed %i)', (seed) => {
    const scene = new Scene(seed);
    const { random } = scene;
    const operations = scene.operations();
    const copy = scene.workingCopy();
    const expected = scene.open('new');
    for (let replica = 0; replica < 3; replica++) {
      // A replica has half of the rows exactly as written. For the rest, it misses some operations or receives them late.
      const differing = KEYS.filter(() => random.below(2) === 0);
      const late = operations.filter(({ key }) => differing.includes(key) && random.below(3) === 0);
      const applied = [...operations.filter((one) => !late.includes(one)), ...late.filter(() => random.below(2) === 0)];
      const hints = late.filter(() => random.below(4) === 0);
      const { chain, stored } = scene.backUp(applied, hints, random.below(4) === 0 ? -1 : random.below(applied.length));
      expect(hexOf(replayed(chain, scene))).toEqual(hexOf(stored));
      const rows = new Set(applied.map(({ key }) => key)).size;
      expect(merged(copy, replayed(chain, scene))).toEqual({ rows, damagedRows: 0 });
      for (const { key, delta } of [...applied, ...hints]) scene.done((settle) => expected.rows.apply(key, delta, settle));
    }
    const disk = scene.fill(copy.records());
    const started = scene.open('new', disk);
    expect(started.recovery.cleanStop).toBe(true);
    expect(stateOf(started)).toEqual(stateOf(expected));
    disk.powerLoss();
    disk.erase('live.table');
    expect(stateOf(scene.open('new', disk))).toEqual(stateOf(expected));
  });

  it.each(SEEDS)('[F8] has what the plain merge makes of damaged replicas (seed %i)', (seed) => {
    const scene = new Scene(seed);
    const operations = scene.operations();
    const copy = scene.workingCopy();
    const plain = scene.open('new');
    const replicas = [scene.backUp(operations.slice(0, -9), [], -1), scene.backUp(operations, [], -1)];
    for (const { stored } of [...replicas, replicas[1]!].slice(seed % 3)) {
      const records = scene.damaged(stored);
      const counts = { rows: 0, damagedRows: 0 };
      for (const key of KEYS) {
        const own = records.filter((record) => JSON.stringify(rowOfRecordKey(record.key)) === JSON.stringify(key));
        if (own.length === 0) continue;
        const { snapshot, isDamaged } = snapshotOfRecords(key, own);
        scene.done((settle) => plain.rows.merge(key, snapshot, settle));
        counts.rows++;
        if (isDamaged) counts.damagedRows++;
      }
      expect(merged(copy, records)).toEqual(counts);
    }
    expect(stateOf(scene.open('new', scene.fill(copy.records())))).toEqual(stateOf(plain));
  });

  it('is not written from a working copy that was damaged on disk', () => {
    const scene = new Scene(1);
    const copy = scene.workingCopy();
    merged(copy, scene.backUp(scene.operations(), [], -1).stored);
    const records = [...copy.records()];
    records.at(-1)!.value[0]! ^= 1;
    expect(() => scene.fill(records)).toThrow('the temporary copy of the lists is damaged');
  });
});

it('[B3] a checkpoint that is cut short is rejected, and gives no part of a row', () => {
  const scene = new Scene(5);
  const operations = scene.operations();
  const { chain } = scene.backUp(operations, [], operations.length - 20);
  const whole = scene.workingCopy();
  merged(whole, replayed(chain, scene));
  const name = chain.names[0]!;
  const bytes = chain.archive.read(name);
  const rowCounts = new Set<number>();
  for (let end = 0; end < bytes.length; end += Math.ceil(bytes.length / 25)) {
    chain.archive.files.set(name, bytes.subarray(0, end));
    const copy = scene.workingCopy();
    expect(() => merged(copy, replayed(chain, scene))).toThrow(`${name} is damaged`);
    expect(stateOf(whole)).toEqual(expect.arrayContaining(stateOf(copy)));
    rowCounts.add(stateOf(copy).length);
  }
  expect(rowCounts.size).toBeGreaterThan(1);
});
