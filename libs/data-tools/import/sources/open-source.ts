/** Validates the options of `triptych import`, and opens the source that they describe. */
import { CLOCK_SKEW_MAX_MS } from '@app/contracts';
import type { OpenCqlSession } from '@app/cassandra-store';
import { counted, UsageError } from '@app/terminal';
import type { Clock } from '@app/time';
import { cassandraSource } from './cassandra-source.js';
import type { KnownGenre } from './catalog-genres.js';
import type { NamedColumns } from './columns.js';
import { dateOf } from './date-text.js';
import type { FileOptions, FileSource } from './file-options.js';
import { fileSource } from './file-source.js';
import { nounOf } from './item-record.js';
import { withHome } from './home-path.js';
import type { LiveSource } from './live-source.js';
import { redisSource } from './redis-source.js';
import { quoted, SourceError } from './source-error.js';
import { chosenTable } from './table-choice.js';

/** Each field corresponds to the command-line option of the same name. */
export interface SourceOptions extends Omit<
  FileOptions,
  'nowMs' | 'columns' | 'signal' | 'undatedMs' | 'takesLatest' | 'genreOf'
> {
  readonly column?: NamedColumns;
  readonly duplicates?: 'latest';
  /** A date that begins with the year, such as 2024-12-31. */
  readonly undated?: string;
  readonly keyPattern?: string;
  readonly scores?: 'order';
  readonly skipOtherKeys?: boolean;
  readonly follow?: boolean;
  readonly dryRun?: boolean;
  readonly force?: boolean;
}

export interface OpenedSource {
  readonly source: FileSource | LiveSource;
  readonly table: string;
  /** Equal for imports from the same source. It has no credentials. */
  readonly identity: string;
  /** The value of `--undated`, in ms since 1970. */
  readonly undatedMs: number | undefined;
  /** Lines that tell the user how the source was interpreted. */
  readonly reading: readonly string[];
}

export interface SourcePorts {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly genreOf?: KnownGenre;
  /** Required for a Cassandra source. */
  readonly openCql?: OpenCqlSession;
  /** Aborts the reading of a file. */
  readonly signal?: AbortSignal;
  /** Receives notices while the lists are read. */
  readonly print?: (line: string) => void;
}

type SourceKind = 'files' | 'Redis' | 'Cassandra';

/** The options that apply only to some kinds of source. */
const APPLIES_TO: readonly (readonly [option: keyof SourceOptions, ...kinds: SourceKind[]])[] = [
  ['order', 'files', 'Cassandra'],
  ['keyPattern', 'Redis'],
  ['scores', 'Redis'],
  ['skipOtherKeys', 'Redis'],
  ['header', 'files'],
  ['encoding', 'files'],
  ['escapes', 'files'],
  ['dialect', 'files'],
  ['follow', 'Redis', 'Cassandra'],
];

/** @throws UsageError for an unsupported URL */
export function kindOf(from: string): SourceKind {
  if (/^rediss?:/i.test(from)) return 'Redis';
  if (/^cassandra:/i.test(from)) return 'Cassandra';
  // If another kind of URL were treated as a file name, error messages would show its password.
  const scheme = /^\s*(?:jdbc:)?[a-z][a-z0-9+.-]*:\/\//i.exec(from)?.[0];
  if (scheme === undefined) return 'files';
  const shown = scheme.trim() === scheme ? scheme : quoted(scheme);
  throw new UsageError(`${shown} is not supported: expected a file, redis://, rediss:// or cassandra://`);
}

/**
 * Validates the options without opening the source.
 * @throws UsageError if the kind of source is unsupported, or if an option is missing, invalid or not applicable to the source
 */
export function checkSource(from: string, options: SourceOptions, nowMs: number): void {
  const kind = kindOf(from);
  if (options.declared && kind !== 'files') throw new UsageError('a declared list is imported from a CSV or JSON file');
  for (const [option, ...kinds] of APPLIES_TO) {
    if (options[option] === undefined || kinds.includes(kind)) continue;
    throw new UsageError(`--${option.replace(/[A-Z]/g, '-$&').toLowerCase()} applies only to ${kinds.join(' and ')}`);
  }
  if (options.undated !== undefined) readUndated(options.undated, nowMs);
  const forStars = (['scale', 'round'] as const).find((option) => options[option] !== undefined);
  if (forStars !== undefined && (options.declared || (options.table ?? 'ratings') !== 'ratings'))
    throw new UsageError(`--${forStars} applies only to ratings`);
  if (kind !== 'Redis') return;
  if (options.encodeIds && options.skipOtherKeys)
    throw new UsageError('--skip-other-keys cannot be used with --encode-ids, which accepts every key');
  if (options.keyPattern === undefined)
    throw new UsageError('name the keys that hold the lists, with {user} in place of the user: --key-pattern favorites:{user}');
  if (options.column?.user !== undefined)
    throw new UsageError('--column user does not apply to Redis: the user is part of the key');
}

/**
 * @param from a file name, or the URL of a Redis server or a Cassandra table
 * @throws SourceError; UsageError as in `checkSource`
 */
export async function openSource(from: string, options: SourceOptions, ports: SourcePorts): Promise<OpenedSource> {
  const { clock, genreOf, openCql, signal, print } = ports;
  checkSource(from, options, clock.wallMs());
  const { column: columns = {}, undated, keyPattern = '' } = options;
  const chosen = chosenTable(options.table, columns, options.order !== undefined);
  const common = {
    ...options,
    table: chosen,
    nowMs: () => clock.wallMs(),
    genreOf,
    columns,
    takesLatest: options.duplicates !== undefined,
    undatedMs: undated === undefined ? undefined : readUndated(undated, clock.wallMs()),
  };
  const table = chosen ?? 'favorites';
  const { undatedMs } = common;
  const live = (source: LiveSource): OpenedSource => {
    const { host, pathname, searchParams } = new URL(from);
    const identity = [host, pathname, searchParams.get('db'), keyPattern].join(' ');
    return { source, table, identity, undatedMs, reading: source.reading };
  };
  switch (kindOf(from)) {
    case 'Redis':
      return live(await redisSource(from, { ...common, keyPattern, print }));
    case 'Cassandra':
      if (openCql === undefined) throw new SourceError('this program has no Cassandra driver');
      return live(await cassandraSource(from, common, openCql));
    case 'files': {
      const source = await fileSource(withHome(from), { ...common, nowMs: clock.wallMs(), signal });
      const size = `${counted(source.films, nounOf(options))} in ${counted(source.lists, 'list')}`;
      return { source, table: source.table, identity: source.identity, undatedMs, reading: [size, ...source.reading] };
    }
  }
}

/** @throws UsageError */
export function readUndated(text: string, nowMs: number): number {
  const date = /^\d{4}-/.test(text) ? dateOf(text, 'day-first') : null;
  if (date === null || date.ms < 0)
    throw new UsageError(`--undated ${quoted(text)} is not a valid date: expected a date such as 2024-12-31`);
  if (date.ms > nowMs + CLOCK_SKEW_MAX_MS) throw new UsageError(`--undated ${quoted(text)} is in the future`);
  return date.ms;
}
