/** `restore` into a running cluster, as a production deployment runs it. */
import { expect, vi } from 'vitest';
import { LIST_DECLARATIONS } from '@app/contracts';
import { keepBackingUp } from '../create/continuous-backup.js';
import { it } from '../testing/cluster-test.js';
import type { WireCluster } from '../testing/wire-cluster.js';
import { triptych } from '../../../../apps/cli/src/testing/triptych.js';

const RATINGS = { table: 'ratings', row: 'ann' };
const NOTHING_LOST = expect.stringMatching(
  /^found no lost writes in the backup as of 20.*: if .* choose an earlier time with --at$/,
);
const WAIT = { timeout: 30_000, interval: 10 };

const textOf = (ms: number): string => new Date(ms).toISOString();
/** Returns the warnings, followed by the result, without the target and the line of each list. Throws if the command fails. */
async function run(cluster: WireCluster, ...args: string[]): Promise<string[]> {
  const { code, lines, errors } = await triptych(args, cluster.environment);
  if (code !== 0) throw new Error(errors.join('\n'));
  return [
    ...errors.filter((line) => !/^(Target:|This command) /.test(line)),
    ...lines.filter((line) => !/^\w+: (would change|changed) /.test(line)),
  ];
}
const restore = (cluster: WireCluster, ...args: string[]): Promise<string[]> =>
  run(cluster, 'restore', '--from', cluster.in('backup'), ...args);
const rate = (cluster: WireCluster, film: string, stars: string): Promise<void> =>
  cluster.write(film, { kind: 'add', value: Buffer.from(stars) }, RATINGS);

it.concurrent('a time after the last restore point is rejected, with the last time that can be restored', async ({ cluster }) => {
  await cluster.add('alien');
  const lastMs = await cluster.backUp();
  const error = `can be restored up to ${textOf(lastMs)}`;
  for (const atMs of [lastMs + 1, lastMs + 3_600_000]) {
    await expect(cluster.films({ atMs })).rejects.toThrow(error);
    await expect(restore(cluster, '--user', 'ann', '--at', textOf(atMs))).rejects.toThrow(error);
    await expect(restore(cluster, '--table', 'favorites', '--at', textOf(atMs))).rejects.toThrow(error);
    await expect(restore(cluster, '--undo-removals', textOf(lastMs), textOf(atMs))).rejects.toThrow(error);
    await expect(restore(cluster, '--data', cluster.in('new'), '--at', textOf(atMs))).rejects.toThrow(error);
  }
  expect(await cluster.films({ atMs: lastMs })).toEqual(['alien']);
});

it.concurrent('--undo-removals also puts back what was both added and removed between the two times, with its last value', async ({
  cluster,
}) => {
  await cluster.add('alien', 'removed-before', 'brazil');
  await rate(cluster, 'alien', '3');
  await cluster.remove('removed-before');
  const fromMs = await cluster.backUp();
  await cluster.add('contact', 'dune');
  await cluster.remove('contact');
  await cluster.backUp();
  await cluster.add('eraserhead');
  await rate(cluster, 'alien', '5');
  for (const film of ['alien', 'eraserhead']) await cluster.remove(film);
  await cluster.write('alien', { kind: 'remove' }, RATINGS);
  const toMs = await cluster.backUp();
  await cluster.add('removed-after', 'fargo');
  await cluster.remove('removed-after');
  await cluster.backUp();

  const args = ['--undo-removals', textOf(fromMs), textOf(toMs)];
  expect((await restore(cluster, ...args, '--dry-run')).toSorted()).toEqual([
    '4 items would be put back, in 2 lists',
    'favorites of ann: would put back alien',
    'favorites of ann: would put back contact',
    'favorites of ann: would put back eraserhead',
    'ratings of ann: would put back alien',
  ]);
  expect(await cluster.list()).toEqual(['brazil', 'dune', 'fargo']);
  expect(await restore(cluster, ...args)).toEqual(['4 items put back, in 2 lists']);
  expect(await cluster.list()).toEqual(['alien', 'brazil', 'contact', 'dune', 'eraserhead', 'fargo']);
  expect(await cluster.list('ratings')).toEqual(['alien=5']);
});

it.concurrent('declared lists are exported, restored with --user and --undo-removals, and usable after a full restore', async ({
  cluster,
}) => {
  const hidden = { table: 'user-sets', row: 'ann:hidden' };
  const notes = { table: 'user-maps', row: 'ann:notes' };
  const ofAnna = { table: 'user-sets', row: 'anna:hidden' };
  const rows = [hidden, notes, ofAnna];
  const lists = (): Promise<string[][]> => Promise.all(rows.map(({ table, row }) => cluster.list(table, row)));
  const value = Buffer.from('\u0001"seen"');
  const stored = [`alien=${value.toString()}`];
  await vi.waitFor(lists, WAIT);
  for (const row of rows) await cluster.write('alien', { kind: 'add', value }, row);
  const fromMs = await cluster.backUp();
  for (const row of rows) await cluster.write('alien', { kind: 'remove' }, row);
  const toMs = await cluster.backUp();

  const exported = await run(cluster, 'export', 'user-maps', '--from', cluster.in('backup'), '--at', textOf(fromMs));
  expect(JSON.parse(exported.at(-1)!)).toMatchObject({ row: 'ann:notes', item: 'alien', value: 'seen' });
  expect(await restore(cluster, '--user', 'ann', '--list=hidden', '--list=notes', '--at', textOf(fromMs))).toEqual([
    '2 items put back, in 2 lists',
  ]);
  expect(await lists()).toEqual([stored, stored, []]);
  expect(await restore(cluster, '--list=hidden', '--undo-removals', textOf(fromMs), textOf(toMs))).toEqual([
    '1 item put back, in 1 list',
  ]);

  for (const { node } of cluster.members) await cluster.stopNode(node);
  await cluster.restoreNodes(fromMs);
  await cluster.startAll();
  // The restored rows activate the tables before any request does, which keeps older releases away from them.
  const active = () => cluster.nodes.get('a1')!.node.members.status().features.active;
  await vi.waitFor(() => expect(active()).toEqual(['data format 9', 'table user-maps', 'table user-sets']), WAIT);
  expect(await lists()).toEqual([stored, stored, stored]);
});

it.concurrent('--user waits for the cluster to activate the tables of declared lists', async ({ cluster }) => {
  const hidden = { table: 'user-sets', row: 'ann:hidden' };
  const withoutListsMs = await cluster.backUp();
  await vi.waitFor(() => cluster.list(hidden.table, hidden.row), WAIT);
  await vi.waitFor(() => cluster.write('alien', { kind: 'add', value: Buffer.from('seen') }, hidden), WAIT);
  await cluster.backUp();
  for (const { node } of cluster.members) await cluster.stopNode(node);
  await cluster.restoreNodes(withoutListsMs);
  await cluster.startAll();
  await vi.waitFor(() => cluster.list(), WAIT);

  expect(cluster.nodes.get('a1')!.node.members.status().features.active).toEqual(['data format 9']);
  expect(await restore(cluster, '--user', 'ann', '--list=hidden')).toEqual(['1 item put back, in 1 list']);
});

it.concurrent('--undo-removals works beside a continuous backup: it waits for the next run, and `backup` can be run too', async ({
  cluster,
}) => {
  const controller = new AbortController();
  const covered: number[] = [];
  await cluster.add('alien', 'brazil');
  const running = keepBackingUp({
    ...cluster.request,
    everyMs: 2_000,
    signal: controller.signal,
    readCluster: () => cluster.backedUp(),
    report: ({ coveredMs = null }) => {
      if (coveredMs !== null) covered.push(coveredMs);
      return { coveredMs: covered.at(-1) ?? null, withinMs: null, failure: null };
    },
  });
  try {
    await vi.waitUntil(() => covered.length > 0, WAIT);
    await cluster.remove('alien');
    const removedMs = Date.now();
    await vi.waitUntil(() => Date.now() > removedMs + 300, WAIT);
    const printed = await restore(cluster, '--undo-removals', textOf(covered[0]!), textOf(Date.now()));
    expect(printed.at(-1)).toBe('1 item put back, in 1 list');
    await cluster.add('contact');
    await run(cluster, 'backup', '--to', cluster.in('backup'));
    expect(await cluster.films()).toEqual(['alien', 'brazil', 'contact']);
  } finally {
    controller.abort();
    await running;
  }
});

it.concurrent('--dry-run lists what --user and --table would put back, and changes nothing', async ({ cluster }) => {
  await cluster.add('alien', 'brazil');
  await cluster.backUp();
  await cluster.remove('alien');
  const listed = ['favorites of ann: would put back alien', '1 item would be put back, in 1 list'];
  expect(await restore(cluster, '--user', 'ann', '--dry-run')).toEqual(listed);
  expect(await restore(cluster, '--table', 'favorites', '--with-removed', '--dry-run')).toEqual(listed);
  expect(await restore(cluster, '--table', 'favorites', '--dry-run')).toEqual([
    NOTHING_LOST,
    '0 items would be put back, in 0 lists',
  ]);
  expect(await cluster.list()).toEqual(['brazil']);
  await expect(restore(cluster, '--dry-run')).rejects.toThrow(
    '--dry-run needs --user, --group, --list, --table or --undo-removals',
  );
});

it.concurrent('[B9] restore --table repeats the adds and removals that the cluster has lost, and undoes nothing written since', async ({
  cluster,
}) => {
  const bob = { table: 'favorites', row: 'bob' };
  await cluster.add('alien', 'removed', 'moved-since', 'added-again-since', 'removed-since', 'removed-and-added');
  await cluster.write('only', { kind: 'add', value: new Uint8Array(0) }, bob);
  for (const film of ['alien', 'brazil', 'contact']) await rate(cluster, film, '1');
  const staleMs = await cluster.backUp();
  await cluster.add('lost');
  for (const film of ['removed', 'moved-since', 'added-again-since', 'removed-and-added']) await cluster.remove(film);
  await cluster.add('removed-and-added');
  await cluster.write('only', { kind: 'remove' }, bob);
  for (const film of ['alien', 'brazil', 'contact']) await rate(cluster, film, '2');
  await cluster.backUp();

  // All replicas fall back to the earlier state, as when the only surviving disk is a stale one.
  for (const { node } of cluster.members) await cluster.stopNode(node);
  await cluster.restoreNodes(staleMs);
  await cluster.startAll();
  await cluster.add('new');
  await cluster.write('moved-since', { kind: 'move', placement: 'first' });
  for (const film of ['added-again-since', 'removed-since']) await cluster.remove(film);
  await cluster.add('added-again-since');
  await rate(cluster, 'brazil', '3');
  await cluster.write('contact', { kind: 'remove' }, RATINGS);

  const before = await cluster.list();
  const doubt = 'favorites of ann: lost may have been removed since the backup';
  expect((await restore(cluster, '--table', 'favorites', '--dry-run')).toSorted()).toEqual([
    '2 items would be put back and 2 removed, in 2 lists',
    doubt,
    'favorites of ann: would put back lost',
    'favorites of ann: would put back removed-and-added',
    'favorites of ann: would remove removed',
    'favorites of bob: would remove only',
  ]);
  expect(await cluster.list()).toEqual(before);
  expect(await restore(cluster, '--table', 'favorites')).toEqual([doubt, '2 items put back and 2 removed, in 2 lists']);
  expect(await cluster.list()).toEqual(['moved-since', 'alien', 'lost', 'removed-and-added', 'new', 'added-again-since']);
  expect(await cluster.list('favorites', 'bob')).toEqual([]);
  expect(await restore(cluster, '--table', 'favorites')).toEqual([NOTHING_LOST, '0 items put back, in 0 lists']);
  expect(await restore(cluster, '--table', 'ratings')).toContain(
    'ratings of ann: skipped contact, which was probably removed since the backup',
  );
  expect((await cluster.list('ratings')).toSorted()).toEqual(['alien=2', 'brazil=3']);
});

const HISTORY = { table: 'user-sets', row: 'ann:history' };

/** The application that has published the limit stopped an hour ago. */
function declare(cluster: WireCluster, keepNewest: number): Promise<void> {
  const value = Buffer.from(`\u0001${JSON.stringify({ lease: { keepNewest, renewedAtMs: Date.now() - 3_600_000 } })}`);
  return cluster.write('user-sets.history.user.history', { kind: 'add', value }, LIST_DECLARATIONS);
}

it.concurrent('exports and restores respect the limit of a list, and undo one that was too short', async ({ cluster }) => {
  const key = HISTORY;
  const list = () => cluster.list(key.table, key.row);
  await declare(cluster, 3);
  for (const item of 'abcd') await vi.waitFor(() => cluster.write(item, { kind: 'add', value: Buffer.from('1') }, key), WAIT);
  const fromMs = await cluster.backUp();
  const exported = await run(cluster, 'export', 'user-sets', '--from', cluster.in('backup'));
  expect(exported.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line).item)).toEqual(['b', 'c', 'd']);

  await declare(cluster, 1);
  for (const item of 'abc') await cluster.write(item, { kind: 'remove' }, key);
  const undo = ['--list', 'history', '--undo-removals', textOf(fromMs), textOf(await cluster.backUp())];
  expect(await restore(cluster, '--list=history', '--user', 'ann', '--at', textOf(fromMs))).toContain(
    "left out 3 items beyond a list's current keepNewest or expireAfterMs",
  );
  await declare(cluster, 3);
  await restore(cluster, ...undo);
  expect(await list()).toEqual(['b=1', 'c=1', 'd=1']);

  // An item that is newer than the backup has evicted b.
  await cluster.write('e', { kind: 'add', value: Buffer.from('1') }, key);
  await cluster.write('b', { kind: 'remove' }, key);
  await restore(cluster, '--list=history', '--user', 'ann', '--at', textOf(fromMs));
  expect(await list()).toEqual(['c=1', 'd=1', 'e=1']);
});

it.concurrent.for([1, 3_000])('[F31] a restore tells evicted from removed items of %i bytes', async (bytes, { cluster }) => {
  const value = Buffer.alloc(bytes, '1');
  const play = async (user: string, steps: string): Promise<void> => {
    for (const [sign, item] of steps.split(' ')) {
      const operation = sign === '+' ? ({ kind: 'add', value } as const) : ({ kind: 'remove' } as const);
      await vi.waitFor(() => cluster.write(item!, operation, { ...HISTORY, row: `${user}:history` }), WAIT);
    }
  };
  const itemsOf = async (user: string): Promise<string> =>
    (await cluster.list(HISTORY.table, `${user}:history`)).map(([item]) => item).join('');
  await declare(cluster, 2);
  for (const user of ['ann', 'bob']) await play(user, '+a +b');
  const from = textOf(await cluster.backUp());
  // Both rows end in the same state, but only Ann's first item was evicted.
  await play('ann', '+c -a');
  const to = textOf(await cluster.backUp());
  await play('ann', '-c -b');
  await play('bob', '-a +c -c -b');
  await cluster.backUp();

  await restore(cluster, '--undo-removals', from, to);
  expect(await itemsOf('ann')).toBe('');
  await restore(cluster, '--list', 'history', '--with-removed', '--at', from);
  expect([await itemsOf('ann'), await itemsOf('bob')]).toEqual(['b', 'ab']);

  await declare(cluster, 3);
  expect(await restore(cluster, '--list=history', '--user', 'ann', '--at', from)).toContainEqual(
    expect.stringContaining('evicted after 20'),
  );
  expect(await itemsOf('ann')).toBe('ab');
});
