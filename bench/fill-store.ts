/**
 * Fills the data directory of a stopped store node. It applies the deltas that adds would produce through the production row
 * store and engine, in one batch per list. This gives the same result as real adds at a tenth of the cost. The program reports
 * progress on standard error, and prints the number of favorites that it wrote.
 *
 *     node fill-store.js '{"directory": ..., "clusterId": ..., "nodeId": "a1", "users": 1000, "films": 20, "lists": "any", "ring": null}'
 */
import { nodeId as nodeIdOf, type RingMember } from '@app/contracts';
import { initialMembership, sipHash128, tokenOf, TokenRing } from '@app/store';
import { openLmdbEngine } from '@app/store/adapters';
import { SeededRandom, systemClock } from '@app/time';
import type { Delta } from '../libs/store/src/core/row/delta.js';
import { RowHasher } from '../libs/store/src/core/row/row-header.js';
import { RowStore } from '../libs/store/src/node/rows/row-store.js';
import { anyFilms, Films } from '../test/costs/films.js';

export interface StoreFilling {
  readonly directory: string;
  readonly clusterId: string;
  readonly nodeId: string;
  /** The number of users, starting at user-0. Only the lists that this node replicates are written. */
  readonly users: number;
  readonly films: number;
  /** `same` gives every list identical films and times, which compresses better than real lists. `any` chooses them at random. */
  readonly lists: 'same' | 'any';
  /** The table of a declared list, and what follows the user in the name of a row. Default: the favorites. */
  readonly list?: { readonly table: string; readonly suffix: string } | undefined;
  /** The ring that determines this node's rows. Null writes all rows. */
  readonly ring: { readonly members: readonly RingMember[]; readonly replicationFactor: number } | null;
}

export interface StoreFilled {
  readonly favorites: number;
}

const AT_ONCE = 1_000;
const LOOK_EVERY_MS = 10;
const REPORT_EVERY_MS = 10_000;

const { directory, clusterId, nodeId, users, films, lists, ring, list } = JSON.parse(process.argv[2]!) as StoreFilling;
const { table, suffix } = list ?? { table: 'favorites', suffix: '' };
const { engine } = openLmdbEngine({ directory, clusterId, nodeId, clock: systemClock });
// The hash key must match the one that the store node uses.
const rows = new RowStore(
  engine,
  new RowHasher(sipHash128(new Uint8Array(16), Buffer.from(clusterId))),
  () => 'latest',
  () => {},
);
const tokens =
  ring === null
    ? null
    : new TokenRing(initialMembership(ring.members, ring.replicationFactor, 'nothing').members, ring.replicationFactor);

const isHere = (user: string): boolean => tokens === null || tokens.isReplica(nodeIdOf(nodeId), tokenOf(table, user + suffix));
/** Returns a user's deltas, which are identical on every replica. */
const listed = (number: number): Delta[] =>
  lists === 'any' ? anyFilms(new SeededRandom(number + 1), films) : new Films().many(films);
const written = (number: number): Promise<void> =>
  new Promise((resolve, reject) =>
    rows.applyAll({ table, row: `user-${number}${suffix}` }, listed(number), (error) => (error ? reject(error) : resolve())),
  );

let favorites = 0;
let reportedMs = performance.now();
await fill(0, users - 1);
// Take two checkpoints, since two are kept and the log is only trimmed before the older one.
await checkpointTaken();
await fill(users - 1, users);
await checkpointTaken();
await new Promise<void>((resolve, reject) => engine.close((error) => (error ? reject(error) : resolve())));
process.stdout.write(JSON.stringify({ favorites } satisfies StoreFilled));

async function fill(from: number, to: number): Promise<void> {
  let waiting: Promise<void>[] = [];
  for (let number = from; number < to; number++) {
    if (!isHere(`user-${number}`)) continue;
    favorites += films;
    waiting.push(written(number));
    if (waiting.length < AT_ONCE) continue;
    await Promise.all(waiting);
    waiting = [];
    if (performance.now() - reportedMs < REPORT_EVERY_MS) continue;
    reportedMs = performance.now();
    process.stderr.write(`${nodeId}: ${favorites} favorites, ${number + 1} of ${users} lists checked\n`);
  }
  await Promise.all(waiting);
}

/** Waits for a checkpoint that contains all writes so far. A checkpoint that is already in progress may miss some. */
async function checkpointTaken(): Promise<void> {
  const lsn = engine.durableLsn;
  const { checkpointFailures } = engine.stats();
  while (engine.stats().checkpointLsn < lsn) {
    if (engine.stats().checkpointFailures > checkpointFailures)
      throw new Error(`${nodeId}: cannot take a checkpoint; is the disk of ${directory} full?`);
    engine.takeCheckpoint();
    await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }
}
