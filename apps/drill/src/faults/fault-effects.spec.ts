import { expect, it } from 'vitest';
import type { ProcessRecord } from '@app/cluster-admin';
import { affectedBy, harmedBy } from './fault-effects.js';

const PROCESSES = [
  { name: 'b1', role: 'store', zone: 'b' },
  { name: 'gateway-b1', role: 'gateway', zone: 'b' },
] as ProcessRecord[];

it.each([
  [undefined, [], ['b']],
  ['gateway', [], ['b']],
  ['gateway-b1', PROCESSES, ['b']],
  ['store', [], []],
  ['store', PROCESSES, []],
  ['b1', PROCESSES, []],
])("an operator's fault excuses a zone's clients only if it affects a gateway: %s", (target, processes, harmed) => {
  const fault = { kind: 'external', zone: 'b', recoverS: 0, ...(target && { target }) } as const;
  expect(harmedBy(fault, affectedBy(fault, processes))).toEqual(harmed);
});
