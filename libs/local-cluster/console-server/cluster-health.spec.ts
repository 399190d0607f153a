import type { StoreReport } from '@app/admin-api';
import { surveyCluster, survivalVerdict } from '@app/cluster-admin';
import type { ConsoleState } from '@app/contracts';
import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { ClusterPoller } from './cluster-poller.js';
import { ConsoleFeed, HEALTH_KEPT_MS } from './console-feed.js';
import { SampleCluster } from './testing/sample-states.js';

/** A console that believes that it has cut off every zone, which must have no effect on what it shows. */
function watched() {
  const [cluster, clock] = [new SampleCluster(), new SimClock()];
  const poller = new ClusterPoller(cluster, cluster.record, clock);
  const processes = () => cluster.processes;
  const feed = new ConsoleFeed({ clock, poller, ...cluster.record, hasFaults: true, processes, faultOf: () => 'cut' });
  const state = {} as ConsoleState;
  const watch = () => feed.watch({ send: (_, data) => Boolean(Object.assign(state, JSON.parse(data))) }, null);
  const pass = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left--) {
      clock.advance(1_000);
      await new Promise(setImmediate);
    }
  };
  const shown = () => [state.verdict?.level, state.verdict?.summary, state.zones.map((zone) => zone.state).join()];
  return { cluster, poller, feed, state, watch, pass, shown };
}

const reaching = (...nodes: string[]): StoreReport => ({
  notReadyReason: nodes.length > 1 ? null : 'it is cut off from a quorum of replicas',
  peers: Object.fromEntries(['a1', 'b1', 'c1'].map((node) => [node, { state: nodes.includes(node) ? 'up' : 'down' }])),
});
const AT_RESERVE: StoreReport = { problems: [{ kind: 'disk-reserve', detail: 'its disk has reached the reserve' }] };
const SILENT = { b1: null, 'gateway-b1': null, c1: null, 'gateway-c1': null };
const [SURVIVES, UNAVAILABLE] = ['survives the loss of any zone', 'some lists may be unavailable now'];

it.each<[string, SampleCluster['reports'], string, string, string]>([
  ['no fault', {}, 'healthy', SURVIVES, 'up,up,up'],
  ['a silent gateway', { 'gateway-a1': null }, 'qualified', SURVIVES, 'partly up,up,up'],
  ['a problem', { a1: { problems: [{ kind: 'disk-low', detail: '' }] } }, 'qualified', SURVIVES, 'up,up,up'],
  [
    'one zone cut off',
    { a1: reaching('a1', 'b1'), b1: reaching('a1', 'b1'), c1: reaching('c1') },
    'negative',
    'does not survive the loss of zone a or zone b',
    'up,up,cut off',
  ],
  [
    'all zones partitioned',
    { a1: reaching('a1'), b1: reaching('b1'), c1: reaching('c1') },
    'negative',
    UNAVAILABLE,
    'cut off,cut off,cut off',
  ],
  ['two frozen zones', { a1: reaching('a1'), ...SILENT }, 'negative', UNAVAILABLE, 'no quorum,unreachable,unreachable'],
  [
    'two full disks',
    { a1: AT_RESERVE, b1: AT_RESERVE },
    'negative',
    'adds fail now for lack of room on a1, b1',
    'disk full,disk full,up',
  ],
])('with %s, the console shows the verdict of status, and what each zone reports', async (_, reports, ...expected) => {
  const { cluster, watch, pass, shown } = watched();
  watch();
  cluster.reports = reports;
  await pass(2);
  expect(shown()).toEqual(expected);
  expect(shown()[1]).toBe(survivalVerdict(await surveyCluster(cluster)).summary);
});

it('after a full stop, the console says why it cannot tell', async () => {
  const { cluster, state, watch, pass, shown } = watched();
  watch();
  await pass(2);
  cluster.isStopped = true;
  await pass(2);
  expect(shown()).toEqual(['negative', 'cannot tell, because no store node responds', 'unreachable,unreachable,unreachable']);
  expect(state.verdict!.details).toEqual([{ detail: 'no store node responds: connection refused', remedy: null }]);
});

describe('nothing is green', () => {
  const CHECKING = [undefined, undefined, 'checking,checking,checking'];

  it('before the first poll, even if an earlier browser saw a healthy cluster', async () => {
    const { watch, pass, shown } = watched();
    const leave = watch();
    expect(shown()).toEqual(CHECKING);
    await pass(2);
    leave();
    await pass(10);
    watch();
    expect(shown()).toEqual(CHECKING);
  });

  it('while a poll hangs', async () => {
    const { poller, watch, pass, shown } = watched();
    watch();
    await pass(2);
    poller.poll = () => new Promise(() => {});
    await pass(HEALTH_KEPT_MS / 1_000 + 1);
    expect(shown()).toEqual(CHECKING);
  });

  it('between the pause of two zones and the next poll', async () => {
    const { cluster, feed, watch, pass, shown } = watched();
    watch();
    await pass(2);
    cluster.processes = cluster.processes.map((one) => (one.zone === 'a' ? one : { ...one, state: 'paused' }));
    feed.processesChanged();
    expect(shown()).toEqual([undefined, undefined, 'up,paused,paused']);
    await pass(2);
    expect(shown().slice(0, 2)).toEqual(['negative', UNAVAILABLE]);
  });
});
