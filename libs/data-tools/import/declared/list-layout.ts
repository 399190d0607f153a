/** Maps the columns of a table to the entries of a declared list. */
import type { z } from 'zod';
import { LIST_VALUE_MAX_BYTES } from '@app/contracts';
import type { NamedList } from '@app/privacy';
import { describeList, encodeValue, type ListDeclaration, upgradedValue } from '@app/services';
import { LIST_NAMES } from '../sources/columns.js';
import type { Cell } from '../sources/csv-records.js';
import type { DeclaredTarget } from '../sources/file-options.js';
import { isMissing, type RecordOptions } from '../sources/item-record.js';
import { located, quoted, SourceError } from '../sources/source-error.js';
import { type ColumnsOf, type NamesOf, placesOf, plainName, unclear, Vocabulary } from '../sources/vocabulary.js';
import { fieldsOf, takesText, textMeaning, typedValue, type ValueField } from './typed-value.js';
import { resolvedSchema, type Schema, validatorOf } from './value-schema.js';

const withIds = (names: string): string => names.replaceAll(/\w+/g, '$& $&id');
const NAMES = {
  user: `${LIST_NAMES.user} > ${withIds('owner')}`,
  group: withIds('group household family team organization workspace > owner'),
  item: `item itemid > ${withIds('product article book film movie')} sku isbn`,
  date: `writtenat > ${LIST_NAMES.date} insertedat > updatedat modifiedat`,
  order: LIST_NAMES.order,
};

export type Columns = ColumnsOf<string>;

export class ListLayout {
  readonly ownerField: 'user' | 'group';
  readonly needed: readonly string[];
  readonly schema: Schema;
  readonly #list: NamedList;
  readonly #declaration: ListDeclaration | undefined;
  #validator: z.ZodType | undefined;
  /** By their names in `--column`, such as `value.quantity`. */
  readonly #fields: ReadonlyMap<string, ValueField>;
  readonly #vocabulary: Vocabulary<string>;

  /** @throws SourceError if `--column` names a field that the list lacks */
  constructor({ list: published, declaration, owner, columns }: DeclaredTarget) {
    const list = (this.#list = declaration ? describeList(declaration) : published);
    this.#declaration = declaration;
    this.schema = resolvedSchema(list.schema ?? {});
    this.ownerField = list.isShared ? 'group' : 'user';
    this.needed = owner === undefined ? [this.ownerField, 'item'] : ['item'];
    this.#fields = new Map(Array.from(fieldsOf(this.schema), ([name, field]) => [`value.${name}`, field]));
    const { item, date, order } = NAMES;
    const names = {
      [this.ownerField]: NAMES[this.ownerField],
      item,
      date,
      order,
      ...(list.schema !== null && { value: 'value' }),
    };
    this.#vocabulary = new Vocabulary<string>(names);
    const known = [...Object.keys(names), ...this.#fields.keys()];
    const unknown = Object.keys(columns).find((field) => !known.includes(field));
    if (unknown !== undefined)
      throw new SourceError(`--column ${unknown} does not apply to this list, which has ${known.join(', ')}`);
  }

  /** Returns null if a needed column is missing. @throws SourceError if two columns match the same field */
  columnsOf(names: readonly string[], named: NamesOf<string>): Columns | null {
    const ofValue: Columns = {};
    for (const field of named['value'] === undefined ? this.#fields.keys() : []) {
      const places = placesOf(named[field] ?? field.slice('value.'.length), names, names.map(plainName));
      const candidates = places.map((at) => names[at]!);
      if (places.length > 1) throw unclear(field, candidates);
      if (places.length === 1) ofValue[field] = places[0]!;
    }
    // A field of the value such as `rank` or `time` is not also the entry's position or date, unless `--column` says so.
    const chosen = Object.entries(named).flatMap(([field, name]) => (this.#fields.has(field) ? [] : plainName(name!)));
    const taken = Object.values(ofValue);
    const rest = names.map((name, at) => (taken.includes(at) && !chosen.includes(plainName(name)) ? '' : name));
    const columns = this.#vocabulary.columnsOf(rest, named, (has) => this.needed.every(has));
    if (columns?.['value'] !== undefined && taken.length > 0)
      throw new SourceError(
        `both the column "value" and the column ${quoted(names[taken[0]!]!)} could hold the value: add --column value=value, or remove that column`,
      );
    return columns && { ...columns, ...ofValue };
  }

  /** @throws SourceError if a value could pass the check here, and then be read as null */
  checkSchema(): void {
    if (this.#declaration || !this.schema['x-partial']) return;
    const { name, declaredAs = name } = this.#list;
    throw new SourceError(
      `the schema of ${declaredAs} has rules that only its declaration can check, such as refine or trim: add --declaration FILE, where FILE is the compiled module that exports the list, such as dist/lists.js`,
    );
  }

  /** Returns the fields of the value that have no column. */
  missingIn(columns: Columns): string[] {
    return 'value' in columns ? [] : [...this.#fields.keys()].filter((field) => !(field in columns));
  }

  /** See `CsvRule`. */
  meaningOf(cell: Cell, field: string): Cell {
    if (!isMissing(cell)) return cell;
    return field.startsWith('value') ? textMeaning(cell, this.#typeOf(field)) : null;
  }

  /** See `CsvRule`. */
  isText(field: string): boolean {
    return field.startsWith('value') && takesText(this.#typeOf(field));
  }

  #typeOf(field: string): ValueField {
    return this.#fields.get(field) ?? { schema: this.schema, isRequired: true };
  }

  /** Returns a record's value as JSON. @throws SourceError unless it fits the schema */
  valueOf(cells: readonly unknown[], columns: Columns, options: RecordOptions, isJson: boolean): string {
    const { schema, name } = this.#list;
    if (schema === null) return 'null';
    if (schema === undefined)
      throw new SourceError(
        `the cluster does not know the schema of ${name}: add --declaration, or start the application with this release`,
      );
    const read = (field: string, type: ValueField): unknown => {
      const at = columns[field];
      const convert = (): unknown => typedValue(cells[at!], type, options, isJson);
      if (at !== undefined) return located(() => field, convert);
      if (type.isRequired) throw new SourceError(`no column was found for ${field}: specify it with --column ${field}=NAME`);
      return undefined;
    };
    const value =
      'value' in columns || this.#fields.size === 0
        ? read('value', { schema: this.schema, isRequired: true })
        : Object.fromEntries(Array.from(this.#fields, ([field, type]) => [field.slice('value.'.length), read(field, type)]));
    const json = limited(value, LIST_VALUE_MAX_BYTES);
    try {
      if (this.#declaration) {
        // An export has the stored value, which may have a renamed field under both names.
        const read = upgradedValue(this.#declaration.list, value && JSON.parse(json));
        return Buffer.from(encodeValue(this.#declaration, read)).toString('utf8', 1);
      }
      const issue = (this.#validator ??= validatorOf(schema as Schema)).safeParse(JSON.parse(json)).error?.issues[0];
      if (issue === undefined) return json;
      throw new Error(`${['value', ...issue.path].join('.')} does not fit the list's schema in ${json}: ${issue.message}`);
    } catch (error) {
      throw new SourceError(`${(error as Error).message}${this.#declaration ? ` (the value is ${json})` : ''}`);
    }
  }
}

/** Returns the value as JSON. @throws SourceError if that is too large */
export function limited(value: unknown, maxBytes: number): string {
  const json = JSON.stringify(value ?? null);
  const size = Buffer.byteLength(json);
  if (size > maxBytes) throw new SourceError(`the value has ${size} bytes as JSON, but the limit is ${maxBytes}`);
  return json;
}
