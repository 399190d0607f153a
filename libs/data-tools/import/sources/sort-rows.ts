/** Reads and validates every row of a file, and partitions the rows into groups by user. */
import { dependsOnOrder, isDotted, ordersOf } from './date-order.js';
import { DAY_ORDERS, type DayOrder } from './date-text.js';
import { type FieldRow, type FieldRows, SKIPPED, within } from './field-rows.js';
import type { FileOptions } from './file-options.js';
import { groupOf } from './item-list.js';
import { bare, type ItemRecord, type ListTable, pastDateMs, recordOf, type RecordOptions } from './item-record.js';
import type { GroupedScratch } from './grouped-scratch.js';
import { ErrorCollector } from './error-collector.js';
import { quoted } from './source-error.js';
import { rejectUnclearTable } from './table-choice.js';
import type { TextFile } from './text-file.js';
import { timeZoneOf } from './time-zone.js';

const MEANINGS: Readonly<Record<DayOrder, string>> = {
  'day-first': 'dates with dots are read day first: 1.2.2024 means 1 February',
  'month-first': '1/2/2024 means 2 January',
  'year-first': '24/01/02 means 2 January 2024',
};

/**
 * Numbered users whose ids differ only in the last digit share a group. They are then written together, and their lists are
 * neighbours in a node's table, so the node rewrites fewer pages.
 */
const stemOf = (user: string): string => (user.at(-1)! <= '9' && user.at(-1)! >= '0' ? user.slice(0, -1) : user);

/** @throws SourceError that lists the first few errors */
export async function sortRows(
  file: Pick<TextFile, 'name'>,
  rows: FieldRows,
  scratch: GroupedScratch,
  options: FileOptions,
): Promise<RowParser> {
  const errors = new ErrorCollector();
  const parser = new RowParser(file, rows, options);
  try {
    for await (const batch of rows.batches()) {
      for (const row of batch) {
        if (row === SKIPPED) options.skipped?.set(file.name, (options.skipped.get(file.name) ?? 0) + 1);
        if (row === SKIPPED) continue;
        if (parser.observe(row)) await parser.learnDates(row);
        const record = errors.collect(() => parser.recordOf(row));
        if (record !== undefined)
          within(file, row.line, () => scratch.add(groupOf(stemOf(record.user), scratch.groupCount), record));
      }
    }
  } catch (error) {
    // A syntax error ends the reading, and is reported together with the earlier errors.
    errors.add(error);
  }
  errors.raise();
  return parser;
}

/** Parses rows, and uses all of them to infer the format of ambiguous dates. */
export class RowParser {
  #recordOptions: RecordOptions;
  #hasDates = false;
  /** Tells the user how ambiguous dates are read. */
  #meaning: string | undefined;

  constructor(
    private readonly file: Pick<TextFile, 'name'>,
    private readonly rows: FieldRows,
    private readonly options: FileOptions,
  ) {
    this.#meaning = options.dates && MEANINGS[options.dates];
    this.#recordOptions = { ...options, table: options.table ?? 'favorites', timeZone: timeZoneOf(options.timeZone) };
  }

  get table(): ListTable {
    return this.#recordOptions.table;
  }

  /** Lines that tell the user how the rows were interpreted. */
  get reading(): readonly string[] {
    const names = Object.entries(this.rows.names).map(([field, name]) => `${field} = ${quoted(name.trim())}`);
    return [
      ...(names.length > 0 ? [`columns: ${names.join(', ')}`] : []),
      ...this.rows.notes(),
      ...(this.#meaning === undefined ? [] : [this.#meaning]),
      ...(this.#hasDates ? [`dates without a time zone: ${this.options.timeZone ?? 'UTC'}`] : []),
    ];
  }

  /** @throws SourceError with the file name and line number */
  recordOf({ texts, line, isExact, hasStoredOwner, value, lastWrites = [] }: FieldRow): ItemRecord {
    const options = isExact ? { ...this.#recordOptions, exactIds: true, encodeIds: false } : this.#recordOptions;
    return within(this.file, line, () => {
      const record = recordOf(texts, line, options);
      if (value === undefined) return record;
      const changedMs = Math.max(...lastWrites.map((text) => pastDateMs(text, options)));
      const user = hasStoredOwner ? texts.user! : record.user;
      return { ...record, user, value: value(options), isJson: true, ...(changedMs > (record.atMs ?? 0) && { changedMs }) };
    });
  }

  /**
   * Call this for each row before `recordOf`. Returns true at the first ambiguous date; the caller must then call `learnDates`.
   * @throws SourceError if the row does not show which table it is for
   */
  observe({ texts }: FieldRow): boolean {
    if (this.options.table === undefined) rejectUnclearTable(this.file.name, texts);
    if (texts.date === undefined) return false;
    this.#hasDates = true;
    return (
      this.#recordOptions.dates === undefined && this.#recordOptions.possibleOrders === undefined && dependsOnOrder(texts.date)
    );
  }

  /** Scans the file's dates until only one order of day, month and year remains possible. */
  async learnDates({ texts }: FieldRow): Promise<void> {
    let possibleOrders: readonly DayOrder[] = DAY_ORDERS;
    if (isDotted(texts.date!)) this.#meaning = 'dates with dots are read day first: 1.2.2024 means 1 February';
    scan: for await (const batch of this.rows.batches()) {
      for (const row of batch) {
        const text = bare(row.texts.date ?? '');
        const left = dependsOnOrder(text)
          ? ordersOf(text, this.options.nowMs).filter((order) => possibleOrders.includes(order))
          : [];
        // A date that fits no order is rejected later, when its own row is parsed.
        if (left.length > 0) possibleOrders = left;
        if (left.length !== 1) continue;
        this.#meaning = `${MEANINGS[left[0]!]} (line ${row.line}: ${quoted(text)})`;
        break scan;
      }
    }
    this.#recordOptions = { ...this.#recordOptions, possibleOrders };
  }
}
