/** Discovers the columns of an existing Cassandra table, which has one row per user and film, and queries it. */
import { type CqlRows, type CqlSession, type CqlStatement, tokensOf } from '@app/cassandra-store';
import { TriptychError } from '@app/contracts';
import { columnsOf, FIELDS, type Field, type NamedColumns } from './columns.js';
import type { FieldTexts, RecordOptions } from './item-record.js';
import { unambiguous } from './number-text.js';
import { DELETION_MARK, isImported } from './other-columns.js';
import { LIST_MAX_ENTRIES } from './record-limits.js';
import { quoted, SourceError } from './source-error.js';

const TIMEOUT_MS = 10_000;
const USERS_PAGE = 1_000;

/** Converts a user id from text back to the type of its column. */
const WHOLE_NUMBERS: Readonly<Record<string, (text: string) => unknown>> = {
  int: Number,
  smallint: Number,
  tinyint: Number,
  bigint: BigInt,
};
const TEXTS = new Set(['text', 'varchar', 'ascii', 'uuid', 'timeuuid']);
/** Types whose values cannot be converted to text faithfully: collections, tuples, user-defined types and blobs. */
const isOpaque = (type: string): boolean =>
  !/^(?:text|varchar|ascii|(?:time)?uuid|\w*int|float|double|decimal|date|time|timestamp|counter|inet)$/.test(type);

export class CassandraTable {
  private constructor(
    private readonly session: CqlSession,
    /** The quoted name, including the keyspace. */
    private readonly name: string,
    readonly columns: Readonly<Partial<Record<Field, string>>>,
    private readonly userType: string,
    /** The other columns that can mark a row as deleted. */
    private readonly marks: readonly string[],
  ) {}

  /** @throws SourceError if the table does not exist or is not partitioned by user */
  static async open(session: CqlSession, keyspace: string, table: string, named: NamedColumns): Promise<CassandraTable> {
    const query = 'SELECT column_name, kind, type FROM system_schema.columns WHERE keyspace_name = ? AND table_name = ?';
    const { rows } = await ask(session, { query, parameters: [keyspace, table] });
    const known = rows.map((row) => ({ name: String(row['column_name']), kind: String(row['kind']), type: String(row['type']) }));
    if (known.length === 0) throw new SourceError(`there is no table ${quoted(table)} in the keyspace ${quoted(keyspace)}`);
    const names = known.map((column) => column.name);
    const places = columnsOf(names, named);
    if (places === null) {
      const options = Object.keys({ user: 0, film: 0, ...named }).map((field) => `--column ${field}=NAME`);
      throw new SourceError(`the table has the columns ${names.join(', ')}: choose among them with ${options.join(' ')}`);
    }
    const columns = Object.fromEntries(
      FIELDS.flatMap((field) => (places[field] === undefined ? [] : [[field, names[places[field]]!]])),
    );
    const keys = known.filter(({ kind }) => kind === 'partition_key');
    const [user] = keys;
    if (keys.length !== 1 || user!.name !== columns['user']) {
      throw new SourceError(
        `the partition key of the table is ${keys.map(({ name }) => name).join(', ')}: expected only the user column, ${quoted(columns['user']!)}. Export the table (COPY ... TO in cqlsh), and import the file`,
      );
    }
    if (!TEXTS.has(user!.type) && !(user!.type in WHOLE_NUMBERS))
      throw new SourceError(`the column ${quoted(user!.name)} is of type ${user!.type}, which cannot hold a user id`);
    const opaque = known.find(({ name, type }) => isOpaque(type) && Object.values(columns).includes(name));
    if (opaque !== undefined) {
      throw new SourceError(`the column ${quoted(opaque.name)} is of type ${opaque.type}: expected text, a number or a date`);
    }
    const marks = names.filter((name) => DELETION_MARK.test(name) && !Object.values(columns).includes(name));
    return new CassandraTable(session, `${identifier(keyspace)}.${identifier(table)}`, columns, user!.type, marks);
  }

  /** A line that tells the user how the columns were interpreted. */
  get reading(): string {
    return `columns: ${Object.entries(this.columns)
      .map(([field, name]) => `${field} = ${quoted(name)}`)
      .join(', ')}`;
  }

  /** Yields pages of users, in token order. */
  async *users(): AsyncGenerator<string[]> {
    const user = identifier(this.columns.user!);
    const query = `SELECT DISTINCT ${user}, TOKEN(${user}) AS place FROM ${this.name} WHERE TOKEN(${user}) > ? AND TOKEN(${user}) <= ?`;
    for (let { after, to } = tokensOf(0, 1); ;) {
      const { rows, hasMore } = await ask(this.session, { query, parameters: [after, to] }, USERS_PAGE);
      yield rows.map((row) => textOf(row[this.columns.user!]));
      if (!hasMore) return;
      after = BigInt(String(rows.at(-1)!['place']));
    }
  }

  /** Returns a user's films in the table's clustering order. */
  async filmsOf(user: string, { deleted, skipped }: Pick<RecordOptions, 'deleted' | 'skipped'>): Promise<FieldTexts[]> {
    const names = [...Object.values(this.columns), ...this.marks].map(identifier).join(', ');
    const query = `SELECT ${names} FROM ${this.name} WHERE ${identifier(this.columns.user!)} = ?`;
    const id = (WHOLE_NUMBERS[this.userType] ?? String)(user);
    const { rows, hasMore } = await ask(this.session, { query, parameters: [id] }, LIST_MAX_ENTRIES);
    if (hasMore) throw new SourceError(`the list of ${quoted(user)} has more than ${LIST_MAX_ENTRIES} rows`);
    const fields = Object.entries(this.columns) as [Field, string][];
    const marksOf = (row: (typeof rows)[number]): string[] => this.marks.map((name) => textOf(row[name]));
    const kept = rows.filter((row) => isImported(this.marks, marksOf(row), {}, { deleted, undatedMs: 0 }));
    skipped?.set(user, rows.length - kept.length);
    return kept.map((row) => Object.fromEntries(fields.map(([field, name]) => [field, fieldText(field, row[name])])));
  }
}

/** Formats a date as ISO 8601, and null as an empty string. */
const textOf = (value: unknown): string =>
  value instanceof Date ? (value.toJSON() ?? 'Invalid Date') : String((value ?? '') as string);

/** In a float or decimal value, the point is always the decimal separator. `--decimal` applies only to text. */
const fieldText = (field: Field, value: unknown): string =>
  typeof value !== 'string' && (field === 'order' || field === 'seconds' || field === 'stars')
    ? unambiguous(textOf(value))
    : textOf(value);

const identifier = (name: string): string => `"${name.replaceAll('"', '""')}"`;

function ask(session: CqlSession, statement: CqlStatement, rowsMax = 1_000): Promise<CqlRows> {
  return session.execute(statement, { consistency: 'LOCAL_QUORUM', timeoutMs: TIMEOUT_MS, rowsMax }).catch((cause: Error) => {
    throw new TriptychError('STORE_QUORUM_UNAVAILABLE', `Cassandra: ${cause.message}`, { needed: 1, alive: 0 }, { cause });
  });
}
