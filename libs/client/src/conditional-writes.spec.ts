import { describe, expect, it } from 'vitest';
import { Device, World } from './testing/offline-devices.js';
import { ModelCluster } from './testing/model-cluster.js';
import { lost, ScriptedGateways } from './testing/scripted-gateways.js';

const FALSE = { code: 'PRECONDITION_FAILED', applied: 'no', advice: 'reload' };

describe('a write with `expected`', () => {
  /** @param onWrite runs before a write arrives, and returns whether its response is lost */
  function setUp(onWrite: (cluster: ModelCluster) => boolean | void = () => {}) {
    const cluster = new ModelCluster();
    const gateways = new ScriptedGateways((request) => {
      const isLost = request.method !== 'GET' && onWrite(cluster);
      const result = cluster.respond(request);
      return isLost ? lost : { afterMs: 10, result };
    });
    return { cluster, gateways, ratings: gateways.client.ratings };
  }
  const rate = (cluster: ModelCluster, stars: number): void =>
    void cluster.respond({ method: 'PUT', path: '/v1/users/ann/ratings/a', headers: {}, body: JSON.stringify({ stars }) });

  it('succeeds only while the item is that entry, or absent for null', async () => {
    const { gateways, ratings } = setUp();
    const first = await gateways.settle(ratings.set('a', 1, { expected: null }));
    await expect(gateways.settle(ratings.set('a', 2, { expected: null }))).rejects.toMatchObject(FALSE);
    const second = await gateways.settle(ratings.set('a', 3, { expected: first }));
    await expect(gateways.settle(ratings.remove('a', { expected: first }))).rejects.toMatchObject(FALSE);
    await gateways.settle(ratings.remove('a', { expected: second }));
    await expect(gateways.settle(ratings.set('a', 4, { expected: second }))).rejects.toMatchObject(FALSE);
  });

  it('fails if the item changes just before the write arrives', async () => {
    const { cluster, gateways, ratings } = setUp((changed) => rate(changed, 5));
    rate(cluster, 1);
    const expected = await gateways.settle(ratings.get('a'));
    await expect(gateways.settle(ratings.set('a', 2, { expected }))).rejects.toMatchObject({ ...FALSE, status: 412 });
  });

  it('has an unknown outcome if its own lost attempt may have made the condition false', async () => {
    let count = 0;
    const { gateways, ratings } = setUp(() => count++ === 0);
    await expect(gateways.settle(ratings.set('a', 1, { expected: null }))).rejects.toMatchObject({
      ...FALSE,
      applied: 'unknown',
    });
  });

  it('is not sent without its condition if a proxy removes the tag', async () => {
    const { cluster, gateways, ratings } = setUp();
    cluster.hasTags = false;
    const expected = await gateways.settle(ratings.set('a', 1));
    await expect(gateways.settle(ratings.set('a', 2, { expected }))).rejects.toMatchObject({ code: 'NOT_A_GATEWAY' });
  });

  it('is never part of a batch', async () => {
    const { gateways } = setUp();
    await gateways.settle(Promise.all(['a', 'b', 'c'].map((film) => gateways.client.favorites.add(film, { expected: null }))));
    expect(gateways.sent.map(({ request }) => request.headers['if-none-match'])).toEqual(['*', '*', '*']);
  });

  it('is not queued by the offline client, and follows its queued changes', async () => {
    const world = new World();
    const tv = new Device(world);
    const { ratings, queue } = tv.client;
    void ratings.set('a', 1);
    await expect(world.settle(ratings.set('a', 2, { expected: null }))).rejects.toMatchObject(FALSE);
    await world.settle(ratings.remove('a', { expected: await world.settle(ratings.get('a')) }));
    tv.setOnline(false);
    await expect(world.settle(ratings.set('a', 3, { expected: null }))).rejects.toMatchObject({ code: 'UNREACHABLE' });
    expect([queue.status.changes, world.cluster.marks['ratings']!.size]).toEqual([[], 0]);
  });
});
