import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { expect, it } from 'vitest';
import { environmentOf } from './drill-environment.js';

it.each<[Record<string, string | undefined>, string]>([
  [{ a1: '0.3.0', b1: '0.3.0' }, '0.3.0'],
  [{ a1: '0.3.0', b1: '0.2.0', c1: '0.2.0', d1: undefined }, '0.3.0 (a1), 0.2.0 (b1, c1), unknown (d1)'],
  [{}, 'unknown'],
])('names the releases that the processes report: %o', async (releases, testedRelease) => {
  const processes = Object.keys(releases).map((name) => ({ name, role: 'store' }) as ProcessRecord);
  const cluster = { admin: async ({ name }: ProcessRecord) => ({ release: releases[name] }) } as unknown as ClusterConnection;
  expect(await environmentOf({ about: '', cluster, processes }, '', { command: '' })).toMatchObject({ testedRelease });
});
