/**
 * Tests how a node judges its peers: first the detector alone, with a simulated clock and scripted peers, and then in clusters.
 */
import { Subscription } from 'rxjs';
import { nodeId, type NodeId } from '@app/contracts';
import { Activity, SeededRandom, SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { codeOf } from '../../testing/code-of.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { FailureDetector, FAILURE_DETECTOR_SETTINGS } from './failure-detector.js';

const [B1, C1] = [nodeId('b1'), nodeId('c1')];
const SETTINGS = FAILURE_DETECTOR_SETTINGS;
/** A silent peer is detected no later than the second beat after its timeout. */
const FOUND_WITHIN_MS = SETTINGS.heartbeatMs + SETTINGS.downAfterMs + 2 * SETTINGS.beatMs;

/** Scripted peers that respond to pings after a millisecond, reject them, or stay silent. The local process can be stalled. */
class Scene {
  readonly clock = new SimClock();
  readonly behaviour = new Map<NodeId, 'answers' | 'refuses' | 'silent'>();
  readonly unconnected = new Set<NodeId>();
  readonly pings: { node: NodeId; atMs: number }[] = [];
  readonly stalls: number[] = [];
  /** When the current stall ends. Everything overdue then runs, timers before messages. */
  #stalledUntilMs = -Infinity;
  readonly detector: FailureDetector;

  constructor(peers: readonly NodeId[] = [B1, C1], { hasTicks = false } = {}) {
    const { clock } = this;
    const own = {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs: number, task: () => void) => clock.after(delayMs, () => this.#awake(task)),
    };
    const activity = new Activity(own);
    if (hasTicks) activity.start();
    this.detector = new FailureDetector({
      clock: hasTicks ? { ...own, activity } : own,
      random: new SeededRandom(3),
      peers: () => peers,
      isUnconnected: (node) => this.unconnected.has(node),
      ping: (node) => this.#ping(node),
      onBeat: () => {},
      onStall: (lateMs) => this.stalls.push(lateMs),
    });
  }

  /** Stalls the process for the given time, starting now. */
  stall(durationMs: number): void {
    this.#stalledUntilMs = this.clock.monotonicMs() + durationMs;
  }

  states(): string {
    return Object.entries(this.detector.stats().peers)
      .map(([node, { state, reason }]) => `${node} ${reason ?? state}`)
      .join(', ');
  }

  /** Runs until the peers have these states. Returns the elapsed time in milliseconds, or null on timeout. */
  until(states: string, withinMs: number): number | null {
    const fromMs = this.clock.monotonicMs();
    for (; this.clock.monotonicMs() - fromMs <= withinMs; this.clock.advance(1))
      if (this.states() === states) return this.clock.monotonicMs() - fromMs;
    return null;
  }

  #ping(node: NodeId): Subscription {
    this.pings.push({ node, atMs: this.clock.monotonicMs() });
    this.detector.requestSent(node);
    const subscription = new Subscription();
    const behaviour = this.behaviour.get(node) ?? 'answers';
    if (behaviour === 'silent') return subscription;
    const arrive = (): void => {
      if (subscription.closed) return;
      if (behaviour === 'answers') this.detector.replyReceived(node);
      else this.detector.connectionFailed(node);
      subscription.unsubscribe();
    };
    this.clock.after(1, () => this.#awake(arrive, 1));
    return subscription;
  }

  #awake(task: () => void, laterMs = 0): void {
    const leftMs = this.#stalledUntilMs - this.clock.monotonicMs();
    if (leftMs <= 0) task();
    else this.clock.after(leftMs + laterMs, () => this.#awake(task, laterMs));
  }
}

describe('[D6] a peer is down when it does not answer', () => {
  it('is suspect after 750 ms of silence, down after 1,500 ms, and up with its first answer', () => {
    const scene = new Scene();
    scene.clock.advance(5_000);
    expect(scene.states()).toBe('b1 up, c1 up');
    scene.behaviour.set(B1, 'silent');
    const silentAtMs = scene.clock.monotonicMs();
    expect(scene.until('b1 suspect, c1 up', 5_000)).toBeLessThanOrEqual(SETTINGS.heartbeatMs + SETTINGS.suspectAfterMs);
    expect(scene.detector.isDown(B1)).toBe(false);
    expect(scene.until('b1 silent, c1 up', 5_000)).not.toBeNull();
    const foundMs = scene.clock.monotonicMs() - silentAtMs;
    expect(foundMs).toBeGreaterThanOrEqual(SETTINGS.downAfterMs);
    expect(foundMs).toBeLessThanOrEqual(FOUND_WITHIN_MS);
    scene.clock.advance(60_000);
    scene.behaviour.set(B1, 'answers');
    expect(scene.until('b1 up, c1 up', 5_000)).toBeLessThanOrEqual(SETTINGS.retryMaxMs + 2);
  });

  it('is down on the third tick after its heartbeat, although the heartbeat was a little late', () => {
    const scene = new Scene([B1], { hasTicks: true });
    scene.clock.advance(5_100);
    scene.behaviour.set(B1, 'silent');
    const lateAtMs = scene.pings.at(-1)!.atMs + SETTINGS.heartbeatMs + 5;
    scene.clock.advance(lateAtMs - 10 - scene.clock.monotonicMs());
    scene.stall(10);
    scene.clock.advance(10);
    expect(scene.pings.at(-1)!.atMs).toBe(lateAtMs);
    expect(scene.until('b1 silent', 5_000)).toBe(SETTINGS.downAfterMs - 5);
  });

  it('is sent heartbeats only without other traffic, and any answer counts', () => {
    const scene = new Scene([B1]);
    for (let i = 0; i < 100; i++) {
      scene.detector.requestSent(B1);
      scene.detector.replyReceived(B1);
      scene.clock.advance(50);
    }
    expect(scene.pings).toEqual([]);
    scene.clock.advance(10_000);
    expect(scene.pings.length).toBeGreaterThanOrEqual(9);
    expect(scene.pings.length).toBeLessThanOrEqual(12);
  });

  it('is not down because of one lost answer, nor of one that nobody waited for', () => {
    const scene = new Scene([B1]);
    for (let i = 0; i < 200; i++) {
      scene.detector.requestSent(B1); // never answered
      scene.clock.advance(90);
      expect(scene.detector.isDown(B1)).toBe(false);
      expect(scene.detector.isSuspect(B1)).toBe(false);
    }
  });

  it('is down at once without a connection, until it answers', () => {
    const scene = new Scene();
    scene.clock.advance(2_300);
    scene.unconnected.add(B1);
    scene.behaviour.set(B1, 'refuses');
    expect(scene.states()).toBe('b1 unconnected, c1 up');
    scene.unconnected.delete(B1); // reconnecting is not an answer
    expect(scene.until('b1 up, c1 up', 5_000)).toBeNull();
    scene.behaviour.set(B1, 'answers');
    expect(scene.until('b1 up, c1 up', 5_000)).toBeLessThanOrEqual(SETTINGS.retryMaxMs + 2);
  });
});

describe('[D6] in a large cluster', () => {
  const PEERS = Array.from({ length: 71 }, (_, i) => nodeId(`n${String(i).padStart(2, '0')}`));
  const TURN_MS = (PEERS.length / SETTINGS.heartbeatsPerSecond) * 1_000 + SETTINGS.beatMs;
  const between = (scene: Scene, fromMs: number, toMs: number): NodeId[] =>
    scene.pings.filter(({ atMs }) => atMs >= fromMs && atMs < toMs).map(({ node }) => node);

  it.each([5, 6, 7, 24, 71])(
    'of %i quiet peers it sends heartbeats to six a second in turn, or to all if they are no more',
    (count) => {
      const scene = new Scene(PEERS.slice(0, count));
      scene.clock.advance(60_000);
      expect(between(scene, 10_000, 60_000).length / 50).toBeCloseTo(Math.min(count, 6), 0);
      const turnMs = count <= 6 ? 1_000 : (count / 6) * 1_000 + 2 * SETTINGS.beatMs;
      for (let fromMs = 1_000; fromMs + turnMs < 60_000; fromMs += 500)
        expect(new Set(between(scene, fromMs, fromMs + turnMs)).size).toBe(count);
    },
  );

  it('a peer with an open request is down as soon as in a small one; a quiet peer takes one more turn', () => {
    const scene = new Scene(PEERS);
    scene.clock.advance(20_000);
    const [awaited, quiet] = [PEERS[30]!, PEERS[50]!];
    scene.behaviour.set(awaited, 'silent').set(quiet, 'silent');
    const fromMs = scene.clock.monotonicMs();
    scene.detector.requestSent(awaited);
    scene.clock.advance(SETTINGS.downAfterMs + SETTINGS.beatMs);
    expect(scene.detector.isDown(awaited)).toBe(true);
    while (!scene.detector.isDown(quiet)) scene.clock.advance(10);
    expect(scene.clock.monotonicMs() - fromMs).toBeLessThanOrEqual(TURN_MS + FOUND_WITHIN_MS);
  });

  it('the nodes of a lost zone are probed about eight times a second in all, and at once when a request needs one', () => {
    const scene = new Scene(PEERS);
    const zone = PEERS.slice(0, 24);
    for (const node of zone) scene.behaviour.set(node, 'silent');
    scene.clock.advance(60_000);
    const asked = between(scene, 40_000, 60_000).filter((node) => zone.includes(node));
    expect(asked.length / 20).toBeLessThanOrEqual(10);
    expect(new Set(asked).size).toBe(24);
    for (const node of zone) scene.behaviour.set(node, 'answers');
    scene.detector.isSurelyDown(zone[0]!);
    scene.clock.advance(2);
    expect(scene.detector.isDown(zone[0]!)).toBe(false);
    scene.clock.advance((24 / SETTINGS.heartbeatsPerSecond) * 1_000);
    expect(zone.filter((node) => scene.detector.isDown(node))).toEqual([]);
  });
});

describe('[D7] a peer that is down is probed', () => {
  it('at growing intervals of up to a second, for as long as it takes', () => {
    const scene = new Scene([B1]);
    scene.behaviour.set(B1, 'refuses');
    scene.clock.advance(120_000);
    const gaps = scene.pings.slice(1).map(({ atMs }, i) => atMs - scene.pings[i]!.atMs);
    expect(Math.min(...gaps.slice(0, 3))).toBeLessThan(250);
    expect(Math.max(...gaps)).toBeLessThanOrEqual(SETTINGS.retryMaxMs);
    expect(Math.min(...gaps.slice(10))).toBeGreaterThanOrEqual(SETTINGS.retryMaxMs / 2);
    expect(new Set(gaps.slice(10).map(Math.round)).size).toBeGreaterThan(10); // spread over time
  });

  it('at once when it calls, but is up only when it answers', () => {
    const scene = new Scene([B1]);
    scene.behaviour.set(B1, 'silent');
    scene.clock.advance(30_000);
    scene.clock.advance(150);
    const asked = scene.pings.length;
    scene.detector.requestReceived(B1);
    scene.detector.requestReceived(B1);
    expect(scene.pings).toHaveLength(asked + 1);
    scene.clock.advance(90);
    expect(scene.detector.isDown(B1)).toBe(true);
    scene.behaviour.set(B1, 'answers');
    scene.clock.advance(20);
    scene.detector.requestReceived(B1);
    scene.clock.advance(1);
    expect(scene.detector.isDown(B1)).toBe(false);
  });
});

describe('[D8] a node that stood still doubts itself', () => {
  for (const durationMs of [700, 2_000, 30_000]) {
    it(`suspects nobody because of its own ${durationMs} ms, and ignores lost connections until it has asked again`, () => {
      const scene = new Scene();
      scene.clock.advance(5_200);
      scene.detector.requestSent(B1); // in flight when it happens
      scene.stall(durationMs);
      scene.clock.advance(durationMs);
      scene.detector.connectionFailed(B1); // during the stall, the peer gave up on this node and closed the connection
      const fromMs = scene.clock.monotonicMs();
      while (scene.clock.monotonicMs() - fromMs < 5_000) {
        expect(scene.detector.isDown(B1) || scene.detector.isDown(C1)).toBe(false);
        scene.clock.advance(1);
        expect([B1, C1].filter((node) => scene.detector.isSuspect(node))).toEqual([]);
      }
      expect(scene.stalls).toHaveLength(1);
      expect(scene.detector.stats()).toMatchObject({ stalls: 1 });
    });
  }

  it('finds peers that died in the meantime a little later', () => {
    const scene = new Scene();
    scene.clock.advance(5_200);
    scene.stall(20_000);
    scene.behaviour.set(C1, 'silent');
    scene.clock.advance(20_000);
    const foundMs = scene.until('b1 up, c1 silent', 20_000);
    expect(foundMs).toBeGreaterThanOrEqual(SETTINGS.downAfterMs);
    expect(foundMs).toBeLessThanOrEqual(FOUND_WITHIN_MS + SETTINGS.beatMs);
  });

  it('finds peers that died even if it stalls again and again', () => {
    const scene = new Scene();
    scene.behaviour.set(C1, 'silent');
    let foundAtMs: number | null = null;
    while (scene.clock.monotonicMs() < 60_000 && foundAtMs === null) {
      scene.stall(900);
      scene.clock.advance(950);
      if (scene.detector.isDown(C1)) foundAtMs = scene.clock.monotonicMs();
      expect(scene.detector.isDown(B1)).toBe(false);
    }
    expect(foundAtMs).not.toBeNull();
  });
});

/** Returns the state of node `of`, as node `name` sees it. */
const opinion = (cluster: TestCluster, name: string, of: string): string => {
  const { state, reason } = cluster.node(name).stats().peers[nodeId(of)]!;
  return reason ?? state;
};

/** Returns how long `act` takes, in milliseconds. */
function took(cluster: TestCluster, act: () => unknown): number {
  const fromMs = cluster.clock.monotonicMs();
  act();
  return cluster.clock.monotonicMs() - fromMs;
}

describe('[D6] in a cluster', () => {
  it('each node judges for itself: a third node knows nothing of a cut between two', () => {
    const cluster = testCluster();
    cluster.advance(2_000);
    cluster.network.cut('b1', 'a1'); // one direction is enough: no request between them is answered
    cluster.advance(4_000);
    expect([opinion(cluster, 'a1', 'b1'), opinion(cluster, 'b1', 'a1')]).toEqual(['silent', 'silent']);
    expect([
      opinion(cluster, 'c1', 'a1'),
      opinion(cluster, 'c1', 'b1'),
      opinion(cluster, 'a1', 'c1'),
      opinion(cluster, 'b1', 'c1'),
    ]).toEqual(['up', 'up', 'up', 'up']);
    cluster.add('ann', 'x', { via: 'a1' });
    expect(cluster.list('ann', { via: 'b1' })).toEqual(['x']);
    cluster.heal();
    cluster.advance(SETTINGS.retryMaxMs + 10);
    expect([opinion(cluster, 'a1', 'b1'), opinion(cluster, 'b1', 'a1')]).toEqual(['up', 'up']);
  });

  it('a process that returns is up at once, or a fifth of a second later if it was probed just before', () => {
    const cluster = testCluster();
    cluster.advance(2_000);
    cluster.crash('c1');
    expect(opinion(cluster, 'a1', 'c1')).toBe('unconnected');
    cluster.advance(20_000);
    cluster.start('c1');
    const startedAtMs = cluster.clock.monotonicMs();
    const upAfterMs = ['a1', 'b1'].map((name) => {
      cluster.clock.runUntil(() => opinion(cluster, name, 'c1') === 'up', 5_000);
      return cluster.clock.monotonicMs() - startedAtMs;
    });
    expect(Math.max(...upAfterMs)).toBeLessThan(210);
  });

  it('[D8] a process that was stopped for seconds is down for others, and takes nobody else for down when it continues', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.advance(2_300);
    cluster.stop('a1');
    cluster.advance(6_000);
    expect([opinion(cluster, 'b1', 'a1'), opinion(cluster, 'c1', 'a1')]).toEqual(['silent', 'silent']);
    cluster.goOn('a1');
    for (let i = 0; i < 3_000; i++) {
      cluster.advance(1);
      if (cluster.node('a1').stats().stalls > 0)
        expect([opinion(cluster, 'a1', 'b1'), opinion(cluster, 'a1', 'c1')]).toEqual(['up', 'up']);
      if (i === 50) expect([opinion(cluster, 'b1', 'a1'), opinion(cluster, 'c1', 'a1')]).toEqual(['up', 'up']);
    }
    expect(cluster.node('a1').stats().stalls).toBe(1);
    expect(cluster.list('ann', { via: 'a1' })).toEqual(['x']);
  });

  it('stops with its node and leaves nothing behind', () => {
    const cluster = testCluster();
    cluster.isolate('a1');
    cluster.crash('c1');
    cluster.advance(5_000);
    for (const name of ['a1', 'b1']) cluster.node(name).stop();
    cluster.advance(5);
    expect(cluster.clock.pending).toBe(0);
    const scene = new Scene();
    scene.detector.stop();
    scene.clock.advance(100);
    scene.detector.connectionFailed(B1); // its connection closes
    expect(scene.clock.pending).toBe(0);
  });
});

describe('[D6] a quiet peer is silent long before it is down', () => {
  /** Behaves like a waiting request: asks for a probe, and checks the peer every 20 ms. */
  function silentAfterMs(scene: Scene, node: NodeId, withinMs: number): number | null {
    const fromMs = scene.clock.monotonicMs();
    for (; scene.clock.monotonicMs() - fromMs <= withinMs; scene.clock.advance(20)) {
      scene.detector.probeIfQuiet(node);
      if (scene.detector.isSilent(node, [B1, C1])) return scene.clock.monotonicMs() - fromMs;
    }
    return null;
  }

  it('within 150 ms of a request that waits for it, until it answers', () => {
    const scene = new Scene();
    scene.clock.advance(6_100);
    scene.behaviour.set(B1, 'silent');
    expect(silentAfterMs(scene, B1, 500)).toBeLessThan(150);
    expect([scene.detector.isSilent(C1, [B1, C1]), scene.states()]).toEqual([false, 'b1 up, c1 up']);
    scene.behaviour.set(B1, 'answers');
    scene.clock.advance(110);
    scene.detector.probeIfQuiet(B1);
    scene.clock.advance(2);
    expect(scene.detector.isSilent(B1, [B1, C1])).toBe(false);
  });

  it.each([
    { tookMs: 20, laterMs: 0, expectedMs: SETTINGS.suspectAfterMs },
    { tookMs: 3, laterMs: 0, expectedMs: 300 },
    { tookMs: 300, laterMs: 2_000, expectedMs: 120 },
  ])('after $expectedMs ms, $laterMs ms after an epoch that took this node $tookMs ms', ({ tookMs, laterMs, expectedMs }) => {
    const scene = new Scene();
    scene.clock.advance(6_100);
    scene.detector.epochApplied(tookMs);
    scene.clock.advance(laterMs);
    scene.behaviour.set(B1, 'silent');
    expect(silentAfterMs(scene, B1, 1_000)).toSatisfy((ms: number) => ms >= expectedMs && ms < expectedMs + 50);
  });

  it('as soon after a stall, if its last message was the response to another request', () => {
    const scene = new Scene();
    scene.clock.advance(6_100);
    // This extends the timeout to 300 ms.
    scene.detector.processStalled(100);
    scene.detector.requestSent(B1);
    scene.detector.replyReceived(B1);
    scene.behaviour.set(B1, 'silent');
    expect(silentAfterMs(scene, B1, 2_000)).toBeLessThanOrEqual(340);
  });

  it('as soon after slow probes, if its last message was the response to another request', () => {
    const scene = new Scene();
    scene.clock.advance(6_100);
    scene.behaviour.set(B1, 'silent');
    for (const _ of ['first', 'second']) {
      scene.clock.advance(50);
      scene.detector.probeIfQuiet(B1);
      scene.clock.advance(60);
      scene.detector.replyReceived(B1);
    }
    scene.clock.advance(50);
    scene.detector.requestSent(B1);
    scene.detector.replyReceived(B1);
    expect(silentAfterMs(scene, B1, 2_000)).toBeLessThanOrEqual(160);
  });

  it('but not before it is down if the other replica was lost earlier: then nobody else has a quorum', () => {
    const scene = new Scene();
    scene.clock.advance(6_100);
    scene.unconnected.add(C1);
    scene.behaviour.set(C1, 'refuses');
    scene.clock.advance(1_100);
    scene.behaviour.set(B1, 'silent');
    expect(silentAfterMs(scene, B1, SETTINGS.downAfterMs - 100)).toBeNull();
    expect(silentAfterMs(scene, B1, FOUND_WITHIN_MS)).not.toBeNull();
    expect(scene.states()).toBe('b1 silent, c1 unconnected');
  });

  it('but not for unanswered requests while it gives signs of life', () => {
    const scene = new Scene();
    for (let question = 0; question < 50; question++) {
      scene.detector.requestSent(B1); // hangs
      expect(silentAfterMs(scene, B1, 300)).toBeNull();
    }
  });

  it('but not if it was this process that stood still', () => {
    const scene = new Scene();
    scene.clock.advance(6_100);
    scene.detector.requestSent(B1);
    scene.detector.probeIfQuiet(B1);
    scene.stall(180);
    scene.clock.advance(180);
    // The timer is late, and runs before the response is read.
    expect(scene.detector.isSilent(B1, [B1, C1])).toBe(true);
    scene.detector.processStalled(180);
    expect(scene.detector.isSilent(B1, [B1, C1])).toBe(false);
    scene.clock.advance(5);
    expect(silentAfterMs(scene, B1, 500)).toBeNull();
  });
});

describe('[D9] an opinion is not an answer', () => {
  it('a minority refuses at once what it cannot reach, with needed and alive, and serves what it can', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.isolate('a1');
    expect(codeOf(() => cluster.list('ann', { via: 'a1', timeoutMs: 500 }))).toBe('STORE_READ_TIMEOUT');
    cluster.advance(4_000);
    for (const act of [
      () => cluster.list('ann', { via: 'a1' }),
      () => cluster.add('ann', 'y', { via: 'a1' }),
      () => cluster.remove('ann', 'x', { via: 'a1' }),
    ]) {
      const refusal = expect.objectContaining({
        code: 'STORE_QUORUM_UNAVAILABLE',
        applied: 'no',
        message: 'not enough replicas (2 required, 1 available)',
        details: expect.objectContaining({ needed: 2, alive: 1 }),
      });
      expect(took(cluster, () => expect(act).toThrow(refusal))).toBe(0);
    }
    expect(cluster.list('ann', { via: 'a1', level: 'ONE' })).toEqual(['x']);
    // Ten minutes later, the node still knows that its peers are down.
    cluster.advance(600_000);
    expect(took(cluster, () => expect(codeOf(() => cluster.list('ann', { via: 'a1' }))).toBe('STORE_QUORUM_UNAVAILABLE'))).toBe(
      0,
    );
  });

  it('ends with the partition: within a second, and with traffic for the next request but one', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.isolate('a1');
    cluster.advance(10_000);
    cluster.heal();
    const healedAtMs = cluster.clock.monotonicMs();
    while (codeOf(() => cluster.list('ann', { via: 'a1' })) !== 'none') cluster.advance(10);
    expect(cluster.clock.monotonicMs() - healedAtMs).toBeLessThan(130);

    cluster.isolate('a1');
    cluster.advance(10_000);
    cluster.heal();
    cluster.advance(SETTINGS.retryMaxMs + 2);
    expect(cluster.add('ann', 'y', { via: 'a1' })).not.toBeNull();
  });

  it('fails no request when it is old: the replicas are asked', () => {
    const failureDetector = { ...SETTINGS, retryMinMs: 600_000, retryMaxMs: 600_000 };
    const cluster = testCluster({ settings: { failureDetector } });
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.isolate('a1');
    cluster.advance(30_000);
    cluster.heal();
    expect([opinion(cluster, 'a1', 'b1'), opinion(cluster, 'a1', 'c1')]).toEqual(['silent', 'silent']);
    expect(cluster.list('ann', { via: 'a1' })).toEqual(['x']);
    expect(opinion(cluster, 'a1', 'b1')).toBe('up');

    cluster.isolate('a1');
    cluster.advance(30_000);
    cluster.heal();
    expect(opinion(cluster, 'a1', 'b1')).toBe('silent');
    cluster.add('ann', 'y', { via: 'a1' });
    cluster.advance(50);
    for (const name of cluster.nodes) expect(cluster.locally(name, 'ann')).toEqual(['x', 'y']);
  });

  it('a replica that is known to be down delays no request', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.isolate('b1');
    cluster.advance(5_000);
    for (let i = 0; i < 20; i++) {
      expect(took(cluster, () => expect(cluster.list('ann', { via: 'a1' })).toEqual(['x']))).toBeLessThan(3);
      expect(took(cluster, () => cluster.add('ann', 'x', { via: 'c1' }))).toBeLessThan(10);
    }
  });

  it('a refusal says how many can vote, whatever the level', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x', { via: 'a1' });
    cluster.crash('c1');
    const refusal = expect.objectContaining({
      code: 'STORE_QUORUM_UNAVAILABLE',
      message: 'not enough replicas (3 required, 2 available)',
      details: expect.objectContaining({ needed: 3, alive: 2 }),
    });
    expect(() => cluster.list('ann', { via: 'a1', level: 'ALL' })).toThrow(refusal);
    expect(() => cluster.add('ann', 'y', { via: 'a1', level: 'ALL' })).toThrow(refusal);
  });
});
