import { expect, it } from 'vitest';
import { type Call, PROTECTION_TABLE, type Values } from '../testing/protection-table.js';
import { protectionOf } from './call-protection.js';

const EITHER = [false, true];
const VALUES: Values = {
  kind: ['read', 'write', 'stream'],
  declares: ['row', 'access', 'neither'],
  hasFallback: EITHER,
  caller: ['direct-route', 'request', 'job'],
  isLocal: EITHER,
  isCached: EITHER,
  needsEveryZone: EITHER,
  followsDeadline: EITHER,
};
const CALLS = Object.entries(VALUES).reduce<object[]>(
  (calls, [fact, values]) => calls.flatMap((call) => values.map((value) => ({ ...call, [fact]: value }))),
  [{}],
) as Call[];

const matches = (call: Call, when: Partial<Values>): boolean =>
  Object.entries<readonly unknown[]>(when).every(([fact, values]) => values.includes(call[fact as keyof Call]));

it.each(PROTECTION_TABLE)('%s gets the protection of its row', (name, _when, guard, mayHedge, deadline) => {
  const calls = CALLS.filter((call) => PROTECTION_TABLE.find(([, when]) => matches(call, when))![0] === name);
  expect(calls).not.toEqual([]);
  for (const call of calls) {
    const method = {
      kind: call.kind,
      ...(call.declares !== 'neither' && { [call.declares]: () => ({ table: 'favorites', row: 'ada' }) }),
      ...(call.hasFallback && { fallback: 'last' as const }),
    };
    expect({ call, ...protectionOf(method, call) }).toEqual({ call, guard, mayHedge, deadline });
  }
});
