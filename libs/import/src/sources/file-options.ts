/** The options for a file of lists, and the source that it becomes. */
import type { ListStore, TableScan } from '@app/list-store';
import type { NamedColumns } from './columns.js';
import type { Escapes } from './field-rows.js';
import type { ListOptions } from './film-list.js';
import type { ListTable, RecordOptions } from './film-record.js';

export interface FileOptions
  extends Pick<ListOptions, 'order' | 'takesLatest' | 'genreOf'>, Pick<RecordOptions, 'dates' | 'decimal' | 'exactIds'> {
  /** Wall time, ms since 1970. */
  readonly nowMs: number;
  /** Default: favorites, if the file has no seconds and no stars. */
  readonly table?: ListTable | undefined;
  readonly columns?: NamedColumns | undefined;
  /** The names of the columns, for a file that has none. */
  readonly header?: readonly string[] | undefined;
  /** For CSV files only. Default: detected from the file. */
  readonly escapes?: Escapes | undefined;
  /** Stops the reading with an error. */
  readonly signal?: AbortSignal | undefined;
  /** Of a file that is neither UTF-8 nor marked, such as windows-1252. */
  readonly encoding?: string | undefined;
  /** Of dates that do not say theirs, such as Europe/Berlin. Default: UTC. */
  readonly timeZone?: string | undefined;
  /** The date of films that have none, ms since 1970. Default: that of the file. */
  readonly undatedMs?: number | undefined;
}

export interface FileSource extends Pick<ListStore, 'list'>, TableScan {
  readonly table: ListTable;
  readonly lists: number;
  readonly films: number;
  /** How the file was understood, in lines for the user. */
  readonly reading: readonly string[];
  /** Frees its space on the disk. */
  close(): void;
}
