/** Opens the source that a user names on the command line, with the options that the messages of the sources speak of. */
import type { OpenCqlSession } from '@app/cassandra-store';
import type { Clock } from '@app/time';
import { counted } from '@app/terminal';
import { type Field, FIELDS, type NamedColumns } from './columns.js';
import type { KnownGenre } from './catalog-genres.js';
import { DAY_ORDERS, dateOf } from './date-text.js';
import type { FileSource } from './file-options.js';
import { fileSource } from './file-source.js';
import { AHEAD_MAX_MS, type ListTable } from './film-record.js';
import { cassandraSource } from './cassandra-source.js';
import type { LiveSource } from './live-source.js';
import { withHome } from './home-path.js';
import { redisSource } from './redis-source.js';
import { quoted, SourceError } from './source-error.js';
import { chosenTable } from './table-choice.js';

/** For `parseArgs` of node:util. */
export const SOURCE_OPTIONS = {
  table: { type: 'string' },
  column: { type: 'string', multiple: true },
  header: { type: 'string' },
  encoding: { type: 'string' },
  escapes: { type: 'string' },
  dates: { type: 'string' },
  'time-zone': { type: 'string' },
  decimal: { type: 'string' },
  order: { type: 'string' },
  duplicates: { type: 'string' },
  undated: { type: 'string' },
  'exact-ids': { type: 'boolean' },
  key: { type: 'string' },
  scores: { type: 'string' },
  'skip-other-keys': { type: 'boolean' },
} as const;

export const SOURCE_USAGE = `  --table favorites | bookmarks | ratings      what the lists are
  --column FIELD=NAME                          the column of ${FIELDS.join(', ')}
  --header NAME,NAME                           the columns of a file without a header
  --encoding windows-1252                      of a file that is not Unicode
  --escapes backslash | none                   whether \\" and \\\\ in CSV are escapes, as cqlsh writes them
  --dates day-first | month-first | year-first what 04/03/24 and 04.03.24 mean
  --time-zone Europe/Berlin                    of dates that do not say theirs; default UTC
  --decimal comma | point                      what 1,234 means
  --order rows | dates                         the order of lists without positions
  --duplicates latest                          take the later of two entries for a film
  --undated 2024-12-31                         the date of films without one
  --exact-ids                                  take ids as they are, even 1.0 and null
  --key favorites:{user}                       the keys of lists in Redis
  --scores order                               the scores of sorted sets are no dates
  --skip-other-keys                            skip keys whose user cannot be an id`;

type Values = {
  readonly [Name in keyof typeof SOURCE_OPTIONS]?: (typeof SOURCE_OPTIONS)[Name] extends { multiple: true }
    ? readonly string[]
    : (typeof SOURCE_OPTIONS)[Name]['type'] extends 'boolean'
      ? boolean
      : string;
};

export interface OpenedSource {
  readonly source: FileSource | LiveSource;
  readonly table: ListTable;
  /** For `ListCopyPorts`: a file does not claim to have every film of a list. */
  readonly keepsExtra: boolean;
  /** How it was understood, in lines for the user. */
  readonly reading: readonly string[];
}

const FILE_ONLY = ['header', 'encoding', 'escapes'] as const;
const REDIS_ONLY = ['key', 'scores', 'skip-other-keys'] as const;

export interface SourcePorts {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly genreOf?: KnownGenre;
  /** For a table in Cassandra. */
  readonly openCql?: OpenCqlSession;
  /** Stops the reading of a file with an error. */
  readonly signal?: AbortSignal;
  /** Receives notices while the lists are read. */
  readonly print?: (line: string) => void;
}

const [REDIS, CASSANDRA] = [/^rediss?:/i, /^cassandra:/i];

/** Whether the source is Redis or Cassandra, and not a file. */
export const isServer = (from: string): boolean => REDIS.test(from) || CASSANDRA.test(from);

/** @param from a file, or the URL of a Redis server or of a table in Cassandra   @throws SourceError */
export async function openSource(from: string, values: Values, ports: SourcePorts): Promise<OpenedSource> {
  const { clock, genreOf, openCql, signal, print } = ports;
  const isRedis = REDIS.test(from);
  const isCassandra = CASSANDRA.test(from);
  // If the URL were treated as a file name, messages would show its password.
  const scheme = isRedis || isCassandra ? undefined : /^\s*(?:jdbc:)?[a-z][a-z0-9+.-]*:\/\//i.exec(from)?.[0];
  if (scheme !== undefined) {
    throw new SourceError(
      `${scheme.trim() === scheme ? scheme : quoted(scheme)} is not supported: expected a file, redis://, rediss:// or cassandra://`,
    );
  }
  const misplaced = [...(isRedis ? ['order' as const] : REDIS_ONLY), ...(isRedis || isCassandra ? FILE_ONLY : [])].find(
    (name) => values[name] !== undefined,
  );
  if (misplaced !== undefined)
    throw new SourceError(`--${misplaced} is for ${REDIS_ONLY.some((name) => name === misplaced) ? 'Redis' : 'files'} only`);
  const columns = columnsIn(values.column ?? []);
  const order = choice(values, 'order', ['rows', 'dates']);
  const table = chosenTable(choice(values, 'table', ['favorites', 'bookmarks', 'ratings']), columns, order !== undefined);
  const common = {
    nowMs: () => clock.wallMs(),
    genreOf,
    columns,
    dates: choice(values, 'dates', DAY_ORDERS),
    timeZone: values['time-zone'],
    decimal: choice(values, 'decimal', ['comma', 'point']),
    takesLatest: choice(values, 'duplicates', ['latest']) !== undefined,
    undatedMs: values.undated === undefined ? undefined : dayIn(values.undated, clock.wallMs()),
    exactIds: values['exact-ids'],
  };
  if (isRedis) {
    if (values.key === undefined)
      throw new SourceError('say which keys hold the lists, with {user} in the place of the user: --key favorites:{user}');
    if (columns.user !== undefined) throw new SourceError('--column user does not apply to Redis: the user is part of the key');
    const scores = choice(values, 'scores', ['order']);
    const source = await redisSource(from, {
      ...common,
      table: table ?? 'favorites',
      isTableAssumed: table === undefined,
      key: values.key,
      scores,
      skipsOthers: values['skip-other-keys'],
      print,
    });
    return { source, table: table ?? 'favorites', keepsExtra: false, reading: source.reading };
  }
  if (isCassandra) {
    if (openCql === undefined) throw new SourceError('this program cannot reach Cassandra');
    const source = await cassandraSource(from, { ...common, table, order }, openCql);
    return { source, table: table ?? 'favorites', keepsExtra: false, reading: source.reading };
  }
  const format = {
    header: values.header?.split(','),
    encoding: values.encoding,
    escapes: choice(values, 'escapes', ['backslash', 'none']),
  };
  const source = await fileSource(withHome(from), { ...common, ...format, nowMs: clock.wallMs(), table, order, signal });
  return {
    source,
    table: source.table,
    keepsExtra: true,
    reading: [`${counted(source.films, 'film')} in ${counted(source.lists, 'list')}`, ...source.reading],
  };
}

function choice<T extends string>(values: Values, name: keyof Values, known: readonly T[]): T | undefined {
  const value = values[name];
  if (value === undefined || known.includes(value as T)) return value as T | undefined;
  throw new SourceError(`--${name} ${quoted(String(value))} is unknown: expected ${known.join(' or ')}`);
}

function columnsIn(texts: readonly string[]): NamedColumns {
  return Object.fromEntries(
    texts.map((text, index) => {
      const at = text.indexOf('=');
      const field = text.slice(0, at);
      if (at === -1 || at === text.length - 1 || !FIELDS.includes(field as Field))
        throw new SourceError(`--column ${quoted(text)}: expected FIELD=NAME, where FIELD is ${FIELDS.join(', ')}`);
      if (texts.slice(0, index).some((other) => other.startsWith(`${field}=`))) {
        throw new SourceError(`--column ${field} is given twice`);
      }
      return [field, text.slice(at + 1)];
    }),
  );
}

function dayIn(text: string, nowMs: number): number {
  const date = /^\d{4}-/.test(text) ? dateOf(text, 'day-first') : null;
  if (date === null || date.ms < 0) throw new SourceError(`--undated ${quoted(text)} is no date: expected one like 2024-12-31`);
  if (date.ms > nowMs + AHEAD_MAX_MS) throw new SourceError(`--undated ${quoted(text)} is in the future`);
  return date.ms;
}
