/**
 * A process that writes to a data directory and reports each acknowledged batch. A batch's content is derived from its LSN, so
 * the last LSN determines what the directory must contain. Every record is verified at startup.
 *
 * Arguments: the directory, then `honest`, or `lying` for a disk whose syncs do nothing. Prints one JSON object per line:
 *
 *     {"opened": recovery}, {"wrong": what}, {"acknowledged": lsn} or {"failed": code, "intact": boolean}
 *
 * SIGTERM closes the directory cleanly.
 */
import { systemClock } from '@app/time';
import { openLmdbEngine } from '../../../../libs/store/src/adapters/lmdb-engine.js';
import type { Mutation, StorageEngine } from '../../../../libs/store/src/ports/storage-engine.js';
import type { Disk } from '../../../../libs/store/src/ports/disk.js';

const WRITERS = 16;
const KEYS = 400;
const RANGE = { start: new Uint8Array(0), end: Buffer.alloc(8, 0xff) };

const [directory, honesty] = process.argv.slice(2);
const say = (line: object) => process.stdout.write(`${JSON.stringify(line)}\n`);

function batchOf(lsn: number): Mutation[] {
  const batch: Mutation[] = [{ key: Buffer.from('last'), value: Buffer.from(`${lsn}`) }];
  for (let i = 0; i < 1 + (lsn % 4); i++) {
    const key = Buffer.from(`key${(lsn * 7 + i * 31) % KEYS}`);
    batch.push({ key, value: (lsn + i) % 5 === 0 ? null : Buffer.alloc(20 + ((lsn * 37) % 1500), `${lsn}.${i} `) });
  }
  return batch;
}

/** Returns the first difference between the engine and the result of batches 1 to `lsn`, or null. */
function differenceFrom(engine: StorageEngine, lsn: number): string | null {
  const expected = new Map<string, Uint8Array>();
  for (let n = 1; n <= lsn; n++) {
    for (const { key, value } of batchOf(n)) {
      if (value === null) expected.delete(key.toString());
      else expected.set(key.toString(), value);
    }
  }
  let wrong: string | null = null;
  engine.scan(RANGE, (key, value) => {
    const name = Buffer.from(key).toString();
    const should = expected.get(name);
    expected.delete(name);
    if (value === null || should === undefined || Buffer.compare(value, should) !== 0) {
      wrong ??= `${name} is ${value === null ? 'damaged' : Buffer.from(value).subarray(0, 20).toString()}, not ${should && Buffer.from(should).subarray(0, 20).toString()}`;
    }
  });
  return wrong ?? (expected.size === 0 ? null : `missing: ${[...expected.keys()].slice(0, 5).join(' ')}`);
}

/** Reports syncs as done without syncing. */
function lying(inner: Disk): Disk {
  return new Proxy(inner, {
    get(disk, method) {
      if (method === 'sync') return (_name: string, settled: () => void) => void setImmediate(settled);
      const member: unknown = Reflect.get(disk, method);
      return typeof member === 'function' ? member.bind(disk) : member;
    },
  });
}

const { engine, recovery } = openLmdbEngine({
  directory: directory!,
  clusterId: 'power-loss',
  nodeId: 'writer',
  clock: systemClock,
  settings: { segmentBytes: 64 * 1024, checkpoint: { minLogBytes: 256 * 1024, sizeShare: 0 } },
  ...(honesty === 'lying' ? { wrapDisk: lying } : {}),
});
say({ opened: recovery });
const wrong = differenceFrom(engine, recovery.durableLsn);
if (wrong !== null) say({ wrong });

let nextLsn = recovery.durableLsn + 1;
/** If the table rejects a group, that group is durable in the log, but is neither acknowledged nor readable. */
let acknowledgedLsn = recovery.durableLsn;
let hasFailed = false;
function writeOne(): void {
  const lsn = nextLsn++;
  engine.write(batchOf(lsn), (error) => {
    if (error === undefined) {
      acknowledgedLsn = lsn;
      say({ acknowledged: lsn });
      setImmediate(writeOne);
    } else if (!hasFailed && engine.state !== 'closed') {
      hasFailed = true;
      say({ failed: (error as Error & { code?: string }).code, intact: differenceFrom(engine, acknowledgedLsn) === null });
    }
  });
}
for (let i = 0; i < WRITERS; i++) writeOne();
process.on('SIGTERM', () => engine.close((error) => process.exit(error === undefined ? 0 : 1)));
// This also keeps the process alive until it is killed.
setInterval(() => {
  if (engine.isFull === true) say({ failed: 'full', intact: differenceFrom(engine, acknowledgedLsn) === null });
}, 200);
