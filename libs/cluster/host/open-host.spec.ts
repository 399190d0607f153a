import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { networkInterfaces, tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { change, openState } from '@app/cluster-agent';
import type { Environment } from '@app/environment';
import { freePortBlock } from '@app/local-cluster';
import { systemClock } from '@app/time';
import { triptych } from '../../../apps/cli/src/testing/triptych.js';
import { type OpenHost, openHost } from './open-host.js';
import type { ServeFlags } from './serve-flags.js';

const root = mkdtempSync(path.join(tmpdir(), 'triptych-hosts-'));
const at = (...names: string[]): string => path.join(root, ...names);
const stopped = new AbortController();
const logged: string[] = [];
const KEYS = { keys: [{ kty: 'OKP', kid: 'one' }] };
const AUTH = ['--auth-issuer=https://id.example', '--auth-audience=films'];
const ports: Record<string, number> = {};

beforeAll(async () => {
  const first = await freePortBlock('127.0.0.1', 24);
  for (const [index, zone] of ['a', 'b', 'c', 'd'].entries()) ports[zone] = first + 6 * index;
  writeFileSync(at('keys.json'), `\uFEFF${JSON.stringify(KEYS, null, 2)}`);
  writeFileSync(at('private.json'), JSON.stringify({ keys: [{ kty: 'OKP', d: 'secret' }] }));
});
afterAll(() => {
  stopped.abort();
  rmSync(root, { recursive: true, force: true, maxRetries: 3 });
});

const hostFlags = (zone: string): string[] => [
  `--zone=${zone}`,
  '--advertise=127.0.0.1',
  `--port=${ports[zone]}`,
  `--data=${at(zone)}`,
];
const invite = async (...flags: string[]): Promise<string> =>
  (await triptych(['invite', `--data=${at('a')}`, ...flags])).lines[0]!;

function open(
  name: string,
  flags: Partial<ServeFlags> = {},
  environment: Environment = {},
  signal = stopped.signal,
): Promise<OpenHost> {
  const destination = { write: (line: string) => void logged.push(line) };
  return openHost(
    at(name),
    { role: undefined, advertise: undefined, ...flags },
    { environment, release: 'r', signal, destination },
  );
}

async function variablesOf(...args: Parameters<typeof open>): Promise<OpenHost> {
  const host = await open(...args);
  host.unlock();
  return host;
}

describe('triptych init', () => {
  it.each([
    [[], 'choose how the gateways authenticate users'],
    [AUTH, '--auth-keys is not set'],
    [['--no-auth', ...AUTH], '--no-auth cannot be combined with --auth-issuer'],
    [[...AUTH, `--auth-keys=${at('missing.json')}`], 'cannot be read: ENOENT'],
    [[...AUTH, `--auth-keys=${at('private.json')}`], 'contains a private or shared key'],
    [['--no-auth', '--advertise=a.example:3000'], '--advertise is "a.example:3000"'],
    [['--no-auth', '--advertise=0.0.0.0'], '--advertise is "0.0.0.0"'],
    [['--no-auth', '--advertise=10.0.0'], '--advertise is "10.0.0"'],
    [['--no-auth', '--port=65531'], '--port is "65531"'],
    [['--no-auth', '--zone=eu west'], '--zone is "eu west"'],
    [['--no-auth', '--data='], '--data is ""'],
  ])('rejects %j, and creates nothing', async (flags, message) => {
    expect(await triptych(['init', ...hostFlags('a'), ...flags])).toMatchObject({
      code: 2,
      errors: [expect.stringContaining(message)],
    });
    expect(existsSync(at('a'))).toBe(false);
  });

  it('can await a restore, quotes the directory in the next step, and rejects a directory that is in use', async () => {
    const args = ['init', ...hostFlags('a'), '--no-auth', '--await-restore', `--data=${at("ann's host")}`];
    expect((await triptych(args)).lines.join('\n')).toContain(`triptych serve --data '${root}/ann'\\''s host'`);
    expect(await triptych(args)).toMatchObject({ code: 1, errors: [expect.stringContaining('is already in use')] });
    expect(openState(at("ann's host", 'cluster/gateway'), systemClock).get('restore')).toEqual({ state: 'awaited' });
  });
});

describe('three hosts', () => {
  const opening: Promise<OpenHost>[] = [];

  it('say what they wait for until three zones have joined', async () => {
    await expect(open('a')).rejects.toThrow('run triptych init or triptych join first');
    const environment = { TRIPTYCH_AUTH_USER_CLAIM: 'uid' };
    expect((await triptych(['init', ...hostFlags('a'), ...AUTH, `--auth-keys=${at('keys.json')}`], environment)).code).toBe(0);
    opening.push(open('a'));
    await vi.waitFor(
      () => expect(logged.join()).toContain('waiting for 2 more zones: a has joined; run triptych invite'),
      10_000,
    );
    for (const port of [ports.a!, ports.a! + 4, ports.a! + 5]) {
      expect((await fetch(`http://127.0.0.1:${port}/health/live`)).status).toBe(200);
      const response = await fetch(`http://127.0.0.1:${port}/health/ready`);
      expect([response.status, await response.json()]).toMatchObject([503, { detail: expect.stringContaining('2 more zones') }]);
    }
    expect((await triptych(['status', `--data=${at('a')}`])).lines.join()).toContain('waiting for 2 more zones');
    await expect(open('a', { role: 'gateway' })).rejects.toThrow('another process is already running the gateway');
  });

  it('cannot share their ports with a host on another loopback address, and the error explains why', async () => {
    await triptych(['init', ...hostFlags('a'), '--no-auth', '--advertise=127.0.0.2', `--data=${at('twin')}`]);
    await expect(open('twin')).rejects.toThrow(
      `port ${ports.a! + 2} is in use on 127.0.0.1, where every host also binds its admin`,
    );
  });

  it('do not lose a token to an invalid flag, address or directory, and a rejected token leaves nothing behind', async () => {
    const token = await invite();
    for (const flag of ['--port=x', '--advertise=b example', `--data=${at('a')}`, `--data=${at('keys.json', 'b')}`])
      expect((await triptych(['join', token, ...hostFlags('b'), flag])).code).not.toBe(0);
    for (const flags of [[`--port=${ports.a}`], [`--port=${ports.a! + 1}`, '--advertise=localhost']])
      expect(await triptych(['join', token, ...hostFlags('b'), ...flags])).toMatchObject({
        code: 1,
        errors: [expect.stringContaining('a host is already running at')],
      });
    expect((await triptych(['join', token, ...hostFlags('b')])).lines).toEqual([
      expect.stringContaining('This host is b1'),
      `Next, start this host: triptych serve --data ${at('b')}`,
    ]);
    const status = (await triptych(['status', `--data=${at('a')}`])).lines.join('\n');
    expect(status).toMatch(/^b1 +store +b +- +- +never-started [^]*^gateway-b1 +gateway +b +- +- +never-started /m);
    expect(status).toMatch(/b1 has joined, but has never started\n.*triptych serve/);
    mkdirSync(at('c'));
    for (const data of [at('c'), at('new', 'c')])
      expect((await triptych(['join', token, ...hostFlags('c'), `--data=${data}`])).errors[0]).toContain('already used');
    expect([readdirSync(at('c')), existsSync(at('new'))]).toEqual([[], false]);
  });

  it("start with the same members, and with the first host's identity provider", { timeout: 30_000 }, async () => {
    await triptych(['join', await invite('--role=gateway'), ...hostFlags('d')]);
    await triptych(['join', await invite(), ...hostFlags('c')]);
    opening.push(open('b'), open('c'));
    const hosts = await Promise.all(opening);
    for (const { unlock } of hosts) unlock();
    const members = new Set(hosts.flatMap(({ store, gateway }) => [store!.TRIPTYCH_MEMBERS, gateway!.TRIPTYCH_MEMBERS]));
    expect([...members].map((text) => JSON.parse(text!))).toMatchObject([
      ['a', 'b', 'c'].map((zone) => ({ node: `${zone}1`, zone, port: ports[zone]! + 1 })),
    ]);
    const { store, gateway } = hosts[2]!;
    expect(store).toMatchObject({ TRIPTYCH_TLS: 'required', TRIPTYCH_SURVIVE: 'zone', TRIPTYCH_HOST: '127.0.0.1' });
    expect(gateway).toMatchObject({ TRIPTYCH_AUTH_AUDIENCE: 'films', TRIPTYCH_AUTH_USER_CLAIM: 'uid' });
    expect(gateway!.TRIPTYCH_AUTH_KEYS).toBe(at('c', 'auth-keys.json'));
    expect(JSON.parse(readFileSync(at('c', 'auth-keys.json'), 'utf8'))).toEqual(KEYS);
  });

  it('take settings from flags, the environment, the file and the cluster, in that order', async () => {
    const lines = ['TRIPTYCH_AUTH_AUDIENCE=file', 'TRIPTYCH_DRAIN_MS=1', 'TRIPTYCH_LOG_LEVEL=warn', 'AWS_REGION=north'];
    writeFileSync(at('b', 'triptych.env'), `${lines.join('\n')}\n`, { flag: 'a' });
    const environment = { TRIPTYCH_DRAIN_MS: '2', TRIPTYCH_LOG_LEVEL: '', TRIPTYCH_ADVERTISE: 'other', TRIPTYCH_TLS: 'off' };
    expect((await variablesOf('b', { advertise: 'localhost' }, environment)).gateway).toMatchObject({
      TRIPTYCH_ADVERTISE: 'localhost',
      TRIPTYCH_DRAIN_MS: '2',
      TRIPTYCH_LOG_LEVEL: 'warn',
      TRIPTYCH_AUTH_AUDIENCE: 'file',
      TRIPTYCH_AUTH_ISSUER: 'https://id.example',
      TRIPTYCH_TLS: 'required',
      AWS_REGION: 'north',
    });
  });

  it('keep the number of workers of the store node, but not that of a gateway beside it', async () => {
    await variablesOf('c', { role: 'store', workers: '3' });
    await variablesOf('c', { role: 'gateway', workers: '1' });
    expect((await variablesOf('c')).store).toMatchObject({ TRIPTYCH_WORKERS: '3' });
    await variablesOf('c', { workers: '1' });
  });

  it('keep a new address, listen on all addresses for it, and leave the initial members as they were', async () => {
    const before = (await variablesOf('c')).store!;
    await variablesOf('c', { advertise: '192.0.2.7' });
    expect((await variablesOf('c')).store).toMatchObject({
      TRIPTYCH_ADVERTISE: '192.0.2.7',
      TRIPTYCH_HOST: Object.values(networkInterfaces())
        .flat()
        .some((one) => one?.family === 'IPv6')
        ? '::'
        : '0.0.0.0',
      TRIPTYCH_SEEDS: expect.stringMatching(`^192.0.2.7:${ports.c! + 1},`),
      TRIPTYCH_MEMBERS: before.TRIPTYCH_MEMBERS,
    });
  });

  it('run each role in its own process', async () => {
    const [store, gateway] = [await open('a', { role: 'store' }), await variablesOf('a', { role: 'gateway' })];
    store.unlock();
    expect([store.gateway, gateway.store]).toEqual([undefined, undefined]);
    expect([store.store!.TRIPTYCH_NODE_ID, gateway.gateway!.TRIPTYCH_NODE_ID]).toEqual(['a1', 'gateway-a1']);
    await expect(open('d', { role: 'store' })).rejects.toThrow('has only a gateway');
  });

  it('keep a gateway without a store node waiting until a store node responds', async () => {
    const stop = new AbortController();
    const state = openState(at('d', 'cluster/gateway'), systemClock);
    state.merge(openState(at('a', 'cluster/store'), systemClock).entriesFor('gateway'));
    await state.saved();
    const waiting = open('d', {}, {}, stop.signal);
    await vi.waitFor(() => expect(logged.join()).toContain('waiting for a store node to respond'), 10_000);
    stop.abort();
    await expect(waiting).rejects.toMatchObject({ name: 'AbortError' });
  });

  it('start only the roles that have not been removed, and say so', async () => {
    const remove = (role: 'store' | 'gateway', name: string) => {
      const state = openState(at('a', 'cluster', role), systemClock);
      state.set(change(`removed/${state.get(`process/${name}`)!.key}`, { name, role }));
      return state.saved();
    };
    await remove('gateway', 'gateway-a1');
    expect(Object.keys(await variablesOf('a'))).toEqual(['store', 'unlock']);
    expect(logged.at(-1)).toContain('removed from the cluster');
    await remove('store', 'a1');
    await expect(open('a')).rejects.toThrow('a1 was removed from the cluster, and gateway-a1 was removed');
  });
});
