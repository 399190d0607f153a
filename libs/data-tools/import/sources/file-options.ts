import type { NamedList } from '@app/privacy';
import type { ListDeclaration } from '@app/services';
import type { NamedColumns } from './columns.js';
import type { CsvOptions } from './dialects.js';
import type { ImportedItem, ListOptions } from './item-list.js';
import type { ListTable, RecordOptions } from './item-record.js';

/** The declared list that receives a file. Its records are read like favorites, with the owner as their `user`. */
export interface DeclaredTarget {
  readonly list: NamedList;
  readonly declaration?: ListDeclaration | undefined;
  readonly hasLimits?: boolean;
  /** The only owner to import, or the owner of all records if the file names none. */
  readonly owner?: string | undefined;
  /** The values of `--column`. */
  readonly columns: Partial<Record<string, string>>;
}

export interface FileOptions
  extends
    CsvOptions,
    Pick<ListOptions, 'order' | 'takesLatest' | 'genreOf'>,
    Pick<RecordOptions, 'dates' | 'decimal' | 'deleted' | 'encodeIds' | 'skipped' | 'scale' | 'round'> {
  /** The current time, in ms since 1970. */
  readonly nowMs: number;
  /** Default: favorites, provided that the file has no seconds or stars. */
  readonly table?: ListTable | undefined;
  readonly declared?: DeclaredTarget | undefined;
  readonly columns?: NamedColumns | undefined;
  /** Aborts the reading with an error. */
  readonly signal?: AbortSignal | undefined;
  /** The encoding of a file that is not UTF-8 and has no byte order mark, such as windows-1252. */
  readonly encoding?: string | undefined;
  /** The time zone of dates that have none, such as Europe/Berlin. Default: UTC. */
  readonly timeZone?: string | undefined;
  /** The date for films that have none, in ms since 1970. Default: the file's modification time. */
  readonly undatedMs?: number | undefined;
}

/** Unlike a file, Redis and Cassandra have no modification time that could serve as the default date. */
export type LiveOptions = Omit<FileOptions, 'nowMs'> & Pick<RecordOptions, 'nowMs'>;

export interface FileList {
  readonly row: string;
  /** Returns at least one item, in list order. */
  items(): ImportedItem[];
}

export interface FileSource {
  readonly table: string;
  readonly lists: number;
  readonly films: number;
  /** Equal for files with the same owners and items, whatever their names, formats and values. */
  readonly identity: string;
  /** The latest date in the file, in ms since 1970, or 0 if it has none. */
  readonly newestMs: number;
  /** Lines that tell the user how the file was interpreted. */
  readonly reading: readonly string[];
  /** The lists are divided into groups that fit in memory. */
  readonly groupCount: number;
  /** Reads a group's lists, sorted by user. */
  listsIn(group: number): FileList[];
  /** Frees the temporary disk space. */
  close(): void;
}
