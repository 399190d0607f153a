/**
 * Reads lists from Redis. It never writes, and avoids blocking commands such as KEYS. Redis deletes a key when its last film is
 * removed.
 */
import { type Item, ID_PATTERN, TriptychError } from '@app/contracts';
import type { Redis } from 'ioredis';
import { counted } from '@app/terminal';
import { ENCODE_HELP, type ListTable } from './item-record.js';
import { type LiveLists, liveSource, type LiveSource } from './live-source.js';
import { LIST_MAX_ENTRIES } from './record-limits.js';
import { KeyPattern } from './redis-key.js';
import { connectRedis } from './redis-connection.js';
import { type RedisListOptions, RedisLists, type RedisType } from './redis-list.js';
import { ErrorCollector } from './error-collector.js';
import { located, quoted, SourceError } from './source-error.js';

export interface RedisOptions extends RedisListOptions {
  /** The keys to read, with `{user}` in place of the user id, such as `favorites:{user}`. */
  readonly keyPattern: string;
  /** Whether to skip keys whose user part is not a valid id. By default, such a key is an error. */
  readonly skipOtherKeys?: boolean | undefined;
  /** Receives notices about skipped keys, and about a database that can no longer be selected. */
  readonly print?: ((line: string) => void) | undefined;
}

const SCAN_COUNT = 1_000;

/**
 * @param url redis://user:password@host:port/database, or rediss:// for TLS; never shown in messages
 * @throws SourceError if the server cannot be used, it has no lists, or the first lists are invalid
 */
export async function redisSource(url: string, options: RedisOptions): Promise<LiveSource> {
  const lists = new RedisLists(options);
  const pattern = new KeyPattern(options.keyPattern);
  const redis = await connectRedis(url, options.print);
  try {
    return await liveSource(new RedisKeys(redis, pattern, lists, options), options);
  } catch (error) {
    redis.disconnect();
    throw error;
  }
}

class RedisKeys implements LiveLists {
  readonly reading: readonly string[] = [];
  /** The number of skipped keys that was last reported. */
  #skippedCount = 0;

  constructor(
    private readonly redis: Redis,
    private readonly pattern: KeyPattern,
    private readonly lists: RedisLists,
    private readonly options: RedisOptions,
  ) {}

  get table(): ListTable {
    return this.lists.recordOptions.table;
  }

  get place(): string {
    return `this database under keys like ${quoted(this.options.keyPattern)}`;
  }

  close(): void {
    this.redis.disconnect();
  }

  async *users(): AsyncGenerator<string[]> {
    let cursor = '0';
    const skipped = new Set<string>();
    const isUser = (user: string): boolean => (this.options.encodeIds ? user !== '' : ID_PATTERN.test(user));
    do {
      const [next, keys] = await this.redis.scan(cursor, 'MATCH', this.pattern.glob, 'COUNT', SCAN_COUNT).catch(unavailable);
      const users = keys.map((key) => this.pattern.userOf(key));
      const other = users.find((user) => !isUser(user));
      if (other !== undefined && this.options.skipOtherKeys !== true) {
        throw new SourceError(
          `the key ${quoted(this.pattern.keyOf(other))} has ${quoted(other)} as its user, which is not a valid id: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -. If such keys are not lists, skip them with --skip-other-keys. ${ENCODE_HELP}`,
        );
      }
      for (const user of users) if (!isUser(user)) skipped.add(user);
      yield other === undefined ? users : users.filter(isUser);
      cursor = next;
    } while (cursor !== '0');
    const [example] = skipped;
    if (example !== undefined && skipped.size !== this.#skippedCount) {
      this.options.print?.(
        `skipped ${counted(skipped.size, 'key')} whose user is not a valid id, such as ${quoted(this.pattern.keyOf(example))}`,
      );
    }
    this.#skippedCount = skipped.size;
  }

  unusedOption(): SourceError | null {
    const { missingKey } = this.lists;
    return missingKey === null ? null : new SourceError(`no entry in ${this.place} has ${missingKey}`);
  }

  async has(user: string): Promise<boolean> {
    const [type] = await this.#all([['type', this.pattern.keyOf(user)]]);
    return type !== 'none';
  }

  async read(users: readonly string[]): Promise<Item[][]> {
    const keys = users.map((user) => this.pattern.keyOf(user));
    const types = (await this.#all(keys.map((key) => ['type', key]))) as string[];
    const contents = (await this.#all(keys.map((key, at) => commandFor(types[at]!, key)))).map(flattened);
    const errors = new ErrorCollector();
    const lists = users.map((user, at) => errors.collect(() => this.#itemsOf(user, keys[at]!, types[at]!, contents[at]!)) ?? []);
    errors.raise();
    return lists;
  }

  #itemsOf(user: string, key: string, type: string, content: readonly string[]): Item[] {
    if (type === 'none') return [];
    const location = (): string => `the key ${quoted(key)}`;
    return located(location, () => {
      if (!(type in COMMANDS)) throw new SourceError(`it is a ${type}: expected a list, set, sorted set or hash`);
      return this.lists.itemsOf(user, type as RedisType, content);
    });
  }

  async #all(commands: string[][]): Promise<unknown[]> {
    if (commands.length === 0) return [];
    const replies = (await this.redis.pipeline(commands).exec().catch(unavailable)) ?? [];
    return replies.map(([error, reply]) => (error === null ? reply : unavailable(error)));
  }
}

/**
 * The command that reads each type of key. Redis ranges are inclusive, so these commands read up to limit + 1 entries. An
 * extra entry means that the list is too long.
 */
const COMMANDS: Readonly<Record<RedisType, (key: string) => string[]>> = {
  list: (key) => ['lrange', key, '0', String(LIST_MAX_ENTRIES)],
  set: (key) => ['smembers', key],
  zset: (key) => ['zrange', key, '0', String(LIST_MAX_ENTRIES), 'WITHSCORES'],
  hash: (key) => ['hgetall', key],
};
const commandFor = (type: string, key: string): string[] => (type in COMMANDS ? COMMANDS[type as RedisType](key) : ['type', key]);

/** Flattens the object that ioredis returns for a hash into alternating fields and values. */
const flattened = (reply: unknown): string[] =>
  Array.isArray(reply) ? (reply as string[]) : Object.entries(reply as Record<string, string>).flat();

function unavailable(error: Error): never {
  throw new TriptychError('STORE_QUORUM_UNAVAILABLE', `Redis: ${error.message}`, { needed: 1, alive: 0 });
}
