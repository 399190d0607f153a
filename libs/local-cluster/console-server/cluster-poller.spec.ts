import type { AdminConnection, ClusterRecord, ProcessRecord } from '@app/cluster-admin';
import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { ClusterPoller } from './cluster-poller.js';
import { circuitsOf } from './process-states.js';
import { gatewayState } from './testing/sample-states.js';

it('lists the circuit of each service, and keeps a gateway whose services cannot be read', async () => {
  const processes = ['gateway-a', 'gateway-b'].map(
    (name) => ({ name, role: 'gateway', zone: 'a', state: 'running' }) as ProcessRecord,
  );
  const admin = async ({ name }: ProcessRecord, { path }: { path: string }) => {
    if (path === 'state') return gatewayState({ circuits: { 'store-read/a1': 'closed' } });
    if (name === 'gateway-b') throw new Error('timed out');
    return { circuits: [{ circuit: 'recommendations', state: 'open' }] };
  };
  const record = { processes } as unknown as ClusterRecord;
  const connection = { status: async () => record, admin: admin as AdminConnection['admin'] };
  const { gateways } = await new ClusterPoller(connection, record, new SimClock()).poll();
  expect(circuitsOf(gateways)).toEqual([
    { gateway: 'gateway-a', circuit: 'recommendations', state: 'open' },
    { gateway: 'gateway-a', circuit: 'store-read/a1', state: 'closed' },
    { gateway: 'gateway-b', circuit: 'store-read/a1', state: 'closed' },
  ]);
});
