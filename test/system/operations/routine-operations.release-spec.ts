/**
 * Performs each routine procedure of the manual on hosts with two workers, from the installed package. A plain client behind the shipped
 * HAProxy configuration must see no failed request. Prints a row for each procedure. Each test depends on those before it.
 */
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { SeededRandom } from '@app/time';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { DeploymentGuide } from '../../support/deployment-guide.js';
import { expectNoFailures } from '../../support/failed-requests.js';
import { FORMER_RELEASE, FORMER_VERSION, whyNoRelease } from '../../support/former-release.js';
import { NO_HAPROXY } from '../../support/haproxy.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { HostNetwork, whyNoNamespaces } from '../../support/hosts/host-network.js';
import type { Host, RunningCommand } from '../../support/hosts/host.js';
import { PlainClient } from '../../support/load/plain-client.js';
import { RemoteDevices } from '../../support/load/remote-devices.js';
import { installFromGit, installPackage, type InstalledPackage } from '../../support/installed-package.js';
import { patientCall } from '../../support/patient-requests.js';
import { unitOf } from '../../support/systemd-unit.js';

const DATA = '--data /var/lib/triptych';
const KEYS = 'https://id.example/.well-known/jwks.json';
const AUTH = `--auth-issuer https://id.example/ --auth-audience triptych --auth-keys ${KEYS}`;
const SERVE = `triptych serve ${DATA}`;
const POLL = { timeout: 180_000, interval: 500 };
const REQUESTS_PER_SECOND = 20;

let directory: string;
let current: InstalledPackage;
let former: InstalledPackage;
let team: InstalledPackage;
let network: HostNetwork;
let laptop: Host;
let balancer: Host;
let client: PlainClient;
const hosts: Record<string, Host> = {};
/** The host of each zone. */
const zones: Record<string, string> = { a: 'a', b: 'b', c: 'c' };
const running = new Map<string, RunningCommand>();
const rows: string[] = [];

const guide = new DeploymentGuide(
  (host) => ({
    '/var/lib/triptych': path.join(host.directory, 'data'),
    '/backup/films': path.join(directory, 'backup'),
    [KEYS]: path.join(directory, 'keys.json'),
  }),
  ['hosts', 'membership', 'upgrade', 'backup', 'tls'],
);

const operate = async (command: string, values = {}): Promise<string> => (await guide.run(laptop, command, values)).stdout.trim();
const untilHealthy = (): Promise<string> => operate('triptych status --wait 5m');
/** A verdict can be positive while a gateway's worker is starting, and such a worker has a row of its own. */
async function expectRows(pattern: RegExp, count: number): Promise<void> {
  await expect.poll(async () => (await untilHealthy()).match(pattern), POLL).toHaveLength(count);
}

function environmentOf({ project, environment }: InstalledPackage): NodeJS.ProcessEnv {
  return {
    ...environment,
    XDG_CONFIG_HOME: undefined,
    PATH: `${project}/node_modules/.bin:${environment['PATH']}`,
    TRIPTYCH_WORKERS: undefined,
    // A warm-up would take the cores from the other hosts, which share them here.
    TRIPTYCH_WARM_UP: 'off',
  };
}

async function setUp(
  letter: string,
  command: string,
  values: Record<string, string>,
  installed: InstalledPackage,
): Promise<void> {
  const host = hosts[letter]!;
  host.environment = { ...environmentOf(installed), TRIPTYCH_WORKERS: '2' };
  await guide.run(host, command, values);
  host.environment = environmentOf(installed);
  // As haproxy.cfg says.
  appendFileSync(
    path.join(host.directory, 'data/triptych.env'),
    'TRIPTYCH_DRAIN_MS=5000\nTRIPTYCH_ADDRESS_HEADER=x-forwarded-for\n',
  );
  running.set(letter, guide.start(host, SERVE));
}

const join = (letter: string, zone: string, TOKEN: string, installed = current): Promise<void> =>
  setUp(
    letter,
    `triptych join TOKEN --zone b --advertise b.example ${DATA}`,
    { TOKEN, b: zone, 'b.example': `${letter}.example` },
    installed,
  );

async function stop(name: string): Promise<void> {
  expect(await running.get(name)!.stop()).toMatchObject({ code: 0 });
}

/** Follows the steps of a rolling upgrade. */
async function restartZones(start: (letter: string) => void): Promise<string> {
  for (const [zone, letter] of Object.entries(zones)) {
    await operate('triptych ok-to-stop a --wait 5m', { a: zone });
    await stop(letter);
    start(letter);
  }
  return untilHealthy();
}

const restartWith = (installed: InstalledPackage, command = SERVE, values = {}): Promise<string> =>
  restartZones((letter) => {
    hosts[letter]!.environment = environmentOf(installed);
    running.set(letter, guide.start(hosts[letter]!, command, values));
  });

/** Runs the team's systemd unit on the host of a zone. */
function startUnit(zone: string, letter: string): void {
  const { command, variables } = unitOf(team.project, directory);
  const all = { ...variables, TRIPTYCH_ZONE: zone, TRIPTYCH_ADDRESS_HEADER: 'x-forwarded-for' };
  running.set(`gateway-${letter}`, hosts[letter]!.start('env', ...Object.entries(all).map((pair) => pair.join('=')), ...command));
}

const untilGatewayReady = (letter: string): Promise<void> =>
  hosts[letter]!.shell(/^curl .*health\/ready$/m.exec(readFileSync('docs/extend/ship.md', 'utf8'))![0]);

/** Sends a host's requests to the team's gateway. */
async function balanceToUnit(letter: string): Promise<void> {
  const [address] = (await balancer.start('getent', 'hosts', `${letter}.example`).ended).stdout.split(' ');
  const commands = ['gateways', 'live'].map((backend) => `set server ${backend}/zone-${letter} addr ${address} port 8000`);
  const socket = connect(path.join(balancer.directory, 'admin'));
  expect(await text(socket.end(`${commands.join('; ')}\n`))).toContain('8000');
}

/** Adds a host to the load balancer, or takes it out. */
async function balance(letter: string, state: 'ready' | 'maint'): Promise<void> {
  const socket = connect(path.join(balancer.directory, 'admin'));
  const commands = ['gateways', 'live'].map((backend) => `set server ${backend}/zone-${letter} state ${state}`);
  expect((await text(socket.end(`${commands.join('; ')}\n`))).trim()).toBe('');
}

const isSkipped = [
  lacks('namespaces', whyNoNamespaces()),
  lacks('haproxy', NO_HAPROXY),
  lacks('release', whyNoRelease(FORMER_RELEASE)),
].includes(true);

describe.skipIf(isSkipped)('a plain client behind HAProxy sees no failed request', () => {
  let isBroken = false;

  function procedure(title: string, steps: () => Promise<unknown>): void {
    it(`during ${title}`, async ({ skip }) => {
      skip(isBroken, 'an earlier procedure did not end');
      isBroken = true;
      const { sent, failures, slowestMs } = await client.during(steps);
      isBroken = false;
      rows.push(`| ${title} | ${sent} | ${failures.length} | ${slowestMs} ms |`);
      expect(sent).toBeGreaterThan(0);
      await expectNoFailures(failures);
    });
  }

  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-routine-'));
    [current, former] = await Promise.all([installPackage(), installFromGit(FORMER_RELEASE)]);
    // The hosts cannot reach a registry, so the pinned Node is downloaded first.
    for (const installed of [current, former]) await installed.run('npx', 'triptych', 'node', '--version');
    await current.run('npx', 'triptych', 'new', 'app', 'my-gateway');
    team = current.inside('my-gateway');
    await team.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline');
    await team.run('npm', 'run', 'build');
    await team.run('env', 'TRIPTYCH_CACHE=.cache', 'npx', 'triptych', 'node', '--version');

    network = await HostNetwork.create(directory);
    const add = (name: string): Promise<Host> => network.add(`${name}.example`, environmentOf(current));
    for (const letter of 'abcde') hosts[letter] = await add(letter);
    [laptop, balancer] = [await add('laptop'), await add('balancer')];
    const devices = await RemoteDevices.create(new Dialer(laptop), path.join(directory, 'keys.json'), new SeededRandom(1));
    client = new PlainClient((url, request) => devices.send(`http://balancer.example:8080${url}`, request), REQUESTS_PER_SECOND);

    // Only a cluster that the former release has created can roll back to it.
    await setUp('a', `triptych init --zone a --advertise a.example ${DATA} ${AUTH}`, {}, former);
    const invite = async (command: string): Promise<string> => (await guide.run(hosts['a']!, command)).stdout.trim();
    for (const zone of 'bc') await join(zone, zone, await invite(`triptych invite ${DATA}`), former);
    await hosts['a']!.shell('triptych status --wait 5m --data data');
    await operate('triptych context add films TOKEN', { TOKEN: await invite(`triptych invite --operator ann ${DATA}`) });
    await restartWith(current);

    const shipped = readFileSync(path.join(current.project, 'node_modules/@triptych-queue/triptych/deploy/haproxy.cfg'), 'utf8');
    const withSpares = shipped.replaceAll(/^ +server .*GATEWAY_C.*\n/gm, (line) =>
      ['c', 'd', 'e'].map((letter) => line.replaceAll(/-c\b/g, `-${letter}`).replace('_C', `_${letter.toUpperCase()}`)).join(''),
    );
    const socket = `global\n    stats socket ${balancer.directory}/admin level admin\n`;
    writeFileSync(path.join(balancer.directory, 'haproxy.cfg'), socket + withSpares);
    const gateways = Object.keys(hosts).map((letter) => `GATEWAY_${letter.toUpperCase()}=${letter}.example:3000`);
    running.set('haproxy', balancer.start('env', 'BALANCER=:8080', ...gateways, 'haproxy', '-db', '-f', 'haproxy.cfg'));
    // The first requests of each worker run cold code.
    await patientCall(() => client.lostWrites(), POLL.timeout);
    for (const spare of 'de') await balance(spare, 'maint');
  }, 30 * 60_000);

  afterAll(async () => {
    console.log(['| Procedure | Requests | Failed | Slowest |', '|---|---|---|---|', ...rows].join('\n'));
    if (isBroken) for (const [name, command] of running) console.log(`== ${name}\n${command.output().slice(-5_000)}`);
    await network?.destroy();
    for (const installed of [current, former]) installed?.remove();
    rmSync(directory, { recursive: true, force: true });
  });

  procedure('an import', async () => {
    const favorites = Array.from({ length: 20_000 }, (_, index) => `user-${index % 1_000},film-${index},2024-01-05\n`);
    writeFileSync(path.join(laptop.directory, 'lists.csv'), `user,film,date\n${favorites.join('')}`);
    await operate('triptych import lists.csv');
  });

  procedure('a backup', () => operate('triptych backup --to /backup/films'));

  procedure('a rotation of all keys', () => operate('triptych rotate all'));

  procedure('a rolling restart', () => restartWith(current));

  procedure('a rollback to the former release', async () => {
    await restartWith(former);
    await expectRows(new RegExp(` ${FORMER_VERSION}`, 'g'), 6);
  });

  procedure('an upgrade from the former release', async () => {
    expect(await restartWith(current)).not.toContain(` ${FORMER_VERSION}`);
  });

  procedure('the end of the upgrade', async () => {
    expect(await untilHealthy()).toContain('upgrade --finish');
    await operate('triptych upgrade --finish');
    await expect.poll(untilHealthy, POLL).not.toContain('upgrade --finish');
  });

  for (const count of [3, 2])
    procedure(`a change to ${count} workers`, async () => {
      await restartWith(current, `${SERVE} --workers 8`, { 8: String(count) });
      const { stdout } = await laptop.start('triptych', 'status', '--json').ended;
      expect(stdout.includes('"a1-w3"'), stdout).toBe(count === 3);
    });

  procedure('the addition of a host', async () => {
    await join('d', 'b', await operate('triptych invite --expires 1h'));
    await expect.poll(() => operate('triptych members'), POLL).toMatch(/^b2 .* member$/m);
    await untilHealthy();
    await balance('d', 'ready');
  });

  procedure('the drain of a node', () => operate('triptych members drain b2'));

  procedure('the removal of a host', async () => {
    await operate('triptych members remove b1', { b1: 'b2' });
    await running.get('d')!.ended;
    await balance('d', 'maint');
  });

  procedure('the replacement of a host', async () => {
    const replace = guide.start(laptop, 'triptych members replace a1');
    const token = (): string | undefined => /triptych join (\S+)/.exec(replace.output())?.[1];
    await expect.poll(token, POLL).toBeDefined();
    await join('e', 'a', token()!);
    const { code, output } = await replace.ended;
    expect(code, output).toBe(0);
    await untilHealthy();
    await balance('e', 'ready');
    await balance('a', 'maint');
    zones['a'] = 'e';
  });

  procedure("the move to a team's gateway", async () => {
    const [invite] = /^triptych invite .*> /m.exec(readFileSync('docs/extend/ship.md', 'utf8'))!;
    await laptop.shell(
      invite.replace(/--write \S+/, '--write favorites,bookmarks,ratings,not-interested') + path.join(directory, 'triptych'),
    );
    for (const [zone, letter] of Object.entries(zones)) {
      startUnit(zone, letter);
      await untilGatewayReady(letter);
      await balanceToUnit(letter);
    }
    await expectRows(/my-gateway@0\.0\.1/g, 3);
  });

  procedure("the rollout of a team's gateway", async () => {
    await team.run('npm', 'version', '0.0.2', '--no-git-tag-version');
    for (const [zone, letter] of Object.entries(zones)) {
      await stop(`gateway-${letter}`);
      startUnit(zone, letter);
      await untilGatewayReady(letter);
    }
    await expectRows(/my-gateway@0\.0\.2/g, 3);
  });

  it('and no acknowledged write is lost', async ({ skip }) => {
    skip(isBroken, 'an earlier procedure did not end');
    expect(await client.lostWrites()).toEqual([]);
  });
});
