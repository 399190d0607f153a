/**
 * An abandoned write never undoes a write that begins one request timeout later, on a real TCP stack. Three production hosts run the
 * installed package, and zone a fails while plain devices (test/support/hosts/plain_devices.py) write through it, both directly and
 * through HAProxy, with a round trip of 40 ms. When the fault ends, the kernels deliver whatever the closed connections still hold.
 */
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { systemClock } from '@app/time';
import { fetch } from 'undici';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { AUDIENCE, IdentityProvider, ISSUER } from '../../../apps/gateway/src/testing/identity-provider.js';
import { lacks } from '../../support/capability.js';
import { NO_HAPROXY } from '../../support/haproxy.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { HostNetwork, whyNoDelays } from '../../support/hosts/host-network.js';
import type { Host, RunningCommand } from '../../support/hosts/host.js';
import { installPackage, type InstalledPackage } from '../../support/installed-package.js';
import { generatePythonClient, NO_PYTHON, PYTHON } from '../../support/python.js';

const POLL = { timeout: 180_000, interval: 100 };
const REQUEST_TIMEOUT_S = 2;
const ROUND_TRIP_MS = 40;
const ROUTES = { directly: 'http://a.example:3000', 'through HAProxy': 'http://lb.example:8080' };
const KINDS = ['add', 'remove', 'rate'] as const;
/** The load balancer sends only every third write to the faulty zone, so it gets more devices. */
const ROUTES_OF_DEVICES = ['directly', 'through HAProxy', 'through HAProxy'] as const;
/** The number of writes that a fault must leave with an unknown outcome, on each route and of each kind. */
const ABANDONED_MIN = 2;
/** On a slow machine, the zone can notice the fault before a device writes again. The fault is then repeated. */
const ROUNDS_MAX = 10;

interface Device {
  readonly user: string;
  readonly kind: (typeof KINDS)[number];
  readonly route: string;
  /** Whether the device repeats a failed write through another zone before it writes the opposite. */
  readonly repeats: boolean;
  /** Whether the device keeps its connection idle until the fault is in force. */
  readonly waits: boolean;
}

interface DeviceResult extends Device {
  /** The films in the list before the first write. */
  readonly initial: readonly string[];
  readonly acknowledged: readonly string[];
  /** The device later wrote the opposite of each of these, and that write was acknowledged. */
  readonly abandoned: readonly { film: string; atMs: number; result: string; isUnknown: boolean }[];
}

let directory: string;
let installed: InstalledPackage;
let network: HostNetwork;
let a: Host, b: Host, c: Host, balancer: Host, home: Host;
let dialer: Dialer;
let token: string;
let roundCount = 0;
const servers = new Map<Host, RunningCommand>();
const allResults: DeviceResult[] = [];

/** If the zone `isSilent`, devices get no response from it. A device that `reconnects` opens a connection for each request. */
const FAULTS = [
  { name: 'is cut off from everyone', isSilent: true, begin: () => network.dropPackets(a) },
  {
    name: 'is cut off in the middle of handshakes',
    isSilent: true,
    reconnects: true,
    begin: () => network.cut([a], [b, c]).then(() => network.passOnlySyn([home, balancer], [a])),
  },
  { name: 'is cut off from the other zones', isSilent: false, begin: () => network.cut([a], [b, c]) },
  { name: 'cannot send', isSilent: true, begin: () => network.cutOneWay([a], [b, c, balancer, home]) },
  { name: 'cannot receive from the other zones', isSilent: false, begin: () => network.cutOneWay([b, c], [a]) },
  { name: 'is frozen', isSilent: true, begin: () => servers.get(a)!.signalChildren('STOP') },
];

async function endFault(): Promise<void> {
  await network.heal();
  await servers.get(a)!.signalChildren('CONT');
}

async function run(on: Host, ...command: string[]): Promise<string> {
  const { code, stdout, output } = await on.start(...command).ended;
  expect(code, output).toBe(0);
  return stdout.trim();
}

/** Sends a GET until it succeeds, because a busy machine can exceed any deadline. */
async function get(url: string): Promise<{ body: string; servedBy: string | null }> {
  const headers = { authorization: `Bearer ${token}`, consistency: 'all' };
  let result!: { body: string; servedBy: string | null };
  const status = async (): Promise<number> => {
    const response = await fetch(url, { headers, dispatcher: dialer.dispatcher, signal: AbortSignal.timeout(10_000) });
    result = { body: await response.text(), servedBy: response.headers.get('served-by') };
    return response.status;
  };
  await vi.waitFor(async () => expect(await status()).toBe(200), POLL);
  return result;
}

/** Waits until nothing more can arrive late, and the zone is in use again. */
async function settle(): Promise<void> {
  // These are the connections that were closed with bytes that their peer has not acknowledged, or that a server has yet to close.
  const closing = ['fin-wait-1', 'closing', 'last-ack', 'close-wait'].flatMap((state) => ['state', state]);
  for (const host of [home, balancer, a, b, c]) await expect.poll(() => run(host, 'ss', '-tnH', ...closing), POLL).toBe('');
  await run(b, 'triptych', 'ok-to-stop', 'a', '--wait', '3m', '--data', 'data');
  const viaBalancer = async () => (await get(`${ROUTES['through HAProxy']}/v1/users/nobody/favorites`)).servedBy;
  await expect.poll(viaBalancer, POLL).toContain('zone=a');
}

/** Lets the devices write, begins the fault, and ends it once each device has written the opposite of its failed writes. */
async function runRound(
  beginFault: () => Promise<void>,
  reconnects = false,
): Promise<{ results: DeviceResult[]; faultMs: number }> {
  const round = ++roundCount;
  const devices = ROUTES_OF_DEVICES.flatMap((route) => KINDS.map((kind) => ({ route, url: ROUTES[route], kind })))
    .flatMap((device) => [true, false].flatMap((waits) => [true, false].map((repeats) => ({ ...device, waits, repeats }))))
    .map((device, index) => ({ ...device, user: `user-${round}-${index}` }));
  const faultFile = path.join(home.directory, `fault-${round}`);
  const plan = { token, devices, reconnects, faultFile, healthyUrl: 'http://b.example:3000', requestTimeoutS: REQUEST_TIMEOUT_S };
  const program = home.start(PYTHON, 'plain_devices.py', JSON.stringify(plan));
  await expect.poll(() => program.output(), POLL).not.toBe('');
  const faultMs = Date.now();
  await beginFault();
  writeFileSync(faultFile, '');
  const { code, stdout, output } = await program.ended;
  expect(code, output).toBe(0);
  await endFault();
  await settle();
  const results = JSON.parse(stdout) as DeviceResult[];
  allResults.push(...results);
  return { results, faultMs };
}

/** Describes each film whose state, on all replicas together, is not what the device's last acknowledged write left. */
async function wrongFilms(results: readonly DeviceResult[]): Promise<string[]> {
  const wrong: string[] = [];
  for (const { user, kind, route, repeats, waits, initial, acknowledged, abandoned } of results) {
    const { body } = await get(`http://c.example:3000/v1/users/${user}/${kind === 'rate' ? 'ratings' : 'favorites'}?limit=500`);
    const { items } = JSON.parse(body) as { items: { filmId: string; stars?: number }[] };
    const actual = new Map(items.map(({ filmId, stars }) => [filmId, stars ?? 'present']));
    const [written, opposite] = { add: ['present', 'absent'], remove: ['absent', 'present'], rate: [1, 5] }[kind];
    const expected = new Map([
      ...initial.map((film) => [film, 'present'] as const),
      ...acknowledged.map((film) => [film, written] as const),
      ...abandoned.map(({ film }) => [film, opposite] as const),
    ]);
    for (const film of new Set([...expected.keys(), ...actual.keys()])) {
      const state = actual.get(film) ?? 'absent';
      if (state === expected.get(film)) continue;
      const result = abandoned.find((write) => write.film === film)?.result ?? 'acknowledged';
      wrong.push(
        `${kind} ${route} (${result}${waits ? ', sent in the fault' : ''}${repeats ? ', repeated' : ''}): ${film} of ${user} is ${state}`,
      );
    }
  }
  return wrong;
}

const isSkipped = [lacks('namespaces', whyNoDelays()), lacks('haproxy', NO_HAPROXY), lacks('python', NO_PYTHON)].includes(true);

describe.skipIf(isSkipped)('writes that plain devices abandon', { timeout: 600_000 }, () => {
  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-abandoned-'));
    installed = await installPackage();
    // The hosts cannot reach a registry, so the pinned Node is downloaded first.
    await installed.run('npx', 'triptych', 'node', '--version');
    const provider = await IdentityProvider.withKey(systemClock);
    token = await provider.tokenFor('tv-backend', { claims: { roles: ['triptych-service'] }, expiresInS: 86_400 });
    const keys = path.join(directory, 'keys.json');
    writeFileSync(keys, provider.keySet);

    network = await HostNetwork.create(directory);
    const PATH = `${installed.project}/node_modules/.bin:${installed.environment['PATH']}`;
    const add = (name: string, roundTripMs = 0) =>
      network.add(`${name}.example`, { ...installed.environment, PATH, TRIPTYCH_WARM_UP: 'off' }, roundTripMs);
    [a, b, c, balancer, home] = [
      await add('a'),
      await add('b'),
      await add('c'),
      await add('lb'),
      await add('home', ROUND_TRIP_MS),
    ];
    const access = ['--auth-issuer', ISSUER, '--auth-audience', AUDIENCE, '--auth-keys', keys];
    for (const [zone, host] of Object.entries({ a, b, c })) {
      const command = host === a ? ['init', ...access] : ['join', await run(a, 'triptych', 'invite', '--data', 'data')];
      await run(host, 'triptych', ...command, '--zone', zone, '--advertise', host.name, '--data', 'data');
      servers.set(host, host.start('triptych', 'serve', '--data', 'data'));
    }
    await run(a, 'triptych', 'status', '--wait', '3m', '--data', 'data');
    const gateways = ['a', 'b', 'c'].map((zone) => `GATEWAY_${zone.toUpperCase()}=${zone}.example:3000`);
    const shipped = path.join(installed.project, 'node_modules/@triptych-queue/triptych/deploy/haproxy.cfg');
    balancer.start('env', 'BALANCER=:8080', ...gateways, 'haproxy', '-db', '-f', shipped);

    dialer = new Dialer(home);
    await generatePythonClient((await get(`${ROUTES['through HAProxy']}/docs/json`)).body, home.directory);
    copyFileSync('test/support/hosts/plain_devices.py', path.join(home.directory, 'plain_devices.py'));
  });

  afterEach(endFault);

  afterAll(async () => {
    await network?.destroy();
    installed?.remove();
    rmSync(directory, { recursive: true, force: true });
  });

  it.each(FAULTS)('undo no later write if a zone $name', async ({ isSilent, reconnects, begin }) => {
    const counts = new Map([...Object.keys(ROUTES), ...KINDS].map((group) => [group, 0]));
    const count = (group: string): void => void counts.set(group, counts.get(group)! + 1);
    const tooFew = () => [...counts].filter(([, number]) => number < ABANDONED_MIN);
    for (let round = 0; round < ROUNDS_MAX && tooFew().length > 0; round++) {
      const { results, faultMs } = await runRound(begin, reconnects);
      for (const { kind, route, waits, abandoned } of results) {
        // On a busy machine, the writes of the other devices have all reached the gateway, so none of them would arrive late.
        if (isSilent && route === 'directly' && !waits) continue;
        for (const { isUnknown } of abandoned.filter(({ atMs }) => atMs >= faultMs)) {
          if (isUnknown) count(route);
          // A removal or a rating begins with a quorum read, so a gateway that can respond nearly always rejects it as not applied.
          if (isUnknown || (!isSilent && kind !== 'add')) count(kind);
        }
      }
      expect(await wrongFilms(results)).toEqual([]);
    }
    expect(tooFew(), 'the routes and kinds with too few abandoned writes').toEqual([]);
  });

  it('have still undone nothing after all the faults', async () => {
    expect(await wrongFilms(allResults)).toEqual([]);
  });
});
