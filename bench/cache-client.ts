/** Compares the client CPU of a get with that of two memcached clients from npm, on the same server. */
import { createRequire } from 'node:module';
import { Memcache } from 'memcache';
import { firstValueFrom } from 'rxjs';
import { type Codec, connectCache } from '@app/cache';
import { lacksMemcached, startMemcached } from '../test/support/memcached.js';
import type { Bench } from './bench.js';
import { type Finding, median, prose } from './report.js';

const KEYS = Array.from({ length: 1_000 }, (_, at) => `film-${at}`);
const VALUE = 'x'.repeat(300);
const ROUNDS = 7;
const TEXT: Codec<string> = { encode: (text) => Buffer.from(text), decode: (bytes) => bytes.toString() };

type Get = (key: string, done: (value: string | undefined) => void) => void;

/** The package has no types. */
interface Memjs {
  Client: {
    create(address: string): { get(key: string, done: (error: unknown, value: Buffer | null) => void): void; close(): void };
  };
}

export async function cacheClient({ size }: Bench): Promise<Finding | null> {
  if (lacksMemcached()) return null;
  const server = await startMemcached();
  const cache = connectCache({ zone: 'a', nodes: `a=${server.address}`, timeoutMs: 5_000 });
  const other = new Memcache(server.address);
  const memjs = (createRequire(import.meta.url)('memjs') as Memjs).Client.create(server.address);
  try {
    const app = cache.app({ name: 'bench', ttlMs: 3_600_000, codec: TEXT });
    for (const key of KEYS) await Promise.all([firstValueFrom(app.set(key, VALUE)), other.set(key, VALUE)]);
    const clients: Get[] = [
      (key, done) => void app.get(key).subscribe(done),
      (key, receive) => void other.get(key).then(receive),
      (key, done) => memjs.get(key, (_, value) => done(value?.toString())),
    ];
    const rows: { inFlight: number; own: number; theirs: number[] }[] = [];
    for (const inFlight of [1, 32, 256]) {
      const rounds: number[][] = clients.map(() => []);
      // The first round warms up the code.
      for (let round = 0; round <= ROUNDS; round++)
        for (const [at, get] of clients.entries()) rounds[at]!.push(await cpuPerGet(get, inFlight, 100 * size.seconds));
      const [own, ...theirs] = rounds.map((each) => median(each.slice(1)));
      rows.push({ inFlight, own: own!, theirs });
    }
    return {
      name: 'Cache client',
      summary: prose`A get of ${VALUE.length} bytes from a local memcached costs the client ${rows[0]!.own} µs of CPU, against
        ${Math.min(...rows[0]!.theirs)} µs for the faster of \`memcache\` and \`memjs\`. With ${rows[1]!.inFlight} gets
        in flight, it costs ${rows[1]!.own} µs against ${Math.min(...rows[1]!.theirs)} µs.`,
      how: `Client CPU for a get of ${VALUE.length} bytes from one memcached on loopback. Medians of ${ROUNDS} alternating rounds.`,
      goals: rows
        .slice(0, 2)
        .map(({ inFlight, own, theirs }) => ({
          what: `CPU of a cache get against the faster npm client, ${inFlight} in flight`,
          value: own / Math.min(...theirs),
          atMost: 0.5,
          unit: '',
        })),
      table: [
        ['Gets in flight', 'Triptych, µs', '`memcache`, µs', '`memjs`, µs'],
        ...rows.map(({ inFlight, own, theirs }) => [inFlight, ...[own, ...theirs].map((us) => us.toFixed(1))]),
      ],
    };
  } finally {
    cache.close();
    memjs.close();
    await other.disconnect();
    await server.kill();
  }
}

function cpuPerGet(get: Get, inFlight: number, durationMs: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const before = process.cpuUsage();
    let [count, running, isOver] = [0, inFlight, false];
    setTimeout(() => (isOver = true), durationMs);
    const next = (value: string | undefined): void => {
      if (value?.length !== VALUE.length) return reject(new Error('a get missed'));
      if (!isOver) return get(KEYS[count++ % KEYS.length]!, next);
      const { user, system } = process.cpuUsage(before);
      if (--running === 0) resolve((user + system) / count);
    };
    for (let loop = 0; loop < inFlight; loop++) next(VALUE);
  });
}
