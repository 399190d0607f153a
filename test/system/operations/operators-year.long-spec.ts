/**
 * A year in the life of a production deployment, in a few minutes. The hosts are network namespaces that run the installed package, and
 * the operator uses only the commands of the deployment guide. Devices write throughout, and libs/history checks what they saw.
 *
 * The tests are the events of that year, so each depends on those before it.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import tls from 'node:tls';
import { checkHistory, type Operation } from '@app/history';
import { SeededRandom } from '@app/time';
import { fetch } from 'undici';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { historyUntil } from '../../simulation/store/restored-history.js';
import { lacks } from '../../support/capability.js';
import { COMMIT } from '../../support/commit-under-test.js';
import { DeploymentGuide, scriptsUnder, STEPS } from '../../support/deployment-guide.js';
import { errorWithStatus, expectNoFailures } from '../../support/failed-requests.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { HostNetwork, whyNoNamespaces } from '../../support/hosts/host-network.js';
import type { Host, RunningCommand } from '../../support/hosts/host.js';
import { RemoteDevices } from '../../support/load/remote-devices.js';
import { installPackage, type InstalledPackage } from '../../support/installed-package.js';
import { eventually } from '../../support/local-cluster.js';
import { patientCall } from '../../support/patient-requests.js';

const DATA = '--data /var/lib/triptych';
const KEYS = 'https://id.example/.well-known/jwks.json';
const AUTH = `--auth-issuer https://id.example/ --auth-audience triptych --auth-keys ${KEYS}`;
const SERVE = `triptych serve ${DATA}`;
const JOIN = `triptych join TOKEN --zone b --advertise b.example ${DATA}`;
const WAIT_MS = 120_000;
const REJECTED_CERTIFICATE = /has been revoked|signed by an unknown authority/;
const NEXT_RELEASE = '9.9.9-next';

let directory: string;
let installed: InstalledPackage;
let network: HostNetwork;
/** The operator's machine, which is not part of the cluster. */
let laptop: Host;
let dialer: Dialer;
let devices: RemoteDevices;
/** The running hosts and their `serve` commands, by the first letter of their original name. */
const hosts = new Map<string, Host>();
const servers = new Map<Host, RunningCommand>();

const guide = new DeploymentGuide(
  (host) => ({
    '/var/lib/triptych': path.join(host.directory, 'data'),
    '/backup/films': path.join(directory, 'backup'),
    [KEYS]: path.join(directory, 'keys.json'),
  }),
  ['hosts', 'membership', 'upgrade', 'tls', 'restore'],
);

const host = (letter: string): Host => hosts.get(letter)!;
const urlOf = (name: string): string => `http://${name}:3000`;

function environmentWith(project: string): NodeJS.ProcessEnv {
  const { PATH, ...rest } = installed.environment;
  return {
    ...rest,
    XDG_CONFIG_HOME: undefined,
    PATH: `${project}/node_modules/.bin:${PATH}`,
    TRIPTYCH_WARM_UP: 'off',
    TRIPTYCH_DRAIN_MS: '100',
  };
}

async function addHost(letter: string): Promise<Host> {
  hosts.set(letter, await network.add(`${letter}.example`, environmentWith(installed.project)));
  return host(letter);
}

async function loseHost(letter: string): Promise<void> {
  await host(letter).destroy();
  servers.delete(host(letter));
  hosts.delete(letter);
}

const serve = (on: Host, command = SERVE): void => void servers.set(on, guide.start(on, command));

async function stop(on: Host): Promise<void> {
  expect((await servers.get(on)!.stop()).code).toBe(0);
}

const tokenFrom = async (on: Host, command: string, values = {}): Promise<string> =>
  (await guide.run(on, command, values)).stdout.trim();

async function joinAndServe(letter: string, zone: string, token: string): Promise<void> {
  const added = await addHost(letter);
  await guide.run(added, JOIN, { TOKEN: token, b: zone, 'b.example': added.name });
  serve(added);
}

/** Tries to join a spare host, and returns the error message. */
async function rejectedJoin(token: string, { advertise = 'spare.example', prepare = 'true' } = {}): Promise<string> {
  const spare = await network.add('spare.example', environmentWith(installed.project));
  await spare.shell(prepare);
  const { output } = await guide.run(spare, JOIN, { TOKEN: token, 'b.example': advertise }, 1);
  await spare.destroy();
  return output;
}

function deploy(init: string, firstName = 'a'): Promise<void> {
  return guide.task('Deploy three hosts', async () => {
    const first = await addHost(firstName);
    await guide.run(first, init, { 'a.example': first.name });
    serve(first);
    for (const zone of ['b', 'c']) await joinAndServe(zone, zone, await tokenFrom(first, `triptych invite ${DATA}`));
  });
}

/** Waits for a positive verdict, and returns the status. */
const healthy = async (on = laptop): Promise<string> => (await guide.run(on, 'triptych status --wait 5m', { '5m': '2m' })).stdout;

/** Waits until the status lists exactly these store nodes and their gateways, all ready, and no membership change. */
async function expectNodes(...nodes: string[]): Promise<string> {
  let status = '';
  const states = async () => {
    status = await healthy();
    const rows = [...status.matchAll(/^(\S+) +(?:store|gateway) +\S+ +\S+ +\S+ +(\S+)/gm)].map(
      ([, name, state]) => `${name} ${state}`,
    );
    return [...rows.toSorted(), /(\d+) members/.exec(status)?.[0], status.includes('in progress')];
  };
  const ready = nodes.flatMap((node) => [`${node} ready`, `gateway-${node} ready`]).toSorted();
  await expect.poll(states, { timeout: WAIT_MS, interval: 500 }).toEqual([...ready, `${nodes.length} members`, false]);
  return status;
}

/** Points the devices at these hosts, and waits until they have written through them. */
async function expectWritesThrough(...names: string[]): Promise<void> {
  devices.gateways.splice(0, Infinity, ...names.map((name) => urlOf(`${name}.example`)));
  const { operations } = devices.recorded;
  const from = operations.length;
  const isWritten = ({ kind, outcome }: Operation): boolean => kind !== 'read' && outcome === 'acknowledged';
  await eventually(() => operations.slice(from).filter(isWritten).length >= 10, WAIT_MS, 'ten more writes are acknowledged');
}

async function importedFilms(gateway: string): Promise<string[]> {
  // A busy machine can exceed any deadline, but the first successful response must be complete.
  const response = await patientCall(async () => {
    const attempt = await devices.send(`${urlOf(gateway)}/v1/users/eve/favorites`);
    if (attempt.status !== 200) throw errorWithStatus(attempt.status, `status ${attempt.status}`);
    return attempt;
  }, WAIT_MS);
  return ((await response.json()) as { items: { filmId: string }[] }).items.map(({ filmId }) => filmId).toSorted();
}

/** Reads a file of the wire certificate of a host's store node. */
const tlsFile = (on: Host, name: string): string => readFileSync(path.join(on.directory, 'data/cluster/store/tls', name), 'utf8');
const certificateOf = (on: Host) => ({ cert: tlsFile(on, 'tls.crt'), key: tlsFile(on, 'tls.key') });

/** Connects to a store node's wire port with a certificate, and returns what the node sends in response to a greeting. */
async function greet(name: string, certificate: tls.ConnectionOptions): Promise<string> {
  const socket = tls.connect({ socket: await dialer.connect(name, 3001), ...certificate, rejectUnauthorized: false });
  socket.write(Buffer.from(readFileSync('test/compatibility/golden/wire/v4-hello.hex', 'utf8').replaceAll(/\s/g, ''), 'hex'));
  const [response] = await once(socket, 'data').catch((error: Error) => [error.message]);
  socket.destroy();
  return String(response);
}

describe.skipIf(lacks('namespaces', whyNoNamespaces()))("an operator's year", { timeout: 600_000 }, () => {
  let hasFailed = false;

  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-year-'));
    installed = await installPackage();
    // The hosts cannot reach a registry, so the pinned Node is downloaded first.
    await installed.run('npx', 'triptych', 'node', '--version');
    network = await HostNetwork.create(directory);
    laptop = await network.add('laptop.example', environmentWith(installed.project));
    dialer = new Dialer(await network.add('devices.example', process.env));
    devices = await RemoteDevices.create(dialer, path.join(directory, 'keys.json'), new SeededRandom(COMMIT.seed));
  });

  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed, 'an earlier event failed');
    onTestFailed(() => {
      hasFailed = true;
      for (const [{ name }, server] of servers) console.log(`== ${name}\n${server.output().slice(-5_000)}`);
    });
  });

  afterAll(async () => {
    await devices?.recorded.stop();
    await network?.destroy();
    installed?.remove();
    rmSync(directory, { recursive: true, force: true });
  });

  it('installs a host that has no access to a registry', async () => {
    const offline = await network.add('offline.example', installed.environment);
    const root = path.join(offline.directory, 'root');
    offline.environment = {
      ...environmentWith(`${root}/usr/local/lib/triptych`),
      TRIPTYCH_CACHE: undefined,
      HOME: `${root}/var/cache/triptych`,
    };
    const [connected, onHost] = scriptsUnder('Hosts without access to a registry');
    // The package has already been installed, and a copy saves the time of installing it again.
    const prepare = connected!.replace(/^npm install --prefix (\S+) .*/, `cp -al ${installed.project} $1`);
    await installed.run('sh', '-ec', `unset TRIPTYCH_CACHE; cd ${offline.directory}\n${prepare}`);
    const install = onHost!.replaceAll(' /', ` ${root}/`).replace('chown -R triptych', 'chown -R root');
    await offline.shell(`rm -r triptych .cache; mkdir -p root/usr/local/lib root/var/cache/triptych\n${install}`);
    const init = `triptych init --zone a --advertise a.example ${DATA} ${AUTH}`;
    const { output } = await guide.run(offline, init, { 'a.example': offline.name });
    expect(output).toContain('triptych serve --data');
    expect(output).not.toContain('Fetching Node');
    await offline.shell('rm -r root triptych.tar');
    await offline.destroy();
  });

  it('deploys three hosts, and checks them from another machine', async () => {
    await deploy(`triptych init --zone a --advertise a.example ${DATA} ${AUTH}`);
    // The first host resets its admin connections when the cluster starts.
    await host('a').shell('triptych status --wait 2m --data data');
    await guide.task('Connect your machine', async () => {
      const TOKEN = await tokenFrom(host('a'), `triptych invite --operator ann ${DATA}`);
      await guide.run(laptop, 'triptych context add films TOKEN', { TOKEN });
    });
    await expectNodes('a1', 'b1', 'c1');
    const { stdout } = await guide.task('Check the status', () => guide.run(laptop, 'triptych status'));
    expect(stdout).toContain('verdict: survives the loss of any zone');

    const anonymous = await fetch(`${urlOf('b.example')}/v1/users/ann/favorites`, { dispatcher: dialer.dispatcher });
    expect(anonymous.status).toBe(401);
  });

  it('imports films and lists, admits devices, and schedules backups', async () => {
    writeFileSync(path.join(laptop.directory, 'films.csv'), 'title,year\nAlien,1979\nHeat,1995\n');
    const films = await guide.task('Import the catalog', () => guide.run(laptop, 'triptych catalog import films.csv'));
    expect(films.output).toContain('the catalog has 2 films');
    writeFileSync(
      path.join(laptop.directory, 'lists.csv'),
      'user,film,date\neve,alien-1979,2024-01-05\neve,heat-1995,2024-01-06\n',
    );
    await guide.task('Import lists', () => guide.run(laptop, 'triptych import lists.csv'));
    expect(await importedFilms('c.example')).toEqual(['alien-1979', 'heat-1995']);

    devices.gateways.push(urlOf('a.example'), urlOf('b.example'));
    devices.recorded.start();
    await expectWritesThrough('a', 'b', 'c');
    const schedule = 'triptych backup schedule --to /backup/films --every 15m --keep 30d';
    await guide.task('Schedule backups', () => guide.run(laptop, schedule, { '15m': '15s' }));
  });

  it('rejects a copy of a running host, with a new address or without one', async () => {
    const clone = await network.add('clone.example', environmentWith(installed.project));
    // Files that are replaced meanwhile do not matter, as in a snapshot of a running machine.
    await clone.shell(`cp -a ${host('b').directory}/data . || test -f data/triptych.env`);
    const conflict = (copy: string) =>
      new RegExp(`b1 is running at b\\.example:300\\d, so a second (gateway-)?b1 at ${copy}:300\\d was rejected.*triptych join`);
    expect((await guide.run(clone, SERVE, {}, 2)).output).toMatch(conflict('192\\.0\\.2\\.\\d+'));
    const moved = await guide.run(clone, `${SERVE} --advertise f.example`, { 'f.example': clone.name }, 2);
    expect(moved.output).toMatch(conflict(clone.name));
    await clone.destroy();
    const status = await expectNodes('a1', 'b1', 'c1');
    expect(status).toMatch(conflict(clone.name));
    expect(status).toMatch(/^b1 .* b\.example:3001 /m);
    await expect.poll(() => servers.get(host('b'))!.output(), { timeout: WAIT_MS }).toMatch(conflict(clone.name));
  });

  it('keeps a join token that was tried with the address of a running host, or on a full disk', async () => {
    const token = await tokenFrom(laptop, 'triptych invite --expires 1h');
    expect(await rejectedJoin(token, { advertise: 'b.example' })).toMatch(/a host is already running at b\.example/);
    const prepare = 'mkdir data; mount -t tmpfs -o size=4k full data; head -c 4096 /dev/zero > data/filler';
    expect(await rejectedJoin(token, { prepare })).toMatch(/ENOSPC/);
    expect((await guide.run(laptop, 'triptych audit')).stdout).not.toMatch(/joined with the invitation of ann/);
  });

  it('adds a node, and rejects a used and an expired join token', async () => {
    const expired = await tokenFrom(laptop, 'triptych invite --expires 1h', { '1h': '1s' });
    const expiredAtMs = Date.now() + 1_000;
    const used = await guide.task('Add a node', async () => {
      const token = await tokenFrom(laptop, 'triptych invite --expires 1h');
      await joinAndServe('d', 'b', token);
      return token;
    });
    expect(await rejectedJoin(used)).toMatch(/already used by b2/);
    await eventually(() => Date.now() > expiredAtMs, WAIT_MS, 'the token has expired');
    expect(await rejectedJoin(expired)).toMatch(/expired/);
    await expectNodes('a1', 'b1', 'b2', 'c1');
    await expectWritesThrough('a', 'b', 'c', 'd');
  });

  it('lets a read-only operator read, but not write', async () => {
    const guest = await network.add('guest.example', environmentWith(installed.project));
    const TOKEN = await tokenFrom(laptop, 'triptych invite --operator bob --read-only');
    await guide.run(guest, 'triptych context add films TOKEN', { TOKEN });
    await healthy(guest);
    for (const command of ['triptych members remove b1', 'triptych invite --expires 1h'])
      expect((await guide.run(guest, command, {}, 1)).output).toMatch(/read-only/);
  });

  it('loses the first host, and replaces its node', async () => {
    await loseHost('a');
    await guide.task('Replace a node', async () => {
      const replace = guide.start(laptop, 'triptych members replace a1');
      const token = () => /triptych join (\S+)/.exec(replace.output())?.[1];
      await eventually(() => token() !== undefined, WAIT_MS, 'a token is printed').catch(() => expect.fail(replace.output()));
      await joinAndServe('e', 'a', token()!);
      expect(await replace.ended).toMatchObject({ code: 0 });
    });
    await expectNodes('a2', 'b1', 'b2', 'c1');
    await expectWritesThrough('b', 'c', 'd', 'e');
  });

  it('removes a node, whose certificate then fails on the wire', async () => {
    const certificate = certificateOf(host('b'));
    expect(await greet('c.example', certificate)).not.toMatch(REJECTED_CERTIFICATE);
    await expectWritesThrough('c', 'd', 'e');
    await guide.task('Remove a node', () => guide.run(laptop, 'triptych members remove b1'));
    // The certificate is revoked first, and then the CA is replaced, because the node knows its key.
    expect(servers.get(host('b'))!.output()).toMatch(/store\/b1 has been revoked/);
    for (const name of ['c.example', 'd.example', 'e.example'])
      expect(await greet(name, certificate)).toMatch(REJECTED_CERTIFICATE);
    const ended = await servers.get(host('b'))!.ended;
    expect(ended).toMatchObject({ code: 2, output: expect.stringContaining('triptych: b1 was removed from the cluster') });
    await loseHost('b');
    await expectNodes('a2', 'b2', 'c1');
  });

  it('changes the address of a host', async () => {
    await stop(host('c'));
    await network.readdress(host('c'), 'f.example');
    await guide.task('Change an address', async () => serve(host('c'), `${SERVE} --advertise f.example`));
    expect(await expectNodes('a2', 'b2', 'c1')).toMatch(/^c1 .* f\.example:3001 /m);
    await expectWritesThrough('d', 'e', 'f');
  });

  it("continues to write while a zone's packets are dropped", async () => {
    await network.dropPackets(host('d'));
    await expectWritesThrough('e', 'f');
    const [status, okToStop] = await Promise.all([
      guide.run(laptop, 'triptych status', {}, 1),
      guide.run(laptop, 'triptych ok-to-stop a --wait 5m', { '5m': '1s' }, 1),
    ]);
    expect(status.stdout).toContain('verdict: does not survive the loss of zone a or zone c');
    expect(okToStop.stdout).toMatch(/not ok to stop a2, gateway-a2: .* no quorum/);
    await network.heal();
    await expectNodes('a2', 'b2', 'c1');
    await expectWritesThrough('d', 'e', 'f');
  });

  it('upgrades one zone at a time', async () => {
    // No earlier release has `serve`, so the upgrade is to a second installation that differs only in its release name.
    const upgraded = `${installed.project}-next`;
    execFileSync('cp', ['-al', installed.project, upgraded]);
    const build = path.join(upgraded, 'node_modules/@triptych-queue/triptych/dist/build.json');
    rmSync(build);
    writeFileSync(build, JSON.stringify({ release: NEXT_RELEASE }));

    const givenUp = devices.recorded.givenUp.length;
    for (const [zone, letter] of Object.entries({ a: 'e', b: 'd', c: 'c' })) {
      await guide.task('Upgrade a zone', async () => {
        await guide.run(laptop, 'triptych ok-to-stop a --wait 5m', { a: zone, '5m': '2m' });
        await stop(host(letter));
        host(letter).environment = environmentWith(upgraded);
        serve(host(letter));
      });
    }
    expect((await expectNodes('a2', 'b2', 'c1')).split(NEXT_RELEASE)).toHaveLength(1 + 6);
    await expectNoFailures(devices.recorded.givenUp.slice(givenUp));
  });

  it('rotates all keys, without a restart or a failed operation', async () => {
    const [authority, certificate] = [tlsFile(host('d'), 'ca.crt'), certificateOf(host('d'))];
    const givenUp = devices.recorded.givenUp.length;
    await guide.task('Rotate all keys', () => guide.run(laptop, 'triptych rotate all'));
    for (const one of hosts.values()) expect(tlsFile(one, 'ca.crt')).not.toContain(authority.trim());
    expect(await greet('e.example', certificate)).toMatch(REJECTED_CERTIFICATE);
    await expectNodes('a2', 'b2', 'c1');
    await expectWritesThrough('d', 'e', 'f');
    await expectNoFailures(devices.recorded.givenUp.slice(givenUp));
  });

  it('records who changed what', async () => {
    const { stdout } = await guide.run(laptop, 'triptych audit');
    const entries = [
      / a1 .* POST .*invitations .*"name":"ann"/,
      / b2 .* joined with the invitation of ann/,
      / ann .* PUT \/admin\/backup-schedule/,
      / ann .* DELETE \/admin\/processes\/a1/,
      / ann .* POST .*members .*"kind":"leave","node":"b1"/,
      / ann .* POST \/admin\/token-secrets/,
      / ann .* PUT \/admin\/credential/,
    ];
    for (const entry of entries) expect(stdout).toMatch(entry);
    expect(stdout).not.toMatch(/ bob .* (POST|PUT|DELETE) /);
  });

  it('loses all hosts, and restores every write up to the last restore point', async () => {
    const foreign = await tokenFrom(host('e'), `triptych invite ${DATA}`);
    const rotatedAtMs = Date.now();
    let pointMs = 0;
    const lastBackup = async () => (pointMs = Date.parse(/last backup: .* at (\S+)/.exec(await healthy())?.[1] ?? ''));
    await expect.poll(lastBackup, { timeout: WAIT_MS, interval: 1_000 }).toBeGreaterThan(rotatedAtMs);
    // The backup has every write that was acknowledged before its restore point, and none that began after it was reported.
    const span = { fromMs: pointMs - Date.now() + performance.now(), toMs: performance.now() };
    await expectWritesThrough('d', 'e', 'f');
    await devices.recorded.readAll('before the loss', 'QUORUM');

    await Promise.all([...hosts.keys()].map(loseHost));
    const lostAtMs = performance.now();
    // The first host takes the address of a lost one, so that a token of the lost cluster reaches the new cluster.
    await deploy(`triptych init --zone a --advertise a.example ${DATA} --await-restore ${AUTH}`, 'e');
    const status = async () => (await guide.start(host('b'), `triptych status ${DATA}`).ended).output;
    await expect.poll(status, { timeout: WAIT_MS }).toContain('3 members');
    expect(await rejectedJoin(foreign)).toMatch(/may be from another cluster/);
    devices.gateways.splice(0, Infinity, ...['e', 'b', 'c'].map((name) => urlOf(`${name}.example`)));
    await guide.task('Restore into a new cluster', () =>
      guide.run(host('b'), `triptych restore --from /backup/films --at TIME ${DATA}`, { TIME: new Date(pointMs).toISOString() }),
    );
    await expectWritesThrough('e', 'b', 'c');

    await devices.recorded.stop();
    await devices.recorded.readAll('after the restore', 'QUORUM');
    expect(await importedFilms('c.example')).toEqual(['alien-1979', 'heat-1995']);

    const { operations } = devices.recorded;
    const isFromLostCluster = ({ endMs }: Operation): boolean => endMs! < lostAtMs;
    const [before, after] = [operations.filter(isFromLostCluster), operations.filter((one) => !isFromLostCluster(one))];
    expect(checkHistory(before)).toEqual([]);
    expect(checkHistory([...historyUntil(before, span), ...after])).toEqual([]);
    // The writes after the restore point were acknowledged too. They are lost, and the checker notices that.
    expect(checkHistory(operations).map(({ rule }) => rule)).toContain('add-lost');
    expect(devices.rejections).toEqual([]);
  });

  it('took the steps in the table of the guide, which meet their limits', () => {
    expect(guide.completed).toEqual(new Set(STEPS.keys()));
    const limits = { 'Deploy three hosts': 9, 'Check the status': 1, 'Add a node': 3, 'Restore into a new cluster': 1 };
    for (const [task, limit] of Object.entries(limits)) expect(STEPS.get(task)!.count).toBeLessThanOrEqual(limit);
  });
});
