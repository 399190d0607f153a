/** Checks the threat model's tables against real hosts, and runs a gateway with an application's credential. */
import { readFileSync } from 'node:fs';
import supertest from 'supertest';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ADMIN_API } from '@app/admin-api';
import { PATTERNS } from '@app/contracts';
import { patientRequest } from '../../support/patient-requests.js';
import { adminResponse, callersOf, maySend, type TestCaller } from './callers.js';
import { LoopbackHosts, POLL, programOf, type Started, untilReady } from '../../support/hosts/loopback-hosts.js';

interface Row {
  readonly title: string;
  readonly calls: readonly string[];
  readonly cells: Readonly<Record<string, string>>;
}

function tableUnder(heading: string): Row[] {
  const section = readFileSync('docs/reference/threat-model.md', 'utf8').split(`### ${heading}\n`)[1]!.split('\n#')[0]!;
  const [header, ...rows] = section.match(/^\| .*/gm)!.map((line) => line.slice(2, -2).split(' | '));
  return rows.map(([what, ...cells]) => ({
    title: what!.split(':')[0]!,
    calls: what!.match(/`[^`]+`/g)!.map((code) => code.slice(1, -1)),
    cells: Object.fromEntries(cells.map((cell, at) => [header![at + 1], cell])),
  }));
}

const READABLE = ['ratings ann', 'user-maps ann:prices', 'user-sets smith@prices'];
const WRITABLE = ['favorites ann', 'user-sets ann:wishes', 'user-maps smith@wishes'];
const OTHER_LISTS = [
  'bookmarks ann',
  'user-sets ann:wishes-2',
  'user-sets wishes:notes',
  'user-maps smith@notes',
  'user-sets ann:favorites',
];
const COMMON = [
  'settings',
  'films.3',
  'film-stamps',
  'declared-lists',
  'shared-lists',
  'list-limits',
  'user-data-sources',
  'open-erasures.1',
].map((row) => `catalog ${row}`);
const INTERNAL = [
  'gateways',
  'gateway-keys',
  'list-declarations',
  'swept-erasures.1',
  'followers.prices.other',
  'of-a-later-release',
].map((row) => `catalog ${row}`);
/** The store's rows that each line of the table is about, as `TABLE ROW`. */
const ROWS: Readonly<Record<string, readonly string[]>> = {
  'Read a list of --read or --write': [...READABLE, ...WRITABLE],
  'Write a list of --write': WRITABLE,
  'Read the settings, the catalog, the names of lists and sources, and the open erasures': COMMON,
  'Follow a list of --read or --write': ['user-maps ann:prices', 'user-sets smith@wishes'],
  'Follow any other list': ['user-sets ann:wishes-2', 'user-sets ann:favorites'],
  'Find the owners in a list of --read or --write': ['user-maps ann:prices', 'user-sets smith@wishes'],
  'Index a list of --write': ['user-sets ann:wishes'],
  'Index any other list, or find its owners': ['user-sets ann:wishes-2'],
  "Keep the progress of one's own followers": ['catalog followers.prices.shop'],
  'Check whether one user was erased': ['catalog erasures.1'],
  'List the erased users': ['catalog erasures.1'],
  'Read any other row': [...OTHER_LISTS, ...INTERNAL],
  'Write any other row, such as the settings': [...READABLE, ...OTHER_LISTS, ...COMMON, ...INTERNAL, 'catalog erasures.1'],
};
/** With a table and a row, this is a well-formed request of each kind that changes no row. */
const FIELDS = { limit: 1, item: 'user-sets.wishes', operation: { kind: 'remove' }, delta: Uint8Array.of(0) };

const hosts = new LoopbackHosts();
let credential: string;

beforeAll(async () => {
  await hosts.create();
  credential = await hosts.operate('invite --application shop --read ratings,prices --write favorites --write wishes');
}, 400_000);
afterAll(() => hosts.remove());

describe("a gateway with an application's credential", { timeout: 300_000 }, () => {
  const [BUILT_IN, SHOP, ACCOUNTS] = [1, 3, 4];
  const at = (block: number) => supertest(`http://127.0.0.1:${hosts.portOf(block)}/v1/users/ann`);
  const start = (block: number, TRIPTYCH_CREDENTIAL: string): Started =>
    hosts.start(
      {
        TRIPTYCH_CREDENTIAL,
        TRIPTYCH_ZONE: 'a',
        TRIPTYCH_WARM_UP: block === ACCOUNTS ? 'on' : 'off',
        TRIPTYCH_PORT_HTTP: String(hosts.portOf(block)),
      },
      ...[process.execPath, programOf('gateway')],
    );
  let accounts: Started;

  it('serves only its lists, with token secrets of its own', async () => {
    await untilReady(hosts.portOf(SHOP), start(SHOP, credential));
    const { headers } = await patientRequest(() => at(SHOP).put('/favorites/heat'));
    await patientRequest(() => at(SHOP).get('/favorites').set('Session-Token', headers['session-token']!));
    await at(BUILT_IN).get('/favorites').set('Session-Token', headers['session-token']!).expect(400);
    await patientRequest(() => at(SHOP).get('/ratings'));
    const { text } = await patientRequest(() => at(SHOP).get('/bookmarks'), 403);
    expect(text).toContain('does not allow it to read the list bookmarks');
  });

  it("exports and erases all of a user's lists with --privacy, and none without it", async () => {
    await at(SHOP).get('/export').expect(403);
    await at(SHOP).post('/erase').send({}).expect(403);
    accounts = start(ACCOUNTS, await hosts.operate('invite --application accounts --write ratings --privacy'));
    await untilReady(hosts.portOf(ACCOUNTS), accounts);
    expect((await patientRequest(() => at(ACCOUNTS).get('/export'))).body.favorites).toMatchObject([{ filmId: 'heat' }]);
    await patientRequest(() => at(ACCOUNTS).post('/erase').send({}));
    expect((await patientRequest(() => at(SHOP).get('/favorites'))).body.items).toEqual([]);
  });

  it('appears in status, and follows the settings', async () => {
    expect(await hosts.operate('settings user-limit=77')).toMatch(/in effect on .*shop-\w{10}/);
    const status = await hosts.operate('status --wait 2m');
    expect(status).toMatch(/^shop-\w{10} +application +a .* ready/m);
    expect(status).toMatch(/^application shop: .* 1 replica, writes favorites, wishes; reads prices, ratings$/m);
    expect(status).not.toMatch(/has a problem|all of a gateway's rights/);
  });

  it('exits when its credential is revoked, which does not affect other applications', async () => {
    await hosts.operate('invite --application accounts --revoke all');
    expect(await accounts.ended).toBe(2);
    expect(accounts.output()).not.toMatch(/could not warm up|ACCESS_DENIED/);
    expect(accounts.output()).toMatch(/the credential \w+ has been revoked/);
    await patientRequest(() => at(SHOP).put('/favorites/alien'));
  });
});

describe('the threat model', { timeout: 300_000 }, () => {
  let callers: Record<string, TestCaller> = {};
  beforeAll(async () => void (callers = await callersOf(hosts, credential)), 120_000);
  afterAll(() => Object.values(callers).forEach(({ wires }) => wires.forEach((wire) => wire.close())));

  async function cellsOf(isAllowed: (caller: TestCaller) => Promise<boolean>): Promise<Row['cells']> {
    const cells = Object.entries(callers).map(async ([name, caller]) => [name, (await isAllowed(caller)) ? 'yes' : 'no']);
    return Object.fromEntries(await Promise.all(cells));
  }
  const [MESSAGES, CALLS] = [tableUnder('Store messages'), tableUnder('Admin calls')];
  const adminPorts = (): [store: number, gateway: number] => [hosts.portOf(0) + 2, hosts.portOf(0) + 3];

  it('has a row for every store message', () => {
    expect(new Set(MESSAGES.flatMap(({ calls }) => calls.map((call) => `store.${call}`)))).toEqual(
      new Set(Object.values(PATTERNS)),
    );
    expect(MESSAGES.map(({ title }) => title)).toEqual(expect.arrayContaining(Object.keys(ROWS)));
  });

  it.each(MESSAGES)('is right about: $title', async ({ title, calls, cells }) => {
    for (const call of calls)
      for (const [table, row] of (ROWS[title] ?? ['favorites ann']).map((key) => key.split(' '))) {
        // A count covers a whole table, and declared lists share theirs.
        const expected = call === 'count' && table!.startsWith('user-') ? { ...cells, Application: 'no' } : cells;
        const journal = call === 'journal' && { suffix: row!.replace(/^\w+/, ''), follower: 'mirror', parts: [] };
        const index = ['owners', 'declare-index'].includes(call) && { list: row!.replace(/^\w+./, ''), epoch: 0 };
        const found = await cellsOf((caller) =>
          maySend(caller, `store.${call}`, { table, row, ...FIELDS, ...journal, ...index }),
        );
        expect(found, `${call} ${table} ${row}`).toEqual(expected);
      }
  });

  it('has a row for every admin call', async () => {
    const served = ['CONNECT'];
    for (const port of adminPorts()) {
      const { paths } = JSON.parse((await adminResponse(callers['Store node']!, port, 'GET openapi.json')).body);
      for (const [route, methods] of Object.entries<object>(paths))
        served.push(...Object.keys(methods).map((method) => `${method.toUpperCase()} ${route.replace('/admin/', '')}`));
    }
    // That description omits the calls between processes.
    for (const { method, pattern } of Object.values(ADMIN_API).filter((route) => route !== ADMIN_API.mtuProbe))
      served.push(`${method} ${pattern.replaceAll(/:(\w+)/g, '{$1}')}`);
    expect(CALLS.flatMap(({ calls }) => calls).sort()).toEqual([...new Set(served)].sort());
  });

  it.each(CALLS)('is right about: $title', async ({ calls, cells }) => {
    for (const call of calls) {
      const ports: number[] = [];
      for (const port of call === 'CONNECT' ? adminPorts().slice(0, 1) : adminPorts())
        if (!(await adminResponse(callers['Gateway']!, port, call, false)).body.includes('unknown-call')) ports.push(port);
      expect(ports, call).not.toEqual([]);
      for (const port of ports) {
        const found = await cellsOf(async (caller) => {
          const { status, body } = await adminResponse(caller, port, call);
          return ![401, 403].includes(status) || body.includes('faults-disabled');
        });
        // Operators reach a gateway only through a store node.
        const isForwardedOnly = port === adminPorts()[1];
        expect(found, call).toEqual(isForwardedOnly ? { ...cells, Admin: 'no', 'Read-only': 'no' } : cells);
      }
    }
  });

  it('an operator drops the index that an application has declared', async () => {
    expect(await maySend(callers['Application']!, PATTERNS.declareIndex, { table: 'user-sets', list: 'wishes' })).toBe(true);
    const drop = (): Promise<string> => hosts.operate('lists drop-index wishes --yes');
    await expect.poll(drop, { timeout: 60_000 }).toContain('Dropped the index of wishes');
    await expect(drop()).rejects.toThrow('the list wishes has no index');
  });

  it('an application registers only its own lists for export and erasure', async () => {
    const operation = { kind: 'add', value: Uint8Array.of() };
    const register = (item: string, row = 'declared-lists'): Promise<boolean> =>
      maySend(callers['Application']!, PATTERNS.prepare, { table: 'catalog', row, item, operation });
    expect(await Promise.all(['user-sets.wishes', 'user-sets.notes', 'catalog.wishes'].map((item) => register(item)))).toEqual([
      true,
      false,
      false,
    ]);
    expect(JSON.parse(await hosts.operate('users export ann')).lists).toEqual({ wishes: [] });
    const publish = (list: string) =>
      Promise.all([
        register(`user-sets.${list}`, 'shared-lists'),
        register(`user-sets.${list}.group.wishes`, 'list-declarations'),
        register(`user-sets.${list}.group.all-ever`, 'list-limits'),
      ]);
    expect(await Promise.all(['wishes', 'prices', 'notes'].map(publish))).toEqual([
      [true, true, true],
      [true, false, false],
      [false, false, false],
    ]);
  });

  it('a revocation closes the connections of a process that ignores it', async () => {
    const read = (): Promise<boolean> =>
      maySend(callers['Application']!, PATTERNS.list, { table: 'favorites', row: 'ann', limit: 1 });
    expect(await read()).toBe(true);
    await hosts.operate('invite --application shop --revoke all');
    await expect.poll(read, { ...POLL, timeout: 5_000 }).toBe(false);
  });
});
