import { map, NEVER, type Observable, of, Subject, throwError } from 'rxjs';
import { pause } from '@app/circuit';
import type { CacheAppOptions, Fetched } from './cache-app.js';
import { cacheStatusHeader } from './cache-status.js';
import { SIM_NODES, simCaches } from './testing/sim-memcached.js';

function scene(options: Partial<CacheAppOptions<string>> = {}) {
  const sim = simCaches();
  const { clock } = sim;
  const appIn = (zone: string) => sim.process(zone).app<string>({ name: 'films', ttlMs: 10_000, ...options });
  const cache = sim.process('a');
  const start = <T>(call$: Observable<T>): T[] => {
    const results: T[] = [];
    call$.subscribe({ next: (result) => results.push(result), error: (error: T) => results.push(error) });
    return results;
  };
  /** Returns the result, after any writes that the call did not wait for have arrived. */
  const run = <T>(call$: Observable<T>): T => {
    const results = start(call$);
    expect(clock.runUntil(() => results.length > 0, 5_000)).toBe(true);
    clock.advance(5);
    return results[0]!;
  };
  const source = vi.fn<(value?: string, delayMs?: number) => Observable<string>>((value = 'new', delayMs = 50) =>
    pause(clock, delayMs).pipe(map(() => value)),
  );
  const app = cache.app<string>({ name: 'films', ttlMs: 10_000, ...options });
  const [a, b, c] = ['a', 'b', 'c'].map((host) => sim.server(host));
  return { ...sim, a: a!, b: b!, c: c!, cache, app, appIn, start, run, source };
}

describe('zones', () => {
  it('writes to every zone, and reads only the local zone', () => {
    const { app, run, a, b, c } = scene();
    expect(run(app.set('k', 'v'))).toEqual({ confirmed: ['a', 'b', 'c'], failed: [] });
    expect(run(app.getBulk(['k', 'k']))).toEqual(new Map([['k', 'v']]));
    expect([a, b, c].map(({ commands }) => commands.length)).toEqual([3, 1, 1]);
    run(app.delete('k'));
    expect([a, b, c].map(({ items }) => items.size)).toEqual([0, 0, 0]);
  });

  it('falls back to exactly one other zone', () => {
    const { app, run, a, b } = scene();
    run(app.set('k', 'v'));
    a.items.clear();
    expect(run(app.lookUp('k'))).toMatchObject({ value: 'v', result: 'fallback' });
    b.items.clear();
    expect(run(app.lookUp('k'))).toMatchObject({ value: undefined, result: 'miss' });
  });

  it('does not read a write-only zone, but reports the hit rate that it would have', () => {
    const { app, cache, run, a, clock } = scene({ ttlMs: 100_000 });
    run(app.set('old', 'v'));
    a.items.clear();
    cache.configure({ nodes: SIM_NODES, writeOnly: ['a'] });
    run(app.set('new', 'v'));
    expect(['old', 'new'].map((key) => run(app.lookUp(key)).result)).toEqual(['fallback', 'fallback']);
    expect(cache.state().zones[0]).toMatchObject({ zone: 'a', isWriteOnly: true, recent: { hits: 1, misses: 1 } });
    clock.advance(40_000);
    expect(cache.state().zones[0]).toMatchObject({ hits: 1, recent: { hits: 0, misses: 0 } });
  });

  it('extends the lifetime in every zone with getAndTouch', () => {
    const { app, appIn, run, clock } = scene();
    run(app.set('k', 'v'));
    expect(run(app.getAndTouch('k', 60_000))).toBe('v');
    clock.advance(30_000);
    expect(run(appIn('c').lookUp('k')).result).toBe('hit');
  });

  it('keeps apart keys that have the same UTF-8 encoding', () => {
    const { app, run } = scene();
    run(app.set('\ud800', 'v'));
    expect(run(app.getBulk(['\ud800', '\ud801', '\ufffd']))).toEqual(new Map([['\ud800', 'v']]));
  });

  it('rejects a value if accept throws', () => {
    const { app, run } = scene();
    run(app.set('k', 'v'));
    expect(run(app.lookUp('k', (value) => JSON.parse(value))).result).toBe('rejected');
  });

  it('returns a value without storing it if `when` throws', () => {
    const { app, run, source, a } = scene();
    expect(run(app.fetch('k', () => source(), { when: (value) => JSON.parse(value) }))).toMatchObject({ value: 'new' });
    expect(a.items.size).toBe(0);
  });

  it.each([() => 'hello', () => [1, 2], of('v')])('stores nothing if the source returns no Observable or Promise', (source) => {
    const { app, run, a } = scene();
    expect(String(run(app.fetch('k', source as never)) as unknown)).toContain('returns an Observable or a Promise');
    expect(a.items.size).toBe(0);
  });

  it('names what is missing in a call from JavaScript', () => {
    const { app, cache, run } = scene();
    expect(() => simCaches().process(undefined as never)).toThrow('the zone of the cache');
    expect(() => cache.configure({} as never)).toThrow('expected ZONE=');
    expect(() => cache.app({ ttlMs: 1_000 } as never)).toThrow('must match');
    expect(String(run(app.set('k', undefined as never)) as unknown)).toContain('undefined cannot be stored');
  });

  it('keeps namespaces apart, rejects invalid options, and leaves no timer after close', () => {
    const { app, cache, run, clock } = scene();
    run(app.set('k', 'v'));
    cache.configure({ nodes: SIM_NODES, namespace: '2' });
    expect(run(app.get('k'))).toBeUndefined();
    for (const nodes of ['a=a', 'a=a:0', 'a:1', 'a=a:1 b=a:1', '', [{ zone: 'a', host: 'a', port: 99_999 }]])
      expect(() => cache.configure({ nodes })).toThrow('expected ZONE=');
    expect(() => cache.app({ name: 'a b', ttlMs: 1_000 })).toThrow('must match');
    expect(() => cache.app({ name: 'long', ttlMs: 31 * 86_400_000 })).toThrow('30 days');
    expect(() => cache.app({ name: 'odd', ttlMs: 1_000, quarantineMs: NaN })).toThrow('quarantineMs');
    cache.close();
    clock.advance(1);
    expect(clock.pending).toBe(0);
  });
});

describe('a faulty node', () => {
  type Server = ReturnType<typeof scene>['a'];
  const FAULTS: Record<string, (server: Server) => unknown> = {
    dead: (server) => server.kill(),
    silent: (server) => (server.delayMs = Infinity),
    slow: (server) => (server.delayMs = 40),
    full: (server) => Object.assign(server, { isFull: true }).items.clear(),
    babbling: (server) => (server.distort = () => 'HTTP/1.1 400 Bad Request\r\n'),
    corrupting: (server) => (server.distort = (replies) => replies.replaceAll('"v"', '"x"')),
  };

  it.each(Object.keys(FAULTS))('that is %s costs no hits, and no errors even in every zone', (fault) => {
    const { app, run, a, b, c } = scene();
    run(app.set('k', 'v'));
    FAULTS[fault]!(a);
    for (let count = 0; count < 10; count++) {
      expect(run(app.get('k'))).toBe('v');
      expect(run(app.fetch('k', () => of('loaded'))).value).toBe('v');
    }
    [b, c].forEach(FAULTS[fault]!);
    expect(run(app.get('k'))).toBeUndefined();
    expect(run(app.fetch('k', () => of('loaded'))).value).toBe('loaded');
  });

  it('opens its circuit, so that reads stop waiting, and closes it after a timely probe', () => {
    const { app, cache, run, start, clock, a } = scene();
    run(app.set('k', 'v'));
    a.delayMs = 40;
    for (let count = 0; count < 6; count++) run(app.get('k'));
    clock.advance(3_000);
    const results = start(app.get('k'));
    clock.advance(2);
    expect(results).toEqual(['v']);
    expect(run(app.set('k', 'v'))).toEqual({ confirmed: ['b', 'c'], failed: ['a'] });
    a.delayMs = 1;
    clock.advance(3_000);
    expect(cache.state().zones[0]!.nodes).toMatchObject([{ circuit: 'closed', lastFailure: 'no reply within 25 ms' }]);
  });

  it('that passes probes but fails reads is tried less and less often', () => {
    const { app, cache, clock, a } = scene();
    a.distort = (replies) => (a.commands.at(-1)!.includes('probe') ? replies : 'garbage\r\n');
    for (let count = 0; count < 1_000; count++) {
      app.get('k').subscribe();
      clock.advance(20);
    }
    expect(cache.state().zones[0]!.nodes[0]!.failures).toBeLessThan(30);
  });

  it('is disconnected if a reply belongs to another command', () => {
    const { app, cache, run, a } = scene();
    a.distort = (replies) => replies.replace(' O', ' O9');
    expect(run(app.set('k', 'v')).failed).toEqual(['a']);
    expect(cache.state().zones[0]!.nodes[0]!.circuit).toBe('open');
  });

  it('is not followed by a second read if the caller has left', () => {
    const { app, clock, b } = scene();
    app.get('k').subscribe().unsubscribe();
    clock.advance(100);
    expect(b.commands).toEqual([]);
  });
});

describe('memcached 1.6.10', () => {
  it('serves misses, fetches and deletes without a failure', () => {
    const { app, cache, run, source, a, b, c } = scene();
    for (const server of [a, b, c]) server.isOldest = true;
    run(app.set('k', 'v'));
    expect(run(app.getBulk(['none', 'k', 'other']))).toEqual(new Map([['k', 'v']]));
    expect(run(app.getAndTouch('none'))).toBeUndefined();
    expect([run(app.fetch('new', source)).result, run(app.fetch('new', source)).result]).toEqual(['miss', 'hit']);
    for (const key of ['k', 'none']) expect(run(app.delete(key)).failed).toEqual([]);
    expect(cache.state().zones.flatMap(({ nodes }) => nodes)).toMatchObject(Array(3).fill({ circuit: 'closed', failures: 0 }));
  });

  it('passes the probe after an outage', () => {
    const { cache, clock, a } = scene();
    a.isOldest = true;
    a.kill();
    a.start();
    clock.advance(3_000);
    expect(cache.state().zones[0]!.nodes[0]!.circuit).toBe('closed');
  });

  it('cannot confirm a write with the reply to a miss', () => {
    const { app, run, a } = scene();
    a.distort = () => 'EN\r\n';
    expect(run(app.delete('k')).failed).toEqual(['a']);
  });

  it.each(['ERROR', 'OK O1', 'CLIENT_ERROR invalid flag'])('is recommended if an older server replies %s', (reply) => {
    const { app, cache, run, a } = scene();
    a.distort = () => `${reply}\r\n`;
    run(app.set('k', 'v'));
    expect(cache.state().zones[0]!.nodes[0]!.lastFailure).toContain('use memcached 1.6.10 or later');
  });
});

describe('a connection that the server closes', () => {
  function closedAfter(idleMs: number, close: (server: ReturnType<typeof scene>['a']) => void) {
    const given = scene({ ttlMs: 100_000, quarantineMs: 100_000 });
    given.run(given.app.set('k', 'v'));
    given.clock.advance(idleMs);
    close(given.a);
    given.clock.advance(3_000);
    return { result: given.run(given.app.lookUp('k')).result, ...given.cache.state().zones[0]!.nodes[0]! };
  }

  it('is replaced without an outage or a quarantine if it was idle', () =>
    expect(closedAfter(1_000, (a) => a.hangUp())).toMatchObject({ result: 'hit', circuit: 'closed', lastFailure: null }));

  it('is an outage if it was in use', () =>
    expect(closedAfter(10, (a) => a.hangUp())).toMatchObject({ result: 'fallback', circuit: 'closed' }));

  it('is an outage if no new connection is possible', () =>
    expect(closedAfter(1_000, (a) => (a.hangUp(), a.disconnect()))).toMatchObject({ result: 'fallback', lastFailure: 'reset' }));
});

describe('fetch', () => {
  it('calls the source at most once per zone for a thousand concurrent misses in twelve processes', () => {
    const { appIn, start, source, clock } = scene();
    const apps = Array.from({ length: 12 }, (_, at) => appIn('abc'[at % 3]!));
    const results = Array.from({ length: 1_000 }, (_, at) => start(apps[at % 12]!.fetch('k', source)));
    clock.advance(100);
    expect(results.flat().map(({ value }) => value)).toEqual(Array(1_000).fill('new'));
    expect(source.mock.calls.length).toBeLessThanOrEqual(3);
  });

  it('serves a stale value while one call refreshes it', () => {
    const { app, appIn, run, source, clock } = scene({ staleMs: 20_000 });
    const headerOf = (fetched$: Observable<Fetched<string>>) => cacheStatusHeader(run(fetched$));
    expect(headerOf(app.fetch('k', () => of('old')))).toBe('films; fwd=miss');
    expect(headerOf(app.fetch('k', source))).toBe('films; hit; ttl=10');
    clock.advance(12_000);
    for (const each of [app, appIn('a')]) expect(headerOf(each.fetch('k', source))).toBe('films; hit; detail=stale; ttl=-2');
    clock.advance(100);
    expect(run(appIn('c').fetch('k', source))).toMatchObject({ value: 'new', result: 'hit' });
    expect(source).toHaveBeenCalledOnce();
  });

  it('passes on an error of the source, and releases the ticket for the next caller', () => {
    const { app, appIn, run, start, source, clock } = scene();
    const failing = new Subject<string>();
    const first = start(app.fetch('k', () => failing));
    clock.advance(5);
    const second = start(appIn('a').fetch('k', source));
    clock.advance(5);
    failing.error('down');
    clock.advance(100);
    expect([first, second]).toMatchObject([['down'], [{ value: 'new' }]]);
    expect(run(app.fetch('other', () => throwError(() => 'down')))).toBe('down');
    expect(run(app.fetch('other', () => NEVER))).toMatchObject({ code: 'DEADLINE_EXCEEDED' });
  });

  it('calls the source itself after waitMs, and takes whichever result comes first', () => {
    const { app, appIn, start, source, clock } = scene();
    start(app.fetch('dead', () => NEVER));
    start(app.fetch('slow', () => source('theirs', 100)));
    clock.advance(5);
    const results = ['dead', 'slow'].map((key) => start(appIn('a').fetch(key, () => source('ours', 100), { waitMs: 50 })));
    clock.advance(160);
    expect(results.flat().map(({ value }) => value)).toEqual(['ours', 'theirs']);
  });

  it('applies the waitMs of a caller that joins a fetch', () => {
    const { app, appIn, start, source, clock } = scene();
    start(appIn('a').fetch('k', () => NEVER));
    clock.advance(5);
    const results = [1_000, 20].map((waitMs) => start(app.fetch('k', source, { waitMs })));
    clock.advance(75);
    expect([results.flat().length, source.mock.calls.length]).toEqual([2, 1]);
  });

  it.each(['a', 'b', 'c'])('waits for the silent zone %s no longer than waitMs, and calls the source once', (zone) => {
    const { app, cache, server, start, source, clock } = scene();
    cache.configure({ nodes: SIM_NODES, timeoutMs: 60 });
    server(zone).delayMs = Infinity;
    const results = start(app.fetch('k', source, { waitMs: 20 }));
    clock.advance(70);
    expect([results.length, source.mock.calls.length]).toEqual([1, 1]);
  });

  it('treats a value as fresh after set and getAndTouch', () => {
    const { app, run, source } = scene({ staleMs: 20_000 });
    for (const write$ of [app.set('k', 'v'), app.getAndTouch('k')]) {
      run<unknown>(write$);
      expect(run(app.fetch('k', source))).toMatchObject({ result: 'hit', ttlSeconds: 10 });
    }
  });

  it("does not mistake another client's value for a ticket", () => {
    const { app, start, clock, a } = scene();
    a.execute('ms films:k 2 T60\r\nhi\r\n');
    const results = start(app.fetch('k', () => of('new')));
    clock.advance(5);
    expect(results).toMatchObject([{ value: 'new' }]);
  });
});

describe('a ticket is released, so that no other caller waits for it,', () => {
  it.each(['a', 'c'])('if zone %s grants it after the timeout', (zone) => {
    const { app, server, run, source, clock } = scene();
    server(zone).delayMs = 20;
    run(app.fetch('k', source));
    clock.advance(100);
    expect([...server(zone).items.values()].filter(({ flags }) => flags === 0)).toEqual([]);
  });

  it('if its caller has left', () => {
    const { app, source, clock, a, b, c } = scene();
    app.refill('k', source(), String).subscribe().unsubscribe();
    clock.advance(10);
    expect([a, b, c].map(({ items }) => items.size)).toEqual([0, 0, 0]);
  });

  it('if the node has no room for the value', () => {
    const { app, start, source, clock, a } = scene();
    start(app.fetch('k', source));
    clock.advance(10);
    a.isFull = true;
    clock.advance(100);
    expect(a.items.size).toBe(0);
  });
});

describe('races', () => {
  it('fill against write: a value that was read before a delete is stored in no zone', () => {
    const { app, appIn, run, start, source, clock, a, b, c } = scene();
    start(app.fetch('k', () => source('old')));
    clock.advance(10);
    run(appIn('b').delete('k'));
    clock.advance(100);
    expect([a, b, c].map(({ items }) => items.size)).toEqual([0, 0, 0]);
  });

  it('late ticket: a ticket that is granted after the source was called stores nothing', () => {
    const { app, start, source, clock, a } = scene();
    a.delayMs = 10;
    start(app.fetch('k', () => source('old'), { waitMs: 1 }));
    // The delete of another process arrives after the call began, but before the request for the ticket.
    clock.advance(5);
    a.execute('md films:k\r\n');
    clock.advance(200);
    expect([...a.items.values()]).toEqual([]);
  });

  it('join after write: a fetch after a delete does not share an earlier call', () => {
    const { app, run, start, source, clock } = scene();
    start(app.fetch('k', () => source('old')));
    clock.advance(10);
    run(app.delete('k'));
    expect(run(app.fetch('k', source)).value).toBe('new');
  });

  it('stale fallback: a value from another zone is not copied back', () => {
    const { app, run, source, a } = scene();
    run(app.set('k', 'old'));
    a.items.clear();
    expect(run(app.fetch('k', source))).toMatchObject({ value: 'old', result: 'fallback' });
    expect(a.items.size).toBe(0);
  });

  it('node returns: a node that missed a delete serves no reads until its entries have expired', () => {
    const { app, run, clock, a } = scene({ quarantineMs: 10_000 });
    run(app.set('k', 'old'));
    a.disconnect();
    run(app.delete('k'));
    a.start();
    clock.advance(3_000);
    expect(run(app.get('k'))).toBeUndefined();
    clock.advance(10_000);
    run(app.set('k', 'new'));
    expect(run(app.lookUp('k')).result).toBe('hit');
  });

  it('node restarts: a ticket from before the restart does not fill a new ticket with the same number', () => {
    const { app, appIn, run, start, source, clock, a } = scene();
    start(app.fetch('k', () => source('old', 1_000)));
    clock.advance(10);
    a.kill();
    a.start();
    run(appIn('b').delete('k'));
    clock.advance(500);
    start(appIn('a').fetch('k', () => source('new', 1_000)));
    clock.advance(1_100);
    expect(run(app.get('k'))).toBe('new');
  });
});
