/** No way of reading a backup brings back an erased user. Ann is erased in each test, and Bob is not. */
import fs from 'node:fs';
import { lastValueFrom, throwError } from 'rxjs';
import { expect, vi } from 'vitest';
import { connectCluster } from '@app/cluster-admin';
import { storeNodesOfHost } from '@app/host';
import { freePortBlock } from '@app/local-cluster';
import { eraseUser, guardedStore } from '@app/privacy';
import { connectListStore, whenReady } from '@app/store-client';
import { systemClock, systemRandom } from '@app/time';
import { triptych } from '../../../../apps/cli/src/testing/triptych.js';
import { it } from '../testing/cluster-test.js';
import { CLUSTER_ID, WireCluster } from '../testing/wire-cluster.js';
import { callContext } from './list-changes.js';
import { erasuresOfStoppedCluster } from './live-erasures.js';
import { storeOptionsOf } from './restore-lists.js';

const ADD = { kind: 'add', value: new Uint8Array(0) } as const;
const BOB = { table: 'favorites', row: 'bob' };
const LEFT_OUT = 'Left out the data of 1 erased user.';
const mayInclude = (time: string): unknown => expect.stringMatching(`erased after ${time}.* may be included.*--erasures FILE`);
const textOf = (ms: number): string => new Date(ms).toISOString();

async function run(environment: Parameters<typeof triptych>[1], ...args: string[]) {
  const { code, lines, errors } = await triptych(args, { TRIPTYCH_ZONE: 'a', ...environment });
  if (code !== 0) throw new Error(errors.join('\n'));
  return { lines, errors };
}
const erase = (cluster: WireCluster) => run(cluster.environment, 'users', 'erase', 'ann', '--yes');
const restore = async (cluster: WireCluster, ...args: string[]): Promise<string[]> =>
  (await run(cluster.environment, 'restore', '--from', cluster.in('backup'), ...args)).lines;

/** Returns the exported items, and the messages. By default, the command knows of no cluster. */
async function exported(cluster: WireCluster, args: string[], environment = {}) {
  const { lines, errors } = await run(environment, 'export', 'favorites', '--from', cluster.in('backup'), ...args);
  return { items: lines.map((line) => JSON.parse(line)).map(({ row, item }) => `${row} ${item}`), errors };
}

it.concurrent('no restore of lists puts back what was erased, but new data of the same id is restored', async ({ cluster }) => {
  const notes = { table: 'user-maps', row: 'ann:notes' };
  await vi.waitFor(() => cluster.write('note', ADD, notes), { timeout: 30_000 });
  await cluster.add('alien');
  await cluster.write('alien', ADD, BOB);
  const before = textOf(await cluster.backUp());
  await cluster.write('note', { kind: 'remove' }, notes);
  // The restore registers the list, which is how the erasure learns of it.
  await restore(cluster, '--user', 'ann', '--list', 'notes');
  await cluster.add('added-since');
  await cluster.write('alien', { kind: 'remove' }, BOB);
  const middle = textOf(await cluster.backUp());
  await erase(cluster);
  expect(await cluster.list(notes.table, notes.row)).toEqual([]);

  expect(await restore(cluster, '--user', 'ann')).toEqual([
    `Erasure records: 0 from the backup as of ${middle}, 1 from the running cluster.`,
    LEFT_OUT,
    `the backup has no items for ann as of ${middle}`,
    '0 items put back, in 0 lists',
  ]);
  await restore(cluster, '--table', 'favorites');
  await restore(cluster, '--table', 'user-maps', '--with-removed');
  await cluster.add('new');
  await cluster.remove('new');
  const after = textOf(await cluster.backUp());
  expect(await restore(cluster, '--undo-removals', before, after)).toContain(LEFT_OUT);
  expect([await cluster.list(), await cluster.list('favorites', 'bob')]).toEqual([['new'], ['alien']]);
  expect(await cluster.list(notes.table, notes.row)).toEqual([]);
});

it.concurrent('an export uses the records of the cluster, of a saved file and of a newer restore point', async ({ cluster }) => {
  await cluster.add('alien');
  await cluster.write('alien', ADD, BOB);
  const before = textOf(await cluster.backUp());
  await erase(cluster);
  const file = cluster.in('erasures.json');
  await run(cluster.environment, 'users', 'erasures', '--save', file);
  const expected = (source: string) => ({
    items: ['bob alien'],
    errors: [expect.stringContaining(`1 from ${source}`), LEFT_OUT],
  });

  expect(await exported(cluster, [])).toEqual({ items: ['ann alien', 'bob alien'], errors: [mayInclude(before)] });
  expect(await exported(cluster, [], cluster.environment)).toEqual(expected('the running cluster'));
  expect(await exported(cluster, ['--erasures', file])).toEqual(expected(file));
  await expect(exported(cluster, ['--erasures', cluster.in('missing')])).rejects.toThrow('cannot be used');

  const csv = cluster.in('new.csv');
  fs.writeFileSync(csv, `user,film,added\nann,imported,${new Date(Date.now() + 1_000).toISOString()}\n`);
  await run({ ...cluster.environment, TRIPTYCH_DATA: cluster.in('import') }, 'import', csv);
  const latest = textOf(await cluster.backUp());
  const { items, errors } = expected('the restore point');
  expect(await exported(cluster, ['--at', before])).toEqual({ items, errors: [mayInclude(latest), ...errors] });
  expect((await exported(cluster, [])).errors).toEqual([mayInclude(latest), expect.stringContaining('Erasure records: 1')]);
  const restored = await run({}, 'restore', '--from', cluster.in('backup'), '--data', cluster.in('local'));
  expect(restored.errors).toEqual([mayInclude(latest), expect.stringContaining('no keys')]);
  expect(restored.lines.join()).not.toContain('Left out');
  await expect(restore(cluster, '--undo-removals', '2001-01-01T00:00Z', latest)).rejects.toThrow(
    `is ${before}: choose that or a later time with --undo-removals`,
  );
  expect((await exported(cluster, ['--erasures', file])).items).toEqual(['ann imported', 'bob alien']);
});

it.concurrent('an export finishes an erasure that was interrupted before the backup, whatever its time', async ({ cluster }) => {
  await cluster.add('alien');
  const connection = connectListStore(await storeOptionsOf(connectCluster(undefined, cluster.environment)));
  try {
    await whenReady(connection);
    const store = Object.assign(guardedStore(connection, systemClock), {
      clear: () => throwError(() => new Error('interrupted')),
    });
    const clock = { wallMs: () => Date.now() + 300_000, monotonicMs: () => systemClock.monotonicMs(), after: () => () => {} };
    await expect(lastValueFrom(eraseUser({ store, clock, random: systemRandom }, 'ann', callContext))).rejects.toThrow(
      'interrupted',
    );
  } finally {
    connection.close();
  }
  await cluster.add('new');
  await cluster.backUp();
  expect(await exported(cluster, [])).toEqual({ items: ['ann new'], errors: expect.arrayContaining([LEFT_OUT]) });
});

it.concurrent('an export reads the records of a stopped host, and says that they may be incomplete', async ({ cluster }) => {
  await cluster.add('alien');
  await cluster.write('alien', ADD, BOB);
  await cluster.backUp();
  await erase(cluster);
  await expect.poll(() => cluster.filmsOn('a1'), { timeout: 10_000 }).toEqual([]);
  for (const { node } of cluster.members) await cluster.stopNode(node);
  const [host, port] = [cluster.in('host'), await freePortBlock('127.0.0.1', 6)];
  await run({}, 'init', '--no-auth', '--zone=a', '--advertise=127.0.0.1', `--port=${port}`, `--data=${host}`);
  await expect(exported(cluster, ['--data', host])).rejects.toThrow(/records of the cluster.*records of the host.*omit --data/s);

  // The host takes over the rows of a1.
  const { clusterId, name, dataDirectory } = storeNodesOfHost(host)[0]!;
  fs.cpSync(cluster.in('a1'), dataDirectory, { recursive: true });
  const identity = JSON.parse(fs.readFileSync(`${dataDirectory}/identity.json`, 'utf8'));
  fs.writeFileSync(`${dataDirectory}/identity.json`, JSON.stringify({ ...identity, clusterId, nodeId: name }));
  expect(await exported(cluster, ['--data', host])).toEqual({
    items: ['bob alien'],
    errors: [
      expect.stringContaining('may hold only some'),
      expect.stringContaining(`1 from the stopped host in ${host}`),
      LEFT_OUT,
    ],
  });
});

it.concurrent('a store node that is restored to an earlier time keeps the record, and never holds the data', async ({
  cluster,
}) => {
  await cluster.add('secret-film');
  await cluster.write('alien', ADD, BOB);
  const firstMs = await cluster.backUp();
  await erase(cluster);
  await cluster.backUp();
  const restored = await WireCluster.create({ clusterId: 'new', zones: ['a'] });
  try {
    const variables = {
      TRIPTYCH_NODE_ID: 'a1',
      TRIPTYCH_ZONE: 'a',
      TRIPTYCH_REGION: restored.members[0]!.region,
      TRIPTYCH_CLUSTER_ID: 'new',
      TRIPTYCH_MEMBERS: JSON.stringify(restored.members),
      TRIPTYCH_SEEDS: restored.environment['TRIPTYCH_SEEDS'],
      TRIPTYCH_REPLICATION_FACTOR: '1',
      TRIPTYCH_DATA_DIR: restored.in('a1'),
      TRIPTYCH_PORT_WIRE: '1',
      TRIPTYCH_PORT_ADMIN: '2',
      TRIPTYCH_SECRET_FILE: restored.in('keys'),
      TRIPTYCH_ADMIN_TOKEN_FILE: restored.in('token'),
    };
    expect((await run(variables, 'restore', '--from', cluster.in('backup'), '--at', textOf(firstMs))).lines).toContain(LEFT_OUT);
    const files = fs.readdirSync(restored.in('a1'), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    const bytes = Buffer.concat(files.map(({ parentPath, name }) => fs.readFileSync(`${parentPath}/${name}`)));
    expect([bytes.includes('alien'), bytes.includes('secret-film')]).toEqual([true, false]);
    await restored.startAll();
    expect([await restored.list(), await restored.list('favorites', 'bob')]).toEqual([[], ['alien']]);
    const { lines } = await run({ ...restored.environment, TRIPTYCH_REPLICATION_FACTOR: '1' }, 'users', 'erasures', '--json');
    expect(JSON.parse(lines.join('\n'))).toMatchObject([{ userId: 'ann', state: 'complete' }]);
  } finally {
    await restored.end();
  }
});

it.concurrent('triptych users exports a user, and erases only with valid ids and a confirmation', async ({ cluster }) => {
  const users = (...args: string[]) => run(cluster.environment, 'users', ...args);
  const favorites = async () => JSON.parse((await users('export', 'ann')).lines.join('\n')).favorites;
  await cluster.add('alien');
  const file = cluster.in('ids.txt');
  fs.writeFileSync(file, 'ann\nnot an id\n');
  await expect(users('erase', '--file', file, '--yes')).rejects.toThrow('line 2');
  await expect(users('erase', 'ann')).rejects.toThrow('confirm with --yes');
  expect(await favorites()).toMatchObject([{ filmId: 'alien' }]);
  fs.writeFileSync(file, 'ann\r\nbob\r\n');
  const result = JSON.parse((await users('erase', 'ann', '--file', file, '--yes', '--json')).lines.join('\n'));
  expect(result.erased.map(({ userId }: { userId: string }) => userId).toSorted()).toEqual(['ann', 'bob']);
  expect(result.withoutData).toEqual(['bob']);
  expect(await favorites()).toEqual([]);
  await cluster.write('alien', ADD, BOB);
  expect((await users('erase', 'bob', 'typo', '--yes')).lines).toEqual(['Erased 2 users.', '1 user had no data: typo']);

  // The records can also be read from the directories of a stopped cluster.
  for (const { node } of cluster.members) await cluster.stopNode(node);
  const recordsIn = (dataDirectory: string) =>
    erasuresOfStoppedCluster({ clusterId: CLUSTER_ID, processes: [{ name: 'a1', role: 'store', dataDirectory }] });
  expect(new Set(Array.from(await recordsIn(cluster.in('a1')), ({ user }) => user))).toEqual(new Set(['ann', 'bob', 'typo']));
  await expect(recordsIn(cluster.in())).rejects.toThrow('identity.json');
});
