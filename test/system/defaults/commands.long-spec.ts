/** The installed command on a machine that has a context for production and a local cluster of two regions. */
import { mkdirSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { lastValueFrom } from 'rxjs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openCluster } from '@app/cluster-admin';
import { type Operation, serviceContext } from '@app/contracts';
import { freePortBlock } from '@app/local-cluster';
import { connectListStore, whenReady } from '@app/store-client';
import { systemClock } from '@app/time';
import { storeOptionsOf } from '../../../libs/data-tools/backup/restore/restore-lists.js';
import { LOOPBACK, urlOf } from '../../support/hosts/launcher.js';
import { LoopbackHosts, POLL, programOf, type Started, untilReady } from '../../support/hosts/loopback-hosts.js';
import { type InstalledPackage, installPackage, packageIn } from '../../support/installed-package.js';
import { patientFetch } from '../../support/patient-requests.js';

let installed: InstalledPackage;
let hosts: LoopbackHosts;
let local: Started;
let localPort: number;

/** Runs a command without a terminal, in a subdirectory of the directory that has the local cluster. */
function start(command: string, directory = 'src'): Started {
  const program = [process.execPath, programOf('cli', packageIn(installed))];
  return hosts.start({}, 'sh', '-c', 'cd "$0" && exec "$@"', directory, ...program, ...command.split(' '));
}

async function run(command: string, directory?: string): Promise<{ code: number | null; output: string }> {
  const { ended, output } = start(command, directory);
  return { code: await ended, output: output() };
}

const favorite = (port: number, user: string, film: string, method = 'PUT'): Promise<Response> =>
  patientFetch(`${urlOf(port)}/v1/users/${user}/favorites/${film}`, { method });

async function favorites(port: number, user: string): Promise<string[]> {
  const page = (await (await patientFetch(`${urlOf(port)}/v1/users/${user}/favorites`)).json()) as {
    items: { filmId: string }[];
  };
  return page.items.map(({ filmId }) => filmId);
}

beforeAll(async () => {
  installed = await installPackage();
  hosts = new LoopbackHosts(packageIn(installed));
  mkdirSync(path.join(hosts.directory, 'src'));
  await hosts.create();
  expect(await run(`context add production ${await hosts.operate('invite --operator ann')}`)).toMatchObject({ code: 0 });
  localPort = await freePortBlock(LOOPBACK, 200);
  local = start(`start --regions 2 --zones 1 --nodes-per-zone 1 --port ${localPort}`, '.');
  for (const port of [localPort, localPort + 100]) await untilReady(port, local);
}, 600_000);

afterAll(async () => {
  local?.child.kill('SIGTERM');
  await local?.ended;
  await hosts?.remove();
  installed?.remove();
}, 120_000);

it('a command stops if the local cluster or the current context could be meant', async () => {
  await favorite(hosts.portOf(0), 'ann', 'alien');
  const flags = `--data ${realpathSync(hosts.directory)}/.triptych or --context production`;
  for (const command of ['users erase ann --yes', 'catalog samples --replace'])
    expect(await run(command)).toEqual({ code: 2, output: expect.stringContaining(flags) });
  expect(await favorites(hosts.portOf(0), 'ann')).toEqual(['alien']);
});

it('a destructive command names its cluster first, also with --yes', async () => {
  const output = expect.stringMatching(/^Target: the cluster films \(context production\)\nThis command /);
  expect(await run('catalog samples --replace --context production')).toEqual({ code: 2, output });
  expect(await run('users erase ann --yes --context production')).toEqual({ code: 0, output });
});

it('an undo of removals does not readmit an expelled member, and names each list', async () => {
  const cluster = await openCluster({ data: path.join(hosts.directory, 'a'), wire: true }, {});
  const connection = connectListStore(await storeOptionsOf(cluster));
  const members = { table: 'user-sets', row: 'smith@members', level: 'QUORUM' } as const;
  const context = () => serviceContext('test', systemClock.monotonicMs() + 5_000);
  const write = (operation: Operation) =>
    lastValueFrom(connection.store.write({ ...members, item: 'bob', operation }, context()));
  const read = async () => (await lastValueFrom(connection.store.list({ ...members, limit: 10 }, context()))).items;
  const backUp = async () => /can be restored to (\S+)/.exec(await hosts.operate('backup --to backup'))![1]!;
  try {
    await whenReady(connection);
    await expect.poll(() => write({ kind: 'add', value: new Uint8Array(0) }), POLL).toBeDefined();
    await favorite(hosts.portOf(0), 'eve', 'alien');
    const from = await backUp();
    await write({ kind: 'remove' });
    await favorite(hosts.portOf(0), 'eve', 'alien', 'DELETE');
    const undo = `restore --from ../backup --context production --undo-removals ${from} ${await backUp()}`;
    const { code, output } = await run(undo);
    expect([await read(), await favorites(hosts.portOf(0), 'eve')]).toEqual([[], ['alien']]);
    expect(output).toMatch(/^favorites: changed 1 item of 1 user\nmembers: left out 1 item of 1 group$/m);
    expect([code, output]).toEqual([1, expect.stringContaining('--list members')]);
    expect(await run(`${undo} --list members`)).toMatchObject({ code: 0 });
    expect(await read()).toMatchObject([{ item: 'bob' }]);
  } finally {
    connection.close();
  }
});

it('a host does not join a misspelled zone', async () => {
  const join = `join ${await hosts.operate('invite')} --advertise ${LOOPBACK} --port ${hosts.portOf(3)} --data ../d --zone A`;
  expect(await run(join)).toEqual({ code: 1, output: expect.stringContaining('Did you mean --zone a?') });
});

it('a backup schedule needs a retention, which may be forever', async () => {
  const schedule = 'backup schedule --to ../scheduled --every 15m --context production';
  expect(await run(schedule)).toEqual({ code: 2, output: expect.stringContaining('--keep forever') });
  expect(await run(`${schedule} --keep forever`)).toEqual({ code: 0, output: expect.stringContaining('keeping everything') });
  await expect.poll(() => hosts.operate('backup schedule'), POLL).toContain('The backup is complete');
  expect(await hosts.operate('status --wait 1m')).not.toContain('retention');
});

it('a lost region that is linked again does not bring back an erased user', async () => {
  const inFirst = (command: string) => run(`${command} --data .triptych`, '.');
  const [first, second] = [localPort, localPort + 100];
  await expect.poll(() => inFirst('region unlink region-2 --gone --yes'), POLL).toMatchObject({ code: 0 });
  for (const user of ['gus', 'hal']) await favorite(second, user, 'alien');
  expect(await inFirst('users erase gus --yes')).toMatchObject({ code: 0 });
  await favorite(second, 'gus', 'brazil');
  expect(await inFirst('region link .triptych/region-2')).toMatchObject({ code: 0 });
  await expect.poll(() => favorites(first, 'hal'), POLL).toEqual(['alien']);
  await expect.poll(() => favorites(first, 'gus'), POLL).toContain('brazil');
  expect([await favorites(first, 'gus'), await favorites(second, 'gus')]).toEqual([['brazil'], ['brazil']]);
});
