/** Tests that a failed assertion is never overlooked, wherever the node was working. */
import { config, Observable } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assert, InvariantViolation } from '@app/contracts';
import { favorites, testCluster, type TestCluster } from '@app/store/testing';
import { ClientCall } from './replication/client-call.js';
import type { RowStore } from './rows/row-store.js';
import { Containment } from './containment.js';

function breakAt(cluster: TestCluster, node: string, method: keyof RowStore): void {
  Object.assign(cluster.node(node).rows, { [method]: () => assert(false, 'planted') });
}

describe('a failed assertion', () => {
  it('in a read fails only that read, but ends the simulation', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x');
    breakAt(cluster, 'a1', 'page');
    const read = cluster.begin(cluster.node('a1').list({ ...favorites('ann'), limit: 10 }, cluster.context()));
    expect(() => cluster.advance(50)).toThrow(InvariantViolation);
    expect(read.error).toMatchObject({ code: 'STORE_REQUEST_FAILED' });
  });

  it('in a replica ends the simulation, although the other replicas form a quorum', () => {
    const cluster = testCluster();
    breakAt(cluster, 'c1', 'apply');
    expect(() => {
      cluster.add('ann', 'x', { via: 'a1' });
      cluster.advance(50);
    }).toThrow(InvariantViolation);
  });

  it('in a read repair ends the simulation', () => {
    const cluster = testCluster();
    cluster.network.onDelivery = ({ to, kind }) => to !== 'a1' || kind !== 'apply';
    cluster.add('ann', 'x', { via: 'b1' });
    cluster.network.onDelivery = ({ to, kind }) => {
      if (to === 'a1' && kind === 'pulled') breakAt(cluster, 'a1', 'page');
    };
    expect(() => cluster.list('ann', { via: 'a1' })).toThrow(InvariantViolation);
  });

  it('in a change that follows the response is raised as an uncaught error', async () => {
    const uncaught = vi.fn<(error: unknown) => void>();
    config.onUnhandledError = uncaught;
    onTestFinished(() => void (config.onUnhandledError = null));
    new Observable<null>((subscriber) =>
      new ClientCall(subscriber, false, new Containment().contain).attempt((call) => {
        call.effect = 'changing';
        call.answer(null);
        assert(false, 'planted');
      }),
    ).subscribe();
    await vi.waitFor(() => expect(uncaught).toHaveBeenCalledWith(expect.any(InvariantViolation)));
  });
});
