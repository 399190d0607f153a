/** Runs the data commands on declared lists, against real store nodes. The user `smith` has the same id as a group. */
import { readFileSync, writeFileSync } from 'node:fs';
import { concatMap, defer, lastValueFrom, throwError } from 'rxjs';
import { expect, vi } from 'vitest';
import { z } from 'zod';
import { connectCluster } from '@app/cluster-admin';
import { TriptychError } from '@app/contracts';
import { setOf, updateOf, upsertOf } from '@app/list-store/testing';
import { eraseUser, guardedStore, publishList, registryOf } from '@app/privacy';
import { defineList, describeList, type ListDeclaration } from '@app/services';
import { RestoredRows } from '@app/store/adapters';
import { connectListStore, ReplicatedListStore, whenReady } from '@app/store-client';
import { systemClock, systemRandom } from '@app/time';
import { triptych } from '../../../apps/cli/src/testing/triptych.js';
import { callContext } from './restore/list-changes.js';
import { withBackup } from './restore/read-backup.js';
import { storeOptionsOf } from './restore/restore-lists.js';
import { restoreStore } from './restore/restore-store.js';
import { it } from './testing/cluster-test.js';
import { WireCluster } from './testing/wire-cluster.js';

const CART = { kind: 'map', shared: true, value: z.object({ quantity: z.number(), isTicked: z.boolean() }) } as const;
const DUMP = 'libs/data-tools/import/testing/postgres/cart.csv';
const ROWS = ['smith@shelf', 'smith@members', 'jones@shelf', 'jones@members', 'smith:notes', 'smith:wishes'];
const ALL_LISTS = '--list shelf --list members --list notes --list wishes';

/** Writes the rows as an earlier release does, without registering their lists. */
async function toolsOf(cluster: WireCluster) {
  const run = async (command: string, environment = cluster.environment): Promise<string[]> => {
    const args = command.split(' ').map((word) => (word.startsWith('./') ? cluster.in(word) : word));
    if (/^(restore|export)/.test(command)) args.push('--from', cluster.in('backup'));
    const { code, lines, errors } = await triptych(args, { TRIPTYCH_ZONE: 'a', ...environment });
    if (code !== 0) throw new Error(errors.join('\n'));
    return lines;
  };
  const write = async (kind: 'add' | 'remove', item = 'a'): Promise<void> => {
    for (const row of ROWS)
      await cluster.write(item, kind === 'add' ? { kind, value: new Uint8Array(0) } : { kind }, { table: 'user-sets', row });
  };
  await vi.waitFor(() => write('add'), { timeout: 30_000 });
  return {
    run,
    write,
    backUp: async () => new Date(await cluster.backUp()).toISOString(),
    /** Returns the rows that have the item. */
    having: async (item = 'a') => {
      const lists = await Promise.all(ROWS.map((row) => cluster.list('user-sets', row)));
      return ROWS.filter((_, at) => lists[at]!.includes(item));
    },
    declare: async (list: ListDeclaration) => {
      const connection = connectListStore(await storeOptionsOf(connectCluster(undefined, cluster.environment)));
      await whenReady(connection);
      await lastValueFrom(publishList(connection.store, describeList(list), callContext)).finally(() => connection.close());
    },
  };
}

it.concurrent('every partial restore can name a list and a group', async ({ cluster }) => {
  const { run, write, backUp, having, declare } = await toolsOf(cluster);
  const from = await backUp();
  await write('remove');
  const undo = `--undo-removals ${from} ${await backUp()}`;
  await declare(defineList('books', { kind: 'set', shared: true, storedAs: 'shelf' }));
  for (const [flags, rows] of [
    [`${undo} --group smith --list shelf`, ['smith@shelf']],
    [`${undo} --list books`, ['smith@shelf', 'jones@shelf']],
    [`${undo} --user smith --list notes --list wishes`, ['smith:notes', 'smith:wishes']],
    [`--at ${from} --group smith --list shelf --list members`, ['smith@shelf', 'smith@members']],
    [`--at ${from} --user smith --list notes`, ['smith:notes']],
    [`--at ${from} --table user-sets --list members`, []],
    [`--at ${from} --table user-sets --list members --group smith`, []],
    [`--at ${from} --list members --with-removed`, ['smith@members', 'jones@members']],
  ] as const) {
    await run(`restore ${flags}`);
    expect([flags, await having()]).toEqual([flags, rows]);
    await write('remove');
  }
  await expect(run('restore --list members')).rejects.toThrow('--list only narrows');
  await expect(run('restore --user jones')).rejects.toThrow('use --group jones');
  await expect(run('restore --group smiht')).rejects.toThrow('no group smiht');
  await expect(run('restore --group smith --list notes')).rejects.toThrow('notes belongs to users');
  await expect(run(`restore ${undo} --list shlef`)).rejects.toThrow(/no list "shlef": choose one of .*shelf/);
});

it.concurrent('a restore changes a declared list only if it is named, because it may decide access', async ({ cluster }) => {
  const { run, write, backUp, having } = await toolsOf(cluster);
  await cluster.add('alien');
  const from = await backUp();
  await write('remove');
  await cluster.remove('alien');
  const undo = ['restore', '--from', cluster.in('backup'), '--undo-removals', from, await backUp()];
  const { code, lines, errors } = await triptych(undo, cluster.environment);
  expect(lines).toEqual([
    'favorites: changed 1 item of 1 user',
    'members: left out 2 items of 2 groups',
    'notes: left out 1 item of 1 user',
    'shelf: left out 2 items of 2 groups',
    'wishes: left out 1 item of 1 user',
    '1 item put back, in 1 list',
  ]);
  expect([code, errors.at(-1)]).toEqual([1, expect.stringMatching(/: --list members --list notes --list shelf --list wishes$/)]);
  for (const flags of ['--group smith', '--user smith', '--table user-sets --with-removed'])
    await expect(run(`restore --at ${from} ${flags}`)).rejects.toThrow('restored only if you name it');
  expect([await having(), await cluster.list()]).toEqual([[], ['alien']]);
});

it.concurrent('a group, or one list of an owner, stays erased after every kind of restore', async ({ cluster }) => {
  const { run, write, backUp, having } = await toolsOf(cluster);
  const from = await backUp();
  await write('add', 'b');
  const items = [{ itemId: 'a' }, { itemId: 'b' }];
  expect(JSON.parse((await run('users export smith --group')).join(''))).toMatchObject({
    groupId: 'smith',
    lists: { members: items, shelf: items },
  });
  expect(await run('users erase --group smith --yes')).toEqual(['Erased 1 group.']);
  await run('users erase smith --list notes --yes');
  await run('users erase --group jones --list shelf --yes');
  const kept = ['jones@members', 'smith:wishes'];
  expect(await having()).toEqual(kept);
  expect((await run('users erasures')).join('\n')).toMatch(/^group smith [^]*^notes of smith [^]*^shelf of group jones /m);

  await run('users erasures --save ./saved');
  expect(JSON.parse(readFileSync(cluster.in('saved'), 'utf8')).filter((record: object) => 'userId' in record)).toEqual([]);
  expect((await run('export user-sets --erasures ./saved', {})).map((line) => JSON.parse(line).row)).toEqual(kept);
  expect(await run('restore --group smith')).toContain('Left out the data of 1 erased group.');
  await run('restore --table user-sets --with-removed');
  await write('add', 'new');
  await write('remove', 'new');
  await run(`restore ${ALL_LISTS} --undo-removals ${from} ${await backUp()}`);
  expect([await having(), await having('b'), await having('new')]).toEqual([kept, kept, ROWS]);

  await run(`restore --at ${from} --data ./whole`, {}).then((lines) => expect(lines.join()).toMatch(/1 erased group/));
});

it.concurrent('a dump is imported, and both kinds of export import again unchanged after a rename and a drop', async ({
  cluster,
}) => {
  const { run, backUp, having, declare } = await toolsOf(cluster);
  const save = (name: string, lines: string[]): void => writeFileSync(cluster.in(name), lines.join('\n'));
  const exported = (): Promise<string[]> => backUp().then(() => run('export --list cart'));
  await expect(run(`import ${DUMP} --list cart`)).rejects.toThrow('first start the application');
  await declare(defineList('cart', CART));
  await run(`import ${DUMP} --list cart --dry-run`);
  expect(await run('lists owners cart')).toEqual([]);
  await run(`import ${DUMP} --list cart --column date=created_at`);
  const lines = await exported();
  expect(lines.slice(1).map((line) => JSON.parse(line))).toEqual([
    { row: 'smith@cart', item: 'milk', writtenAt: '2024-03-17T08:00:00.000Z', value: { quantity: 1200, isTicked: true } },
    { row: 'smith@cart', item: 'rice', writtenAt: '2024-01-05T13:04:05.123Z', value: { quantity: 2.5, isTicked: false } },
  ]);
  expect(await run('export --list cart --group jones')).toEqual(lines.slice(0, 1));
  for (const selection of ['--list cart', 'user-sets', '--list cart --group smith', 'user-sets --user smith']) {
    const live = await triptych(['export', ...selection.split(' ')], { TRIPTYCH_ZONE: 'a', ...cluster.environment });
    expect(live.lines.sort()).toEqual((await run(`export ${selection}`)).sort());
  }
  save('lines', lines);
  save('smith', await run('users export smith --group'));

  await declare(defineList('basket', { ...CART, storedAs: 'cart' }));
  expect((await run('lists owners basket')).sort()).toEqual(['jones', 'smith']);
  await expect(run('lists drop cart --yes')).rejects.toThrow('same items as the list basket');
  await expect(run('lists drop ratings --yes')).rejects.toThrow('built-in');
  expect(await run('lists drop user-maps.@cart --yes')).toEqual(['Removed 3 items of 2 groups.']);
  expect([await run('lists owners basket'), await having()]).toEqual([[], ROWS]);

  await run('import ./smith --list basket');
  expect(await exported()).toEqual(lines.slice(1));
  await expect(run('import ./lines')).rejects.toThrow('add --list cart');
  expect(JSON.parse((await run('import ./lines --list basket --force --json')).join(''))).toMatchObject({
    lists: 2,
    copiedItems: 1,
  });
  expect(await exported()).toEqual(lines);

  await run('lists drop shelf --yes');
  expect(await having()).toEqual(ROWS.filter((row) => !row.endsWith('shelf')));
  await declare(defineList('members', CART));
  await expect(run('lists drop members --yes')).rejects.toThrow('choose user-maps.@members or user-sets.@members');
});

it.concurrent('exported favorites import again unchanged, and an unknown name activates no table', async ({ cluster }) => {
  const run = (...args: string[]) => triptych(args, { TRIPTYCH_ZONE: 'a', ...cluster.environment });
  await cluster.write('alien', setOf({ zone: 'zone-b', device: 'tv', genre: 'horror' }));
  await cluster.write('brazil', setOf({ zone: 'zone-a', device: null }));
  await cluster.write('brazil', { kind: 'move', placement: 'first' });
  await cluster.backUp();
  const before = await cluster.list();
  for (const command of [
    ['users', 'export', 'ann'],
    ['export', 'favorites'],
    ['export', 'favorites', '--from', cluster.in('backup')],
  ]) {
    writeFileSync(cluster.in('file'), (await run(...command)).lines.join('\n'));
    for (const film of ['alien', 'brazil']) await cluster.remove(film);
    expect(await run('import', cluster.in('file'), '--list', 'favorites', '--force')).toMatchObject({ code: 0 });
    expect(await cluster.list()).toEqual(before);
  }
  expect((await run('lists', 'owners', 'nothing')).errors.join()).toContain('there is no list "nothing"');
  expect((await run('lists', 'owners', 'favorites')).lines).toEqual(['ann']);
  expect(cluster.nodes.get('a1')!.node.members.status().features.active).toEqual(['data format 9']);
});

const SMITHS = { table: 'user-maps', row: 'smith@cart' };

/** Fills a cart whose first item has been updated, and therefore has the later date. */
async function cartOf(cluster: WireCluster) {
  const tools = await toolsOf(cluster);
  const update = (item: string, fields: object) =>
    vi.waitFor(() => cluster.write(item, updateOf(fields), SMITHS), { timeout: 30_000 });
  const empty = await tools.backUp();
  for (const item of ['rice', 'milk']) await cluster.write(item, setOf({ a: 1, b: 1 }), SMITHS);
  const filled = await tools.backUp();
  await update('rice', { a: 2 });
  const cart = async () => (await cluster.list(SMITHS.table, SMITHS.row)).join(' ').replaceAll(/[^\w ]/g, '');
  const clear = () => Promise.all(['rice', 'milk'].map((item) => cluster.write(item, { kind: 'remove' }, SMITHS)));
  return { ...tools, empty, filled, update, cart, clear };
}

it.concurrent('an undo restores the merged upserts of an item, without the value that it had before', async ({ cluster }) => {
  const { run, backUp, empty, cart, clear } = await cartOf(cluster);
  const upsert = (fields: object) => cluster.write('rice', upsertOf(fields, { a: 0 }), SMITHS);
  await vi.waitFor(() => upsert({ e: 1 }), { timeout: 30_000 });
  await clear();
  await Promise.all([upsert({ c: 1 }), upsert({ d: 1 })]);
  await clear();
  await run(`restore --list cart --undo-removals ${empty} ${await backUp()}`);
  expect(await cart()).toBe('milka1b1 ricea0c1d1');
});

it.concurrent('updated items keep their fields and order in an import and an undo', async ({ cluster }) => {
  const { run, backUp, declare, empty, filled, cart, clear } = await cartOf(cluster);
  await declare(defineList('cart', CART));
  writeFileSync(cluster.in('smith'), (await run('users export smith --group')).join('\n'));
  await clear();
  const end = await backUp();
  for (const command of [
    'import ./smith --list cart',
    ...[empty, filled].map((from) => `restore --list cart --undo-removals ${from} ${end}`),
  ]) {
    await run(command);
    expect([command, await cart()]).toEqual([command, 'ricea2b1 milka1b1']);
    await clear();
  }
});

it.concurrent('an update between an erasure and its clear does not let an undo bring the item back', async ({ cluster }) => {
  const { run, backUp, empty, update, cart } = await cartOf(cluster);
  const connection = connectListStore(await storeOptionsOf(connectCluster(undefined, cluster.environment)));
  await whenReady(connection);
  const store = guardedStore(connection, systemClock);
  await lastValueFrom(registryOf(store).register(SMITHS, callContext));
  const clear: typeof store.clear = (...args) =>
    defer(() => update('rice', { b: 2 })).pipe(concatMap(() => store.clear(...args)));
  const ports = { store: { ...store, clear }, clock: systemClock, random: systemRandom };
  await lastValueFrom(eraseUser(ports, '@smith', callContext)).finally(() => connection.close());
  await cluster.write('tea', setOf({}), SMITHS);
  await update('tea', { a: 1 });
  await cluster.write('tea', { kind: 'remove' }, SMITHS);
  await run(`restore --list cart --undo-removals ${empty} ${await backUp()}`);
  expect(await cart()).toBe('teaa1');
});

it.concurrent('--table replays lost updates, and keeps the fields and values written since', async ({ cluster }) => {
  const { run, backUp, update, cart } = await cartOf(cluster);
  await cluster.write('tea', setOf({ a: 1, b: 1 }), SMITHS);
  const staleMs = await cluster.backUp();
  for (const item of ['rice', 'milk', 'tea']) await update(item, { a: 3, b: 3 });
  await backUp();
  for (const { node } of cluster.members) await cluster.stopNode(node);
  await cluster.restoreNodes(staleMs);
  await cluster.startAll();
  await update('rice', { b: 4 });
  await cluster.write('tea', setOf({ a: 5 }), SMITHS);
  // This read also fills the node's cache of first pages.
  expect(await cart()).toBe('ricea2b4 milka1b1 teaa5');
  await expect(run('restore --table user-maps')).rejects.toThrow('--list cart');
  expect(await run('restore --table user-maps --list cart')).toEqual([
    'cart: changed 2 items of 1 group',
    '2 items put back, in 1 list',
  ]);
  expect(await cart()).toBe('ricea3b4 milka3b3 teaa5');
  await update('milk', { a: 6 });
  expect(await cart()).toBe('ricea3b4 milka6b3 teaa5');
});

it.concurrent('the erasures of an owner and of one list can edit the same row of a backup', async ({ cluster }) => {
  const key = { table: 'favorites', row: 'ann' };
  await cluster.add('alien');
  await cluster.backUp();
  await cluster.add('brazil');
  await cluster.backUp();
  await withBackup({ backup: cluster.in('backup'), atMs: null }, cluster.output, async (rows) => {
    await rows.edit(rows.items(key).map(({ writtenAtMs }) => ({ key, removeBeforeMs: writtenAtMs + 1 })));
    expect(rows.items(key)).toEqual([]);
  });
});

it.concurrent('a set and a map that are stored under one name are exported, imported and erased separately', async ({
  cluster,
}) => {
  const { run, backUp, declare } = await toolsOf(cluster);
  const row = 'smith:notes';
  await cluster.write('b', setOf({}), { table: 'user-maps', row });
  await declare(defineList('saved', { kind: 'set', storedAs: 'notes' }));
  await declare(defineList('notes', { kind: 'map', value: z.object({}) }));
  const sizes = () => Promise.all(['user-sets', 'user-maps'].map(async (table) => (await cluster.list(table, row)).length));
  const exported = async (flags: string) => JSON.parse((await run(`users export smith ${flags}`.trim())).join(''));
  // This registers the lists.
  await exported('--group');
  await backUp();
  const [all, saved] = [await exported(''), await exported('--list saved')];

  await run('users erase smith --list saved --yes');
  expect(await sizes()).toEqual([0, 1]);
  expect(Object.values(saved.lists)).toMatchObject([[{ itemId: 'a' }]]);
  expect(await exported('--list user-maps.notes')).toMatchObject({ erasedAt: null });
  for (const command of ['users erase smith --yes', 'users export smith', 'export', 'restore --user smith', 'import ./all'])
    await expect(run(`${command} --list notes`)).rejects.toThrow('choose user-maps.notes or user-sets.notes');

  await run('lists drop user-maps.notes --yes');
  await run('users erasures --save ./saved');
  await expect(run('restore --user smith --erasures ./saved')).rejects.toThrow(/: --list user-maps.notes$/);
  await run('restore --user smith --list saved --list user-maps.notes --erasures ./saved');
  expect(await sizes()).toEqual([0, 1]);
  writeFileSync(cluster.in('all'), JSON.stringify(all));
  expect((await run('import ./all --list saved')).join()).toContain('1 skipped as undated or older than an erasure');
  const later = JSON.stringify(all).replaceAll(/(?<="writtenAt":")[^"]+/g, new Date(Date.now() + 1_000).toISOString());
  writeFileSync(cluster.in('all'), later);
  await run('import ./all --list saved');
  expect(await sizes()).toEqual([1, 1]);

  // An earlier release erased both lists, and recorded only their name.
  writeFileSync(cluster.in('old'), JSON.stringify({ list: { name: 'notes', userId: 'smith' }, erasedAt: new Date() }));
  expect(await run('export user-maps --erasures ./saved', {})).toHaveLength(1);
  for (const table of ['user-sets', 'user-maps'])
    expect((await run(`export ${table} --erasures ./old`, {})).join()).not.toContain(row);
});

it.concurrent('a restore reports the values that it keeps, and undoes overwrites on request', async ({ cluster }) => {
  const { run, filled, cart } = await cartOf(cluster);
  await cluster.write('milk', setOf({ a: 9 }), SMITHS);
  const restore = `restore --group smith --list cart --at ${filled}`;
  await expect(run(restore)).rejects.toThrow(/kept the current value of 2 items.*--overwrite/);
  expect(await run(`${restore} --overwrite --dry-run`)).toContain('user-maps of smith@cart: would overwrite rice');
  expect(await cart()).toBe('ricea2b1 milka9');
  expect(await run(`${restore} --overwrite`)).toContain('0 items put back and 2 overwritten, in 1 list');
  expect(await cart()).toBe('ricea1b1 milka1b1');
  expect(await run(restore)).toEqual(['0 items put back, in 0 lists']);
});

it.concurrent('a restore does not readmit an erased member', async ({ cluster }) => {
  const { run, write, backUp, having } = await toolsOf(cluster);
  await write('add', 'bob');
  const from = await backUp();
  await write('remove', 'bob');
  await run('users erase bob --yes');
  const undo = `restore --undo-removals ${from} ${await backUp()}`;
  await write('remove');
  await run(`restore --group smith --list shelf --list members --at ${from}`);
  expect([await having(), await having('bob')]).toEqual([['smith@shelf', 'smith@members'], []]);
  await expect(run(`${undo} --list members`)).rejects.toThrow('skipped bob, which is the id of an erased user');
  await run(`${undo} ${ALL_LISTS}`);
  expect(await having('bob')).toEqual(['smith:notes', 'smith:wishes']);
});

it.concurrent('neither a whole restore nor a replay of lost writes readmits an erased member', async ({
  cluster,
  onTestFinished,
}) => {
  const { run, write, backUp, having } = await toolsOf(cluster);
  const staleMs = await cluster.backUp();
  // These erasures are still open in the backup, but `c` has joined again.
  await run('users erase a c --yes');
  await write('add', 'c');
  await write('add', 'bob');
  await backUp();
  await run('users erase bob --yes');
  await run('users erasures --save ./saved');

  const target = await WireCluster.create({ clusterId: 'new', zones: ['a'] });
  onTestFinished(() => target.end());
  const erasures = [{ name: 'a file', erasures: [{ user: 'bob', erasedAtMs: Date.now() }] }];
  const store = {
    nodeId: target.members[0]!.node,
    clusterId: 'new',
    storeId: 'new',
    members: [...target.members],
    replicationFactor: 1,
  };
  const files = { dataDirectory: target.in('a1'), secretFile: target.in('secret') };
  await restoreStore({ backup: cluster.in('backup'), atMs: null, erasures }, { ...store, ...files }, target.output);
  await target.startAll();
  const lists = () => Promise.all(['smith@members', 'smith:notes'].map((row) => target.list('user-sets', row, 'a1')));
  expect(await vi.waitFor(lists, { timeout: 30_000 })).toEqual([['c'], ['a', 'c', 'bob']]);
  expect(target.printed.join()).toContain('smith@members: skipped bob');

  for (const { node } of cluster.members) await cluster.stopNode(node);
  await cluster.restoreNodes(staleMs);
  await cluster.startAll();
  await run(`restore ${ALL_LISTS} --table user-sets --erasures ./saved`);
  expect(await having('bob')).toEqual(['smith:notes', 'smith:wishes']);
});

it.concurrent('a repeated drop or restore succeeds, and says that it did nothing', async ({ cluster }) => {
  const { run, backUp } = await toolsOf(cluster);
  await backUp();
  for (const command of ['lists drop shelf --yes', `restore --group smith --list shelf --from ${cluster.in('backup')}`]) {
    const once = () => triptych(command.split(' '), { TRIPTYCH_ZONE: 'a', ...cluster.environment });
    expect((await once()).errors.join()).not.toContain('nothing');
    const { code, errors } = await once();
    expect([code, errors.join()]).toEqual([0, expect.stringMatching(/nothing to (remove|restore)/)]);
  }
  await expect(run('lists drop shlef --yes')).rejects.toThrow('there is no list "shlef"');
});

it.concurrent('a replaced catalog is restored', async ({ cluster }) => {
  const { run, backUp } = await toolsOf(cluster);
  const replace = (rows: string): Promise<string> => {
    writeFileSync(cluster.in('films'), `id,title\n${rows}\n`);
    return run('catalog import ./films --replace').then(backUp);
  };
  const titles = async () =>
    (await run('catalog export'))
      .join()
      .match(/Alien|Brazil|Wrong/g)!
      .sort();
  const [from, to] = [await replace('a,Alien\nb,Brazil'), await replace('a,Wrong')];
  const stamps = await cluster.list('catalog', 'film-stamps');
  expect(await run(`restore --table catalog --undo-removals ${from} ${to}`)).toEqual([
    'catalog: changed 1 item',
    '1 item put back, in 1 list',
  ]);
  expect(await titles()).toEqual(['Brazil', 'Wrong']);
  expect(await cluster.list('catalog', 'film-stamps')).not.toEqual(stamps);
  expect(await run(`restore --table catalog --with-removed --overwrite --at ${from}`)).toEqual([
    'catalog: changed 1 item',
    '0 items put back and 1 overwritten, in 1 list',
  ]);
  expect(await titles()).toEqual(['Alien', 'Brazil']);
});

it.concurrent('a command that finds nothing to work on fails', async ({ cluster }) => {
  const { run, backUp } = await toolsOf(cluster);
  const causes = {
    [`restore --undo-removals ${await backUp()} ${await backUp()}`]: 'no selected item was removed',
    'restore --user nobody': 'no items for nobody',
    'restore --list ratings --with-removed': 'no items for ratings',
    'export favorites --user nobody': 'no list of nobody',
  };
  for (const [command, cause] of Object.entries(causes)) await expect(run(command)).rejects.toThrow(cause);
});

it('a drop continues after a timeout', async ({ cluster, onTestFinished }) => {
  const { run, having } = await toolsOf(cluster);
  const clear = vi.spyOn(ReplicatedListStore.prototype, 'clear');
  onTestFinished(() => clear.mockRestore());
  clear.mockReturnValueOnce(throwError(() => new TriptychError('STORE_READ_TIMEOUT', 'no replica responded')));
  await run('lists drop shelf --yes');
  expect(clear).toHaveBeenCalledTimes(3);
  expect(await having()).toEqual(ROWS.filter((row) => !row.endsWith('shelf')));
});

it('an export or a restore that leaves out a row fails, after it has handled the others', async ({ cluster, onTestFinished }) => {
  await cluster.add('alien');
  await cluster.backUp();
  await cluster.remove('alien');
  const open = RestoredRows.open.bind(RestoredRows);
  const skipping = vi.spyOn(RestoredRows, 'open').mockImplementation((options) => {
    options.onSkipped?.({ table: 'favorites', row: 'bob' }, new Error('planted'));
    return open(options);
  });
  onTestFinished(() => skipping.mockRestore());
  for (const command of ['export favorites', 'restore --user ann']) {
    const { code, errors } = await triptych([...command.split(' '), '--from', cluster.in('backup')], cluster.environment);
    expect([code, errors.join()]).toEqual([1, expect.stringContaining('the row is left out')]);
  }
  expect(await cluster.list()).toEqual(['alien']);
});
