/** The simulator's faults must do harm, or surviving them would prove nothing. */
import { TriptychError } from '@app/contracts';
import { NEVER, Subscription } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { testCluster } from './test-cluster.js';
import { GOOD_LINK } from './sim-network.js';

const TIMEOUT_MS = 500;

describe('a stopped process', () => {
  it('does nothing until it continues, and then handles everything it was sent', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.stop('b1');
    cluster.stop('c1');
    expect(() => cluster.list('ann', { via: 'a1', timeoutMs: TIMEOUT_MS })).toThrow(TriptychError);
    const { delta } = cluster.run(
      cluster
        .node('a1')
        .prepare(
          { table: 'favorites', row: 'ann', item: 'y', operation: { kind: 'add', value: new Uint8Array(0) }, level: 'ONE' },
          cluster.context(),
        ),
    );
    const commit = cluster.commit('ann', delta!, { via: 'a1', level: 'ALL', timeoutMs: 20_000 });
    cluster.advance(5_000);
    expect([commit.error, cluster.locally('c1', 'ann')]).toMatchObject([{ code: 'STORE_WRITE_UNCERTAIN' }, ['x']]);
    cluster.goOn('b1');
    cluster.goOn('c1');
    cluster.advance(1_000);
    expect(cluster.locally('c1', 'ann')).toEqual(['x', 'y']);
  });

  it('receives nothing more once it dies', () => {
    const cluster = testCluster();
    cluster.stop('c1');
    cluster.crash('c1');
    cluster.start('c1');
    cluster.advance(1_000);
    cluster.add('ann', 'x', { via: 'c1', level: 'ALL' });
    expect(cluster.locally('c1', 'ann')).toEqual(['x']);
  });
});

describe('a shutdown', () => {
  it('leaves a clean stop, unless it is cut short', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.shutDown('a1');
    cluster.advance(100);
    cluster.start('a1');
    expect(cluster.recovery('a1')).toMatchObject({ cleanStop: true, isNew: false });
    cluster.shutDown('b1');
    cluster.disk('b1').stall();
    cluster.advance(100);
    cluster.start('b1');
    expect(cluster.recovery('b1')).toMatchObject({ cleanStop: false, isNew: false });
  });
});

describe('links', () => {
  it('can be degraded one by one, in one direction', () => {
    const cluster = testCluster();
    cluster.network.degrade('a1', 'b1', { ...GOOD_LINK, loss: 1 });
    cluster.network.degrade('a1', 'c1', { ...GOOD_LINK, loss: 1 });
    expect(() => cluster.add('ann', 'x', { via: 'a1', timeoutMs: TIMEOUT_MS })).toThrow(TriptychError);
    cluster.add('ann', 'x', { via: 'b1', timeoutMs: TIMEOUT_MS });
    cluster.network.repair('a1', 'b1');
    cluster.add('ann', 'y', { via: 'a1', timeoutMs: TIMEOUT_MS });
  });

  it('lose a message on arrival if onDelivery returns false', () => {
    const cluster = testCluster();
    cluster.network.onDelivery = ({ kind, isReply }) => !(isReply && kind === 'applied');
    expect(() => cluster.add('ann', 'x', { via: 'a1', timeoutMs: TIMEOUT_MS })).toThrow(TriptychError);
    expect(cluster.locally('b1', 'ann')).toEqual(['x']);
  });

  it('count calls in flight, those of a dead caller until their deadline', () => {
    const cluster = testCluster();
    for (const name of cluster.nodes) cluster.node(name).stop();
    cluster.advance(20_000);
    expect(cluster.network.openCalls).toBe(0);
    cluster.isolate('a1');
    cluster.prepare('ann', 'x', { kind: 'remove' }, { via: 'a1', timeoutMs: TIMEOUT_MS });
    expect(cluster.network.openCalls).toBeGreaterThan(0);
    cluster.crash('a1');
    cluster.advance(20_000);
    expect(cluster.network.openCalls).toBe(0);
  });

  it('count a failed call that its caller still holds, until that caller dies', () => {
    const cluster = testCluster();
    for (const name of cluster.nodes) cluster.node(name).stop();
    cluster.isolate('a1');
    // A node holds a call in this way while it catches up with the epoch of its peer.
    const holder = Object.assign(new Subscription(), { next() {}, error() {}, complete() {} });
    cluster.network.call('a1', 'b1', 'any', {}, cluster.context()).subscribe(holder);
    cluster.advance(20_000);
    expect(cluster.network.openCalls).toBe(1);
    cluster.crash('a1');
    expect(cluster.network.openCalls).toBe(0);
  });
});

describe('a duplicated request', () => {
  it('is never reported as unsent once one of its copies has been handled', () => {
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 3; seed++) {
      const cluster = testCluster({ seed });
      const { network } = cluster;
      let wasHandled = false;
      network.degrade('a1', 'server', { ...GOOD_LINK, duplication: 1 });
      network.up('server', () => {
        wasHandled = true;
        network.down('server');
        return NEVER;
      });
      const call = cluster.begin(network.call('a1', 'server', 'write', {}, cluster.context(TIMEOUT_MS)));
      cluster.advance(TIMEOUT_MS);
      outcomes.add(`${wasHandled} ${call.error?.code}`);
    }
    expect([...outcomes]).toEqual(['true WIRE_CONNECTION_LOST']);
  });
});
