/** The caches of a store node must keep their bounds on the real heap, however old or large the rows are. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import type { RowKey } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { CausalContext } from '../../libs/store/src/core/causality/causal-context.js';
import { actorIdFrom, type Dot } from '../../libs/store/src/core/causality/dot.js';
import { NOTHING_KNOWN } from '../../libs/store/src/core/row/causal-map.js';
import type { LiveDelta } from '../../libs/store/src/core/row/delta.js';
import { RowHasher } from '../../libs/store/src/core/row/row-header.js';
import { RowStore } from '../../libs/store/src/node/rows/row-store.js';
import { openMemoryEngine } from '../../libs/store/src/testing/memory-engine.js';
import { SimDisk } from '../../libs/store/src/testing/sim-disk.js';

setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc') as () => void;
const MIB = 2 ** 20;
/** The bounds of the headers and the first pages. */
const PLANNED_BYTES = 34 * MIB;

function usedBytes(): number {
  // The second collection waits until the buffers of the first have been freed.
  gc();
  gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Stores rows of one item, and returns a row store whose caches are empty. */
function storeOf(rowCount: number, actorCount: number, valueBytes: number) {
  const [clock, random] = [new SimClock(), new SeededRandom(1)];
  const { engine } = openMemoryEngine({ disk: new SimDisk(clock, random), clusterId: 'c', nodeId: 'n' });
  const open = (): RowStore =>
    new RowStore(
      engine,
      new RowHasher(new Uint8Array(16)),
      () => 'latest',
      () => {},
    );
  const dots = Array.from({ length: actorCount }, (): Dot => ({ actor: actorIdFrom(random.bytes(8)), counter: 1 }));
  const version = { facet: 'cell', position: 'a0', value: new Uint8Array(valueBytes) } as const;
  const versions: LiveDelta[] = [{ item: 'heat-1995', dot: dots[0]!, hlc: 1, supersedes: [], version }];
  const known = { ...NOTHING_KNOWN, context: CausalContext.of(dots) };
  const snapshot = { ...known, base: NOTHING_KNOWN, live: CausalContext.of([dots[0]!]), versions };
  const keys = Array.from({ length: rowCount }, (_, at): RowKey => ({ table: 'favorites', row: `user-${at}` }));
  const filling = open();
  let storedCount = 0;
  for (const key of keys) filling.merge(key, snapshot, (error) => (storedCount += Number(error === undefined)));
  clock.runUntil(() => storedCount === rowCount, 10_000);
  return { rows: open(), keys };
}

it.each([
  ['450 actors', 4_200, 450, 10],
  ['a value of 60 kB', 600, 1, 60_000],
])('rows with %s keep the caches within their bounds', (_, rowCount, actorCount, valueBytes) => {
  const { rows, keys } = storeOf(rowCount, actorCount, valueBytes);
  const before = usedBytes();
  // A full cache admits a row on its second read, and a header only once the row has left the brief cache.
  for (let first = 0; first < rowCount; first += 300) {
    const batch = keys.slice(first, first + 300);
    for (const key of [...batch, ...batch]) {
      rows.page(key, 20);
      rows.digest(key);
    }
  }
  expect(usedBytes() - before).toBeLessThan(PLANNED_BYTES);
  expect(rows.page(keys.at(-1)!, 20)).toBe(rows.page(keys.at(-1)!, 20));
  expect(rows.header(keys[0]!).context.actorCount).toBe(actorCount);
});
