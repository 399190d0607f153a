/** Specifies call-protection.ts. Its test checks every kind of call against this table, which docs/reference/services.md shows. */
import type { CallFacts, CallProtection } from '../client/call-protection.js';

export type Call = CallFacts & {
  readonly kind: 'read' | 'write' | 'stream';
  readonly declares: 'row' | 'access' | 'neither';
  readonly hasFallback: boolean;
};
export type Values = { readonly [Fact in keyof Call]: readonly Call[Fact][] };

type Row = [
  call: string,
  when: Partial<Values>,
  guard: CallProtection['guard'],
  mayHedge: boolean,
  deadline: CallProtection['deadline'],
];

/** The first row that matches a call applies. */
export const PROTECTION_TABLE: readonly Row[] = [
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
