import type { RowKey, WatchEvent } from '@app/contracts';
import { type Clock, SeededRandom, SimClock } from '@app/time';
import { NEVER } from 'rxjs';
import { expect, it } from 'vitest';
import { actorIdFrom } from '../../core/causality/dot.js';
import type { Delta } from '../../core/row/delta.js';
import { RowHasher } from '../../core/row/row-header.js';
import { openMemoryEngine } from '../../testing/memory-engine.js';
import { MemoryRow } from '../../testing/memory-row.js';
import { SimDisk } from '../../testing/sim-disk.js';
import { RowStore } from './row-store.js';
import { RowWatches } from './row-watch.js';
import { asStoreError } from '../store-error.js';

const KEY: RowKey = { table: 'favorites', row: 'ann' };
const FILMS = 2_000;
/** Less than 10 ms of work (10,000 items take 70 ms). */
const ITEMS_PER_ITERATION = 1_200;
const TURN_MS = 5;

/** A replica with a long row and its listeners. Counts the items that the replica has read and sent. */
class Watched {
  readonly clock = new SimClock();
  readonly writer = new MemoryRow(actorIdFrom(new Uint8Array(8).fill(9)));
  readonly rows: RowStore;
  readonly watches: RowWatches;
  handled = 0;
  isWriting = false;

  /** The items that have been read in total. */
  read = 0;

  constructor(films = FILMS, value = new Uint8Array(1)) {
    const withValue = (delta: Delta): Delta => ({ ...delta, version: { ...delta.version!, value } }) as Delta;
    const { engine } = openMemoryEngine({ disk: new SimDisk(this.clock, new SeededRandom(1)), clusterId: 'c', nodeId: 'n' });
    this.rows = new RowStore(
      engine,
      new RowHasher(new Uint8Array(16)),
      () => 'latest',
      () => {},
      (key) => this.watches.rowChanged(key),
    );
    const page: RowStore['page'] = (...asked) => {
      const read = this.rows.page(...asked);
      this.handled += read.items.length;
      this.read += read.items.length;
      return read;
    };
    const rows = {
      header: (key: RowKey) => this.rows.header(key),
      page,
      recentDeltas: () => [],
      changesSince: (...asked: Parameters<RowStore['changesSince']>) => this.rows.changesSince(...asked),
    };
    // Each turn takes some time, so that writes can reach the disk between turns.
    const clock: Clock = {
      wallMs: () => this.clock.wallMs(),
      monotonicMs: () => this.clock.monotonicMs(),
      after: (delayMs, task) => this.clock.after(Math.max(TURN_MS, delayMs), task),
    };
    this.watches = new RowWatches({
      rows,
      clock,
      refusal: () => null,
      contain: asStoreError,
      regionTag: () => undefined,
      readAtQuorum: () => NEVER,
    });
    this.write(
      Array.from({ length: films }, (_, film) => this.writer.add(`film-${String(film).padStart(4, '0')}`)).map(withValue),
    );
    this.clock.advance(100);
  }

  write(deltas: readonly Delta[]): void {
    for (const delta of deltas) this.writer.apply(delta);
    this.isWriting = true;
    this.rows.applyAll(KEY, deltas, () => (this.isWriting = false));
  }

  names = (): string[] => this.rows.page(KEY, Infinity).items.map(({ item }) => item);

  /** The row as this listener knows it. */
  listen(): Set<string> {
    const known = new Set<string>();
    let hasMore = false;
    this.watches.watch(KEY, { credit: Infinity, whenCredit: () => {} }).subscribe((event: WatchEvent) => {
      if (event.kind === 'changes') {
        for (const { kind, item } of event.changes)
          if (kind === 'removed') known.delete(item);
          else known.add(item);
        this.handled += event.changes.length;
        return;
      }
      if (!hasMore) known.clear();
      for (const { item } of event.items) known.add(item);
      hasMore = event.more;
      this.handled += event.items.length;
    });
    return known;
  }

  /** Runs task by task. @returns the most items that one task has handled */
  mostInAnIteration(forMs: number, between: () => void = () => {}): number {
    const endMs = this.clock.monotonicMs() + forMs;
    let most = 0;
    for (;;) {
      this.handled = 0;
      if (!this.clock.step(endMs)) return most;
      most = Math.max(most, this.handled);
      between();
    }
  }
}

it('[E11] 20 listeners of a long row hold up nobody: each iteration of the event loop reads and sends some items', () => {
  const watched = new Watched();
  const listeners = Array.from({ length: 20 }, () => watched.listen());
  const most = watched.mostInAnIteration(2_000);
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThanOrEqual(ITEMS_PER_ITERATION);
  for (const known of listeners) expect([...known]).toEqual(watched.names());
});

it('[E11] a listener of a row that changes while it is read and sent ends with the row as it is', () => {
  for (let seed = 1; seed <= 3; seed++) {
    const watched = new Watched();
    const random = new SeededRandom(seed);
    const listeners = [watched.listen()];
    let writesLeft = 16;
    watched.mostInAnIteration(2_000, () => {
      if (writesLeft === 0 || watched.isWriting || random.fraction() < 0.5) return;
      writesLeft--;
      const film = `film-${String(random.below(FILMS)).padStart(4, '0')}`;
      // One film is repeatedly added and removed, so it may be read and then removed before the last part is sent.
      const isThere = watched.writer.versions('film-1999-again').length > 0;
      const again = isThere ? watched.writer.remove('film-1999-again') : watched.writer.add('film-1999-again');
      watched.write([again, random.fraction() < 0.5 ? watched.writer.remove(film) : watched.writer.add(`${film}-${writesLeft}`)]);
      if (writesLeft % 4 === 0) listeners.push(watched.listen());
    });
    const names = watched.names();
    for (const known of listeners) expect([...known].sort()).toEqual(names.toSorted());
  }
});

it('[E11] a film that comes while the row is read, and goes while it is sent, does not stay with a listener', () => {
  const watched = new Watched();
  const known = watched.listen();
  const writes = [
    { isTime: () => watched.handled > 0, write: () => watched.writer.add('film-1999-again') },
    { isTime: () => known.size > 0, write: () => watched.writer.remove('film-1999-again') },
  ];
  watched.mostInAnIteration(2_000, () => {
    if (writes[0]?.isTime()) watched.write([writes.shift()!.write()]);
  });
  expect(writes).toEqual([]);
  expect([...known]).toEqual(watched.names());
});

it.each([1_000, 10_000])('[E11] a row of %i values of 1 kB is read once for 30 listeners', (films) => {
  const watched = new Watched(films, new Uint8Array(1_024));
  const listeners = Array.from({ length: 30 }, () => watched.listen());
  watched.clock.advance(10_000);
  expect(listeners.map(({ size }) => size)).toEqual(Array(30).fill(films));
  expect(watched.read).toBe(films);
});

it('[E14] listeners that stop reading a long row give way to one that waits, which receives beats meanwhile', () => {
  const watched = new Watched();
  const errors: string[] = [];
  for (let listener = 0; listener < 2; listener++) {
    const demand = { credit: 1, whenCredit: () => {} };
    watched.watches.watch(KEY, demand).subscribe({ next: () => demand.credit--, error: ({ code }) => errors.push(code) });
  }
  const parts: number[] = [];
  watched.watches.watch(KEY, { credit: Infinity, whenCredit: () => {} }).subscribe((event) => {
    if (event.kind === 'full') parts.push(event.items.length);
  });
  watched.clock.advance(2_900);
  expect([errors, parts]).toEqual([[], [0, 0, 0, 0, 0, 0]]);
  watched.clock.advance(2_000);
  expect([errors, parts.reduce((sum, count) => sum + count)]).toEqual([['WATCH_LIMIT'], FILMS]);
});
