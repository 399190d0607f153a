/** Membership commands over the admin ports of stub store nodes. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { zoneId } from '@app/contracts';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { CommandError, plainOutput } from '@app/terminal';
import { adminCall } from '../admin-call.js';
import type { ClusterRecord, ProcessRecord } from '../cluster-file.js';
import { reasonCodeOf } from '../reason-code.js';
import type { MemberCommand } from '../supervisor-protocol.js';
import { readMembers } from './read-members.js';
import { changeMembers } from './change-members.js';
import type { StepPorts } from './change-steps.js';
import { localNodes, type StoreProcesses } from './local-nodes.js';

const NOT_A_MEMBER = { detail: 'b2 is not a member', reasonCode: 'not-a-member' };

/** The successive responses to requests for a change. The last one is repeated. */
let rejections: object[];
let directory: string;
let servers: Server[];
/** The successive responses of the nodes. The last one is repeated. */
let states: object[];
/** The calls made to the nodes and to the supervisor, excluding reads. */
let done: string[];
let stores: ProcessRecord[];
let host: StoreProcesses;
let cluster: StepPorts['cluster'];
/** Replaces `states` when a request for a change arrives. */
let statesAfterRequest: object[] | null;

function change(command: MemberCommand, print: (line: string) => void): Promise<void> {
  const ports = { cluster, output: plainOutput(print) };
  return changeMembers({ ...ports, nodes: localNodes(ports, host) }, command);
}

const stable = {
  epoch: 5,
  phase: 'stable',
  members: [{ node: 'a1' }],
  next: null,
  adopted: ['a1', 'b2', 'b3'],
  slotsLeft: {},
  waiting: { slots: 0, hints: 0 },
};
const joint = { ...stable, epoch: 4, phase: 'joint', members: [{ node: 'a1' }, { node: 'b2' }], next: [{ node: 'a1' }] };

beforeEach(async () => {
  directory = mkdtempSync(path.join(tmpdir(), 'member-commands-'));
  const adminTokenFile = path.join(directory, 'token');
  writeFileSync(adminTokenFile, 'secret');
  [servers, states, statesAfterRequest, done] = [[], [stable], null, []];
  rejections = [NOT_A_MEMBER];
  stores = [await store('a1'), await store('b2')];
  cluster = {
    status: async () => ({ processes: stores }) as unknown as ClusterRecord,
    // A store node without an agent has no cluster state.
    call: () => Promise.reject(new CommandError('not found', { cause: { status: 404 } })),
    // A hung node gets a tenth of the real timeout.
    admin: (process, call) =>
      adminCall(adminTokenFile, process, {
        ...call,
        timeoutMs: call.timeoutMs / (process.name === 'b2' && servers[1]!.listenerCount('request') === 0 ? 10 : 1),
      }),
  };
  host = {
    addStore: (zone) => Promise.reject(new Error(`a node was started in ${zone}`)),
    removeStore: async (name) => void done.push(`${name} stopped`),
  };
});
afterEach(() => {
  for (const server of servers) {
    server.close();
    server.closeAllConnections();
  }
  rmSync(directory, { recursive: true });
});

async function store(name: string): Promise<ProcessRecord> {
  const server = createServer((incoming, outgoing) => {
    if (incoming.method === 'GET') return void outgoing.end(JSON.stringify(states.length > 1 ? states.shift() : states[0]));
    done.push(`${incoming.method} ${incoming.url}`);
    states = statesAfterRequest ?? states;
    outgoing.writeHead(409).end(JSON.stringify(rejections.length > 1 ? rejections.shift() : rejections[0]));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  servers.push(server);
  const { port } = server.address() as AddressInfo;
  return {
    name,
    role: 'store',
    zone: zoneId('zone-a'),
    region: 'local',
    host: '127.0.0.1',
    port: 1,
    adminPort: port,
    dataDirectory: null,
    pid: 1,
    state: 'running',
    since: '',
    exit: null,
  };
}

it.each([
  ['remove', 'over', () => [stable]],
  ['replace', 'over', () => [stable]],
  ['remove', 'under way', () => [joint, joint, joint, joint, stable]],
] as const)(
  '[M22] %s stops the process of a node whose leaving is already %s, after a restart of the supervisor',
  async (kind, _, told) => {
    states = [...told()];
    const said: string[] = [];
    await change({ kind, node: 'b2' }, (line) => said.push(line));
    expect(done).toEqual(['b2 stopped']);
    expect(said).toEqual(['b2 has left and was stopped']);
  },
);

it.each([
  [{ kind: 'add', zone: 'zone-a' }, ['b3 has joined']],
  [{ kind: 'replace', node: 'b2' }, ['b2 has left and was stopped', 'b3 has replaced b2']],
] as const)('$kind keeps the new node if the change was decided before the node that was asked died', async (command, end) => {
  const before = { ...stable, members: [{ node: 'a1' }, { node: 'b2' }] };
  const after = [{ node: 'a1' }, { node: 'b3', weight: 1 }];
  host = { ...host, addStore: async () => stores[stores.push(await store('b3')) - 1]! };
  states = [before];
  statesAfterRequest = [
    { ...joint, next: after },
    { ...joint, next: after },
    { ...stable, members: after },
  ];
  const said: string[] = [];
  await change(command, (line) => said.push(line));
  // The stub rejects the request, as a real node does once it knows that the members have agreed.
  expect(done).toEqual(['POST /admin/members', ...(command.kind === 'replace' ? ['b2 stopped'] : [])]);
  expect(said.slice(1)).toEqual(['a majority of the members agreed', ...end]);
});

it('deletes a removed node from the cluster state after it has stopped', async () => {
  cluster = { ...cluster, call: async ({ method, path: route }) => done.push(`${method} ${route}`) as never };
  await change({ kind: 'remove', node: 'b2' }, () => {});
  expect(done).toEqual(['b2 stopped', 'DELETE processes/b2']);
});

it('stops the new node if its change is refused', async () => {
  host = { ...host, addStore: () => store('b3') };
  await expect(change({ kind: 'add', zone: 'zone-a' }, () => {})).rejects.toMatchObject({
    message: NOT_A_MEMBER.detail,
    cause: { reasonCode: 'not-a-member' },
  });
  expect(done).toEqual(['POST /admin/members', 'b3 stopped']);
});

it('retries a temporary rejection that it recognizes by its reason code, but not a permanent one', async () => {
  rejections = [{ detail: 'any wording', reasonCode: 'members-behind' }, NOT_A_MEMBER];
  const error = await change({ kind: 'drain', node: 'b2' }, () => {}).catch((thrown: unknown) => thrown);
  expect([reasonCodeOf(error as Error), done]).toEqual(['not-a-member', ['POST /admin/members', 'POST /admin/members']]);
});

it('the members can be read without waiting for a node that hangs', async () => {
  servers[1]!.removeAllListeners('request');
  const askedMs = performance.now();
  expect(await readMembers(cluster)).toMatchObject({ epoch: 5 });
  expect(performance.now() - askedMs).toBeLessThan(1_400);
});
