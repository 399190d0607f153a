import { NoResponse } from '@app/cluster-agent';
import { CommandError, plainOutput } from '@app/terminal';
import { expect, it, vi } from 'vitest';
import type { ClusterAccess } from './admin-call.js';
import { productionConnection } from './production-connection.js';

it('requests an invitation again if the host closes its admin port to start the cluster', async () => {
  const reset = new CommandError('read ECONNRESET', { cause: new NoResponse('read ECONNRESET', 'lost') });
  const call = vi.fn<() => Promise<object>>().mockRejectedValueOnce(reset).mockResolvedValue({ token: 'second' });
  const cluster = productionConnection({ kind: 'host', directory: 'host' }, { call } as unknown as ClusterAccess, {});
  const output = plainOutput(() => {});
  expect(await cluster.invite({ for: 'host' }, output)).toEqual({ token: 'second' });
});
