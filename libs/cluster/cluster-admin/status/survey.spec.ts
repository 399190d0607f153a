import { expect, it } from 'vitest';
import type { AdminConnection } from '../admin-call.js';
import { surveyCluster } from './survey.js';

it("ignores a malformed report of an application's replica", async () => {
  const processes = [{ name: 'shop-1', role: 'gateway', state: 'running', replicaOf: 'shop' }];
  const cluster = { status: async () => ({ processes }), admin: async () => ({ problems: 5 }) };
  expect((await surveyCluster(cluster as unknown as AdminConnection)).gateways.size).toBe(0);
});
