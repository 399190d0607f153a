/** Reads the entries of a declared list from a CSV or JSON table, or from Triptych's own export. */
import { ID_PATTERN } from '@app/contracts';
import { isRowOfList, partsOfRow, qualifiedNameOf } from '@app/privacy';
import { openCsv, withoutTextMarks } from '../sources/csv-reader.js';
import type { Cell } from '../sources/csv-records.js';
import { type FieldRow, type FieldRows, SKIPPED, within } from '../sources/field-rows.js';
import type { DeclaredTarget, FileOptions } from '../sources/file-options.js';
import { bare } from '../sources/film-record.js';
import { isJson, JsonReader } from '../sources/json-reader.js';
import { type JsonObject } from '../sources/json-records.js';
import { textIn } from '../sources/json-rows.js';
import { isImported } from '../sources/other-columns.js';
import { entriesIn, isExportedLine, isOwnersExport } from '../sources/own-export.js';
import { VALUE_MAX_BYTES } from '../sources/scratch-record.js';
import { quoted, SourceError } from '../sources/source-error.js';
import type { TextFile } from '../sources/text-file.js';
import { type Columns, limited, ListLayout } from './list-layout.js';

const NOTES_MAX = 20;

export class DeclaredRows implements FieldRows {
  readonly names: Record<string, string> = {};
  isOrdered = false;
  readonly #layout: ListLayout;
  readonly #notes = new Set<string>();

  constructor(
    private readonly file: TextFile,
    private readonly target: DeclaredTarget,
    private readonly options: FileOptions,
  ) {
    this.#layout = new ListLayout(target);
  }

  notes(): string[] {
    return [...this.#notes];
  }

  batches(): AsyncIterable<Iterable<FieldRow>> {
    return isJson(this.file) ? this.#json() : this.#csv();
  }

  async *#csv(): AsyncGenerator<Iterable<FieldRow>> {
    const { file, target, options } = this;
    const { needed, ownerField } = this.#layout;
    const table = await openCsv<string>(file, options, target.columns, {
      needed,
      examples: { column: `--column ${ownerField}=owner_no --column item=id`, header: `${ownerField},item,date` },
      columnsOf: (cells, named) => {
        const columns = this.#layout.columnsOf(cells, named);
        return columns && Object.keys(named).every((field) => field in columns) ? columns : null;
      },
      meaningOf: (cell, field) => this.#layout.meaningOf(cell, field!),
      isFilm: (cells, columns) => needed.every((field) => ID_PATTERN.test(cells[columns[field]!]!.trim())),
    });
    const { cells: names, columns } = table;
    for (const note of table.notes) this.#note(note);
    this.#describe(names, columns);
    // Spaces are part of a text, unless the header shows that one follows every separator.
    const isSpaced = table.line > 0 && names.slice(1).every((name) => name.startsWith(' '));
    const unspaced = (cell: Cell): Cell => cell && (cell === ' \\N' ? null : cell.replace(/^ /, '') || undefined);
    yield* table.batches((cells, line) => this.#rowOf(names, isSpaced ? cells.map(unspaced) : cells, columns, line)[0] ?? null);
  }

  async *#json(): AsyncGenerator<Iterable<FieldRow>> {
    const { file, target } = this;
    const reader = new JsonReader(target.columns, (keys) => {
      const columns = this.#layout.columnsOf(keys, target.columns);
      if (columns === null)
        throw new SourceError(
          `no ${this.#layout.needed.join(' and ')} among ${keys.slice(0, 10).map(quoted).join(', ')}: name the keys, for example --column item=id`,
        );
      this.#describe(keys, columns);
      return { columns };
    });
    for await (const { object, line } of reader.records(file, this.options)) {
      yield within(file, line, () => {
        if (isExportedLine(object) || isOwnersExport(object)) return this.#exported(object, line);
        const flat = reader.withNamedPaths(object);
        return this.#rowOf(Object.keys(flat), Object.values(flat), reader.layoutOf(Object.keys(flat)).columns, line);
      });
    }
  }

  /** Values are taken as they were stored, because they may have been written with an earlier or a later schema. */
  #exported(object: JsonObject, line: number): FieldRow[] {
    const { list } = this.target;
    this.isOrdered = true;
    const key = { table: list.table, row: textIn(object['row'], 'row', 'id') };
    const lists = object['lists'] as JsonObject;
    const [owner, entries] = isOwnersExport(object)
      ? [object[`${this.#layout.ownerField}Id`], entriesIn(lists[qualifiedNameOf(list)] ?? lists[list.name])]
      : [isRowOfList(key, list) ? partsOfRow(key)!.owner.id : undefined, [object]];
    if (typeof owner !== 'string') this.#note('the items of other lists are skipped');
    if (typeof owner !== 'string' || !this.#isWanted(owner)) return [];
    return entries.map((entry) => ({
      line,
      isExact: true,
      texts: {
        user: owner,
        film: textIn(entry['item'] ?? entry['itemId'], 'item', 'id'),
        date: textIn(entry['writtenAt'], 'writtenAt', 'date'),
      },
      // Concurrent updates of fields can make a value larger than any single write.
      value: () => limited(entry['value'], VALUE_MAX_BYTES),
    }));
  }

  #rowOf(names: readonly string[], cells: readonly unknown[], columns: Columns, line: number): FieldRow[] {
    const { exactIds } = this.options;
    const textAt = (field: string, kind: string): string | undefined => {
      const at = columns[field];
      const text = at === undefined ? undefined : bare(textIn(cells[at], names[at]!, kind));
      return text === undefined || exactIds ? text : withoutTextMarks(text);
    };
    const user = textAt(this.#layout.ownerField, 'id') ?? this.target.owner!;
    if (!this.#isWanted(user)) return [];
    if (!isImported(names, cells, columns, this.options)) return [SKIPPED];
    const date = textAt('date', 'date');
    const texts = {
      user,
      film: textAt('item', 'id')!,
      order: textAt('order', 'order') ?? '',
      ...(date !== undefined && { date }),
    };
    return [{ line, texts, value: (options) => this.#layout.valueOf(cells, columns, options, isJson(this.file)) }];
  }

  #isWanted(id: string): boolean {
    const { owner = id } = this.target;
    if (owner !== id) this.#note(`only the items of ${owner} are imported`);
    return owner === id;
  }

  #describe(names: readonly string[], columns: Columns): void {
    for (const [field, at] of Object.entries(columns)) this.names[field] = names[at!]!;
    const ignored = names.filter((name, at) => name.trim() !== '' && !Object.values(columns).includes(at));
    if (ignored.length > 0) this.#note(`ignored columns: ${ignored.map(quoted).join(', ')}`);
    if (this.#layout.schema['x-partial'] && !this.target.declaration)
      this.#note('not checked: rules such as refine. A value that breaks one is read as null; to check them, add --declaration');
    for (const field of this.#layout.missingIn(columns)) this.#note(`no column for ${field}`);
  }

  #note(note: string): void {
    if (this.#notes.size < NOTES_MAX) this.#notes.add(note);
  }
}
