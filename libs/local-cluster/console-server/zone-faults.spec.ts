import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { zoneId } from '@app/contracts';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { adminCall, type ProcessRecord } from '@app/cluster-admin';
import { ZoneFaults } from './zone-faults.js';

/** Admin ports of stub processes, which keep link rules. */
let servers: Server[];
/** The rules by `process id`. */
let rules: Map<string, string>;
let directory: string;
let processes: ProcessRecord[];
/** The process and HTTP method for which the stub responds with an error status. */
let failing: { name: string; method: string; status: number } | null;
let faults: ZoneFaults;

beforeEach(async () => {
  directory = mkdtempSync(path.join(tmpdir(), 'zone-faults-'));
  writeFileSync(path.join(directory, 'token'), 'secret');
  [servers, rules, processes, failing] = [[], new Map(), [], null];
  for (const name of ['gateway-a', 'a1', 'gateway-b', 'b1']) await run(name);
  faults = new ZoneFaults(
    { admin: (process, call) => adminCall(path.join(directory, 'token'), process, call) },
    {
      get processes() {
        return processes;
      },
    },
  );
});
afterEach(() => {
  for (const server of servers) {
    server.close();
    server.closeAllConnections();
  }
  rmSync(directory, { recursive: true });
});

async function run(name: string): Promise<void> {
  let count = 0;
  const server = createServer((incoming, outgoing) => {
    void (async () => {
      let text = '';
      for await (const chunk of incoming) text += String(chunk);
      const id = incoming.method === 'POST' ? String(++count) : incoming.url!.split('/').at(-1)!;
      const fails = failing?.name === name && failing.method === incoming.method;
      const isUnknown = incoming.method === 'DELETE' && !rules.has(`${name} ${id}`);
      if (fails) outgoing.statusCode = failing!.status;
      else if (isUnknown) outgoing.statusCode = 404;
      else if (incoming.method === 'DELETE') rules.delete(`${name} ${id}`);
      else {
        const { peer, fault } = JSON.parse(text) as { peer: string[]; fault: unknown };
        rules.set(`${name} ${id}`, `${name} -> ${peer.join(' ')}: ${typeof fault === 'string' ? fault : JSON.stringify(fault)}`);
      }
      outgoing.end(JSON.stringify(fails || isUnknown ? { detail: 'no such thing' } : { id }));
    })();
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  servers.push(server);
  const { port } = server.address() as AddressInfo;
  const [role, zone] = [
    name.startsWith('gateway') ? 'gateway' : 'store',
    zoneId(`zone-${name.replace('gateway-', '')[0]}`),
  ] as const;
  processes.push({
    name,
    role,
    zone,
    region: 'local',
    host: '127.0.0.1',
    port: 1,
    adminPort: port,
    dataDirectory: null,
    pid: 100,
    state: 'running',
    since: '',
    exit: null,
  });
}
const changed = (name: string, now: Partial<ProcessRecord>) =>
  (processes = processes.map((process) => (process.name === name ? { ...process, ...now } : process)));
/** Replaces a process by a new one, which has no rules. */
function restart(name: string): void {
  for (const key of rules.keys()) if (key.startsWith(`${name} `)) rules.delete(key);
  changed(name, { pid: 200 });
}
const inForce = () => [...rules.values()].sort();
const CUT = [
  'a1 -> gateway-b b1: hold',
  'b1 -> gateway-a a1: hold',
  'gateway-a -> gateway-b b1: hold',
  'gateway-b -> gateway-a a1: hold',
];

describe('a zone that is cut off', () => {
  it('neither sends nor receives, gateways included; other zones are not affected, and healing removes every rule', async () => {
    expect(await faults.inject('zone-a', 'cut')).toBe(4);
    expect([inForce(), faults.of('zone-a'), faults.of('zone-b')]).toEqual([CUT, 'cut', null]);
    expect(await faults.heal('zone-a')).toEqual({ lifted: 4, keptBy: [] });
    expect([inForce(), faults.of('zone-a')]).toEqual([[], null]);
  });

  it('has one set of rules, however often it is cut, and one heal removes them', async () => {
    const cuts = [faults.inject('zone-a', 'cut'), faults.inject('zone-a', 'cut'), faults.inject('zone-b', 'cut')];
    expect(await faults.heal('zone-a')).toEqual({ lifted: 4, keptBy: [] });
    expect(await Promise.all(cuts)).toEqual([4, 4, 4]);
    await faults.heal('zone-b');
    expect(inForce()).toEqual([]);
  });

  it('is cut off completely or not at all: if one process refuses, the others get their previous rules back', async () => {
    await faults.inject('zone-a', 'slow');
    const slow = inForce();
    failing = { name: 'b1', method: 'POST', status: 403 };
    await expect(faults.inject('zone-a', 'cut')).rejects.toThrow('b1 could not change its link rules: no such thing');
    expect([inForce(), faults.of('zone-a')]).toEqual([slow, 'slow']);
  });

  it('is cut off for processes that restart or join later too', async () => {
    await faults.inject('zone-a', 'cut');
    restart('a1');
    expect(inForce()).toHaveLength(3);
    await faults.reapply();
    expect(inForce()).toEqual(CUT);
    await run('b2');
    await faults.reapply();
    expect(inForce()).toEqual([
      'a1 -> gateway-b b1 b2: hold',
      'b1 -> gateway-a a1: hold',
      'b2 -> gateway-a a1: hold',
      'gateway-a -> gateway-b b1 b2: hold',
      'gateway-b -> gateway-a a1: hold',
    ]);
    await faults.heal('zone-a');
    expect(inForce()).toEqual([]);
  });

  it('is shown as cut off while a process still has a rule, which the next heal removes', async () => {
    await faults.inject('zone-a', 'cut');
    failing = { name: 'b1', method: 'DELETE', status: 500 };
    expect(await faults.heal('zone-a')).toEqual({ lifted: 3, keptBy: ['b1'] });
    expect([inForce(), faults.of('zone-a')]).toEqual([['b1 -> gateway-a a1: hold'], 'cut']);
    failing = null;
    expect(await faults.heal('zone-a')).toEqual({ lifted: 1, keptBy: [] });
    expect([inForce(), faults.of('zone-a')]).toEqual([[], null]);
  });

  it('is healed without waiting for a paused process, which drops its rules when it is resumed', async () => {
    await faults.inject('zone-a', 'cut');
    changed('b1', { state: 'paused' });
    expect(await faults.heal('zone-a')).toEqual({ lifted: 3, keptBy: [] });
    expect([inForce(), faults.of('zone-a')]).toEqual([['b1 -> gateway-a a1: hold'], null]);
    changed('b1', { state: 'running' });
    await faults.reapply();
    expect(inForce()).toEqual([]);
  });

  it('can be healed after somebody else removed all rules', async () => {
    await faults.inject('zone-a', 'cut');
    rules.clear();
    expect(await faults.heal('zone-a')).toMatchObject({ keptBy: [] });
    expect(faults.of('zone-a')).toBeNull();
  });
});

describe('a slow zone', () => {
  it('delays what it sends, also between its own processes, and replaces a cut', async () => {
    await faults.inject('zone-a', 'cut');
    expect(await faults.inject('zone-a', 'slow')).toBe(2);
    expect([inForce(), faults.of('zone-a')]).toEqual([
      ['a1 -> gateway-a gateway-b b1: {"delayMs":40}', 'gateway-a -> a1 gateway-b b1: {"delayMs":40}'],
      'slow',
    ]);
  });

  it('can be cut off from another zone as well', async () => {
    await faults.inject('zone-a', 'slow');
    await faults.inject('zone-b', 'cut');
    expect(inForce()).toEqual([...CUT, 'a1 -> gateway-a: {"delayMs":40}', 'gateway-a -> a1: {"delayMs":40}'].sort());
  });
});
