/**
 * Reads the entries of a declared list from a file. A row of a CSV or JSON table is mapped to the list's schema by its columns
 * (list-layout.ts). A record of Triptych's own export already has the stored form, and is taken as it is.
 */
import { ID_PATTERN } from '@app/contracts';
import { mappedUserId } from '@app/nest/access/user-ids';
import { isRowOfList, partsOfRow, qualifiedNameOf } from '@app/privacy';
import { openCsv, unmarkedId, withoutTextMarks } from '../sources/csv-reader.js';
import type { Cell } from '../sources/csv-records.js';
import { type FieldRow, type FieldRows, SKIPPED, within } from '../sources/field-rows.js';
import type { DeclaredTarget, FileOptions } from '../sources/file-options.js';
import { bare } from '../sources/item-record.js';
import { isJson, JsonReader } from '../sources/json-reader.js';
import { type JsonObject } from '../sources/json-records.js';
import { textIn } from '../sources/json-rows.js';
import { isImported } from '../sources/other-columns.js';
import { entriesIn, isExportedLine, isOwnersExport } from '../sources/own-export.js';
import { VALUE_MAX_BYTES } from '../sources/scratch-record.js';
import { quoted, SourceError } from '../sources/source-error.js';
import type { TextFile } from '../sources/text-file.js';
import { lastWriteColumns, lastWriteIn } from './last-write.js';
import { type Columns, limited, ListLayout } from './list-layout.js';

const NOTES_MAX = 20;

/** The entries that one record of an export has for the list. */
interface Exported {
  readonly owner: string;
  readonly entries: readonly JsonObject[];
}

interface RowLayout {
  readonly columns: Columns;
  /** The indexes of the columns that may date a later write. */
  readonly changes: readonly number[];
}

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
      isText: (field) => this.#layout.isText(field),
      isData: (cells, columns) => needed.every((field) => ID_PATTERN.test(cells[columns[field]!]!.trim())),
    });
    const { cells: names, columns } = table;
    for (const note of table.notes) this.#note(note);
    const layout = this.#describe(names, columns);
    // Spaces are part of a text, unless the header shows that one follows every separator.
    const isSpaced = table.line > 0 && names.slice(1).every((name) => name.startsWith(' '));
    yield* table.batches((cells, line) => this.#tableRow(names, isSpaced ? cells.map(withoutLeadingSpace) : cells, layout, line));
  }

  async *#json(): AsyncGenerator<Iterable<FieldRow>> {
    const reader = new JsonReader(this.target.columns, (keys) => this.#layoutOfKeys(keys));
    const rowsOf = (object: JsonObject, line: number): FieldRow[] => {
      if (isOwnersExport(object)) return this.#exportedRows(this.#inOwnersExport(object), line);
      if (isExportedLine(object)) return this.#exportedRows(this.#inExportedLine(object), line);
      const flat = reader.withNamedPaths(object);
      const keys = Object.keys(flat);
      const row = this.#tableRow(keys, Object.values(flat), reader.layoutOf(keys), line);
      return row === null ? [] : [row];
    };
    for await (const { object, line } of reader.records(this.file, this.options))
      yield within(this.file, line, () => rowsOf(object, line));
  }

  /** @throws SourceError if a required field has no key */
  #layoutOfKeys(keys: readonly string[]): RowLayout {
    const columns = this.#layout.columnsOf(keys, this.target.columns);
    if (columns === null)
      throw new SourceError(
        `no ${this.#layout.needed.join(' and ')} among ${keys.slice(0, 10).map(quoted).join(', ')}: name the keys, for example --column item=id`,
      );
    return this.#describe(keys, columns);
  }

  /** Reads the export of all lists of a user or a group. Returns null if the list has the other kind of owner. */
  #inOwnersExport(object: JsonObject): Exported | null {
    const { list } = this.target;
    const owner = object[`${this.#layout.ownerField}Id`];
    if (typeof owner !== 'string') return null;
    const lists = object['lists'] as JsonObject;
    return { owner, entries: entriesIn(lists[qualifiedNameOf(list)] ?? lists[list.name]) };
  }

  /** Reads a line of `triptych export`, which has one item. Returns null if the item belongs to another list. */
  #inExportedLine(object: JsonObject): Exported | null {
    const { list } = this.target;
    const key = { table: list.table, row: textIn(object['row'], 'row', 'id') };
    return isRowOfList(key, list) ? { owner: partsOfRow(key)!.owner.id, entries: [object] } : null;
  }

  /** Values are taken as they were stored, because they may have been written with an earlier or a later schema. */
  #exportedRows(exported: Exported | null, line: number): FieldRow[] {
    this.isOrdered = true;
    if (exported === null) {
      this.#note('the items of other lists are skipped');
      return [];
    }
    if (!this.#isWanted(exported.owner)) return [];
    return exported.entries.map((entry) => ({
      line,
      isExact: true,
      texts: {
        user: exported.owner,
        item: textIn(entry['item'] ?? entry['itemId'], 'item', 'id'),
        date: textIn(entry['writtenAt'], 'writtenAt', 'date'),
      },
      // Concurrent updates of fields can make a value larger than any single write.
      value: () => limited(entry['value'], VALUE_MAX_BYTES),
    }));
  }

  /** Returns null if the row's owner is not imported. */
  #tableRow(names: readonly string[], cells: readonly unknown[], { columns, changes }: RowLayout, line: number): FieldRow | null {
    const { exactIds, encodeIds } = this.options;
    const textAt = (field: string, kind: string): string | undefined => {
      const at = columns[field];
      if (at === undefined) return undefined;
      const text = textIn(cells[at], names[at]!, kind);
      if (kind !== 'id') return exactIds ? bare(text) : withoutTextMarks(bare(text));
      return encodeIds && isJson(this.file) ? text : unmarkedId(bare(text), this.options);
    };
    const named = textAt(this.#layout.ownerField, 'id');
    const user = named ?? this.target.owner!;
    if (!this.#isWanted((encodeIds && mappedUserId(named)) || user)) return null;
    if (!isImported(names, cells, columns, this.options)) return SKIPPED;
    const texts = { user, date: textAt('date', 'date'), item: textAt('item', 'id'), order: textAt('order', 'order') };
    const lastWrites = changes.flatMap((at) => lastWriteIn(cells[at]));
    return {
      line,
      texts,
      lastWrites,
      hasStoredOwner: named === undefined,
      value: (options) => this.#layout.valueOf(cells, columns, options, isJson(this.file)),
    };
  }

  #isWanted(id: string): boolean {
    const { owner = id } = this.target;
    if (owner !== id) this.#note(`only the items of ${owner} are imported`);
    return owner === id;
  }

  /** Completes the layout, and records how the columns are read, for the report to the user. @throws SourceError */
  #describe(names: readonly string[], columns: Columns): RowLayout {
    this.#layout.checkSchema();
    const changes = lastWriteColumns(names, this.target).filter((at) => at !== columns['date']);
    for (const at of changes)
      this.#note(`a later date in ${quoted(names[at]!)} is the item's last write, unless you add --column date=NAME`);
    const used = [...Object.values(columns), ...changes];
    for (const [field, at] of Object.entries(columns)) this.names[field] = names[at!]!;
    const ignored = names.filter((name, at) => name.trim() !== '' && !used.includes(at));
    if (ignored.length > 0) this.#note(`ignored columns: ${ignored.map(quoted).join(', ')}`);
    for (const field of this.#layout.missingIn(columns)) this.#note(`no column for ${field}`);
    return { columns, changes };
  }

  #note(note: string): void {
    if (this.#notes.size < NOTES_MAX) this.#notes.add(note);
  }
}

/** Without its space, a cell may turn out to be a database's null, or empty. */
function withoutLeadingSpace(cell: Cell): Cell {
  if (!cell) return cell;
  if (cell === ' \\N') return null;
  if (cell === ' ') return undefined;
  return cell.replace(/^ /, '');
}
