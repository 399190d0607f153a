/** Favorites in Redis: a sorted set and a hash for each user. `WAIT 1` blocks its connection, so writes use a pool. */
import { Redis } from 'ioredis';
import type { Favorite, PeerFavorites } from './peer-favorites.js';
import { INITIAL, type Workload } from './workload.js';

const WRITERS = 32;
const WAIT_AT_MOST_MS = 1_000;
const FILL_LISTS_AT_ONCE = 500;

const connect = (port: number): Redis => new Redis({ host: '127.0.0.1', port, enableAutoPipelining: false });

export function redisFavorites(port: number): PeerFavorites {
  const reader = connect(port);
  const idle = Array.from({ length: WRITERS }, () => connect(port));
  const waiting: ((writer: Redis) => void)[] = [];
  return {
    async add(user, { filmId, addedAt, addedFrom }, genre) {
      const writer = idle.pop() ?? (await new Promise<Redis>((resolve) => waiting.push(resolve)));
      try {
        const added = writer
          .multi()
          .zadd(`order:${user}`, 'NX', String(Date.now()), filmId)
          .hsetnx(`films:${user}`, filmId, JSON.stringify({ addedAt, addedFrom, genre }))
          .exec();
        const [, replicas] = await Promise.all([added, writer.wait(1, WAIT_AT_MOST_MS)]);
        if (replicas < 1) throw new Error('no replica has the write');
      } finally {
        const next = waiting.shift();
        if (next === undefined) idle.push(writer);
        else next(writer);
      }
    },
    async list(user, limit) {
      const films = await reader.zrange(`order:${user}`, '0', String(limit - 1));
      const values = films.length === 0 ? [] : await reader.hmget(`films:${user}`, ...films);
      return films.map((filmId, index) => {
        const { addedAt, addedFrom } = JSON.parse(values[index]!) as Favorite;
        return { filmId, addedAt, addedFrom };
      });
    },
  };
}

export async function fillRedis(port: number, workload: Workload): Promise<void> {
  const client = connect(port);
  const value = JSON.stringify({ addedAt: INITIAL.addedAt, addedFrom: { zone: null, device: INITIAL.device } });
  try {
    const lists = [...workload.lists()];
    for (let first = 0; first < lists.length; first += FILL_LISTS_AT_ONCE) {
      const commands = lists.slice(first, first + FILL_LISTS_AT_ONCE).flatMap(([user, films]) => [
        ['zadd', `order:${user}`, ...films.flatMap((film, at) => [at, film])],
        ['hset', `films:${user}`, ...films.flatMap((film) => [film, value])],
      ]);
      await client.pipeline(commands).exec();
    }
    await client.wait(2, 0);
  } finally {
    client.disconnect();
  }
}
