import { forkJoin, lastValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import type { CqlSession } from './cql-session.js';
import { nodeClocks } from './node-clocks.js';

it('asks each node for its own clock, and takes its rack for its zone', async () => {
  const nodes = Array.from('aab', (rack, at) => ({ address: String(at), rack, isUp: at !== 0 }));
  const execute: CqlSession['execute'] = async (_, { node }) => ({
    rows: [{ wall: new Date(Number(node)) }],
    hasMore: false,
    coordinator: null,
    isHedged: false,
  });
  const probes = nodeClocks({ nodes: () => nodes, execute }, 100);
  expect(probes.map(({ zone, isUp }) => `${zone} ${isUp}`)).toEqual(['a false', 'a true', 'b true']);
  expect(await lastValueFrom(forkJoin(probes.map(({ wallMs$ }) => wallMs$)))).toEqual([0, 1, 2]);
});
