/** Favorites in a PostgreSQL table, through a pool and prepared statements. Each request is one statement on the primary. */
import pg from 'pg';
import { INITIAL, type Workload } from './workload.js';

const FILL_LISTS_AT_ONCE = 2_000;
export const TABLE = `CREATE TABLE favorites (
  user_id text, film_id text, added_at timestamptz NOT NULL, zone text, device text, genre text, PRIMARY KEY (user_id, film_id))`;
export const MARK_TABLES = `
  CREATE TABLE bookmarks (user_id text, film_id text, seconds int, at timestamptz, PRIMARY KEY (user_id, film_id));
  CREATE TABLE ratings (user_id text, film_id text, stars int, at timestamptz, PRIMARY KEY (user_id, film_id))`;
const ADD = 'INSERT INTO favorites VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING';
const LIST = 'SELECT film_id, added_at, zone, device FROM favorites WHERE user_id = $1 ORDER BY added_at LIMIT $2';
const FILL = 'INSERT INTO favorites (user_id, film_id, added_at, device) SELECT unnest($1::text[]), unnest($2::text[]), $3, $4';

export interface Favorite {
  readonly filmId: string;
  readonly addedAt: string;
  readonly addedFrom: { readonly zone: string | null; readonly device: string | null };
}

/** The database of peer-app.ts. */
interface PeerFavorites {
  /** Resolves once two of the three servers have the favorite. A film that is already in the list is left unchanged. */
  add(user: string, favorite: Favorite, genre: string | null): Promise<void>;
  /** Returns the oldest favorites. */
  list(user: string, limit: number): Promise<Favorite[]>;
}

interface Row {
  readonly film_id: string;
  readonly added_at: Date;
  readonly zone: string | null;
  readonly device: string | null;
}

/** The certificate is self-signed, so it is not verified. Verification would add no cost to an open connection. */
export const postgresOptions = (port: number): pg.ClientConfig => ({
  host: '127.0.0.1',
  port,
  user: 'postgres',
  ssl: { rejectUnauthorized: false },
});

/**
 * With these timeouts, requests do not queue up behind connections to a failed primary. A shorter one can expire during the handshakes
 * with a new primary, which then never finish on a busy machine.
 */
export const FAILOVER_TIMEOUTS: pg.PoolConfig = { connectionTimeoutMillis: 2_000, query_timeout: 2_000 };

export function postgresFavorites(port: number, timeouts: pg.PoolConfig = {}): PeerFavorites {
  // The pool has its default size, 10, and keeps its connections and their prepared statements.
  const pool = new pg.Pool({ ...postgresOptions(port), idleTimeoutMillis: 0, ...timeouts });
  // The pool replaces an idle connection that breaks.
  pool.on('error', () => {});
  return {
    async add(user, { filmId, addedAt, addedFrom: { zone, device } }, genre) {
      await pool.query({ name: 'add', text: ADD, values: [user, filmId, addedAt, zone, device, genre] });
    },
    async list(user, limit): Promise<Favorite[]> {
      const { rows } = await pool.query<Row>({ name: 'list', text: LIST, values: [user, limit] });
      return rows.map(({ film_id: filmId, added_at: at, zone, device }) => ({
        filmId,
        addedAt: at.toISOString(),
        addedFrom: { zone, device },
      }));
    },
  };
}

export async function fillPostgres(port: number, workload: Workload): Promise<void> {
  const client = new pg.Client(postgresOptions(port));
  await client.connect();
  try {
    await client.query(TABLE);
    await client.query(MARK_TABLES);
    const lists = [...workload.lists()];
    for (let first = 0; first < lists.length; first += FILL_LISTS_AT_ONCE) {
      const some = lists.slice(first, first + FILL_LISTS_AT_ONCE);
      const users = some.flatMap(([user, films]) => films.map(() => user));
      await client.query(FILL, [users, some.flatMap(([, films]) => films), INITIAL.addedAt, INITIAL.device]);
    }
    await client.query('VACUUM ANALYZE favorites');
    await client.query('CHECKPOINT');
  } finally {
    await client.end();
  }
}
