import { expect, it } from 'vitest';
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { zoneId } from '@app/contracts';
import { plainOutput } from '@app/terminal';
import { withZoneLost } from '../capacity/zone-loss.js';
import type { DrillPorts } from '../drill-ports.js';
import { readyProcesses, requireHealthy } from './healthy-cluster.js';
import type { TestedCluster } from './tested-cluster.js';

const running = (name: string, more: Partial<ProcessRecord> = {}) =>
  ({ name, role: 'store', state: 'running', adminPort: 1, ...more }) as ProcessRecord;

it('a drill is refused while a process is away or has a fault, and says which', async () => {
  const admin = (async ({ name }: ProcessRecord) => {
    // As processes without fault injection do.
    if (name === 'a1') throw new Error('ACCESS_DENIED');
    return { faults: name === 'c1' ? [{ id: '1', fault: 'hold' }] : [] };
  }) as ClusterConnection['admin'];
  const healthy = [
    running('a1'),
    running('b1'),
    running('cassandra-a', { adminPort: null }),
    running('round-robin', { role: 'round-robin', state: 'exited' }),
  ];
  await requireHealthy({ admin }, healthy);
  const harmed = [...healthy, running('c1'), running('b2', { state: 'exited' }), running('gateway-b', { state: 'paused' })];
  await expect(requireHealthy({ admin }, harmed)).rejects.toThrow(
    'but c1 has an injected fault, b2 is exited, gateway-b is paused. Heal',
  );
});

function deployment(silent: string): Pick<ClusterConnection, 'admin' | 'status'> {
  const nodes = ['a1', 'b1', 'c1'];
  const members = nodes.map((node) => ({ node, zone: node[0], region: 'r', host: 'h', port: 1, weight: 1 }));
  const processes = [...nodes, ...[...nodes, 'c2'].map((node) => `gateway-${node}`)].map((name) =>
    running(name, { role: nodes.includes(name) ? 'store' : 'gateway', zone: zoneId(name.at(-2)!) }),
  );
  const store = {
    damagedRows: 0,
    slotSync: { waitingSlots: 0 },
    membership: { epoch: 1, phase: 'stable', survive: 'zone', members, next: null },
    nodes: nodes.map((node) => ({ node, connection: 'up' })),
  };
  const peers = Object.fromEntries(nodes.map((node) => [node, { state: 'up' }]));
  const state = { replicationFactor: 3, storage: { state: 'open' }, store, peers };
  const admin = ({ name }: ProcessRecord) => (name === silent ? Promise.reject(new Error('timeout')) : Promise.resolve(state));
  return { status: async () => ({ processes }), admin } as unknown as ClusterConnection;
}

it('a deployment is not drilled if the loss of a zone would be an outage', async () => {
  await expect(
    readyProcesses(
      deployment('c1'),
      true,
      plainOutput(() => {}),
      0,
    ),
  ).rejects.toThrow(/c1 does not respond[^]*could cause an outage: does not survive the loss of zone a or zone b/);
});

it('a process that a deployment does not depend on is ignored, with a warning', async () => {
  const warnings: string[] = [];
  const output = { ...plainOutput(() => {}), warn: (line: string) => void warnings.push(line) };
  expect(await readyProcesses(deployment('gateway-c2'), true, output, 0)).toHaveLength(6);
  expect(warnings).toEqual(['gateway-c2 does not respond; the drill ignores this process']);
});

it('a capacity search takes no zone away from a deployment that its overload has damaged', async () => {
  const tested = { kind: 'deployment', cluster: deployment('c1'), processes: [] } as unknown as TestedCluster;
  const ports = { output: plainOutput(() => {}), signal: new AbortController().signal } as DrillPorts;
  const loss = { zone: 'b', fault: { kind: 'external', zone: 'b', recoverS: 0 }, withinS: 1 } as const;
  await expect(withZoneLost(loss, tested, undefined, ports, expect.unreachable as () => never, 0)).rejects.toThrow(
    'could cause an outage',
  );
});
