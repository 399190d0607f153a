/** Counts what one change costs, at a usual size and at ten or a hundred times that. `json` and the steps stand for the CPU time. */
import { Session } from 'node:inspector';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Device } from '../testing/offline-devices.js';

type Costs = Record<'written' | 'read' | 'json', number>;

/** The code that handles a list's entries. */
const LIST_CODE = /offline\/(entry-list|known-lists|stored-copy|checked-list|conflict-rule|offline-list)\.ts/;
/** The functions that make a listener's own copy of the list. */
const LISTENER_CODE = /^(copyOf|publicEntry)$/;

type Steps = Record<'list' | 'listener' | 'queue', number>;

/**
 * Counts the steps of the modules that are imported after this call. A step is a call of a function, an iteration of its busiest loop, or
 * an entry that `indexOf` passes or that a new Map receives.
 * @returns a function that returns the steps since its last call, per change
 */
function countSteps(onEnd: (stop: () => void) => void): (changeCount: number) => Steps {
  const session = new Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  vi.resetModules();
  let nativeCount = 0;
  const { indexOf } = Array.prototype;
  const NativeMap = Map;
  Array.prototype.indexOf = function (this: unknown[], value: unknown, from?: number) {
    const at = indexOf.call(this, value, from);
    if (Object(value).addedAt) nativeCount += at + 1;
    return at;
  };
  globalThis.Map = new Proxy(NativeMap, {
    construct(_, args, newTarget) {
      const map: Map<unknown, unknown> = Reflect.construct(NativeMap, args, newTarget);
      if (map.has('old-1')) nativeCount += map.size;
      return map;
    },
  });
  onEnd(() => {
    [Array.prototype.indexOf, globalThis.Map] = [indexOf, NativeMap];
    session.post('Profiler.stopPreciseCoverage');
    session.disconnect();
  });
  return (changeCount) => {
    const steps: Steps = { list: nativeCount, listener: 0, queue: 0 };
    nativeCount = 0;
    session.post('Profiler.takePreciseCoverage', (_, { result }) => {
      for (const { url, functions } of result.filter(({ url }) => /offline\/[\w-]+(?<!spec)\.ts/.test(url)))
        for (const { functionName, ranges } of functions) {
          const kind = LISTENER_CODE.test(functionName) ? 'listener' : LIST_CODE.test(url) ? 'list' : 'queue';
          steps[kind] += Math.max(...ranges.map(({ count }) => count));
        }
    });
    return { list: steps.list / changeCount, listener: steps.listener / changeCount, queue: steps.queue / changeCount };
  };
}

/** A device that follows a list of `itemCount` films, and the status of its queue. */
async function start(itemCount: number, hasLocks = false) {
  const { Device, World } = await import('../testing/offline-devices.js');
  const world = new World();
  const { cluster } = world;
  cluster.canResume = true;
  for (let at = 0; at < itemCount; at++) world.other('PUT', `favorites/old-${at}`);
  const bytes: Costs = { written: 0, read: 0, json: 0 };
  const stored = new (class extends Map<string, string> {
    override get(key: string): string | undefined {
      bytes.read += super.get(key)?.length ?? 0;
      return super.get(key);
    }
  })();
  const tv = new Device(world, { hasLocks, changesMax: 4_000 }, stored);
  tv.onStore = (key, value = '') => void (bytes.written += key.length + value.length);
  tv.client.queue.onStatus(({ changes }) => changes.length);

  const { parse, stringify } = JSON;
  JSON.parse = (text) => ((bytes.json += text?.length ?? 0), parse(text));
  JSON.stringify = (value: unknown) => {
    const text = stringify(value);
    bytes.json += text?.length ?? 0;
    return text;
  };
  onTestFinished(() => void Object.assign(JSON, { parse, stringify }));
  await world.advance(1_000);

  let count = 0;
  /** Adds, moves and removes in turn. Each change but the removal needs a request of its own. */
  const change = (): Promise<unknown> => {
    const { favorites } = tv.client;
    const old = `old-${count % itemCount}`;
    if (++count % 10 === 0 && count <= itemCount) return favorites.remove(old);
    return count % 10 === 5 ? favorites.move(old, 'first') : favorites.add(`new-${count}`, { position: 'last' });
  };
  const queue = async (changeCount: number): Promise<void> => {
    tv.setOnline(false);
    await world.settle(Promise.all(Array.from({ length: changeCount }, change)));
    await world.advance(1_000);
  };
  /** Returns a function that returns the costs per change since this call. */
  const meter = () => {
    const before = { ...bytes };
    return (changeCount: number): Costs => ({
      written: Math.round((bytes.written - before.written) / changeCount),
      read: Math.round((bytes.read - before.read) / changeCount),
      json: Math.round((bytes.json - before.json) / changeCount),
    });
  };
  /** Makes changes so slowly that no two share a write or an update. */
  const trickle = async (make = change): Promise<Costs> => {
    const costs = meter();
    for (let at = 0; at < 16; at++) await Promise.all([make(), world.advance(600)]);
    return costs(16);
  };
  return { world, tv, queue, meter, trickle };
}

function expectNoGrowth(usual: Costs, large: Costs): void {
  for (const name of ['written', 'read', 'json'] as const) expect([name, large[name] <= 1.5 * usual[name]]).toEqual([name, true]);
}

async function drain(changeCount: number, prepare: (tv: Device) => void, steps?: ReturnType<typeof countSteps>) {
  const { world, tv, queue, meter } = await start(10 * changeCount);
  await queue(changeCount);
  const shown = tv.shown;
  const { cluster } = world;
  // As for a list with limits, the stream starts with the whole list.
  [cluster.canResume, cluster.downloadCount] = [false, 0];
  // The download is counted separately.
  let costs: ReturnType<typeof meter> | undefined;
  tv.onWrite = () => void (costs ??= (steps?.(1), meter()));
  prepare(tv);
  tv.setOnline(true);
  await world.settle(tv.client.queue.flush());
  const result = { costs: costs!(changeCount), steps: steps?.(changeCount), downloadCount: cluster.downloadCount };
  expect([cluster.films.join('') === shown, tv.conflicts.filter(({ isApplied }) => !isApplied)]).toEqual([true, []]);
  expect([...tv.stored.keys()].filter((key) => key.includes('queue'))).toEqual(['triptych.queue.ann']);
  tv.client.close();
  return result;
}

// V8 does not count reliably in code that it has compiled before, so these tests come first and share one count.
describe('counted in steps', () => {
  let steps: ReturnType<typeof countSteps>;
  beforeAll(() => {
    const stops: (() => void)[] = [];
    steps = countSteps((stop) => stops.push(stop));
    return () => stops.forEach((stop) => stop());
  });

  it("a change touches no other entries of its list, apart from a listener's copy", async () => {
    const stepsOf = async (changeCount: number, itemCount: number): Promise<Steps> => {
      const { queue, trickle } = await start(itemCount, true);
      await queue(changeCount);
      steps(1);
      await trickle();
      return steps(16);
    };
    const [usual, longList, longQueue] = [await stepsOf(10, 100), await stepsOf(10, 10_000), await stepsOf(1_000, 10_000)];
    expect(longList.list + longList.queue).toBeLessThan(1.5 * (usual.list + usual.queue));
    expect(longList.listener / 10_000).toSatisfy((perItem: number) => perItem >= 1 && perItem < 10);
    // An edit still passes over the queued changes.
    expect((longQueue.list + longQueue.queue) / 1_000).toBeLessThan(30);
  });

  it('a drain downloads the list once, and 1,000 changes to 10,000 items each cost as much as 100 changes to 1,000', async () => {
    const [usual, large] = [await drain(100, () => {}, steps), await drain(1_000, () => {}, steps)];
    expect([usual.downloadCount, large.downloadCount]).toEqual([1, 1]);
    expectNoGrowth(usual.costs, large.costs);
    expect(large.steps!.list + large.steps!.listener).toBeLessThan(1.5 * (usual.steps!.list + usual.steps!.listener));
    expect(large.steps!.queue / 1_000).toBeLessThan(10);
  });
});

describe('a change costs the same', () => {
  it.each([false, true])(
    'in a queue of 10 changes to 100 items, and of 1,000 or 3,000 to 10,000 (locks: %s)',
    async (hasLocks) => {
      const costsOf = async (changeCount: number, itemCount: number): Promise<Costs> => {
        const { queue, trickle } = await start(itemCount, hasLocks);
        await queue(changeCount);
        return trickle();
      };
      const usual = await costsOf(10, 100);
      expectNoGrowth(usual, await costsOf(1_000, 10_000));
      if (hasLocks) expectNoGrowth(usual, await costsOf(3_000, 10_000));
    },
  );

  it('in a drain of 40 changes to one item, and of 400', async () => {
    const writtenFor = async (count: number): Promise<number> => {
      const { world, tv, meter } = await start(2);
      const { favorites, queue } = tv.client;
      tv.setOnline(false);
      await world.settle(
        Promise.all(Array.from({ length: count }, (_, at) => (at % 2 ? favorites.add('old-0') : favorites.remove('old-0')))),
      );
      const costs = meter();
      tv.setOnline(true);
      await world.settle(queue.flush());
      expect([world.cluster.films, queue.status.conflicts]).toEqual([['old-1', 'old-0'], []]);
      return costs(count).written;
    };
    expect(await writtenFor(400)).toBeLessThan(1.5 * (await writtenFor(40)));
  });

  it('among 100 alternating updates of one item, and among 1,000', async () => {
    const costsOf = async (count: number): Promise<Costs> => {
      const { world, tv, trickle } = await start(0);
      tv.setOnline(false);
      const cart = tv.client.list<object>('cart');
      let step = 0;
      const update = () => cart.update('emma', ++step % 2 ? { count: step } : { page: step });
      await world.settle(Promise.all(Array.from({ length: count }, update)));
      const costs = await trickle(update);
      expect(tv.client.queue.status.changes).toHaveLength(step);
      return costs;
    };
    expectNoGrowth(await costsOf(100), await costsOf(1_000));
  });

  it('online, in a list of 100 items and of 10,000', async () => {
    expectNoGrowth(await (await start(100)).trickle(), await (await start(10_000)).trickle());
  });

  it('if it replaces one of 10 queued bookmarks or of 999, after a restart and many replacements', async () => {
    const costsOf = async (count: number): Promise<Costs> => {
      const { world, tv, trickle } = await start(1);
      tv.setOnline(false);
      for (let at = 0; at < count; at++) await tv.client.bookmarks.set(`film-${at}`, 1);
      tv.restart();
      let step = 0;
      const replace = () => tv.client.bookmarks.set(`film-${(++step * 377) % count}`, step);
      while (step < 200) await replace();
      await world.advance(6_000);
      return trickle(replace);
    };
    expectNoGrowth(await costsOf(10), await costsOf(999));
  });

  it('among 200 stored bookmarks and among 2,000', async () => {
    const costsOf = async (count: number): Promise<Costs> => {
      const { world, tv, trickle } = await start(1);
      const films = Array.from({ length: count }, (_, at) => `film-${at}`);
      for (const film of films) world.other('PUT', `bookmarks/${film}`, { secondsWatched: 1 });
      await world.settle(tv.client.bookmarks.getMany(films));
      return trickle(() => tv.client.bookmarks.set(films.splice(count / 2, 1)[0]!, 2));
    };
    expectNoGrowth(await costsOf(200), await costsOf(2_000));
  });
});

it('a drain downloads the list once without streams too, besides the regular polls of `follow`', async () => {
  const withoutStreams = (tv: Device): void => void (tv.canStream = false);
  const [usual, large] = [await drain(100, withoutStreams), await drain(1_000, withoutStreams)];
  // The drains take 2 s and 20 s, and `follow` polls at once and then every 10 s.
  expect(usual.downloadCount).toBeLessThanOrEqual(1 + 2);
  expect(large.downloadCount).toBeLessThanOrEqual(1 + 3);
});
