/** The definition of a table. The entries of STORED_TABLES have this shape. */
export interface ListTable {
  /** 1 to 32 characters: lowercase letters and hyphens. */
  readonly name: string;
  /** What adding an existing item does: `earliest` keeps the item unchanged, and `latest` replaces its value. */
  readonly siblings: 'earliest' | 'latest';
  readonly maxItemsPerRow: number;
  /** Whether lists can be filtered by the attributes in their values. */
  readonly attributes?: boolean;
  /** Whether the table supports `count`. */
  readonly counted?: boolean;
  /** Whether the fields of values can be updated. */
  readonly updatable?: boolean;
  /** Whether an existing keyspace may lack the table. If the table is missing, only the requests for that table fail. */
  readonly addedLater?: boolean;
}
