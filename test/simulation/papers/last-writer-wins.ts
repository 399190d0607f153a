/**
 * A simple last-writer-wins model: a row of cells with timestamps, and tombstones for removals. The highest timestamp wins, and
 * tombstones can be dropped. It cannot recognize a damaged timestamp.
 * Source: Jonathan Ellis on Cassandra's reconciliation, five NoSQL questions (2010).
 */
export class LastWriterWins {
  readonly cells = new Map<string, { readonly at: number; readonly isRemoved: boolean; readonly value: string }>();

  write(item: string, at: number, { isRemoved = false, value = '' } = {}): void {
    const held = this.cells.get(item);
    if (held === undefined || at > held.at || (at === held.at && isRemoved)) this.cells.set(item, { at, isRemoved, value });
  }

  merge(other: LastWriterWins): void {
    for (const [item, cell] of other.cells) this.write(item, cell.at, cell);
  }

  /** Drops tombstones with a timestamp before `before`. */
  collectTombstones(before: number): void {
    for (const [item, { at, isRemoved }] of this.cells) if (isRemoved && at < before) this.cells.delete(item);
  }

  items(): string[] {
    return [...this.cells].filter(([, { isRemoved }]) => !isRemoved).map(([item]) => item);
  }
}
