/**
 * A conventional Fastify and Cassandra implementation of favorites, for comparison with the built-in engine. An add is a single
 * write, so adding a film again changes its date; preventing that would require a read before each add.
 *
 * The arguments are contact points, such as `127.0.0.1:9042`. The program creates its keyspace, prints its port, and exits when
 * standard input closes.
 */
import { DATACENTER } from '../libs/local-cluster/src/cassandra/node-settings.js';
import { Client, types } from 'cassandra-driver';
import fastify from 'fastify';

const contactPoints = process.argv.slice(2);
const client = new Client({
  contactPoints,
  localDataCenter: DATACENTER,
  queryOptions: { prepare: true, consistency: types.consistencies.localQuorum },
});
await client.execute(
  `CREATE KEYSPACE films WITH replication = {'class': 'NetworkTopologyStrategy', '${DATACENTER}': ${contactPoints.length}}`,
);
await client.execute(
  'CREATE TABLE films.favorites (user text, film text, added_at timestamp, added_from text, PRIMARY KEY (user, film))',
);

interface Path {
  readonly user: string;
  readonly film: string;
}

const server = fastify();
server.put<{ Params: Path }>('/v1/users/:user/favorites/:film', async ({ params: { user, film } }) => {
  const addedAt = new Date();
  const addedFrom = { zone: 'zone-a', device: null };
  await client.execute(
    'INSERT INTO films.favorites (user, film, added_at, added_from) VALUES (?, ?, ?, ?)',
    [user, film, addedAt, JSON.stringify(addedFrom)],
    { isIdempotent: true },
  );
  return { filmId: film, addedAt, addedFrom };
});
server.get<{ Params: Pick<Path, 'user'>; Querystring: { limit?: string } }>(
  '/v1/users/:user/favorites',
  async ({ params: { user }, query }) => {
    const { rows } = await client.execute('SELECT film, added_at, added_from FROM films.favorites WHERE user = ?', [user], {
      isIdempotent: true,
    });
    const items = rows
      .map((row) => ({
        filmId: row['film'] as string,
        addedAt: row['added_at'] as Date,
        addedFrom: JSON.parse(row['added_from'] as string) as object,
      }))
      .toSorted((a, b) => a.addedAt.getTime() - b.addedAt.getTime());
    return { items: items.slice(0, Number(query.limit ?? 50)), nextCursor: null };
  },
);

const address = await server.listen({ host: '127.0.0.1', port: 0 });
process.stdout.write(`${new URL(address).port}\n`);
process.stdin.resume();
process.stdin.on('end', () => process.exit(0));
