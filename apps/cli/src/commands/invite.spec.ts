import type { ClusterConnection } from '@app/cluster-admin';
import { NoResponse } from '@app/cluster-agent';
import { CommandError, plainOutput } from '@app/terminal';
import { expect, it, vi } from 'vitest';
import { createInvitation } from './invite.js';

it('asks again if the host closes its admin port to start the cluster', async () => {
  const reset = new CommandError('read ECONNRESET', { cause: new NoResponse('read ECONNRESET', 'lost') });
  const call = vi.fn<() => Promise<object>>().mockRejectedValueOnce(reset).mockResolvedValue({ token: 'second' });
  const cluster = { origin: { kind: 'host' }, call } as unknown as ClusterConnection;
  const output = plainOutput(() => {});
  expect(await createInvitation(cluster, {}, output)).toEqual({ token: 'second' });
});
