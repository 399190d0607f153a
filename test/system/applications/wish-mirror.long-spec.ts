import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import pg from 'pg';
import { expect, it, onTestFinished, vi } from 'vitest';
import { postgresOptions } from '../../../bench/comparison/postgres-favorites.js';
import { startPostgresGroup, whyNoPostgres } from '../../../bench/comparison/postgres-group.js';
import { WishMirror } from '../../../examples/book-shop/src/wish-mirror.js';
import { lacks } from '../../support/capability.js';

/** As many as a follower makes at once, and more than the pool has connections. */
const CALLS = 40;

it.skipIf(lacks('postgres', whyNoPostgres()))(
  "the book shop's mirror recovers from connections that PostgreSQL never responds to",
  { timeout: 60_000 },
  async () => {
    const postgres = await startPostgresGroup();
    onTestFinished(() => postgres.stop());
    const sql = new pg.Pool(postgresOptions(postgres.port));
    await sql.query('CREATE TABLE wishes (reader text PRIMARY KEY, books text[])');
    await sql.end();

    // A load balancer that accepts connections during a failover, and never forwards those.
    let isFailingOver = true;
    const sockets: Socket[] = [];
    const balancer = createServer((socket) => {
      sockets.push(socket.on('error', () => {}));
      if (!isFailingOver) socket.pipe(connect(postgres.port, '127.0.0.1').on('error', () => {})).pipe(socket);
    });
    await once(balancer.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => {
      vi.unstubAllEnvs();
      balancer.close();
      for (const socket of sockets) socket.destroy();
    });
    const variables = { PGHOST: '127.0.0.1', PGPORT: `${(balancer.address() as AddressInfo).port}`, PGUSER: 'postgres' };
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);

    const mirror = new WishMirror();
    const wish = (reader: string) => mirror.reconcile(reader, [{ item: 'emma' }] as never);
    const calls = Promise.allSettled(Array.from({ length: CALLS }, (_, at) => wish(`reader-${at}`)));
    await expect.poll(() => sockets.length).toBeGreaterThanOrEqual(10);
    isFailingOver = false;
    expect((await calls).map(({ status }) => status)).toContain('rejected');
    await wish('ann');
    expect(await mirror.whoWants('emma')).toContain('ann');
    await mirror.onApplicationShutdown();
  },
);
