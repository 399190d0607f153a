import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { RESTORE_PENDING } from '@app/cluster-agent';
import { TriptychError } from '@app/contracts';
import { CommandError } from '@app/terminal';
import { reasonCodeOf } from './reason-code.js';
import { UNKNOWN_REQUEST } from './supervisor-protocol.js';

it('a reason code is found at any depth in the chain of causes, and takes precedence over the message', () => {
  const cause = new TriptychError('MEMBERSHIP_REFUSED', 'no majority of the members', {}, { reasonCode: 'not-stored' });
  expect(reasonCodeOf(new CommandError(cause.message, { cause: new Error('wrapped', { cause }) }))).toBe('not-stored');
  expect(reasonCodeOf({ message: cause.message, reasonCode: 'of-a-newer-release' })).toBeUndefined();
  expect(reasonCodeOf(new Error('b2 is not a member', { cause: 'text' }))).toBeUndefined();
});

it.each([
  ['this node has not heard of its cluster yet', 'not-bootstrapped'],
  ['c1 is not known to have left the epoch before 3: start the nodes that are down', 'members-behind'],
  ['no majority of the members agreed in time: b1 did not respond', 'no-majority'],
  ['b2 does not respond at 127.0.0.1:3004: start it first', 'new-node-unreachable'],
  ['this region has not finished copying the data of region us', 'copy-incomplete'],
  ['the cluster serves no lists until its restore from a backup is complete', 'restore-pending'],
  ['unknown request', 'unknown-supervisor-call'],
])('the message "%s" of an earlier release means %s', (message, reasonCode) =>
  expect(reasonCodeOf(new CommandError(message, { cause: { status: 409 } }))).toBe(reasonCode),
);

// Do not change these texts: the commands and drills of earlier releases match on them.
it.each([
  ['has not heard of its cluster', 'store/src/node/membership/member-changes.ts', 2],
  ['not known to have left', 'store/src/node/membership/member-changes.ts', 1],
  ['no majority of the members', 'store/src/node/membership/epoch-agreement.ts', 1],
  ['does not respond at', 'store/src/node/membership/newcomer-check.ts', 1],
  ['has not finished copying', 'store/src/node/regions/region-changes.ts', 1],
  ['no such fault', 'cluster/admin-api/fault-routes.ts', 1],
])('messages still contain "%s", for earlier releases', (text, file, count) => {
  const lines = readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8').split('\n');
  expect(lines.filter((line) => !/^\s*(\*|\/)/.test(line) && line.includes(text))).toHaveLength(count);
});

it('the messages that earlier releases compare in full are unchanged', () =>
  expect([RESTORE_PENDING, UNKNOWN_REQUEST]).toEqual([
    'the cluster serves no lists until its restore from a backup is complete',
    'unknown request',
  ]));
