import { forkJoin, lastValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import type { CqlSession } from './cql-session.js';
import { nodeClocks } from './node-clocks.js';

it('asks five nodes that are up, from all racks', async () => {
  const nodes = Array.from('aaaabbbbcccc', (rack, at) => ({ address: String(at), rack, isUp: at !== 0 }));
  const execute: CqlSession['execute'] = async (_, { node }) => ({
    rows: [{ wall: new Date(Number(node)) }],
    hasMore: false,
    coordinator: null,
    isHedged: false,
  });
  expect(await lastValueFrom(forkJoin(nodeClocks({ nodes: () => nodes, execute }, 100)))).toEqual([1, 4, 8, 2, 5]);
});
