/**
 * A production deployment of the former release is upgraded, gains a second region, and loses it again. The hosts are network namespaces
 * that run the installed package, and the operator uses the commands of docs/operate/regions.md. Devices write throughout.
 *
 * The first region is configured by variables. Each test depends on those before it.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { checkHistory } from '@app/history';
import { SeededRandom } from '@app/time';
import { fetch } from 'undici';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { COMMIT } from '../../support/commit-under-test.js';
import { DeploymentGuide, type Values } from '../../support/deployment-guide.js';
import { expectNoFailures } from '../../support/failed-requests.js';
import { buildRelease, FORMER_RELEASE, whyNoRelease } from '../../support/former-release.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { HostNetwork, whyNoNamespaces } from '../../support/hosts/host-network.js';
import type { Host, RunningCommand } from '../../support/hosts/host.js';
import { RemoteDevices } from '../../support/load/remote-devices.js';
import { installPackage, type InstalledPackage } from '../../support/installed-package.js';

const ZONES = ['a', 'b', 'c'];
const DATA = '--data /var/lib/triptych';
const KEYS = 'https://id.example/.well-known/jwks.json';
const AUTH = `--auth-issuer https://id.example/ --auth-audience triptych --auth-keys ${KEYS}`;
const SERVE = `triptych serve ${DATA}`;
const LINK = 'triptych region link eu --context us';
const UNLINK = 'triptych region unlink eu --context us';
const STATUS = 'triptych region status --context us';
/** On a busy machine, writes time out and all gateways shed load. This many attempts outlast two seconds of immediate failures. */
const RETRIES = { attempts: 35, repeatsUnknown: true };
const POLL = { timeout: 180_000, interval: 250 };
/** For a condition that takes a command to check. */
const SLOW_POLL = { ...POLL, interval: 3_000 };

interface StoreState {
  readonly peers: Readonly<Record<string, { readonly state: string }>>;
  readonly store: {
    readonly slotSync: { readonly waitingSlots: number };
    readonly hints: { readonly targets: Readonly<Record<string, { readonly waitingCount: number }>> };
  };
}

let directory: string;
let installed: InstalledPackage;
let formerPrograms: string;
let network: HostNetwork;
let laptop: Host;
let usDevices: RemoteDevices;
let euDevices: RemoteDevices;
/** A session token that the former release issued. */
let formerSession: string;
let clockOffsetFile: string;
const us: Host[] = [];
const eu: Host[] = [];
/** The processes of each host, in the order in which they are stopped. */
const servers = new Map<Host, RunningCommand[]>();

const inDirectory = (name: string): string => path.join(directory, name);
const guide = new DeploymentGuide(
  (host) => ({ '/var/lib/triptych': path.join(host.directory, 'data'), [KEYS]: inDirectory('keys.json') }),
  ['regions'],
);
const operate = async (command: string, values: Values = {}, code = 0): Promise<string> =>
  (await guide.run(laptop, command, values, code)).output;

function addHost(name: string): Promise<Host> {
  const { PATH, ...rest } = installed.environment;
  const faster = { TRIPTYCH_WARM_UP: 'off', TRIPTYCH_DRAIN_MS: '100' };
  return network.add(name, {
    ...rest,
    ...faster,
    XDG_CONFIG_HOME: undefined,
    PATH: `${installed.project}/node_modules/.bin:${PATH}`,
  });
}

/** Starts a process of the first region, with the variables of docs/operate/variables.md. */
function startInUs(host: Host, more: Values, ...command: string[]): RunningCommand {
  const zone = ZONES[us.indexOf(host)]!;
  const members = ZONES.map((one, at) => ({
    node: `${one}1`,
    zone: one,
    region: 'us',
    host: us[at]!.name,
    port: 4000,
    weight: 1,
  }));
  const variables = {
    CLUSTER_ID: 'films',
    REGION: 'us',
    HOST: '0.0.0.0',
    SURVIVE: 'zone',
    SECRET_FILE: inDirectory('cluster.secret'),
    ADMIN_TOKEN_FILE: inDirectory('admin.token'),
    SEEDS: us.map(({ name }) => `${name}:4000`).join(),
    MEMBERS: JSON.stringify(members),
    NODE_ID: `${zone}1`,
    ZONE: zone,
    PORT_HTTP: '3000',
    PORT_WIRE: '4000',
    PORT_ADMIN: '4001',
    DATA_DIR: path.join(host.directory, 'data'),
    AUTH_ISSUER: 'https://id.example/',
    AUTH_AUDIENCE: 'triptych',
    AUTH_KEYS: inDirectory('keys.json'),
    ...more,
  };
  return host.start('env', ...Object.entries(variables).map(([name, value]) => `TRIPTYCH_${name}=${value}`), ...command);
}

/** Makes the processes that a host starts from now on add the ms in the returned file to their clock. */
function withAdjustableClock(host: Host): string {
  const [script, offset] = [inDirectory('clock.cjs'), inDirectory('clock-offset')];
  writeFileSync(offset, '0');
  writeFileSync(
    script,
    `const { now } = Date;
    let offsetMs = 0;
    Date.now = () => now() + offsetMs;
    setInterval(() => (offsetMs = Number(require('node:fs').readFileSync(${JSON.stringify(offset)}, 'utf8'))), 200).unref();`,
  );
  host.environment = { ...host.environment, NODE_OPTIONS: `--require=${script}` };
  return offset;
}

/** Restarts a host from the installed package. In the first region, this turns on remote operation and managed certificates. */
async function restart(host: Host, tls = 'required'): Promise<void> {
  for (const server of servers.get(host)!) expect((await server.stop()).code).toBe(0);
  const remote = {
    ADVERTISE: host.name,
    CLUSTER_DIR: path.join(host.directory, 'cluster'),
    ADMIN_SEEDS: us.map(({ name }) => `${name}:4001`).join(),
  };
  servers.set(host, [
    us.includes(host) ? startInUs(host, { ...remote, TLS: tls }, 'triptych', 'serve') : guide.start(host, SERVE),
  ]);
  await expectStatus([host], '/health/ready', 200);
}

/** Waits for the conditions that docs/operate/variables.md gives for a deployment without remote operation. */
async function expectCaughtUp(dialers: readonly Dialer[]): Promise<void> {
  const headers = { authorization: `Bearer ${readFileSync(inDirectory('admin.token'), 'utf8')}` };
  const hasCaughtUp = async ({ dispatcher }: Dialer): Promise<boolean> => {
    const { peers, store } = (await (
      await fetch('http://127.0.0.1:4001/admin/state', { headers, dispatcher })
    ).json()) as StoreState;
    const hasHints = Object.values(store.hints.targets).some(({ waitingCount }) => waitingCount > 0);
    return Object.values(peers).every(({ state }) => state === 'up') && store.slotSync.waitingSlots === 0 && !hasHints;
  };
  for (const dialer of dialers) await expect.poll(() => hasCaughtUp(dialer), POLL).toBe(true);
}

async function addContext(name: string, invited: Promise<{ readonly stdout: string }>): Promise<void> {
  await operate('triptych context add films TOKEN', { films: name, TOKEN: (await invited).stdout.trim() });
}

/** Runs a command of another page in one region. */
async function operateIn(region: string, ...args: string[]): Promise<string> {
  const { code, output } = await laptop.start('triptych', ...args, '--context', region).ended;
  expect(code, output).toBe(0);
  return output;
}

const urlOf = ({ name }: Host): string => `http://${name}:3000`;
const send = (host: Host, method: string, route: string, headers: Values = {}): Promise<Response> =>
  usDevices.send(urlOf(host) + route, { method, headers, signal: AbortSignal.timeout(10_000) });

async function expectStatus(hosts: readonly Host[], route: string, status: number): Promise<void> {
  for (const host of hosts) await expect.poll(async () => (await send(host, 'GET', route)).status, POLL).toBe(status);
}

/** Sends a request until it succeeds, because a busy machine can exceed any deadline. A rejection fails at once. */
async function succeed(...request: Parameters<typeof send>): Promise<Response> {
  let response!: Response;
  const outcome = async () => ((response = await send(...request)).status < 500 ? 'responded' : response.text());
  await expect.poll(outcome, POLL).toBe('responded');
  expect(response.ok, await response.clone().text()).toBe(true);
  return response;
}

const write = (host: Host, method: 'PUT' | 'DELETE', user: string, film: string, headers: Values = {}): Promise<Response> =>
  succeed(host, method, `/v1/users/${user}/favorites/${film}`, headers);
const sessionOf = ({ headers }: Response): string => headers.get('session-token')!;

async function filmsOf(host: Host, user: string, headers: Values = {}): Promise<string[]> {
  const response = await succeed(host, 'GET', `/v1/users/${user}/favorites?limit=500`, headers);
  return ((await response.json()) as { items: { filmId: string }[] }).items.map(({ filmId }) => filmId).toSorted();
}

const erase = (host: Host, user: string): Promise<Response> => succeed(host, 'POST', `/v1/users/${user}/erase`);

async function erasureOf(user: string): Promise<object | undefined> {
  const { stdout } = await laptop.start('triptych', 'users', 'erasures', '--json', '--context', 'us').ended;
  return (JSON.parse(stdout) as { userId: string }[]).find(({ userId }) => userId === user);
}

/** Returns the files of the first region's data directories that contain the text. */
async function filesWith(text: string): Promise<string> {
  return (await laptop.start('grep', '-rls', text, ...us.map((host) => path.join(host.directory, 'data'))).ended).stdout;
}

/** Writes at EACH_QUORUM through every host, which needs each node's own connections to the other region. */
async function expectAllHostsLinked(user: string): Promise<void> {
  for (const host of [...us, ...eu]) {
    const film = host.name.replaceAll('.', '-');
    await write(host, 'PUT', user, film, { consistency: 'each_quorum' });
    expect(await filmsOf((us.includes(host) ? eu : us)[0]!, user)).toContain(film);
  }
}

/** Adds a film in each region, and reads it in the other with the session token. */
async function expectSessionsToTravel(user: string): Promise<void> {
  const inUs = sessionOf(await write(us[0]!, 'PUT', user, 'alien-1979'));
  const inEu = sessionOf(await write(eu[1]!, 'PUT', user, 'heat-1995', { 'session-token': inUs }));
  // A busy machine can exceed the time limit of a fetch. The response must then say so.
  const response = await succeed(us[2]!, 'GET', `/v1/users/${user}/favorites`, { 'session-token': inEu, consistency: 'session' });
  if (response.headers.get('consistency-achieved')!.includes('token-ahead=no'))
    expect(await response.text()).toContain('heat-1995');
  for (const host of [us[1]!, eu[2]!]) await expect.poll(() => filmsOf(host, user), POLL).toEqual(['alien-1979', 'heat-1995']);
}

function startDevices(devices: RemoteDevices, hosts: readonly Host[]): void {
  devices.gateways.push(...hosts.map(urlOf));
  devices.recorded.start();
}

const isSkipped = lacks('namespaces', whyNoNamespaces()) || lacks('release', whyNoRelease(FORMER_RELEASE));

describe.skipIf(isSkipped)('two regions on production hosts', () => {
  let hasFailed = false;

  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-regions-'));
    [installed, formerPrograms] = await Promise.all([installPackage(), buildRelease(FORMER_RELEASE, inDirectory('former'))]);
    // The hosts cannot reach a registry, so the pinned Node is downloaded first.
    await installed.run('npx', 'triptych', 'node', '--version');
    network = await HostNetwork.create(directory);
    laptop = await addHost('laptop.example');
    for (const zone of ZONES) us.push(await addHost(`${zone}.us.example`));
    for (const zone of ZONES) eu.push(await addHost(`${zone}.eu.example`));
    await network.allowOnly(us, eu, [3001, 3002]);
    await network.allowOnly(eu, us, [4000, 4001]);
    const dialer = new Dialer(await network.add('devices.example', process.env));
    const devices = await RemoteDevices.create(dialer, inDirectory('keys.json'), new SeededRandom(COMMIT.seed));
    usDevices = devices.forUsers(['ann', 'bob', 'cay'], RETRIES);
    euDevices = devices.forUsers(['ines', 'jan'], RETRIES);
  });

  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed, 'an earlier step failed');
    onTestFailed(() => {
      hasFailed = true;
      for (const [{ name }, running] of servers)
        for (const server of running) console.log(`== ${name}\n${server.output().slice(-5_000)}`);
    });
  });

  afterAll(async () => {
    await Promise.all([usDevices?.recorded.stop(), euDevices?.recorded.stop()]);
    await network?.destroy();
    installed?.remove();
    rmSync(directory, { recursive: true, force: true });
  });

  it(`writes lists with release ${FORMER_RELEASE}`, async () => {
    for (const name of ['cluster.secret', 'admin.token'])
      writeFileSync(inDirectory(name), randomBytes(32).toString('hex'), { mode: 0o600 });
    for (const [at, host] of us.entries()) {
      const start = (program: string, more: Values) =>
        startInUs(host, more, process.execPath, `${formerPrograms}/${program}/main.js`);
      servers.set(host, [
        start('gateway', { NODE_ID: `gateway-${ZONES[at]}1`, PORT_ADMIN: '4002' }),
        start('favorites-service', {}),
      ]);
    }
    await expectStatus(us, '/health/ready', 200);
    for (const film of ['alien-1979', 'brazil-1985', 'heat-1995']) await write(us[0]!, 'PUT', 'eve', film);
    formerSession = sessionOf(await write(us[1]!, 'DELETE', 'eve', 'brazil-1985'));
    startDevices(usDevices, us);
    await usDevices.recorded.answered(30);
  });

  it('upgrades, and turns on remote operation and TLS, in two rolling restarts', async () => {
    const dialers = us.map((host) => new Dialer(host));
    for (const host of us) {
      await expectCaughtUp(dialers);
      await restart(host, 'optional');
    }
    await addContext('us', us[0]!.start('env', 'TRIPTYCH_CLUSTER_DIR=cluster', 'triptych', 'invite', '--operator', 'ann').ended);
    for (const [at, host] of us.entries()) {
      await operateIn('us', 'ok-to-stop', ZONES[at]!, '--wait', '3m');
      await restart(host);
    }
  });

  it('deploys a second region, which serves no lists', async () => {
    const ID = /store id (\S+)/.exec(await operate(STATUS))![1]!;
    const [first, ...others] = eu as [Host, ...Host[]];
    await guide.run(first, `triptych init --zone a --advertise a.eu.example ${DATA} --region eu --store-id ID ${AUTH}`, { ID });
    servers.set(first, [guide.start(first, SERVE)]);
    for (const host of others) {
      const TOKEN = (await guide.run(first, `triptych invite ${DATA}`)).stdout.trim();
      const join = `triptych join TOKEN --zone b --advertise b.example ${DATA}`;
      await guide.run(host, join, { TOKEN, b: ZONES[eu.indexOf(host)]!, 'b.example': host.name });
      servers.set(host, [guide.start(host, SERVE)]);
    }
    const status = async () => (await guide.start(first, `triptych status ${DATA}`).ended).output;
    await expect.poll(status, POLL).toContain('region eu is joining');
    await addContext('eu', guide.run(first, `triptych invite --operator ann ${DATA}`));
    for (const route of ['/health/region', '/v1/users/eve/favorites']) await expectStatus(eu, route, 503);
  });

  it('links the regions, and the new one serves the catalog and the lists of the former release', async () => {
    writeFileSync(path.join(laptop.directory, 'films.csv'), 'title,year\nAlien,1979\n');
    await operateIn('us', 'catalog', 'import', 'films.csv');
    expect(await operate(LINK)).toContain('The region eu is serving.');
    expect(await filmsOf(eu[0]!, 'eve')).toEqual(['alien-1979', 'heat-1995']);
    expect(await filmsOf(eu[1]!, 'eve', { 'session-token': formerSession })).toEqual(['alien-1979', 'heat-1995']);
    await expectStatus([...us, ...eu], '/health/region', 200);
    await expect.poll(async () => (await succeed(eu[0]!, 'GET', '/v1/films')).text(), POLL).toContain('alien-1979');
    startDevices(euDevices, eu);
  });

  it('accepts session tokens in both regions, and writes at EACH_QUORUM', async () => {
    await expectSessionsToTravel('traveller');
    await expectAllHostsLinked('linked');
  });

  it('serves on both sides of a cut, and converges without a removed film', async () => {
    for (const film of ['alien-1979', 'heat-1995']) await write(us[0]!, 'PUT', 'leaver', film, { consistency: 'each_quorum' });
    await network.cut(us, eu);
    const erased = sessionOf(await erase(us[0]!, 'leaver'));
    const session = sessionOf(await write(us[0]!, 'DELETE', 'eve', 'heat-1995'));
    await write(eu[0]!, 'PUT', 'eve', 'fargo-1996');
    await expect.poll(() => operate(STATUS), POLL).toContain('link to eu: unreachable');
    const stale = await succeed(eu[1]!, 'GET', '/v1/users/eve/favorites', { 'session-token': session });
    expect(stale.headers.get('consistency-achieved')).toContain('token-ahead=yes');
    expect(await stale.text()).toContain('heat-1995');
    expect(
      (await send(us[0]!, 'PUT', '/v1/users/cut/favorites/dune-1984', { consistency: 'each_quorum' })).status,
    ).toBeGreaterThan(500);
    await expectStatus([...us, ...eu], '/health/region', 200);
    const unerased = await succeed(eu[1]!, 'GET', '/v1/users/leaver/favorites', { 'session-token': erased });
    expect(unerased.headers.get('consistency-achieved')).toContain('token-ahead=yes');
    await write(eu[0]!, 'PUT', 'leaver', 'alien-1979');

    await network.heal();
    for (const host of [us[2]!, eu[2]!])
      await expect.poll(() => filmsOf(host, 'eve'), POLL).toEqual(['alien-1979', 'fargo-1996']);
  });

  it('restarts a host in each region', async () => {
    clockOffsetFile = withAdjustableClock(us[1]!);
    await Promise.all([restart(us[1]!), restart(eu[0]!)]);
    await expectAllHostsLinked('restarted');
  });

  it('rotates the keys of both regions', async () => {
    for (const region of ['us', 'eu']) await operateIn(region, 'rotate', 'all');
    await expectSessionsToTravel('rotated-traveller');
    await expectAllHostsLinked('rotated');

    const withFormerSession = async (host: Host) =>
      (await send(host, 'GET', '/v1/users/eve/favorites', { 'session-token': formerSession })).status;
    await expect.poll(() => withFormerSession(eu[0]!), POLL).toBe(200);
    await operateIn('us', 'rotate', 'token-secret', '--retire');
    for (const host of [us[0]!, eu[0]!]) await expect.poll(() => withFormerSession(host), POLL).toBe(400);
  });

  it('has kept the film that an erased user added again on the other side of the cut', async () => {
    await expect.poll(() => erasureOf('leaver'), SLOW_POLL).toMatchObject({ state: 'complete' });
    for (const host of [us[2]!, eu[2]!]) expect(await filmsOf(host, 'leaver')).toEqual(['alien-1979']);
  });

  it('unlinks a drained region after its last write has arrived', async () => {
    expect(await operate(UNLINK, {}, 1)).toContain('eu is not drained');
    await operate('triptych settings drained=on --context eu');
    await expectStatus(eu, '/health/region', 503);
    await expectStatus(us, '/health/region', 200);
    await euDevices.recorded.stop();
    await write(eu[0]!, 'PUT', 'last', 'heat-1995');
    expect(await operate(UNLINK)).toContain('Unlinked eu from us.');
    expect(await filmsOf(us[0]!, 'last')).toEqual(['heat-1995']);
    for (const user of euDevices.users) expect(await filmsOf(us[0]!, user)).toEqual(await filmsOf(eu[0]!, user));
    await euDevices.recorded.readAll('after the unlink', 'QUORUM');
  });

  it('links the region again, which receives the writes that it has missed', async () => {
    await usDevices.recorded.answered(20);
    await usDevices.recorded.stop();
    await operate(LINK);
    for (const user of usDevices.users) await expect.poll(() => filmsOf(eu[0]!, user), POLL).toEqual(await filmsOf(us[0]!, user));
  });

  it('unlinks a destroyed region', async () => {
    await Promise.all(eu.map((host) => host.destroy()));
    expect(await operateIn('us', 'region', 'unlink', 'eu', '--gone', '--yes')).toMatch(/watermark[^]*Unlinked eu from us/);
    expect(await operate(STATUS)).toContain('region us is serving, and has no links');
    await write(us[0]!, 'PUT', 'alone', 'heat-1995', { consistency: 'each_quorum' });
  });

  it('reports a clock that is ahead, keeps a film that follows an erasure through that host, and purges the disks', async () => {
    await write(us[0]!, 'PUT', 'early', 'a-secret-film', { consistency: 'all' });
    expect(await filesWith('a-secret-film')).not.toBe('');
    writeFileSync(clockOffsetFile, '300000');
    const status = async () => (await laptop.start('triptych', 'status', '--context', 'us').ended).output;
    await expect.poll(status, POLL).toMatch(/b1 has a problem: its clock is (29\d|300) s ahead/);
    await erase(us[1]!, 'early');
    writeFileSync(clockOffsetFile, '0');
    await write(us[0]!, 'PUT', 'early', 'heat-1995');
    expect(await erasureOf('early')).toMatchObject({ purged: false });

    await operateIn('us', 'settings', 'purge-within=10s');
    await expect.poll(() => erasureOf('early'), SLOW_POLL).toMatchObject({ state: 'complete', purged: true });
    expect(await filesWith('a-secret-film')).toBe('');
    expect(await filmsOf(us[2]!, 'early')).toEqual(['heat-1995']);
  });

  it('has failed no operation of the devices, and lost none of their writes', async () => {
    await usDevices.recorded.readAll('at the end', 'QUORUM');
    for (const { recorded, rejections } of [usDevices, euDevices]) {
      expect.soft(rejections).toEqual([]);
      expect(checkHistory(recorded.operations)).toEqual([]);
    }
    await expectNoFailures([...usDevices.recorded.givenUp, ...euDevices.recorded.givenUp]);
  });
});
