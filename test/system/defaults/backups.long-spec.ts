/** The backups of installed hosts, in a directory and in a bucket. Each test depends on the previous tests. */
import { cpSync, existsSync, globSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { S3Server } from '../../../libs/data-tools/backup/testing/s3-server.js';
import { lacks } from '../../support/capability.js';
import { LOOPBACK, urlOf } from '../../support/hosts/launcher.js';
import { LoopbackHosts, POLL, programOf, type Started, untilReady, ZONES } from '../../support/hosts/loopback-hosts.js';
import { type InstalledPackage, installPackage, packageIn } from '../../support/installed-package.js';
import { patientFetch } from '../../support/patient-requests.js';
import { NO_PROMETHEUS } from '../../support/prometheus.js';

const SLOW_POLL = { ...POLL, interval: 1_000 };
const CLOCK_AHEAD = `--import=data:text/javascript,const{now}=Date;Date.now=()=>now()+40*864e5`;

let installed: InstalledPackage;
let s3: S3Server;
let hosts: LoopbackHosts;
let running: Started[];

const inHosts = (...names: string[]): string => path.join(hosts.directory, ...names);
const packaged = (file: string): string => readFileSync(path.join(packageIn(installed), file), 'utf8');

/** Runs a shell script. By default, `triptych` acts on production's first host. */
async function shell(script: string, variables = {}): Promise<{ code: number | null; output: string }> {
  const command = `triptych() { "${process.execPath}" "${programOf('cli', packageIn(installed))}" "$@"; }`;
  const { ended, output } = hosts.start({ TRIPTYCH_DATA: 'a', ...variables }, 'sh', '-ec', `${command}\n${script}`);
  return { code: await ended, output: output() };
}

const saying = (text: string) => expect.objectContaining({ output: expect.stringContaining(text) });
const succeeded = (text = '') => ({ code: 0, output: expect.stringContaining(text) });
const failed = (text: string) => ({ code: 1, output: expect.stringContaining(text) });

async function favorite(film: string, method = 'PUT'): Promise<void> {
  const write = async () => (await patientFetch(`${urlOf(hosts.portOf(0))}/v1/users/ann/favorites/${film}`, { method })).ok;
  await vi.waitUntil(write, POLL);
}

async function stop(...some: Started[]): Promise<void> {
  for (const { child } of some) child.kill('SIGTERM');
  await Promise.all(some.map(({ ended }) => ended));
}

/** Stops the cluster that runs, and starts the one whose directories have this suffix, at the same addresses. */
async function switchTo(suffix: string, prepare: (zone: string) => unknown = () => {}): Promise<void> {
  await stop(...running);
  for (const zone of ZONES) await prepare(zone);
  running = ZONES.map((zone) => hosts.serve(zone + suffix));
  for (const [block, host] of running.entries()) await untilReady(hosts.portOf(block), host);
}

const directory = (name: string) => ({
  kind: 'directory',
  to: name,
  key: '',
  names: () => globSync('**', { cwd: inHosts(name) }).filter((file) => statSync(inHosts(name, file)).isFile()),
  remove: (file: string) => rmSync(inHosts(name, file)),
  corrupt: (file: string) => writeFileSync(inHosts(name, file), readFileSync(inHosts(name, file)).reverse()),
  unmount() {
    renameSync(inHosts(name), inHosts('away'));
    return () => renameSync(inHosts('away'), inHosts(name));
  },
});

function bucket(name: string): ReturnType<typeof directory> {
  const objects = () => [...s3.objects].filter(([key]) => key.startsWith(`${name}/`));
  return {
    kind: 'bucket',
    to: `s3://films/${name}`,
    key: '--key-file backup.key',
    names: () => objects().map(([key]) => key.slice(name.length + 1)),
    remove: (file) => void s3.objects.delete(`${name}/${file}`),
    corrupt: (file) => void s3.objects.get(`${name}/${file}`)!.bytes.subarray(40).reverse(),
    unmount() {
      const saved = objects();
      for (const [key] of saved) s3.objects.delete(key);
      return () => saved.forEach(([key, object]) => s3.objects.set(key, object));
    },
  };
}

const both = (name: string) => [directory(name), bucket(name)];
type Location = ReturnType<typeof directory>;
const backUp = ({ to, key }: Location, flags = '', variables = {}) =>
  shell(`triptych backup --to ${to} ${key} ${flags}`, variables);
const schedule = ({ to, key }: Location, every: string) =>
  shell(`triptych backup schedule --to ${to} ${key} --every ${every} --keep 30d`);
const filmsIn = async ({ to, key }: Location): Promise<string[]> =>
  [...(await shell(`triptych export favorites --from ${to} ${key}`)).output.matchAll(/"item":"(\w+)"/g)].map(([, film]) => film!);

/** Starts Prometheus with the package's rules, which wait for a second instead of minutes. Returns the names of the firing alerts. */
function watch(): () => Promise<string[]> {
  writeFileSync(inHosts('alerts.yml'), packaged('monitoring/alerts.yml').replaceAll('for: 5m', 'for: 1s'));
  const targets = ZONES.map((_, block) => `${LOOPBACK}:${hosts.portOf(block) + 4}`);
  const scrape_configs = [{ job_name: 'triptych', static_configs: [{ targets }] }];
  const global = { scrape_interval: '1s', evaluation_interval: '1s' };
  writeFileSync(inHosts('prometheus.yml'), JSON.stringify({ global, rule_files: ['alerts.yml'], scrape_configs }));
  hosts.start(
    {},
    'prometheus',
    '--config.file=prometheus.yml',
    '--storage.tsdb.path=metrics',
    `--web.listen-address=${LOOPBACK}:${hosts.portOf(7)}`,
  );
  return async () => {
    const response = await fetch(`${urlOf(hosts.portOf(7))}/api/v1/alerts`);
    const { data } = (await response.json()) as { data: { alerts: { state: string; labels: { alertname: string } }[] } };
    return data.alerts.flatMap(({ state, labels }) => (state === 'firing' ? labels.alertname : []));
  };
}

beforeAll(async () => {
  [installed, s3] = await Promise.all([installPackage(), S3Server.start()]);
  for (const [name, value] of Object.entries(s3.environment)) vi.stubEnv(name, value);
  hosts = new LoopbackHosts(packageIn(installed));
  running = await hosts.create();
  await favorite('alien');
}, 600_000);

afterAll(async () => {
  await hosts?.remove();
  await s3?.stop();
  installed?.remove();
  vi.unstubAllEnvs();
}, 120_000);

it.for(both('checked'))('a backup in a $kind says that its files are damaged, and can be restored again', async (location) => {
  const oldest = () =>
    [...Map.groupBy(location.names().sort(), (name) => path.dirname(name)).values()].flatMap(
      ([one]) => one!.match(/^.1-.*/) ?? [],
    );
  expect(await backUp(location)).toEqual(succeeded());
  for (const [flags, damage] of [['', location.remove] as const, ['--verify', location.corrupt] as const]) {
    for (const file of oldest()) damage(file);
    expect(await backUp(location, flags)).toEqual(failed('These restore points cannot be restored'));
    expect(await filmsIn(location)).toEqual(['alien']);
  }
});

it.for(both('dated'))('a machine whose clock is 40 days ahead deletes no restore point from a $kind', async (location) => {
  for (const NODE_OPTIONS of ['', '', CLOCK_AHEAD, CLOCK_AHEAD])
    expect(await backUp(location, '--keep 30d', { NODE_OPTIONS })).toEqual(succeeded());
  expect(location.names().filter((name) => name.startsWith('moment-'))).toHaveLength(4);
});

describe.for(both('share'))('a schedule whose $kind vanishes', (location) => {
  const isComplete = () => expect.poll(() => shell('triptych backup schedule'), SLOW_POLL).toEqual(succeeded('is complete'));
  let mount: () => void;

  it('starts no new backup, and fails', async () => {
    expect(await schedule(location, '5s')).toEqual(succeeded());
    await isComplete();
    // A run that is under way would store its remaining files.
    await switchTo('', (zone) => zone === 'a' && (mount = location.unmount()));
    await expect.poll(() => shell('triptych status'), SLOW_POLL).toEqual(saying('the history of this cluster is gone'));
    expect([location.names(), existsSync(inHosts(location.to))]).toEqual([[], false]);
  });

  it.skipIf(location.kind === 'bucket' || lacks('prometheus', NO_PROMETHEUS))('makes Prometheus fire an alert', async () => {
    await expect.poll(watch(), SLOW_POLL).toContain('TriptychBackupFails');
  });

  it('resumes when the history is back', async () => {
    mount();
    await isComplete();
    expect(await filmsIn(location)).toEqual(['alien']);
  });
});

describe('disk copies of all hosts', () => {
  const locations = both('films');
  const asStaging = { TRIPTYCH_DATA: 'a.staging' };

  it('leave the backups unchanged, and say why', async () => {
    for (const location of locations) {
      expect(await schedule(location, '1h')).toEqual(succeeded());
      await expect.poll(() => shell('triptych backup schedule'), SLOW_POLL).toEqual(succeeded('is complete'));
    }
    const before = locations.map(({ names }) => names());
    await switchTo('.staging', (zone) => cpSync(inHosts(zone), inHosts(`${zone}.staging`), { recursive: true }));
    await favorite('test');
    await favorite('alien', 'DELETE');
    for (const location of locations) expect.soft(await backUp(location, '--keep 1s', asStaging)).toEqual(failed('from copies'));
    expect.soft(locations.map(({ names }) => names())).toEqual(before);
    for (const location of both('staging')) expect(await backUp(location, '', asStaging)).toEqual(succeeded());
    await expect.poll(() => shell('triptych status', asStaging), SLOW_POLL).toEqual(saying('--take-over'));
  });

  it("lose production's location again when production takes it over", async () => {
    await shell('triptych backup schedule --off --yes', asStaging);
    for (const location of locations) expect.soft(await backUp(location, '--take-over --yes', asStaging)).toEqual(succeeded());
    await switchTo('');
    await favorite('brazil');
    for (const location of locations) {
      expect(await backUp(location)).toEqual(failed('is from another cluster named films'));
      expect(await backUp(location, '--take-over')).toEqual({
        code: 2,
        output: expect.stringContaining("cluster's 1 restore point"),
      });
      expect(await backUp(location, '--take-over --yes')).toEqual(succeeded());
      expect(await filmsIn(location)).toEqual(['alien', 'brazil']);
    }
  });

  it.for(both('staging'))('have a backup in a $kind that is not replayed into production', async ({ to, key }) => {
    const replay = `triptych restore --from ${to} ${key} --table favorites`;
    expect(await shell(replay)).toEqual(failed('but the target is the cluster films'));
    expect(await shell(`${replay} --from-cluster films --dry-run`)).toEqual(succeeded('would remove alien'));
    expect(await shell('triptych export favorites')).toEqual(succeeded('alien'));
  });

  it('do not stop the backups if the hosts move one at a time', async () => {
    for (const [block, zone] of ZONES.entries()) {
      await stop(running[block]!);
      renameSync(inHosts(zone), inHosts('old'));
      cpSync(inHosts('old'), inHosts(zone), { recursive: true });
      rmSync(inHosts('old'), { recursive: true });
      await untilReady(hosts.portOf(block), (running[block] = hosts.serve(zone)));
      await hosts.operate('status --wait 2m');
    }
    for (const location of locations) expect(await backUp(location)).toEqual(succeeded());
  });
});

it("a volume snapshot that is prepared as the manual says neither backs up nor keeps production's token secret", async () => {
  const [, guide] = packaged('docs/operate/staging.md').split('## From copies of the disks');
  const [beforeStart, afterStart] = [...guide!.matchAll(/```sh\n(.*?)```/gs)].map(([, script]) => script!);
  const location = directory('films');
  const token = (await patientFetch(`${urlOf(hosts.portOf(0))}/v1/users/ann/favorites`)).headers.get('session-token')!;
  const withToken = () =>
    patientFetch(`${urlOf(hosts.portOf(0))}/v1/users/ann/favorites`, { headers: { 'session-token': token } });
  expect(await schedule(location, '5s')).toEqual(succeeded());
  let before: string[] = [];
  // To a host, a snapshot is its own directory.
  await switchTo('', (zone) => ((before = location.names()), shell(beforeStart!.replaceAll('/var/lib/triptych', zone))));
  await expect.poll(() => shell('triptych backup schedule'), SLOW_POLL).toEqual(failed('TRIPTYCH_SCHEDULED_BACKUPS is off'));
  expect((await withToken()).status).toBe(200);
  expect(await shell(afterStart!.replaceAll('/var/lib/triptych', 'a'))).toEqual(succeeded());
  expect([location.names(), (await withToken()).ok]).toEqual([before, false]);
});
