import { expect, it } from 'vitest';
import { keyOf } from './call-steps.js';

const requests = () => [
  undefined,
  { ids: new Set(['a']) },
  { ids: new Set(['b']) },
  { filters: [new Map([['a', 1]])] },
  { filters: [new Map([['a', 2]])] },
  { id: 1n },
  { id: 1 },
  { since: new Date(0) },
  { since: new Date(1) },
  { seen: Uint8Array.of(1) },
  { seen: Uint8Array.of(2) },
];

it('equal requests have equal keys, and different requests have different keys', () => {
  expect(requests().map(keyOf)).toEqual(requests().map(keyOf));
  expect(new Set(requests().map(keyOf)).size).toBe(requests().length);
});
