import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Test } from '@nestjs/testing';
import { firstValueFrom as run, map, type Observable, of, timer } from 'rxjs';
import { SimClock } from '@app/time';
import { lacksMemcached, startMemcached } from '../../../test/support/memcached.js';
import { bytesCodec, type CacheApp, type CacheOptions, connectCache, ZonedCache } from './index.js';
import { cacheToken, ZonedCacheModule } from './nest/index.js';
import { SimMemcached } from './testing/sim-memcached.js';

/** Long enough that a busy machine causes no timeouts. */
const timeoutMs = 5_000;

async function server(args?: string[], port?: number) {
  const started = await startMemcached(args, port);
  onTestFinished(() => started.kill());
  return started;
}

function cacheOf(options: CacheOptions): ZonedCache {
  const cache = connectCache({ timeoutMs, ...options });
  onTestFinished(() => cache.close());
  return cache;
}

describe.skipIf(lacksMemcached())('with real memcached', { timeout: 30_000 }, () => {
  it('the simulated server replies like the real one', async () => {
    const script = [
      ...['mg k v f', 'mg k N60 R0 v f', 'mg k N60 R0 v f', 'mg k f', 'md k C999', 'ms k 2 F7 T60 C999', 'ms k 2 F7 T60'],
      ...['mg k N60 R30 v f', 'mg k N60 R90 v f', 'mg k N60 R90 v f', 'mg k T600', 'md k', 'md k', 'ms k 2 F7 T60 C1'],
    ].map((line, at) => `${line} O${at}\r\n${line.startsWith('ms') ? 'hi\r\n' : ''}`);
    const socket = connect((await server()).port, '127.0.0.1').end(script.join(''));
    expect((await socket.toArray()).join('')).toBe(new SimMemcached(new SimClock()).execute(script.join('')));
  });

  it('stores any key and any bytes, and drops the old value if the new one is too large', async () => {
    const nodes = `a=${(await server()).address},${(await server()).address}`;
    const app = cacheOf({ zone: 'a', nodes }).app({ name: 'files', ttlMs: 60_000, codec: bytesCodec });
    const keys = ['', 'plain', 'a b\r\nflush_all', '映画', 'k'.repeat(5_000)];
    const values = [
      Buffer.alloc(0),
      Buffer.from('\r\nEN\r\n'),
      Buffer.from([0, 255]),
      Buffer.alloc(1_000_000, 7),
      Buffer.from('x'),
    ];
    for (const [at, key] of keys.entries()) expect((await run(app.set(key, values[at]!))).confirmed).toEqual(['a']);
    const found = await run(app.getBulk([...keys, 'missing']));
    expect([found.size, ...keys.map((key, at) => values[at]!.equals(found.get(key)!))]).toEqual([
      5,
      true,
      true,
      true,
      true,
      true,
    ]);
    expect(await run(app.getAndTouch('plain'))).toEqual(values[1]);
    expect(await run(app.set('plain', Buffer.alloc(1_000_001)))).toEqual({ confirmed: [], failed: ['a'] });
    expect(await run(app.get('plain'))).toBeUndefined();
  });

  it('a stampede makes at most one call per zone, and a killed zone costs no hit', async () => {
    const servers = [await server(), await server(), await server()];
    const nodes = servers.map(({ address }, at) => `${'abc'[at]}=${address}`).join(' ');
    const caches = ['a', 'b', 'c', 'a', 'b', 'c'].map((zone) => cacheOf({ zone, nodes }));
    const apps = caches.map((cache) => cache.app<string>({ name: 'films', ttlMs: 60_000 }));
    const source = vi.fn<() => Observable<string>>(() => timer(50).pipe(map(() => 'v')));
    const fetchAll = () =>
      Promise.all(Array.from({ length: 1_000 }, (_, at) => run(apps[at % 6]!.fetch('k', source, { timeoutMs }))));
    expect(new Set((await fetchAll()).map(({ value }) => value))).toEqual(new Set(['v']));
    expect(source.mock.calls.length).toBeLessThanOrEqual(3);

    for (const app of apps) await expect.poll(async () => (await run(app.lookUp('k'))).result).toBe('hit');
    const [, during] = await Promise.all([servers[0]!.kill(), fetchAll()]);
    expect([...during, ...(await fetchAll())].filter(({ result }) => result !== 'hit' && result !== 'fallback')).toEqual([]);
    await server([], servers[0]!.port);
    await expect.poll(() => caches[0]!.state().zones[0]!.nodes[0]!.circuit, { timeout: 10_000 }).toBe('closed');
  });

  /** Fetches until a probe has failed too, and returns the state of the node. */
  async function failedNode(address: string, timeout = timeoutMs) {
    const cache = cacheOf({ zone: 'a', nodes: `a=${address}`, timeoutMs: timeout });
    const app = cache.app<string>({ name: 'x', ttlMs: 9_000 });
    const node = () => cache.state().zones[0]!.nodes[0]!;
    expect((await run(app.fetch('k', () => of('v')))).value).toBe('v');
    await expect.poll(async () => (await run(app.get('k')), node().circuit), { timeout: 10_000 }).not.toBe('closed');
    const { failures } = node();
    await expect.poll(() => node().failures, { timeout: 10_000 }).toBeGreaterThan(failures);
    expect(node().circuit).not.toBe('closed');
    return node();
  }

  it('reports a server without CAS, on which no fetch could store its value', async () => {
    expect((await failedNode((await server(['-C'])).address)).lastFailure).toContain('start memcached without -C');
  });

  it('reports a server that requires authentication', async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-cache-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    writeFileSync(path.join(directory, 'users'), 'ann:secret\n');
    const { address } = await server(['-Y', path.join(directory, 'users')]);
    expect((await failedNode(address)).lastFailure).toContain('the server requires authentication');
  });

  it('reports a server that speaks only the binary protocol, as it does with SASL', async () => {
    expect((await failedNode((await server(['-B', 'binary'])).address, 50)).lastFailure).toContain('SASL');
  });

  it('reports a server at its connection limit', async () => {
    const { address, port } = await server(['-c', '30']);
    const others = Array.from({ length: 30 }, () => connect(port, '127.0.0.1').on('error', () => {}));
    onTestFinished(() => others.forEach((socket) => socket.destroy()));
    await Promise.any(others.map((socket) => once(socket, 'data')));
    // The server may only now free the slot of the connection that probed its start, so one cache may still get in.
    const caches = [1, 2].map(() => cacheOf({ zone: 'a', nodes: `a=${address}` }));
    const failures = () => caches.map((cache) => cache.state().zones[0]!.nodes[0]!.lastFailure).join();
    await expect.poll(failures, { timeout: 10_000 }).toContain('connection limit');
  });

  it('starts no quarantine when the server closes an idle connection', async () => {
    const { address, port } = await server(['-o', 'idle_timeout=2']);
    const app = cacheOf({ zone: 'a', nodes: `a=${address}` }).app({ name: 'x', ttlMs: 60_000, quarantineMs: 60_000 });
    await run(app.set('k', 'v'));
    const stats = async () => (await connect(port, '127.0.0.1').end('stats\r\n').toArray()).join('');
    // The second connection is the one that asks.
    await expect.poll(stats, { timeout: 20_000, interval: 100 }).toMatch(/curr_connections 2\r.*idle_kicks [1-9]/s);
    expect((await run(app.lookUp('k'))).result).toBe('hit');
  });

  it('uses TLS, and rejects a server that it does not trust', async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-cache-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const [key, cert] = [path.join(directory, 'key.pem'), path.join(directory, 'cert.pem')];
    const request =
      'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=cache -addext subjectAltName=IP:127.0.0.1';
    execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', cert], { stdio: 'ignore' });
    const nodes = `a=${(await server(['-Z', '-o', `ssl_chain_cert=${cert},ssl_key=${key}`])).address}`;
    const set = (tls: CacheOptions['tls']) =>
      run(cacheOf({ zone: 'a', nodes, tls }).app({ name: 'x', ttlMs: 9_000 }).set('k', 1));
    expect((await set({ ca: readFileSync(cert) })).confirmed).toEqual(['a']);
    expect((await set({})).failed).toEqual(['a']);
  });

  it('the Nest module provides applications, and closes the cache', async () => {
    const root = ZonedCacheModule.forRoot({ zone: 'a', nodes: `a=${(await server()).address}`, timeoutMs });
    const module = await Test.createTestingModule({
      imports: [root, ZonedCacheModule.forFeature({ name: 'x', ttlMs: 9_000 })],
    }).compile();
    const app = module.get<CacheApp<object>>(cacheToken('x'));
    await run(app.set('k', { a: 1 }));
    expect(await run(app.get('k'))).toEqual({ a: 1 });
    await module.close();
    expect(module.get(ZonedCache).hasNodes).toBe(false);
  });
});
