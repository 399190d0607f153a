/** Batches and clears through the client and production nodes, in virtual time. The contract suite covers the basics. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Observable } from 'rxjs';
import { type CallContext, type CommitAllRequest, type Operation, PATTERNS, type TriptychError } from '@app/contracts';
import {
  type ClearRequest,
  openBatchToken,
  sealBatchToken,
  SESSION_TOKEN_MAX_LENGTH,
  SessionToken,
  UncertainBatch,
  type WriteAllRequest,
} from '@app/list-store';
import { decodeSeen } from '@app/store';
import { favorites, TestCluster, type TestClusterOptions } from '@app/store/testing';
import { causalSessionMemory } from './causal-session-memory.js';
import { clientOf } from './testing/client-of-cluster.js';

const ANN = favorites('ann');
const SECRETS = [{ id: 'k1', key: Buffer.from('a key of at least 16 bytes') }];
const VALUE = Buffer.from('\u0001{"zone":"zone-a","device":"Living room TV","genre":"drama"}');
const ADD: Operation = { kind: 'add', value: Buffer.from('later') };
const REMOVE: Operation = { kind: 'remove' };

/** In descending order, so that the order of a list is not that of its names. */
const films = (count: number, prefix = 'some-film'): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}-${1_000 + count - at}`);
const adding = (names: readonly string[]): WriteAllRequest => ({ ...ANN, add: names.map((item) => ({ item, value: VALUE })) });

class Scene {
  readonly cluster: TestCluster;
  readonly client: ReturnType<typeof clientOf>;

  constructor(options: Partial<TestClusterOptions> = {}) {
    this.cluster = new TestCluster({ seed: 7, ...options });
    this.client = clientOf(this.cluster);
  }

  writeAll(request: WriteAllRequest, store = this.client.store) {
    return this.cluster.run(store.writeAll(request, this.#context()));
  }

  clear(request: ClearRequest = ANN) {
    return this.cluster.run(this.client.store.clear(request, this.#context()));
  }

  /** Returns the session after the write. */
  write(item: string, operation: Operation, seen: Uint8Array | undefined): Uint8Array {
    return this.cluster.run(this.client.store.write({ ...ANN, item, operation, seen }, this.#context())).seen;
  }

  fill(names: readonly string[]): void {
    for (let at = 0; at < names.length; at += 500) this.writeAll(adding(names.slice(at, at + 500)));
  }

  /** Runs a batch or a clear of which only the first `commitCount` COMMITs reach the store. */
  interrupted(request: WriteAllRequest, commitCount = 0): UncertainBatch {
    const { store, transport } = this.client;
    let left = commitCount;
    transport.lose = (pattern) => (pattern === PATTERNS.commitAll && left-- <= 0 ? false : null);
    const isClear = request.add === undefined && request.remove === undefined;
    const error = this.failure(isClear ? store.clear(request, this.#context()) : store.writeAll(request, this.#context()));
    transport.lose = () => null;
    expect(error).toBeInstanceOf(UncertainBatch);
    this.cluster.advance(10_000); // lets the circuits close
    return error as UncertainBatch;
  }

  failure(call$: Observable<unknown>): TriptychError | null {
    const begun = this.cluster.begin(call$);
    this.cluster.clock.runUntil(() => begun.state !== 'waiting', 10_000);
    return begun.error;
  }

  /** The list as a quorum has it, up to 500 films. */
  list(): string[] {
    return this.cluster.list('ann', { limit: 500 });
  }

  #context(): CallContext {
    return this.cluster.context(5_000);
  }
}

describe('a batch', () => {
  it('takes one read, and one message and one log record per replica', () => {
    const scene = new Scene();
    const { cluster, client } = scene;
    scene.fill(films(50, 'old'));
    cluster.advance(100);
    const batchesAt = (): number[] => cluster.nodes.map((node) => cluster.node(node).stats().engine.batches);
    const [before, messages] = [batchesAt(), [] as string[]];
    cluster.network.onDelivery = ({ kind, isReply }) => {
      if (!isReply) messages.push(kind);
    };
    client.transport.log.length = 0;
    scene.writeAll({ ...adding(films(100)), remove: films(50, 'old') });
    cluster.advance(20);
    expect(client.transport.log).toEqual(['a1 store.prepare-batch', 'a1 store.commit-all']);
    expect(messages.filter((kind) => ['digest', 'pull', 'push', 'apply'].includes(kind))).toEqual(['digest', 'push', 'push']);
    expect(batchesAt()).toEqual(before.map((count) => count + 1));
    for (const node of cluster.nodes) expect(cluster.locally(node, 'ann')).toEqual(films(100));
  });

  it('leaves its hints for a replica that is down in one log record', () => {
    const scene = new Scene();
    const stats = () => scene.cluster.node('a1').stats();
    scene.client.transport.crash('c1');
    scene.cluster.advance(3_000);
    const before = stats().engine.batches;
    scene.fill(films(100));
    scene.cluster.advance(20);
    expect([stats().hints.waitingCount, stats().engine.batches - before]).toEqual([100, 2]);
  });

  it('reaches the watcher of a long list as one event with only its changes', () => {
    const scene = new Scene();
    scene.fill(films(300, 'old'));
    const events: string[] = [];
    const watching = scene.client.store
      .watch(ANN, scene.cluster.context(Infinity))
      .subscribe((event) => events.push(event.kind === 'full' ? 'full' : event.changes.map(({ item }) => item).join()));
    scene.cluster.advance(100);
    scene.writeAll({ ...adding(films(100)), remove: films(50, 'old') });
    scene.cluster.advance(100);
    watching.unsubscribe();
    expect(events).toEqual(['full', [...films(50, 'old'), ...films(100)].join()]);
  });

  it('[F4] removes a film that its coordinator has missed, and repairs the row', () => {
    const scene = new Scene();
    scene.cluster.network.hold = ({ to, kind }) => to === 'a1' && kind === 'apply';
    scene.cluster.add('ann', 'x', { via: 'b1' });
    expect(scene.writeAll({ ...ANN, remove: ['x'] }).results).toMatchObject([{ result: 'removed' }]);
    expect(scene.cluster.list('ann', { via: 'b1' })).toEqual([]);
  });

  it('[F19] is shown to its session by a replica that has missed it', () => {
    const scene = new Scene();
    scene.fill(['x']);
    scene.cluster.advance(20);
    scene.cluster.network.hold = ({ to, kind }) => to === 'c1' && kind === 'apply';
    const { seen } = scene.writeAll(adding(['y']));
    const { store } = clientOf(scene.cluster, 'zone-c');
    const { items } = scene.cluster.run(store.list({ ...ANN, level: 'SESSION', seen, limit: 10 }, scene.cluster.context()));
    expect(items.map(({ item }) => item)).toEqual(['x', 'y']);
  });

  it('is finished through another gateway after only its first part was written', () => {
    const scene = new Scene();
    const all = films(500);
    const { pending } = scene.interrupted(adding(all), 1);
    expect(scene.list()).toEqual(all.slice(0, 200));
    scene.cluster.remove('ann', all[7]!);
    const { results } = scene.writeAll({ ...adding(all), pending }, clientOf(scene.cluster, 'zone-c').store);
    expect(results.filter(({ result }) => result === 'added')).toHaveLength(500);
    expect(scene.list()).toEqual(all.toSpliced(7, 1));
  });

  it('reports an unknown outcome if a later part is rejected outright', () => {
    const scene = new Scene();
    const { store, transport } = scene.client;
    let commits = 0;
    transport.lose = (pattern) => {
      if (pattern === PATTERNS.commitAll && ++commits === 2) for (const node of scene.cluster.nodes) transport.crash(node);
      return null;
    };
    expect(scene.failure(store.writeAll(adding(films(300)), scene.cluster.context()))).toBeInstanceOf(UncertainBatch);
  });

  it('has no effect, and no retry token, if there is no quorum to prepare it', () => {
    const scene = new Scene();
    for (const node of ['b1', 'c1']) scene.client.transport.crash(node);
    const error = scene.failure(scene.client.store.writeAll(adding(['x']), scene.cluster.context()));
    expect([error?.code, error instanceof UncertainBatch]).toEqual(['STORE_QUORUM_UNAVAILABLE', false]);
    expect(scene.cluster.locally('a1', 'ann')).toEqual([]);
  });

  it('falls back to a lower level, which a retry reports too, because the read is not repeated', () => {
    const scene = new Scene();
    const { transport } = scene.client;
    for (const node of ['b1', 'c1']) transport.crash(node);
    const request = { ...adding(films(250)), level: 'QUORUM', fallback: 'ONE' } as const;
    const { pending } = scene.interrupted(request, 1);
    for (const node of ['b1', 'c1']) transport.start(node);
    scene.cluster.advance(5_000);
    expect(scene.writeAll({ ...request, pending }).achieved).toMatchObject({ level: 'ONE', fallback: true });
    expect(scene.clear({ ...ANN, level: 'QUORUM', fallback: 'ONE' }).achieved).toMatchObject({
      level: 'QUORUM',
      fallback: false,
    });
  });

  it('is prepared again if a restore has lost the state from which it was prepared', () => {
    const [original, restored] = [new Scene(), new Scene({ seed: 8 })];
    original.fill(['x']);
    const request = { ...adding(['y']), remove: ['x'] };
    const { pending } = original.interrupted(request);
    restored.fill(['x']);
    restored.writeAll({ ...request, pending });
    expect([restored.list(), restored.client.store.stats().begunAnew]).toEqual([['y'], 1]);
  });

  it('is not prepared again without its values', () => {
    const [original, restored] = [new Scene(), new Scene({ seed: 8 })];
    original.fill(['x']);
    const { pending } = original.interrupted(adding(['y']));
    restored.fill(['x']);
    expect(() => restored.writeAll({ ...adding(['y']), pending: { ...pending, lacksValues: true } })).toThrow(
      'cannot be resumed',
    );
    expect(restored.list()).toEqual(['x']);
  });

  it('takes 500 values of the largest size in messages that fit in a frame', () => {
    const scene = new Scene();
    const sizes: number[] = [];
    scene.client.transport.lose = (pattern, payload) => {
      if (pattern === PATTERNS.commitAll) sizes.push(Buffer.concat((payload as CommitAllRequest).deltas).length);
      return null;
    };
    scene.writeAll({ ...ANN, add: films(500).map((item) => ({ item, value: new Uint8Array(8 * 1024) })) });
    expect([sizes.length, Math.max(...sizes) < 2 * 1024 * 1024]).toEqual([3, true]);
  });
});

describe('a clear', () => {
  it('removes 10,000 films, at most 200 in a message', () => {
    const scene = new Scene();
    scene.fill(films(10_000));
    const sizes: number[] = [];
    scene.client.transport.lose = (pattern, payload) => {
      if (pattern === PATTERNS.commitAll) sizes.push((payload as CommitAllRequest).deltas.length);
      return null;
    };
    expect(scene.clear().removed).toBe(10_000);
    expect([sizes.length, Math.max(...sizes), scene.list()]).toEqual([50, 200, []]);
  });

  it('resumes past the films that were added since it began', () => {
    const scene = new Scene();
    scene.fill(films(450));
    const { pending } = scene.interrupted(ANN, 1);
    const later = [...films(220, 'later'), films(450)[0]!];
    scene.fill(later);
    expect(scene.clear({ ...ANN, pending }).removed).toBe(450);
    expect(scene.list()).toEqual(later);
  });

  it('removes a film that is moved to a page that it has already read', () => {
    const scene = new Scene();
    const all = films(250);
    scene.fill(all);
    let lists = 0;
    scene.client.transport.lose = (pattern) => {
      if (pattern === PATTERNS.list && ++lists === 2) scene.cluster.move('ann', all.at(-1)!, 'first');
      return null;
    };
    scene.clear();
    expect(scene.list()).toEqual([]);
  });

  it('finds a moved film also after a page in which it had nothing to remove', () => {
    const scene = new Scene();
    scene.fill(['old']);
    const { pending } = scene.interrupted(ANN);
    scene.fill(films(250, 'later'));
    scene.cluster.move('ann', 'old', 'last');
    let lists = 0;
    scene.client.transport.lose = (pattern) => {
      if (pattern !== PATTERNS.list || ++lists !== 2) return null;
      scene.cluster.move('ann', 'old', 'first');
      scene.cluster.add('ann', 'new');
      return null;
    };
    scene.clear({ ...ANN, pending });
    expect(scene.list()).toEqual([...films(250, 'later'), 'new']);
  });

  it('ends although another device adds or removes a film between any two of its pages', () => {
    const scene = new Scene();
    scene.fill(['old']);
    const { pending } = scene.interrupted(ANN);
    const later = films(250, 'later');
    scene.fill(later);
    let lists = 0;
    scene.client.transport.lose = (pattern) => {
      if (pattern !== PATTERNS.list) return null;
      if (++lists % 4 === 0) scene.cluster.remove('ann', later.pop()!);
      else scene.cluster.add('ann', `new-${lists}`);
      return null;
    };
    expect(scene.clear({ ...ANN, pending }).removed).toBe(1);
    expect([lists, scene.list().includes('old')]).toEqual([4, false]);
  });

  it('at SESSION removes what a quorum has, even if the local replica covers the session', () => {
    const scene = new Scene();
    const { seen } = scene.writeAll(adding(['x']));
    scene.cluster.network.hold = ({ to, kind }) => to === 'a1' && kind === 'apply';
    scene.cluster.add('ann', 'y', { via: 'b1' });
    expect(scene.clear({ ...ANN, level: 'SESSION', seen }).removed).toBe(2);
  });
});

describe('[F14] a session with a batch of unknown outcome', () => {
  const throughToken = (seen: Uint8Array | undefined): Uint8Array | undefined => {
    const text = SessionToken.begin(causalSessionMemory).after(ANN, seen!).seal('ann', SECRETS);
    expect(text.length).toBeLessThanOrEqual(SESSION_TOKEN_MAX_LENGTH);
    return SessionToken.open(text, 'ann', SECRETS, causalSessionMemory).seenOf(ANN);
  };

  it('overrides its first 24 adds by a remove, but no later one', () => {
    const scene = new Scene();
    const all = films(100);
    const { pending, seen } = scene.interrupted(adding(all));
    let session = throughToken(seen);
    for (const film of [all[0]!, all[23]!, all[24]!]) session = scene.write(film, REMOVE, session);
    scene.writeAll({ ...adding(all), pending });
    expect(all.filter((film) => !scene.list().includes(film))).toEqual([all[0], all[23]]);
  });

  it.each([
    ['a batch', { ...ANN, remove: films(100) }],
    ['a clear', ANN],
  ])('overrides any removal of %s by an add, which leaves the film as it was', (_, request: WriteAllRequest) => {
    const scene = new Scene();
    const [first, last] = [films(100)[50]!, films(100)[99]!];
    scene.fill(films(100));
    const shown = () =>
      scene.cluster.page('ann', { limit: 100 }).items.map((item) => ({ ...item, value: Buffer.from(item.value) }));
    const before = shown().filter(({ item }) => item === first || item === last);
    const { pending, seen } = scene.interrupted(request);
    const single = scene.write(first, ADD, throughToken(seen));
    const batch = scene.writeAll({ ...ANN, add: [{ item: last, value: Buffer.from('later') }], seen: single }).seen;
    const retry = { ...request, pending, seen: batch };
    const after = (request.remove === undefined ? scene.clear(retry) : scene.writeAll(retry)).seen;
    expect(shown()).toEqual(before);
    expect(decodeSeen(after).pending).toEqual([]);
  });

  it('still overrides its removals after another batch that wrote nothing', () => {
    const scene = new Scene();
    const request = { ...ANN, remove: films(100) };
    scene.fill(request.remove);
    const { pending, seen } = scene.interrupted(request);
    const other = scene.writeAll({ ...ANN, remove: ['absent'], seen }).seen;
    scene.write(request.remove[99]!, ADD, other);
    scene.writeAll({ ...request, pending });
    expect(scene.list()).toEqual([request.remove[99]]);
  });

  it('still overrides a clear after the retry of the batch before it', () => {
    const scene = new Scene();
    const request = { ...ANN, remove: films(100) };
    scene.fill([...request.remove, 'kept']);
    const batch = scene.interrupted(request);
    const clear = scene.interrupted({ ...ANN, seen: batch.seen });
    scene.write('kept', ADD, scene.writeAll({ ...request, pending: batch.pending, seen: clear.seen }).seen);
    scene.clear({ ...ANN, pending: clear.pending });
    expect(scene.list()).toEqual(['kept']);
  });
});

describe('a retry token', () => {
  const tokenOf = ({ pending }: UncertainBatch): string => sealBatchToken(pending, 'ann', SECRETS)!;

  it('takes under 12 characters per film for adds, under 24 for removals, and under 150 in all for a clear', () => {
    const scene = new Scene();
    expect(tokenOf(scene.interrupted(adding(films(500)))).length).toBeLessThan(500 * 12);
    scene.fill(films(500));
    expect(tokenOf(scene.interrupted({ ...ANN, remove: films(500) })).length).toBeLessThan(500 * 24);
    expect(tokenOf(scene.interrupted(ANN)).length).toBeLessThan(150);
  });

  it('of version 1 still resumes its batch', () => {
    const scene = new Scene();
    const request = { ...adding(['heat-1995', 'alien-1979']), remove: ['up-2009'] };
    const pending = openBatchToken(
      readFileSync('test/compatibility/golden/client/batch-token-v1.txt', 'utf8').trim(),
      'ann',
      SECRETS,
    );
    const { results } = scene.writeAll({
      ...request,
      add: request.add!.map(({ item }) => ({ item, value: Buffer.from('other') })),
      pending,
    });
    expect(results.map(({ result }) => result)).toEqual(['added', 'added', 'absent']);
    expect(scene.cluster.page('ann').items.map(({ item, value }) => [item, Buffer.from(value)])).toEqual([
      ['heat-1995', VALUE],
      ['alien-1979', VALUE],
    ]);
  });
});
