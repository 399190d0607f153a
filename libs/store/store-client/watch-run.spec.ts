import { describe, expect, it } from 'vitest';
import {
  type ErrorCode,
  type Item,
  type NodeId,
  nodeId,
  TriptychError,
  WATCH_BEAT_MS,
  type WatchEvent,
  type WatchRequest,
} from '@app/contracts';
import { MemoryBudget } from '@app/list-store';
import { SeededRandom, SimClock } from '@app/time';
import { Observable, type Subscriber } from 'rxjs';
import { OPENING_MAX, WatchOpenings } from './watch-openings.js';
import { runWatch, type WatchPolicy } from './watch-run.js';

const POLICY: WatchPolicy = { silenceMs: 1_500, retryMs: [100, 1_000], vainMs: 2_000, homeAfterMs: 10_000 };
const itemOf = (item: string): Item => ({ item, position: item, value: Uint8Array.of(1), writtenAtMs: 0 });
const seenOf = (text: string): Uint8Array => Buffer.from(text);

interface Call {
  readonly node: string;
  readonly seen: string | null;
  readonly atLeast: string | null;
  readonly atMs: number;
  readonly subscriber: Subscriber<WatchEvent>;
  isOpen: boolean;
}

/** Three fake replicas (a1, b1 and c1) whose events the test controls. */
class Scene {
  readonly clock = new SimClock();
  readonly budget = new MemoryBudget(64 * 1024 * 1024);
  readonly openings = new WatchOpenings(this.clock);
  readonly calls: Call[] = [];
  readonly heard: string[] = [];
  readonly failures: string[] = [];
  candidates = ['a1', 'b1', 'c1'];
  row = { table: 'favorites', row: 'ada' };
  onFailure: (node: string) => void = () => {};
  /** What the session has seen of the row. */
  atLeast: string | undefined;
  /** How a node responds to a new call automatically. By default, it does nothing. */
  answers: (call: Call) => void = () => {};

  watch(seen?: string, deadlineMs = Infinity) {
    const { clock, atLeast } = this;
    const request: WatchRequest = {
      ...this.row,
      ...(seen !== undefined && { seen: seenOf(seen) }),
      ...(atLeast !== undefined && { atLeast: seenOf(atLeast) }),
    };
    return runWatch({
      request,
      clock,
      random: new SeededRandom(1),
      policy: POLICY,
      budget: this.budget,
      openings: this.openings,
      deadlineMs,
      candidates: () => this.candidates.map((name) => nodeId(name)),
      call: (node, asked) => this.#call(node, asked),
      onFailure: (node, error) => {
        this.failures.push(`${node} ${error?.code ?? 'silent'}`);
        this.onFailure(node);
      },
    }).subscribe({
      next: (event) =>
        this.heard.push(
          event.kind === 'full'
            ? `full ${event.items.map(({ item }) => item).join(' ')}`
            : event.changes.map(({ kind, item }) => `${kind} ${item}`).join(' + '),
        ),
      error: (error: TriptychError) => this.heard.push(error.code),
    });
  }

  #call(node: NodeId, { seen, atLeast }: WatchRequest): Observable<WatchEvent> {
    return new Observable((subscriber) => {
      const textOf = (bytes?: Uint8Array): string | null => (bytes === undefined ? null : Buffer.from(bytes).toString());
      const call: Call = {
        node,
        seen: textOf(seen),
        atLeast: textOf(atLeast),
        atMs: this.clock.monotonicMs(),
        subscriber,
        isOpen: true,
      };
      this.calls.push(call);
      subscriber.add(() => (call.isOpen = false));
      this.answers(call);
    });
  }

  get last(): Call {
    return this.calls.at(-1)!;
  }

  get asked(): string[] {
    return this.calls.map(({ node, seen }) => `${node} ${seen ?? 'nothing'}`);
  }

  added(item: string, seen: string): void {
    this.last.subscriber.next({ kind: 'changes', changes: [{ kind: 'added', item, now: itemOf(item) }], seen: seenOf(seen) });
  }

  beat(seen: string): void {
    this.last.subscriber.next({ kind: 'changes', changes: [], seen: seenOf(seen) });
  }

  full(items: readonly string[], more: boolean, seen: string): void {
    this.last.subscriber.next({ kind: 'full', items: items.map(itemOf), more, seen: seenOf(seen) });
  }
}

const failing = (code: ErrorCode) => (call: Call) => call.subscriber.error(new TriptychError(code, code));

describe('a watch', () => {
  it('comes from the best replica, and a row that arrives in parts is one event', () => {
    const scene = new Scene();
    scene.watch();
    scene.full(['a', 'b'], true, 's1');
    expect(scene.heard).toEqual([]);
    scene.full(['c'], false, 's1');
    scene.added('d', 's2');
    scene.beat('s2');
    expect([scene.heard, scene.asked]).toEqual([['full a b c', 'added d'], ['a1 nothing']]);
  });

  it('starts with an event even if nothing has changed, and passes no heartbeats on', () => {
    const scene = new Scene();
    scene.watch('s0');
    scene.beat('s0');
    expect(scene.heard).toEqual(['']);
    scene.beat('s0');
    failing('WIRE_CONNECTION_LOST')(scene.last);
    scene.beat('s0');
    expect(scene.heard).toEqual(['']);
  });

  it.each<ErrorCode>([
    'WIRE_CONNECTION_LOST',
    'WIRE_UNREACHABLE',
    'STORE_DRAINING',
    'STORE_NOT_REPLICA',
    'STORE_NOT_SYNCED',
    'STORE_ROW_DAMAGED',
    'STORE_QUORUM_UNAVAILABLE',
    'WATCH_LIMIT',
    'WIRE_OVERLOADED',
  ])('goes on at the next replica, from what was heard last, when the one that feeds it fails: %s', (code) => {
    const scene = new Scene();
    scene.watch('s0');
    scene.added('a', 's1');
    failing(code)(scene.last);
    scene.added('b', 's2');
    expect([scene.heard, scene.asked, scene.failures]).toEqual([['added a', 'added b'], ['a1 s0', 'b1 s1'], [`a1 ${code}`]]);
  });

  it.each([undefined, 's0'])('asks for what its session has seen until the first event (after %s)', (seen) => {
    const scene = new Scene();
    scene.atLeast = 'session';
    scene.watch(seen);
    failing('WIRE_UNREACHABLE')(scene.last);
    scene.full(['a'], false, 's1');
    failing('WIRE_CONNECTION_LOST')(scene.last);
    expect(scene.calls.map(({ node, atLeast }) => `${node} ${atLeast}`)).toEqual(['a1 session', 'b1 session', 'a1 null']);
  });

  it('ignores a row that was cut off halfway', () => {
    const scene = new Scene();
    scene.watch();
    scene.full(['a'], true, 's1');
    failing('WIRE_CONNECTION_LOST')(scene.last);
    scene.full(['a', 'b'], false, 's2');
    expect([scene.heard, scene.asked]).toEqual([['full a b'], ['a1 nothing', 'b1 nothing']]);
  });

  it('gives up a silent replica within two seconds of its last event', () => {
    const scene = new Scene();
    scene.watch('s0');
    for (let beat = 0; beat < 10; beat++) {
      scene.clock.advance(WATCH_BEAT_MS);
      scene.beat(`s${beat}`);
    }
    expect(scene.asked).toEqual(['a1 s0']);
    const lastWordMs = scene.clock.monotonicMs();
    scene.clock.advance(1_999);
    expect(scene.asked[1]).toBe('b1 s9');
    expect(scene.calls[1]!.atMs - lastWordMs).toBe(1_500);
    expect([scene.calls[0]!.isOpen, scene.failures[0]]).toEqual([false, 'a1 silent']);
  });

  it('does not take its own blocked event loop for a replica’s silence', () => {
    const scene = new Scene();
    const { clock } = scene;
    scene.watch('s0');
    clock.advance(500);
    scene.beat('s1');
    clock.advance(900);
    // The event loop is blocked for 5 s. Timers then fire late, and before the waiting socket data is read.
    const monotonicMs = clock.monotonicMs.bind(clock);
    clock.monotonicMs = () => monotonicMs() + 5_000;
    clock.advance(550);
    expect(scene.asked).toEqual(['a1 s0']);
    scene.beat('s2');
    clock.advance(1_400);
    expect(scene.asked).toEqual(['a1 s0']);
    clock.advance(600);
    expect(scene.asked).toEqual(['a1 s0', 'b1 s2']);
  });

  it('ends when every replica has too many subscribers, but not while one of them failed for another reason', () => {
    const full = new Scene();
    full.answers = failing('WATCH_LIMIT');
    full.watch();
    expect([full.heard, full.calls.length, full.clock.pending]).toEqual([['WATCH_LIMIT'], 3, 0]);
    const hoping = new Scene();
    hoping.answers = (call) => failing(call.node === 'b1' && hoping.calls.length < 4 ? 'WIRE_UNREACHABLE' : 'WATCH_LIMIT')(call);
    hoping.watch();
    expect(hoping.heard).toEqual([]);
    hoping.clock.advance(1_000);
    expect([hoping.heard, hoping.calls.length]).toEqual([['WATCH_LIMIT'], 6]);
  });

  it('pauses when every replica has failed, longer each time, and hides up to two seconds of that', () => {
    const scene = new Scene();
    scene.answers = failing('STORE_QUORUM_UNAVAILABLE');
    scene.watch('s0');
    expect(scene.calls).toHaveLength(3);
    scene.clock.advance(1_990);
    const rounds = [...new Set(scene.calls.map(({ atMs }) => atMs))];
    const pauses = rounds.slice(1, 5).map((atMs, at) => atMs - rounds[at]!);
    expect(pauses[0]).toBeLessThanOrEqual(100);
    expect(pauses).toEqual(pauses.toSorted((one, other) => one - other));
    scene.answers = () => {};
    scene.clock.advance(1_000);
    scene.added('a', 's1');
    expect([scene.heard, scene.last.seen]).toEqual([['added a'], 's0']);
    // The two-second limit starts over with each new outage.
    scene.answers = failing('STORE_QUORUM_UNAVAILABLE');
    failing('WIRE_CONNECTION_LOST')(scene.last);
    scene.clock.advance(1_990);
    expect(scene.heard).toEqual(['added a']);
  });

  it.each<[string, Scene['answers']]>([
    ['fail', failing('STORE_QUORUM_UNAVAILABLE')],
    ['are silent', () => {}],
  ])('ends when all replicas %s for longer: the one cut off may be this client', (_, answers) => {
    const scene = new Scene();
    scene.watch('s0');
    scene.added('a', 's1');
    scene.answers = answers;
    failing('WIRE_CONNECTION_LOST')(scene.last);
    scene.clock.advance(3_000);
    expect([scene.heard, scene.clock.pending]).toEqual([['added a', 'STORE_QUORUM_UNAVAILABLE'], 0]);
  });

  it('does not end when its own blocked event loop has cost it all connections', () => {
    const scene = new Scene();
    const { clock } = scene;
    scene.watch('s0');
    scene.added('a', 's1');
    const monotonicMs = clock.monotonicMs.bind(clock);
    clock.monotonicMs = () => monotonicMs() + 5_000;
    clock.advance(1_500);
    scene.answers = failing('WIRE_UNREACHABLE');
    failing('WIRE_CONNECTION_LOST')(scene.last);
    scene.answers = () => {};
    clock.advance(100);
    scene.added('b', 's2');
    expect(scene.heard).toEqual(['added a', 'added b']);
  });

  it('ends when the request is refused, and at its deadline', () => {
    const refused = new Scene();
    refused.answers = failing('REQUEST_INVALID');
    refused.watch();
    const timed = new Scene();
    timed.watch('s0', 1_000);
    timed.clock.advance(1_000);
    expect([refused.heard, timed.heard, timed.calls[0]!.isOpen]).toEqual([['REQUEST_INVALID'], ['STORE_READ_TIMEOUT'], false]);
    expect([refused.clock.pending, timed.clock.pending]).toEqual([0, 0]);
  });

  it('returns to the best replica when that has recovered, and loses nothing', () => {
    const scene = new Scene();
    scene.watch('s0');
    failing('WIRE_CONNECTION_LOST')(scene.last);
    scene.candidates = ['b1', 'c1', 'a1'];
    const keepFed = (forMs: number): void => {
      for (let passedMs = 0; passedMs < forMs; passedMs += WATCH_BEAT_MS) {
        scene.beat('s1');
        scene.clock.advance(WATCH_BEAT_MS);
      }
    };
    keepFed(20_000);
    expect(scene.asked).toEqual(['a1 s0', 'b1 s0']);
    scene.candidates = ['a1', 'b1', 'c1'];
    keepFed(10_000);
    expect(scene.asked.slice(2)).toEqual(['a1 s1']);
    expect(scene.calls.map(({ isOpen }) => isOpen)).toEqual([false, false, true]);
  });

  it('leaves nothing behind: 10,000 of them, unsubscribed at any moment', () => {
    const scene = new Scene();
    const random = new SeededRandom(7);
    const open: ReturnType<Scene['watch']>[] = [];
    scene.answers = (call) => {
      const fate = random.fraction();
      if (fate < 0.3) failing('WIRE_UNREACHABLE')(call);
      else if (fate < 0.5) call.subscriber.next({ kind: 'full', items: [], more: random.fraction() < 0.5, seen: seenOf('s') });
    };
    for (let watch = 0; watch < 10_000; watch++) {
      open.push(
        scene.watch(
          random.fraction() < 0.5 ? 's0' : undefined,
          random.fraction() < 0.2 ? scene.clock.monotonicMs() + random.below(2_000) : Infinity,
        ),
      );
      if (random.fraction() < 0.2) scene.clock.advance(random.below(50));
      while (open.length > 50 || random.fraction() < 0.4)
        open.splice(random.below(Math.max(1, open.length)), 1)[0]?.unsubscribe();
    }
    for (const subscription of open) subscription.unsubscribe();
    expect(scene.clock.pending).toBe(0);
    expect(scene.calls.filter(({ isOpen }) => isOpen)).toEqual([]);
    expect(scene.calls.length).toBeGreaterThan(10_000);
  });
});

it.each([3, 30])('%i watches collect the longest row within the budget, and each starts it at most twice', (count) => {
  const scene = new Scene();
  for (let watch = 0; watch < count; watch++) scene.watch();
  const items = [{ ...itemOf('a'), value: new Uint8Array(1024 * 1024) }];
  const sent = new Map<Call, number>();
  let mostBytes = 0;
  // The replica serves all its calls in turn, a part at a time.
  for (let turn = 0; turn < 500; turn++)
    for (const call of scene.calls.filter((one) => one.isOpen && sent.get(one) !== 14)) {
      sent.set(call, (sent.get(call) ?? 0) + 1);
      call.subscriber.next({ kind: 'full', items, more: sent.get(call)! < 14, seen: seenOf('s1') });
      mostBytes = Math.max(mostBytes, scene.budget.heldBytes);
    }
  expect(scene.heard).toEqual(Array(count).fill(`full${' a'.repeat(14)}`));
  expect(mostBytes).toBeLessThanOrEqual(64 * 1024 * 1024);
  expect([...sent.values()].reduce((sum, parts) => sum + parts)).toBeLessThanOrEqual(14 * count + 64 + count);
  expect(scene.calls.length).toBeLessThanOrEqual(2 * count);
  expect([scene.budget.heldBytes, scene.failures]).toEqual([0, []]);
});

describe('a burst of watches', () => {
  const COUNT = 20 * OPENING_MAX;
  const open = ({ subscriber }: Call) => {
    subscriber.next({ kind: 'full', items: [], more: false, seen: seenOf('s') });
  };
  /** Responds after a delay, and then sends beats. */
  const openAfter = (scene: Scene, delayMs: number, call: Call): void =>
    void scene.clock.after(delayMs, () => {
      open(call);
      const beat = (): void => {
        call.subscriber.next({ kind: 'changes', changes: [], seen: seenOf('s') });
        scene.clock.after(WATCH_BEAT_MS, beat);
      };
      beat();
    });
  const burst = (scene: Scene) => Array.from({ length: COUNT }, () => scene.watch());

  it('opens at the pace of a busy node, and none of them fails over', () => {
    const scene = new Scene();
    scene.answers = (call) => openAfter(scene, 400, call);
    burst(scene);
    expect(scene.calls).toHaveLength(OPENING_MAX);
    scene.clock.advance(20 * 400);
    expect([scene.heard.length, scene.calls.length, scene.failures]).toEqual([COUNT, COUNT, []]);
  });

  it('leaves a silent node as soon as a single watch does', () => {
    const scene = new Scene();
    scene.answers = (call) => call.node === 'a1' || open(call);
    burst(scene);
    scene.clock.advance(POLICY.silenceMs);
    expect(scene.heard).toEqual(Array(COUNT).fill('full '));
  });

  it('fails as soon as a single watch does if all nodes are silent, although each timeout changes their order', () => {
    const scene = new Scene();
    scene.onFailure = (node) => (scene.candidates = [...scene.candidates.filter((other) => other !== node), node]);
    burst(scene);
    scene.clock.advance(3 * POLICY.silenceMs);
    expect(scene.heard).toEqual(Array(COUNT).fill('STORE_QUORUM_UNAVAILABLE'));
  });

  it('leaves the queue of a node that has lost its rank', () => {
    const scene = new Scene();
    scene.answers = (call) => call.node === 'a1' || open(call);
    burst(scene);
    scene.candidates = ['b1', 'c1', 'a1'];
    open(scene.calls[0]!);
    scene.clock.advance(0);
    expect(scene.heard).toHaveLength(COUNT - OPENING_MAX + 1);
  });

  it('does not mistake slow rejections for silence', () => {
    const scene = new Scene();
    scene.answers = (call) => scene.clock.after(200, () => failing('WATCH_LIMIT')(call));
    burst(scene);
    scene.clock.advance(22 * 200);
    expect(scene.heard).toEqual(Array(COUNT).fill('WATCH_LIMIT'));
    expect(scene.failures.filter((failure) => failure.endsWith('silent'))).toEqual([]);
  });

  it('does not delay the watches of another list', () => {
    const scene = new Scene();
    burst(scene);
    scene.row = { table: 'system', row: 'settings' };
    scene.watch();
    expect(scene.calls).toHaveLength(OPENING_MAX + 1);
  });

  it('sends no more calls when it is cancelled, and leaves room for later watches', () => {
    const scene = new Scene();
    for (const watch of burst(scene)) watch.unsubscribe();
    scene.clock.advance(0);
    expect(scene.calls.map(({ isOpen }) => isOpen)).toEqual(Array(OPENING_MAX).fill(false));
    burst(scene);
    expect(scene.calls).toHaveLength(2 * OPENING_MAX);
  });
});
