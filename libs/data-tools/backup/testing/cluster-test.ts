import { test } from 'vitest';
import { WireCluster } from './wire-cluster.js';

/** A test with a cluster of its own. Such tests mostly wait for the nodes, so they can run concurrently. */
export const it = test.extend<{ cluster: WireCluster }>({
  cluster: async ({ onTestFinished }, use) => {
    const cluster = await WireCluster.start();
    onTestFinished(() => cluster.end());
    await use(cluster);
  },
});
