import type { MembersState } from '@app/admin-api';
import { nodeId } from '@app/contracts';
import { expect, it } from 'vitest';
import { changeLines, detailLines, openByMistake } from './status-report.js';
import type { Survey } from './status/survey.js';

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

it('status names only the change if the node does not report its progress, and says nothing without one', () => {
  expect(changeLines({ next: [], history, change: null })).toEqual(['in progress: b2 joins']);
  expect(changeLines({ next: null, history, change: null })).toEqual([]);
});

it('status counts hosts, and combines the imbalances of their workers', () => {
  const members = ['a1', 'a1-w2', 'b1', 'b1-w2', 'c1'].map((node) => ({
    node,
    weight: 1,
    ...(node.includes('-') && { workerOf: node.slice(0, 2) }),
  }));
  const imbalances = [
    { node: 'a1', share: 0.16, deviation: 0.3 },
    { node: 'a1-w2', share: 0.17, deviation: 0.36 },
    { node: 'b1-w2', share: 0.1, deviation: -0.06 },
  ];
  const survey = { record: { processes: [] }, stores: new Map(), gateways: new Map() } as unknown as Survey;
  const state = { epoch: 3, survive: 'zone', members, next: null, imbalances } as unknown as MembersState;
  expect(detailLines(survey, state).map((line) => line.split(' than')[0])).toEqual([
    'epoch 3, 3 members, created with --survive zone',
    'a1 holds 33% of all copies, 33% more',
    'b1-w2 holds 10% of all copies, 6% less',
  ]);
});

it('status names the command that finishes an upgrade, until the latest data format is active', () => {
  const state = { epoch: 1, members: [], next: null, imbalances: [] } as unknown as MembersState;
  const linesWith = (active: string[]): string => {
    const stores = new Map([['a1', { store: { membership: { features: { active, waiting: [] } } } }]]);
    return detailLines({ record: { processes: [] }, stores, gateways: new Map() } as unknown as Survey, state).join();
  };
  expect(linesWith(['regions'])).toMatch(/no longer need a rollback, run: .*triptych upgrade --finish/);
  for (const format of ['data format 10', 'data format 11'])
    expect(linesWith([format])).toMatch(/no longer possible, so run: .*triptych upgrade --finish/);
  expect(linesWith(['data format 9'])).not.toContain('upgrade');
});

it('status shows where an index is being built, or has paused', () => {
  const phases = { a1: 'building', b1: 'paused', c1: 'building', d1: 'ready' };
  const stores = new Map(
    Object.entries(phases).map(([node, phase]) => [
      node,
      { store: { membership: {}, indexes: [{ index: 'user-sets/wishes', phase }] } },
    ]),
  );
  expect(detailLines({ record: { processes: [] }, stores, gateways: new Map() } as unknown as Survey, null)).toEqual([
    'indexed lists: wishes',
    'the index of wishes is being built on a1, c1',
    'the index of wishes has paused its build for lack of disk space on b1',
  ]);
});

function openAmong(reports: Record<string, object>): string[] {
  const processes = Object.keys(reports).map((name) => ({ name, role: 'gateway' }));
  const gateways = new Map(Object.entries(reports));
  return openByMistake({ record: { processes }, stores: new Map(), gateways, clocks: new Map() } as unknown as Survey);
}

it('a gateway is open by mistake only if others require tokens, and nobody has chosen that for it', () => {
  const open = { byDefault: { isOpen: true }, byChoice: { isOpen: true, isOpenByChoice: true }, ofEarlierRelease: {} };
  expect(openAmong(open)).toEqual([]);
  expect(openAmong({ ...open, guarded: { isOpen: false } })).toEqual(['byDefault']);
  expect(openAmong({ byOldRecord: { ...open.byChoice, problems: [{ kind: 'access', detail: '' }] } })).toEqual(['byOldRecord']);
});
