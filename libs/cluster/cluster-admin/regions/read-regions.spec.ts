import { expect, it } from 'vitest';
import { CommandError } from '@app/terminal';
import type { AdminConnection } from '../admin-call.js';
import { readRegionStatus, regionLines, requireRegions } from './read-regions.js';

const UNKNOWN_CALL = new CommandError('unknown admin call', { cause: { status: 404 } });
const STORE = { regions: { name: 'eu', state: 'serving', epoch: 1, nowMs: 0, links: [] } };

/** `responses` maps each process to its responses by path, or to null if the process has exited. */
function clusterOf(responses: Readonly<Record<string, Readonly<Record<string, object>> | null>>): AdminConnection {
  const processes = Object.entries(responses).map(([name, paths]) => ({
    name,
    role: name.startsWith('gateway') ? 'gateway' : 'store',
    state: paths === null ? 'exited' : 'running',
  }));
  const admin = async ({ name }: { name: string }, { path }: { path: string }): Promise<object> => {
    const response = responses[name]![path] ?? UNKNOWN_CALL;
    if (response instanceof Error) throw response;
    return response;
  };
  return { status: async () => ({ clusterId: 'c1', processes }), admin } as unknown as AdminConnection;
}

it.each([
  [/c1 is unreachable \(no store node is running\).*--data or --context/, { a1: null }],
  [/c1 is unreachable \(a1: timed out\)/, { a1: { regions: new Error('timed out') } }],
  [
    /c1 has not been bootstrapped yet: waiting for 2 more zones$/,
    { a1: { state: { notReadyReason: 'waiting for 2 more zones' } } },
  ],
  [/c1 is unreachable \(a1 did not report its region\)/, { a1: { state: new Error('timed out') } }],
  [/c1 has no store nodes/, { gateway: {} }],
])('names the cause if no store node reports its region: %s', (message, responses) =>
  expect(requireRegions(clusterOf(responses))).rejects.toThrow(message),
);

it('takes the drain status from the gateway with the latest settings', async () => {
  const statusWith = (...states: object[]) =>
    readRegionStatus(clusterOf({ a1: STORE, ...Object.fromEntries(states.map((state, at) => [`gateway${at}`, { state }])) }));
  const drained = { drained: true, settingsVersion: 2 };
  expect(regionLines(await statusWith({ drained: false, settingsVersion: 1 }, new Error('timed out'), drained))).toEqual([
    'region eu is serving, but drained: its gateways send devices to other regions',
  ]);
  expect(regionLines(await statusWith(drained, { drained: false, settingsVersion: 3 }))).toEqual([]);
  expect(await statusWith(new Error('timed out'))).toMatchObject({ drained: null });
});

it('says which store nodes a failure belongs to while the others reach the linked region', async () => {
  const storeWith = (problem: string | null) => {
    const link = { name: 'us', clusterId: 'c2', watermarkMs: null, progress: 0, delayMs: null, outboxBytes: 0 };
    return { regions: { ...STORE.regions, links: [{ ...link, reachable: problem === null, problem }] } };
  };
  const linesWith = async (a1: object, b1: object, c1: object) =>
    regionLines(await requireRegions(clusterOf({ a0: { regions: new Error('timed out') }, a1, b1, c1 } as never))).filter(
      (line) => /reach|ECONNREFUSED/.test(line),
    );
  const [up, down] = [storeWith(null), storeWith('ECONNREFUSED')];
  expect(await linesWith(up, up, up)).toEqual(['link to us: reachable']);
  expect(await linesWith(down, down, down)).toEqual(['link to us: unreachable', '  ECONNREFUSED']);
  expect(await linesWith(down, up, down)).toEqual([
    'link to us: reachable from some store nodes',
    '  a1, c1 cannot reach us: ECONNREFUSED',
  ]);
});
