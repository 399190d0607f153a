/** The waits of `members add` in production, in virtual time. test/system/deploy/members.spec.ts has the changes that complete. */
import { expect, it } from 'vitest';
import { CommandError, type Output } from '@app/terminal';
import type { ClusterConnection } from '../cluster-connection.js';
import { changeHosts } from './host-nodes.js';

const MINUTE_MS = 60_000;
const [A1, B2] = [
  { node: 'a1', zone: 'a' },
  { node: 'b2', zone: 'b' },
];
const STABLE = { epoch: 1, phase: 'stable', members: [A1], next: null, adopted: ['a1', 'b2'], slotsLeft: {}, history: [] };
const JOINT = { ...STABLE, epoch: 2, phase: 'joint', next: [A1, B2], slotsLeft: { b2: 9 } };

/** Runs `members add` for the invited host b2. No store node responds while `membersAt` returns null. */
async function add(membersAt: (nowMs: number) => object | null) {
  let nowMs = 0;
  const clock = {
    wallMs: () => Date.now(),
    monotonicMs: () => nowMs,
    after(_: number, task: () => void) {
      if ((nowMs += 10_000) > 600 * MINUTE_MS) throw new Error('the command is still waiting');
      queueMicrotask(task);
      return () => {};
    },
  };
  const respond = async (body: object | null) => {
    if (membersAt(nowMs) === null) throw new CommandError('no store node responds: a.example:3002');
    return body;
  };
  const cluster = {
    status: () => respond({ processes: ['a1', 'b2'].map((name) => ({ name, role: 'store', state: 'running' })) }),
    call: () => respond({ processes: [{ name: 'b2', role: 'store', zone: 'b', address: null, join: { by: 'ann' } }] }),
    admin: () => respond(membersAt(nowMs)),
  } as unknown as ClusterConnection;
  const shown = new Set<string | undefined>();
  const output: Output = {
    print: (line) => shown.add(line),
    warn: (line) => shown.add(line),
    progress: () => ({ update: ({ detail }) => shown.add(detail), end() {} }),
  };
  const error = await changeHosts(cluster, { kind: 'add', zone: undefined }, output, clock).catch((thrown: Error) => thrown);
  return { message: error?.message, minutes: Math.round(nowMs / MINUTE_MS), shown: [...shown] };
}

it.each([
  ['before', STABLE],
  ['during', JOINT],
])('says that no store node responds %s the change, and fails after two minutes of it', async (_, members) => {
  expect(await add((nowMs) => (nowMs < MINUTE_MS ? members : null))).toEqual({
    message: expect.stringMatching(/^stopped waiting after .*: no store node responds/),
    minutes: 3,
    shown: expect.arrayContaining([expect.stringContaining('no store node responds')]),
  });
});

it.each([
  [STABLE, 'it is not running'],
  [JOINT, 'b2 needs 9'],
])('fails after an hour without progress, and gives the reason', async (members, reason) => {
  expect(await add(() => members)).toMatchObject({ message: expect.stringContaining(reason), minutes: 60 });
});

it('waits through short outages for as long as rows are moving', async () => {
  const done = { ...STABLE, epoch: 3, members: [A1, B2] };
  const moving = { ...JOINT, change: { isStuck: false } };
  const membersAt = (nowMs: number) =>
    nowMs >= 200 * MINUTE_MS ? done : nowMs % (90 * MINUTE_MS) >= 89 * MINUTE_MS ? null : moving;
  expect(await add(membersAt)).toMatchObject({ message: undefined, minutes: 200 });
});
