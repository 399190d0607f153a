import type { ConsoleNode, ConsoleProcess, NodeTold } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { cutLinks } from './zone-status.js';

type State = ConsoleProcess['state'];

describe('a cut', () => {
  const node = (name: string, down: string[]): ConsoleNode => ({
    node: name,
    zone: 'z',
    share: null,
    told: { down } as unknown as NodeTold,
  });
  const process = (name: string, state: State): ConsoleProcess => ({ name, role: 'store', zone: 'z', state });

  it('joins two running nodes if either cannot reach the other; a dead node is not cut off', () => {
    const nodes = [node('a1', ['b1', 'c1']), node('b1', ['a1']), node('c1', [])];
    const processes = [process('a1', 'running'), process('b1', 'running'), process('c1', 'exited')];
    expect(cutLinks({ nodes, processes })).toEqual([['a1', 'b1']]);
    expect(cutLinks({ nodes: [{ node: 'a1', zone: 'z', share: null, told: null }], processes })).toEqual([]);
  });
});
