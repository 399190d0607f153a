import { nodeId, type NodeId } from '@app/contracts';
import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { favorites } from '../../testing/operations.js';
import { testCluster } from '../../testing/test-cluster.js';
import { watchSilence } from './silence-watch.js';

const [B1, C1] = [nodeId('b1'), nodeId('c1')];

function scene() {
  const clock = new SimClock();
  const [silent, doubted, found, stalls] = [new Set<NodeId>(), new Set<NodeId>(), [] as string[], [] as number[]];
  /** How late timers run, ms. */
  const late = { ms: 0 };
  const slowClock = {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    after: (delayMs: number, task: () => void) => clock.after(delayMs + late.ms, task),
  };
  const detector = {
    isSilent: (node: NodeId) => silent.has(node),
    probeIfQuiet: (node: NodeId) => void doubted.add(node),
    processStalled: (lateMs: number) => void stalls.push(lateMs),
  };
  const ports = { clock: slowClock, detector };
  const cancel = watchSilence(
    ports,
    [B1, C1],
    () => [B1, C1],
    (node) => found.push(`${node} at ${clock.monotonicMs()}`),
  );
  return { clock, silent, doubted, found, stalls, late, cancel };
}

it('checks after 42 ms and then every 20 ms until it is cancelled', () => {
  const { clock, silent, doubted, found, cancel } = scene();
  silent.add(C1);
  clock.advance(41);
  expect([...doubted, ...found]).toEqual([]);
  clock.advance(21);
  expect([[...doubted], found]).toEqual([
    [B1, C1],
    ['c1 at 42', 'c1 at 62'],
  ]);
  cancel();
  clock.advance(1_000);
  expect([found.length, clock.pending]).toEqual([2, 0]);
});

it('judges nobody when a check runs late, and reports that the process stood still', () => {
  const { clock, silent, found, stalls, late, cancel } = scene();
  silent.add(B1);
  late.ms = 300;
  clock.advance(42);
  late.ms = 0;
  clock.advance(320);
  expect([found, stalls]).toEqual([['b1 at 42'], [300]]);
  clock.advance(20);
  expect(found).toEqual(['b1 at 42', 'b1 at 382']);
  cancel();
});

it('a busy process with occasional stalls still notices a peer that is cut off', () => {
  const cluster = testCluster();
  cluster.add('ann', 'heat', { via: 'a1' });
  cluster.crash('c1');
  cluster.advance(10_000);
  cluster.isolate('b1');
  for (let second = 0; second < 8; second++) {
    for (let read = 0; read < 100; read++) {
      cluster.begin(cluster.node('a1').list({ ...favorites('ann'), limit: 20, level: 'QUORUM' }, cluster.context(5_000)));
      cluster.advance(10);
    }
    cluster.stop('a1');
    cluster.advance(60);
    cluster.goOn('a1');
  }
  expect(cluster.node('a1').stats().peers[B1]!.state).toBe('down');
});
