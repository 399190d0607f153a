/**
 * Tests a backup that has one restore point per minute for 90 days. The restore point files are generated when they are read, so
 * they need no disk space.
 */
import fs from 'node:fs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { DirectoryStorage } from './storage/directory-storage.js';
import type { RestorePoint } from './format/restore-point.js';
import { WireCluster } from './testing/wire-cluster.js';

const MINUTE_MS = 60_000;
const fileOf = (number: number): string => `moment-${String(number).padStart(6, '0')}.json`;
const { list, read, write, remove } = Object.getOwnPropertyDescriptors(DirectoryStorage.prototype);

let cluster: WireCluster;
let work: { calls: number; bytes: number };
beforeEach(async () => {
  // The first run of an hour also rereads a share of the files.
  const [now, intoHourMs] = [Date.now.bind(Date), Date.now() % (60 * MINUTE_MS)];
  vi.spyOn(Date, 'now').mockImplementation(() => now() - intoHourMs);
  cluster = await WireCluster.startOne();
});
afterEach(() => {
  vi.restoreAllMocks();
  Object.defineProperties(DirectoryStorage.prototype, { list, read, write, remove });
  return cluster.end();
});

/**
 * Creates a backup with `count` restore points, one minute apart. The first restore point lists all files. Afterwards, `work`
 * counts the calls to the storage, and the bytes of the names and contents that those calls transfer.
 * @param change rewrites a restore point
 */
async function backupOf(
  count: number,
  to: string,
  change = (point: RestorePoint, _number: number): RestorePoint => point,
): Promise<void> {
  Object.defineProperties(DirectoryStorage.prototype, { list, read, write, remove });
  await cluster.backUp({ to });
  const first = JSON.parse(fs.readFileSync(`${to}/${fileOf(1)}`, 'utf8')) as RestorePoint;
  fs.rmSync(`${to}/${fileOf(1)}`);
  const computed = new Map(Array.from({ length: count }, (_, index) => [fileOf(index + 1), index + 1]));
  const withoutFiles = first.nodes.map((part) => ({ ...part, files: [] }));
  const bytesOf = (number: number): Uint8Array => {
    const mark = { ...first.mark, sentAtMs: first.mark.sentAtMs - (count - number) * MINUTE_MS };
    const nodes = number === 1 ? first.nodes : withoutFiles;
    // Only the members of the restore points near either end are used, and validating the others would take seconds.
    const members = number > 500 && number < count - 500 ? [] : first.members;
    return Buffer.from(JSON.stringify(change({ ...first, mark, members, nodes }, number)));
  };
  const note = (bytes: number): void => void (work = { calls: work.calls + 1, bytes: work.bytes + bytes });
  work = { calls: 0, bytes: 0 };
  const overlay: Pick<DirectoryStorage, 'list' | 'read' | 'write' | 'remove'> = {
    async list(prefix) {
      const found = new Map(await list.value!.call(this, prefix));
      for (const name of computed.keys()) if (name.startsWith(prefix)) found.set(name, 1);
      note([...found.keys()].join('').length);
      return found;
    },
    async read(name) {
      const bytes = computed.has(name) ? bytesOf(computed.get(name)!) : await read.value!.call(this, name);
      note(bytes?.length ?? 0);
      return bytes;
    },
    write(...call) {
      computed.delete(call[0]);
      note(call[1].length);
      return write.value!.apply(this, call);
    },
    remove(names) {
      for (const name of names) computed.delete(name);
      note(names.join('').length);
      return remove.value!.call(this, names);
    },
  };
  Object.assign(DirectoryStorage.prototype, overlay);
}

/** Measures the storage work of one run that adds a restore point and removes the oldest. */
async function workOfRun(to: string, keepMinutes: number): Promise<typeof work> {
  work = { calls: 0, bytes: 0 };
  cluster.printed.length = 0;
  await cluster.backUp({ to, keepMs: keepMinutes * MINUTE_MS });
  expect(cluster.printed).toContainEqual(expect.stringMatching(/^removed 1 /));
  return work;
}

it('a run does no more work with 129,600 restore points than with 100, and the backup can be restored', async () => {
  const runs = new Map<number, (typeof work)[]>();
  for (const count of [100, 129_600]) {
    await cluster.end();
    cluster = await WireCluster.startOne();
    await cluster.add('alien');
    const to = cluster.in('backup');
    await backupOf(count, to);
    const first = await workOfRun(to, count - 2.5);
    await cluster.add('brazil');
    runs.set(count, [first, await workOfRun(to, count - 3.5)]);
  }
  const [few, many] = [runs.get(100)!, runs.get(129_600)!];
  // The first run lists the files, since an earlier release may have written them.
  expect(many[0]!.calls).toBeLessThanOrEqual(few[0]!.calls);
  expect(many[1]!.calls).toBeLessThanOrEqual(few[1]!.calls);
  // Allow 1% more bytes, because the restore point numbers have more digits.
  expect(many[1]!.bytes).toBeLessThan(1.01 * few[1]!.bytes);
  expect(await cluster.films()).toEqual(['alien', 'brazil']);
}, 120_000);

it('finds restore points that an earlier release has added or removed since the last run', async () => {
  const to = cluster.in('backup');
  await backupOf(100, to);
  await cluster.backUp();
  const range = fs.readFileSync(`${to}/index-000000/range.json`);
  await cluster.add('alien');
  await cluster.backUp({ keepMs: 80 * MINUTE_MS });
  const kept = fs.readFileSync(`${to}/${fileOf(102)}`);
  for (const content of [range, 'damaged']) {
    fs.writeFileSync(`${to}/index-000000/range.json`, content);
    await cluster.backUp({ keepMs: 70 * MINUTE_MS });
  }
  expect(fs.readFileSync(`${to}/${fileOf(102)}`)).toEqual(kept);
  expect(fs.existsSync(`${to}/${fileOf(104)}`)).toBe(true);
  expect(await cluster.films()).toEqual(['alien']);
});

it('keeps the chain of a node that missed many runs and then continued it, and removes that of a node that never did', async () => {
  const to = cluster.in('backup');
  const fileAt = (lsn: number) => ({ name: `log-${String(lsn).padStart(16, '0')}`, sizeBytes: 1 });
  const runsOf = { b1: [1, 250], c1: [1] };
  await backupOf(300, to, (point, number) => {
    const others = Object.entries(runsOf).filter(([, runs]) => runs.includes(number));
    const parts = others.map(([node]) => ({ ...point.nodes[0]!, node, folder: `${node}-000001`, files: [fileAt(number)] }));
    return { ...point, nodes: [...point.nodes, ...parts] };
  });
  for (const [node, runs] of Object.entries(runsOf)) {
    fs.mkdirSync(`${to}/${node}-000001`);
    for (const run of runs) fs.writeFileSync(`${to}/${node}-000001/${fileAt(run).name}`, 'x');
  }
  const folders = (): string[] => fs.readdirSync(to).filter((name) => /^[bc]1-/.test(name));
  await cluster.backUp({ keepMs: 280 * MINUTE_MS });
  expect(folders()).toEqual(['b1-000001', 'c1-000001']);
  await cluster.backUp({ keepMs: 49.5 * MINUTE_MS });
  expect(folders()).toEqual(['b1-000001']);
});
