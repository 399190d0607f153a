/** Tests clusters that keep a copy of the build that they run. Their processes are stubs. */
import { createRequire } from 'node:module';
import { cpSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, vi } from 'vitest';
import { runOn } from '../../../../apps/cli/src/testing/cluster-commands.js';
import { readClusterFile } from '@app/cluster-admin';
import { plainOutput } from '@app/terminal';
import { entriesIn } from '../supervisor/entries.js';
import { KeptBuilds } from './kept-builds.js';
import type { ClusterOptions } from '../cluster-options.js';
import type { ClusterHandle } from '../local-cluster.js';
import { eventually } from '../testing/condition.js';
import { pidOf, states, STUB, stubClusters } from '../testing/stub-clusters.js';

vi.setConfig({ testTimeout: 60_000 });
const stubs = stubClusters();
const dist = () => path.join(path.dirname(stubs.directory), 'dist');

/** Replaces the current build with stubs that report their release. */
function build(release: string): void {
  rmSync(dist(), { recursive: true, force: true });
  for (const program of Object.values(entriesIn(path.join(dist(), 'apps')))) {
    mkdirSync(path.dirname(program), { recursive: true });
    writeFileSync(`${program}.map`, '{"version":3,"sources":["../../../apps/gateway/src/main.ts"]}');
    writeFileSync(program, readFileSync(STUB, 'utf8').replace("note('started')", `note('started from ${release}')`));
  }
  writeFileSync(path.join(dist(), 'build.json'), JSON.stringify({ release }));
}

function cluster(
  release: string,
  stubSettings: NodeJS.ProcessEnv = {},
  more: Partial<ClusterOptions> = {},
): Promise<ClusterHandle> {
  build(release);
  return stubs.cluster(stubSettings, { zones: 1, build: dist(), ...more });
}

async function command(...words: string[]) {
  const said: string[] = [];
  await runOn(stubs.directory, words, (line) => said.push(line), dist()).catch((error: Error) => said.push(error.message));
  return said;
}
const releases = (one: ClusterHandle) => one.processes.map(({ name, release }) => `${name} ${release}`);
const kept = () => readdirSync(path.join(stubs.directory, 'builds')).sort();
const lastEvents = (count: number) => readFileSync(stubs.events, 'utf8').trim().split('\n').slice(-count);

it('a process that is started again keeps its release until it is upgraded; supervisor and round robin until the next start', async () => {
  const one = await cluster('v1');
  build('v2');
  await one.kill('zone-a');
  await one.start('zone-a');
  expect(lastEvents(2)).toEqual(['a1 started from v1', 'gateway-a started from v1']);

  const robin = pidOf(one, 'round-robin');
  expect((await command('upgrade')).at(-1)).toBe('done: zone-a runs v2');
  expect(lastEvents(4)).toEqual(['gateway-a stopped', 'a1 stopped', 'a1 started from v2', 'gateway-a started from v2']);
  expect([releases(one), pidOf(one, 'round-robin')]).toEqual([['round-robin v1', 'gateway-a v2', 'a1 v2'], robin]);
  const status = await command('status');
  expect(status.slice(1, 5).map((line) => line.split(/ {2,}/).at(-1))).toEqual(['release', 'v1', 'v2', 'v2']);
  expect(status).toContain('the supervisor runs release v1 until the next npx triptych start');
  expect(readClusterFile(stubs.directory)).toEqual(one.status());

  await one.stop();
  const again = await cluster('v3');
  expect([releases(again), kept()]).toEqual([
    ['round-robin v3', 'gateway-a v3', 'a1 v3'],
    ['v2', 'v3'],
  ]);
  expect((await command('upgrade', '--rollback')).at(-1)).toBe('done: zone-a runs v2');
  await again.stop();
  await cluster('v4', {}, { fresh: true });
  expect(kept()).toEqual(['v4']);
});

it('`upgrade --rollback` skips a release with which the cluster was never ready', async () => {
  const one = await cluster('v1');
  await one.stop();
  await expect(cluster('v2', { STUB_FAILS: 'a1' })).rejects.toThrow('a1 exited with code 3 during the start');
  const three = await cluster('v3');
  expect(kept()).toEqual(['v1', 'v3']);
  expect((await command('upgrade', '--rollback')).at(-1)).toBe('done: zone-a runs v1');
  build('v4');
  writeFileSync(path.join(dist(), 'apps/favorites-service/main.js'), 'process.exit(3)');
  expect((await command('upgrade')).at(-1)).toContain('zone-a did not come back');
  build('v5');
  expect((await command('upgrade')).at(-1)).toBe('done: zone-a runs v5');
  expect((await command('upgrade', '--rollback')).at(-1)).toBe('done: zone-a runs v1');
  await three.stop();
});

it('a copy finds the packages of an installed build: those in a folder of its own first, then those beside it', async () => {
  build('v1');
  const folders = [path.join(dist(), 'node_modules'), path.join(dist(), '../node_modules')] as const;
  const files = [
    [folders[0], 'own'],
    [folders[0], 'both'],
    [folders[1], 'both'],
    [folders[1], 'shared'],
  ].map((parts) => path.join(...parts, 'index.js'));
  for (const file of files) {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, '');
  }
  const copies = path.join(dist(), '../copies');
  new KeptBuilds(copies, dist(), null);
  const program = createRequire(path.join(copies, 'v1/apps/gateway/main.js'));
  const found = ['own', 'both', 'shared'].map((name) => realpathSync(program.resolve(name)));
  expect(found).toEqual([files[0]!, files[1]!, files[3]!].map((file) => realpathSync(file)));
});

it('an upgrade runs alone, and ends with its caller', async () => {
  const one = await cluster('v1', {
    STUB_BEHIND: 'a1',
    STUB_MEMBERSHIP: '{ "features": { "active": [], "waiting": [{ "feature": "table ratings", "for": ["a1"] }] } }',
  });
  expect(await command('status')).toContain('table ratings is not active yet: waiting for a1');
  build('v2');
  const left = new AbortController();
  const running = one.upgrade(
    { build: dist() },
    plainOutput(() => {}),
    left.signal,
  );
  expect(await command('upgrade')).toEqual([expect.stringContaining('an upgrade is in progress')]);
  expect(await command('members', 'add', 'zone-a')).toEqual([expect.stringContaining('an upgrade is in progress')]);
  await eventually('a1 runs v2', () => releases(one).includes('a1 v2') && states(one)['gateway-a'] === 'running');
  expect(await command('status')).toContain(
    'zone-a is being upgraded to v2: if the upgrade was interrupted, repeat it or use --rollback',
  );
  left.abort();
  await expect(running).rejects.toThrow(
    'the upgrade was interrupted. Now zone-a runs v2. Repeat the command to continue, or return to v1 with: ',
  );
});

it('is refused without a named build, on either side', async () => {
  const one = await cluster('v1');
  // Writing into the files of the build, as `nest build` does, does not change what the cluster runs.
  const program = readFileSync(path.join(stubs.directory, 'builds/v1/apps/gateway/main.js'), 'utf8');
  cpSync(STUB, path.join(dist(), 'apps/gateway/main.js'));
  expect(readFileSync(path.join(stubs.directory, 'builds/v1/apps/gateway/main.js'), 'utf8')).toBe(program);
  // Stack traces from the copy name the same sources (`--enable-source-maps`).
  const { sourceRoot, sources } = JSON.parse(
    readFileSync(path.join(stubs.directory, 'builds/v1/apps/gateway/main.js.map'), 'utf8'),
  );
  expect(new URL(sourceRoot + sources[0])).toEqual(pathToFileURL(path.join(dist(), '../apps/gateway/src/main.ts')));
  rmSync(path.join(dist(), 'build.json'));
  expect(await command('upgrade')).toEqual([expect.stringMatching(/\/dist has no build\.json: run npm run build$/)]);
  await one.stop();
  await stubs.cluster({}, { zones: 1 });
  expect(await command('upgrade')).toEqual([
    'this cluster has no copy of its programs to upgrade: stop it and run npx triptych start',
  ]);
});

it("runs a team's application as the gateways, also after a zone kill and an upgrade, until it is replaced", async () => {
  const application = (name: string): string => {
    const file = path.join(path.dirname(stubs.directory), `${name}.mjs`);
    writeFileSync(file, readFileSync(STUB, 'utf8').replace("note('started')", `note('started from ${name}')`));
    return file;
  };
  const one = await cluster('v1', {}, { application: application('first') });
  await one.kill('zone-a');
  await one.start('zone-a');
  expect(lastEvents(2)).toEqual(['a1 started from v1', 'gateway-a started from first']);
  build('v2');
  await command('upgrade');
  expect(lastEvents(2)).toEqual(['a1 started from v2', 'gateway-a started from first']);

  const store = pidOf(one, 'a1');
  expect(await one.restartGateways(path.join(dist(), 'missing.js'))).toMatch(
    /^gateway-a exited with code 1 before it was listening/,
  );
  expect(await one.restartGateways(application('second'))).toBeNull();
  expect([lastEvents(2), pidOf(one, 'a1')]).toEqual([['gateway-a stopped', 'gateway-a started from second'], store]);
});
