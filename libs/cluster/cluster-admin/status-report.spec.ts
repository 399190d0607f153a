import { nodeId } from '@app/contracts';
import { expect, it } from 'vitest';
import { changeLines } from './status-report.js';

const history = [{ epoch: 2, what: 'b2 joins', by: 'ann', beganAtMs: 0, outcome: 'under-way', endedAtMs: null }] as const;
const change = {
  what: 'b2 joins',
  runningForMs: 12_000,
  waitingFor: [nodeId('b2')],
  estimatedLeftMs: 40_000,
  stalledForMs: 0,
  isStuck: false,
};

it('status says that a change reduces fault tolerance, and for how long', () => {
  expect(changeLines({ next: [], history, change })).toEqual([
    'in progress: b2 joins',
    'fault tolerance is reduced until the rows have reached b2 (12 s so far, about 40 s left): do not stop another store node',
  ]);
  expect(changeLines({ next: [], history, change: { ...change, estimatedLeftMs: null, isStuck: true } })[1]).toContain(
    '(12 s so far, stuck)',
  );
});

it('status names only the change if the node runs an older release, and says nothing without one', () => {
  expect(changeLines({ next: [], history })).toEqual(['in progress: b2 joins']);
  expect(changeLines({ next: null, history, change: null })).toEqual([]);
});
