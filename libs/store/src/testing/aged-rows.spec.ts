import { expect, it } from 'vitest';
import { ageRows } from './aged-rows.js';
import { favorites } from './operations.js';
import { testCluster } from './test-cluster.js';

it('adds the actors of 450 starts to every replica, and keeps the items', () => {
  const cluster = testCluster({ seed: 1 });
  cluster.add('ann', 'film');
  ageRows(cluster, [favorites('ann'), favorites('guest')]);
  for (const node of cluster.nodes) {
    const actors = ['ann', 'guest'].map((user) => cluster.node(node).rows.header(favorites(user)).context.actorCount);
    expect(actors).toEqual([451, 450]);
  }
  expect([cluster.list('ann'), cluster.list('guest')]).toEqual([['film'], []]);
});
