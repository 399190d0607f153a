import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { type CallFacts, type CallProtection, protectionOf } from './call-protection.js';

type Call = CallFacts & {
  readonly kind: 'read' | 'write' | 'stream';
  readonly declares: 'row' | 'access' | 'neither';
  readonly hasFallback: boolean;
};
type Values = { readonly [Fact in keyof Call]: readonly Call[Fact][] };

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

type Row = [
  call: string,
  when: Partial<Values>,
  guard: CallProtection['guard'],
  mayHedge: boolean,
  deadline: CallProtection['deadline'],
];

/** The first row that matches a call applies. */
const TABLE: readonly Row[] = [
  [
    'A stored method in a `direct` route, without a fallback or an active cache',
    { caller: ['direct-route'], declares: ['row', 'access'], hasFallback: [false], isCached: [false] },
    'direct',
    false,
    'caller',
  ],
  ['A stream outside a request', { kind: ['stream'], caller: ['job'] }, 'switch', false, 'caller'],
  ['Any other stream', { kind: ['stream'] }, 'switch', false, 'none'],
  ['A write with `row`', { kind: ['write'], declares: ['row'] }, 'none', false, 'caller'],
  ['A write to a local implementation', { kind: ['write'], isLocal: [true] }, 'circuit', false, 'early'],
  ['Any other write', { kind: ['write'] }, 'circuit', true, 'early'],
  ['A read that is not stored', { declares: ['neither'] }, 'circuit', true, 'caller'],
  ['A stored read outside a request', { caller: ['job'] }, 'deadline', false, 'caller'],
  ['A read of a list without a timeout', { followsDeadline: [true] }, 'bulkhead', false, 'caller'],
  ['A read with `row` at `ALL`, `EACH_QUORUM` or `LINEARIZABLE`', { needsEveryZone: [true] }, 'bulkhead', false, 'caller'],
  ['Any other stored read', {}, 'circuit-per-attempt', true, 'caller'],
];

const matches = (call: Call, when: Partial<Values>): boolean =>
  Object.entries<readonly unknown[]>(when).every(([fact, values]) => values.includes(call[fact as keyof Call]));

it.each(TABLE)('%s gets the protection of its row', (name, _when, guard, mayHedge, deadline) => {
  const calls = CALLS.filter((call) => TABLE.find(([, when]) => matches(call, when))![0] === name);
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

it('docs/reference/services.md shows this table', () => {
  const guards = {
    direct: 'None | No',
    none: 'None | No',
    switch: 'None | Yes',
    deadline: 'Deadline | Yes',
    bulkhead: 'Deadline, concurrency limit | Yes',
    circuit: 'All; a timeout ends the call | Yes',
    'circuit-per-attempt': 'All; a timeout ends the attempt | Yes',
  };
  const deadlines = { caller: "The caller's", none: 'None', early: 'Just before the timeout' };
  const lines = TABLE.map(
    ([name, , guard, mayHedge, deadline]) =>
      `| ${name} | ${guards[guard]} | ${mayHedge ? 'Yes' : 'No'} | ${deadlines[deadline]} |`,
  );
  expect(readFileSync(new URL('../../../../docs/reference/services.md', import.meta.url), 'utf8')).toContain(
    `---|\n${lines.join('\n')}\n\n`,
  );
});
