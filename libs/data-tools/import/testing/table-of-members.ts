/** A fake Cassandra table of favorites, with a schema that an operator might have designed. */
import type { CqlSession, CqlSessionOptions } from '@app/cassandra-store';

/** Each column's name, kind and type, as in `system_schema.columns`. */
export const COLUMNS: readonly (readonly string[])[] = [
  ['Member', 'partition_key', 'int'],
  ['movie_id', 'clustering', 'text'],
  ['added_at', 'regular', 'timestamp'],
  ['note', 'regular', 'text'],
];

/** Responds to the source's queries from a Map. A user's token is the user's number. */
export class TableOfMembers implements CqlSession {
  readonly lists = new Map<number, Map<string, Date | null>>();
  columns = COLUMNS;
  /** If set, the next query for a later page of users fails. */
  failsMidway = false;
  asked: string[] = [];
  opened: CqlSessionOptions | null = null;
  isClosed = false;

  async execute(
    { query, parameters }: Parameters<CqlSession['execute']>[0],
    { rowsMax = Infinity }: Parameters<CqlSession['execute']>[1],
  ) {
    this.asked.push(query);
    if (this.failsMidway && query.startsWith('SELECT DISTINCT') && (parameters[0] as bigint) > 0n) {
      this.failsMidway = false;
      throw new Error('overloaded');
    }
    const rows = this.#rows(query, parameters);
    return { rows: rows.slice(0, rowsMax), hasMore: rows.length > rowsMax, coordinator: null, isHedged: false };
  }

  #rows(query: string, parameters: readonly unknown[]): Record<string, unknown>[] {
    if (query.includes('system_schema'))
      return parameters.join() === 'shop,favorites'
        ? this.columns.map(([column_name, kind, type]) => ({ column_name, kind, type }))
        : [];
    if (query.startsWith('SELECT DISTINCT')) {
      const [after, to] = parameters as [bigint, bigint];
      return [...this.lists.keys()]
        .filter((member) => BigInt(member) > after && BigInt(member) <= to)
        .sort((a, b) => a - b)
        .map((member) => ({ Member: member, place: BigInt(member) }));
    }
    const [member] = parameters as [number];
    return [...(this.lists.get(member) ?? [])].map(([movie_id, added_at]) => ({ Member: member, movie_id, added_at }));
  }

  async batch(): Promise<never> {
    throw new Error('a source only reads');
  }
  nodes = () => [];
  close = async (): Promise<void> => void (this.isClosed = true);
}
