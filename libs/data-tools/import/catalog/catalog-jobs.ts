/** Implements `triptych catalog`. Each job validates its input before it writes, and an interrupted job can be run again. */
import { type CallContext, TriptychError } from '@app/contracts';
import { type CatalogChanges, type CatalogEdit, editCatalog, type Film, loadSampleFilms, readCatalog } from '@app/films';
import type { ListStore } from '@app/list-store';
import { callContext, type JobPorts } from '@app/migration-control';
import { CommandError, counted, shellQuoted } from '@app/terminal';
import type { Observable } from 'rxjs';
import { type PatientStore, patientStore } from '../patient-store.js';
import { BYTE_ORDER_MARK } from '../records/spreadsheet-text.js';
import { writeText } from '../records/write-text.js';
import { resultOf } from '../result-of.js';
import { ErrorCollector } from '../sources/error-collector.js';
import { within } from '../sources/field-rows.js';
import { quoted, SourceError } from '../sources/source-error.js';
import { isKeyAmong } from './catalog-columns.js';
import { type CatalogFile, type CatalogFileOptions, contentKey, readCatalogFile } from './catalog-file.js';
import { csvLines, jsonLines } from './catalog-text.js';
import { warningsOf } from './catalog-warnings.js';
import { idsOf, type Namesakes } from './film-ids.js';
import { validFilm } from './film-of-record.js';
import { readIds } from './id-file.js';
import { updated } from './record-plan.js';

export interface CatalogPorts extends Omit<JobPorts, 'pace'> {
  readonly target: ListStore;
}

/** `triptych catalog import`, `samples` and `remove` print these fields with `--json`. The numbers count films. */
export interface CatalogSummary {
  readonly isDryRun: boolean;
  readonly added: number;
  readonly changed: number;
  readonly unchanged: number;
  readonly removed: number;
  /** The size of the catalog afterwards. */
  readonly total: number;
  /** `absent` lists the ids to remove that the catalog did not have. */
  readonly ids: Pick<CatalogChanges, 'added' | 'changed' | 'removed' | 'absent'>;
}

interface EditOptions {
  readonly dryRun?: boolean | undefined;
  /** Whether to remove all other films. */
  readonly replace?: boolean | undefined;
}

export interface CatalogImport extends CatalogFileOptions, EditOptions {
  readonly namesakes?: Namesakes | undefined;
}

const IDS_SHOWN = 10;

/** @throws SourceError; CommandError if the store fails or the catalog would exceed its limit; the abort reason of the signal */
export async function importCatalog(name: string, options: CatalogImport, ports: CatalogPorts): Promise<CatalogSummary> {
  const { output, signal } = ports;
  const progress = output.progress({ label: 'reading the file' });
  const file = await readCatalogFile(name, options, signal).finally(progress.end);
  if (file.rows.length === 0) {
    throw new SourceError(
      `${file.name} has no films${options.replace ? ': to empty the catalog, use `triptych catalog remove --all`' : ''}`,
    );
  }
  if (options.replace && file.isOneObject) {
    throw new SourceError(
      `${file.name} is a JSON object with only one film, ${quoted(file.rows[0]!.film.title)}: if that film is to replace the whole catalog, save it as a JSON array`,
    );
  }
  const catalog = await catalogOf(ports);
  rejectUnnamedFields(file, catalog, options);
  file.reading.forEach(output.print);
  const put = filmsToPut(file, catalog, options);
  warningsOf(file, put, catalog, options).forEach(output.print);
  return edit((store, job, context) => editCatalog(store, { ...job, put }, context), options, ports);
}

/** Every device can read a custom field, and a column that is new to the catalog may be internal. */
function rejectUnnamedFields({ name, customFields }: CatalogFile, catalog: readonly Film[], { custom }: CatalogImport): void {
  const known = new Set(catalog.flatMap((film) => Object.keys(film.custom ?? {})));
  const isNamed = isKeyAmong(custom);
  const unnamed = [...customFields].flatMap(([key, column]) => (known.has(key) || isNamed(key) ? [] : shellQuoted(column)));
  if (unnamed.length === 0) return;
  const flags = (option: string): string => unnamed.map((column) => `${option} ${column}`).join(' ');
  throw new SourceError(
    [
      `${name} has ${counted(unnamed.length, 'field')} that the catalog does not have yet. Choose for each field:`,
      `to let every device read it, add ${flags('--custom')}`,
      `to leave it out, add ${flags('--ignore')}`,
    ].join('\n'),
  );
}

function filmsToPut(file: CatalogFile, catalog: readonly Film[], { replace, namesakes }: CatalogImport): Film[] {
  const ids = idsOf(file, catalog, namesakes);
  const stored = new Map(catalog.map((film) => [film.id, film]));
  const errors = new ErrorCollector();
  const films = file.rows.map(({ film, hasTitle, plan, line }, at) => {
    const id = ids[at]!;
    const old = stored.get(id);
    if (!hasTitle && (replace || old === undefined)) errors.collect(() => within(file, line, () => rejectUntitled(id, replace)));
    const read = { ...film, id, title: hasTitle || old === undefined ? film.title : old.title };
    if (old === undefined) return read;
    const next = replace ? read : errors.collect(() => within(file, line, () => validFilm(updated(old, read, plan))));
    // Do not rewrite a film if only the order of its custom fields differs.
    return next === undefined || contentKey(next) === contentKey(old) ? old : next;
  });
  errors.raise();
  return films;
}

function rejectUntitled(id: string, replace: boolean | undefined): never {
  const cause = replace ? '--replace needs whole films' : `the catalog has no film with the id ${quoted(id)} to update`;
  throw new SourceError(`no title, and ${cause} (if a column has the titles, add --column title=NAME)`);
}

/** @throws like `importCatalog` */
export const loadSamples = (options: EditOptions, ports: CatalogPorts): Promise<CatalogSummary> =>
  edit(loadSampleFilms, options, ports);

export type Removal = { readonly ids: readonly string[]; readonly file?: string | undefined } | 'all';

/** @throws like `importCatalog` */
export async function removeFilms(
  removal: Removal,
  { dryRun }: Pick<EditOptions, 'dryRun'>,
  ports: CatalogPorts,
): Promise<CatalogSummary> {
  const listed = removal === 'all' || removal.file === undefined ? [] : await readIds(removal.file, ports.signal);
  const remove = removal === 'all' ? 'others' : [...new Set([...removal.ids, ...listed])];
  return edit((store, job, context) => editCatalog(store, { ...job, remove }, context), { dryRun }, ports);
}

async function edit(
  apply: (store: PatientStore, job: Omit<CatalogEdit, 'put'>, context: () => CallContext) => Observable<CatalogChanges>,
  { dryRun = false, replace }: EditOptions,
  { target, clock, output, signal }: CatalogPorts,
): Promise<CatalogSummary> {
  const progress = output.progress({ label: dryRun ? 'comparing films' : 'writing films', unit: 'films' });
  let hasWritten = false;
  const onProgress = (done: number, total: number): void => {
    hasWritten = true;
    progress.update({ done, total });
  };
  const { added, changed, unchanged, removed, absent, total } = await resultOf(
    apply(patientStore(target, clock), { dryRun, onProgress, ...(replace && { remove: 'others' }) }, () => callContext(clock)),
    signal,
  )
    .catch((error: unknown) => {
      const isFinal =
        !(error instanceof TriptychError) || (!hasWritten && (error.code === 'LIST_FULL' || error.code === 'REQUEST_INVALID'));
      throw isFinal ? error : new CommandError(`${error.message}\nRun the command again to complete it.`, { cause: error });
    })
    .finally(progress.end);
  const counts = { added: added.length, changed: changed.length, unchanged: unchanged.length, removed: removed.length };
  const summary = { isDryRun: dryRun, ...counts, total, ids: { added, changed, removed, absent } };
  summaryLines(summary).forEach(output.print);
  return summary;
}

function summaryLines({ isDryRun, added, changed, unchanged, removed, total, ids }: CatalogSummary): string[] {
  const listed = (label: string, some: readonly string[]): string | false =>
    some.length > 0 &&
    `${label}: ${some.slice(0, IDS_SHOWN).join(', ')}${some.length > IDS_SHOWN ? ` and ${some.length - IDS_SHOWN} more` : ''}`;
  const counts = `${added} added, ${changed} changed, ${unchanged} unchanged, ${removed} removed`;
  return [
    listed('added', ids.added),
    listed('changed', ids.changed),
    listed('removed', ids.removed),
    listed('not in the catalog', ids.absent),
    removed > 0 &&
      "Users' lists keep a removed film. It appears there without details, until a film with its id is imported again.",
    `${isDryRun ? 'dry run: ' : ''}${counts}; the catalog ${isDryRun ? 'would have' : 'has'} ${counted(total, 'film')}`,
  ].filter((line) => typeof line === 'string');
}

export interface CatalogExport {
  /** Default: the lines go to `output.print`. */
  readonly file?: string | undefined;
  readonly format: 'csv' | 'json';
  readonly dryRun?: boolean | undefined;
}

/**
 * @returns the number of films
 * @throws CommandError if the file cannot be written; the errors of the store; the abort reason of the signal
 */
export async function exportCatalog({ file, format, dryRun }: CatalogExport, ports: CatalogPorts): Promise<number> {
  const films = await catalogOf(ports);
  if (dryRun) return films.length;
  const lines = format === 'csv' ? csvLines(films) : jsonLines(films);
  if (file === undefined) for (const line of lines) ports.output.print(line);
  else await writeText(file, format === 'csv' ? textOf(lines, BYTE_ORDER_MARK, '\r\n') : textOf(lines, '', '\n'));
  return films.length;
}

function* textOf(lines: Iterable<string>, start: string, lineEnd: string): Generator<string> {
  yield start;
  for (const line of lines) yield line + lineEnd;
}

function catalogOf({ target, clock, output, signal }: CatalogPorts): Promise<Film[]> {
  const progress = output.progress({ label: 'reading the catalog' });
  return resultOf(
    readCatalog(patientStore(target, clock), () => callContext(clock)),
    signal,
  ).finally(progress.end);
}
