/** Converts the value of a Redis key (a list, set, sorted set or hash) into a list of items. */
import type { Item } from '@app/contracts';
import type { LiveOptions } from './file-options.js';
import { type FieldTexts, recordOf, type RecordOptions } from './item-record.js';
import { objectIn } from './json-records.js';
import { ObjectShapes } from './json-rows.js';
import { liveItemsOf } from './live-source.js';
import { unambiguous } from './number-text.js';
import { LIST_MAX_ENTRIES, RECORD_MAX_BYTES, tooLarge } from './record-limits.js';
import { quoted, SourceError } from './source-error.js';
import { rejectUnclearTable } from './table-choice.js';
import { timeZoneOf } from './time-zone.js';

export interface RedisListOptions extends LiveOptions {
  /**
   * If this is `order`, the scores of a sorted set determine only the order of its films. By default, a score of at least 1e8 is
   * read as a date, and a lower score as seconds or stars.
   */
  readonly scores?: 'order' | undefined;
}

export type RedisType = 'list' | 'set' | 'zset' | 'hash';

/** The lowest score that is read as a date, in seconds since 1970: March 1973. */
const FIRST_DATE_SCORE = 1e8;
const VALUE_FIELD = { favorites: 'date', bookmarks: 'seconds', ratings: 'stars' } as const;
const [USER, FILM] = ['\u0001user', '\u0001film'];

export class RedisLists {
  readonly recordOptions: RecordOptions;
  readonly #members: ObjectShapes;
  readonly #values: ObjectShapes;

  constructor(private readonly options: RedisListOptions) {
    this.recordOptions = { ...options, table: options.table ?? 'favorites', timeZone: timeZoneOf(options.timeZone) };
    // Redis has no default date, so an entry without a date is rejected later.
    const others = { deleted: options.deleted, undatedMs: 0 };
    this.#members = new ObjectShapes({ ...options.columns, user: USER }, others);
    this.#values = new ObjectShapes({ ...options.columns, user: USER, film: FILM }, others);
  }

  /** Describes a `--column` key that has not appeared in any entry yet; null if there is none. */
  get missingKey(): string | null {
    return this.#members.missingKey(this.options.columns ?? {}, this.#values);
  }

  /**
   * @param content the members of a list or set, alternating members and scores of a sorted set, or alternating fields and values
   *   of a hash
   * @throws SourceError; the caller adds the key
   */
  itemsOf(user: string, type: RedisType, content: readonly string[]): Item[] {
    const entryCount = type === 'list' || type === 'set' ? content.length : content.length / 2;
    if (entryCount > LIST_MAX_ENTRIES) throw new SourceError(`it has more than ${LIST_MAX_ENTRIES} entries`);
    if (content.some((entry) => Buffer.byteLength(entry) > RECORD_MAX_BYTES)) throw tooLarge();
    const entries = this.#texts(user, type, content);
    this.options.skipped?.set(user, entryCount - entries.length);
    if (this.options.table === undefined) for (const texts of entries) rejectUnclearTable('an entry', texts);
    const records = entries.map((texts, at) => recordOf(texts, at + 1, this.recordOptions));
    // ioredis replaces bytes that it cannot decode with U+FFFD.
    const damaged = records.find(({ value }) => typeof value === 'string' && value.includes('\uFFFD'));
    if (damaged !== undefined) throw new SourceError(`the device ${quoted(String(damaged.value))} is not UTF-8`);
    // Redis returns sets and hashes in arbitrary order. Sort by film first, so that films with equal dates always get the same
    // order.
    const isUnordered = type === 'set' || type === 'hash';
    if (isUnordered) records.sort((a, b) => (a.item < b.item ? -1 : 1));
    return liveItemsOf(records, { ...this.options, order: isUnordered ? 'dates' : 'rows' }, 'entry');
  }

  #texts(user: string, type: RedisType, content: readonly string[]): FieldTexts[] {
    if (type === 'list' || type === 'set') return content.flatMap((member) => this.#memberTexts(user, member));
    const pairs = Array.from({ length: content.length / 2 }, (_, at): [string, string] => [
      content[2 * at]!,
      content[2 * at + 1]!,
    ]);
    if (type === 'zset')
      return pairs.flatMap(([member, score]) =>
        this.#memberTexts(user, member).map((one) => ({ ...this.#scoreTexts(score), ...one })),
      );
    return pairs.flatMap(([film, value]) => {
      if (!value.startsWith('{')) return { user, film, ...this.#valueTexts(value) };
      return this.#values.textsOf({ [USER]: user, [FILM]: film, ...objectIn(value) });
    });
  }

  #memberTexts(user: string, member: string): FieldTexts[] {
    return member.startsWith('{') ? this.#members.textsOf({ [USER]: user, ...objectIn(member) }) : [{ user, film: member }];
  }

  /** Ignores the sign, because applications often negate dates to sort the newest first. */
  #scoreTexts(score: string): FieldTexts {
    const size = Math.abs(Number(score));
    if (this.options.scores === 'order') return {};
    if (size >= FIRST_DATE_SCORE) return { date: String(size) };
    return this.recordOptions.table === 'favorites' ? {} : this.#valueTexts(unambiguous(score));
  }

  #valueTexts(value: string): FieldTexts {
    return { [VALUE_FIELD[this.recordOptions.table]]: value };
  }
}
