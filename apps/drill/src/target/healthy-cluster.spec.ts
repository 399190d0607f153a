import { expect, it } from 'vitest';
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { requireHealthy } from './healthy-cluster.js';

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
