/**
 * Shared code for restores into a running cluster: reads lists, changes them with limited concurrency, and counts the changes.
 */
import { serviceContext, sharedListOf, TriptychError, type CallContext, type Item, type RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import type { LatestErasures } from '@app/privacy';
import { concurrently, retried } from '@app/runtime';
import { counted, type Output } from '@app/terminal';
import { type Clock, systemClock } from '@app/time';
import { lastValueFrom } from 'rxjs';

const PAGE = 500;
const LISTS_AT_ONCE = 8;
/** These errors affect only one list. */
const HAS_NO_ROOM: ReadonlySet<string> = new Set(['LIST_FULL', 'POSITION_EXHAUSTED']);
const CALL_TIMEOUT_MS = 10_000;
/** The first request for a declared list starts the activation of its table, which takes about a second. */
const ACTIVATION = { attemptsMax: 21, intervalMs: 250 };

export interface Change {
  readonly key: RowKey;
  readonly item: string;
  /** The last two change nothing: `keep` leaves a different value in place, and `skip` leaves an item out. */
  readonly kind: 'put back' | 'overwrite' | 'remove' | 'keep' | 'skip';
}

export interface ChangeOptions {
  /** Reports the changes without making them. */
  readonly isDryRun: boolean;
  readonly onChange: (change: Change) => void;
  /** Receives a warning about an item whose correct state cannot be determined. */
  readonly warn: (line: string) => void;
  /** The time of each user's latest erasure, in ms since 1970. */
  readonly erased?: Pick<LatestErasures, 'get'>;
}

/** Any shared list may hold the group's members, and its policy would then admit whoever has this id. */
export const isErasedMember = (key: RowKey, { item, writtenAtMs }: Item, { erased }: ChangeOptions): boolean =>
  sharedListOf(key) !== null && (erased?.get(item) ?? -1) >= writtenAtMs;

export const skippedMember = ({ table, row }: RowKey, item: string): string =>
  `${table} of ${row}: skipped ${item}, which is the id of an erased user`;

export type Rows<Row> = Generator<Row> | AsyncGenerator<Row>;

/** The changes of one restore. A dry run prints each change instead of making it. */
export class ListChanges {
  readonly #counts = { 'put back': 0, overwrite: 0, remove: 0, keep: 0, skip: 0, lists: 0 };
  /** The number of lists that had no room for all their items. */
  fullLists = 0;

  constructor(
    private readonly isDryRun: boolean,
    private readonly output: Output,
    private readonly clock: Clock = systemClock,
  ) {}

  get isEmpty(): boolean {
    return this.#counts.lists === 0 && this.fullLists === 0;
  }

  get removals(): number {
    return this.#counts.remove;
  }

  /** Describes what was not restored, or is empty. */
  get omissions(): string {
    const { keep, skip } = this.#counts;
    const kept = `kept the current value of ${counted(keep, 'item')}: add --overwrite to restore the values in the backup`;
    return [skip > 0 && `skipped ${counted(skip, 'item')}`, keep > 0 && kept].filter(Boolean).join(', and ');
  }

  get summary(): string {
    const { 'put back': items, overwrite, remove: removed, lists } = this.#counts;
    const overwritten = overwrite === 0 ? '' : ` and ${overwrite} overwritten`;
    const what = `${this.isDryRun ? 'would be ' : ''}put back${overwritten}${removed === 0 ? '' : ` and ${removed} removed`}`;
    return `${counted(items, 'item')} ${what}, in ${counted(lists, 'list')}`;
  }

  /**
   * Changes several lists concurrently. Reports lists that are full, and continues with the others.
   * @throws any other error from `change`, once all changes have finished, so that the caller can close the backup
   */
  async apply<Row extends { readonly key: RowKey }>(
    rows: Rows<Row>,
    change: (row: Row, options: ChangeOptions) => Promise<void>,
  ): Promise<void> {
    await concurrently(rows, LISTS_AT_ONCE, async (row) => {
      const options = { isDryRun: this.isDryRun, onChange: this.#counterOfOneList(), warn: this.output.warn };
      try {
        await this.#onceActive(() => change(row, options));
      } catch (error) {
        if (!(error instanceof TriptychError && HAS_NO_ROOM.has(error.code))) throw error;
        this.fullLists++;
        const verb = this.isDryRun ? 'would' : 'could';
        this.output.warn(`${row.key.table} of ${row.key.row}: ${verb} not restore all items: ${error.message}`);
      }
    });
  }

  /** Repeats the whole change, which resumes where it failed, because nodes learn of an activation at different times. */
  #onceActive(change: () => Promise<void>): Promise<void> {
    const isTemporary = (error: Error): boolean => error instanceof TriptychError && error.code === 'STORE_TABLE_UNKNOWN';
    return retried(change, { ...ACTIVATION, isTemporary, clock: this.clock });
  }

  #counterOfOneList(): ChangeOptions['onChange'] {
    let isFirst = true;
    return ({ key, item, kind }) => {
      this.#counts[kind]++;
      if (kind === 'keep' || kind === 'skip') return;
      if (isFirst) this.#counts.lists++;
      isFirst = false;
      if (this.isDryRun) this.output.print(`${key.table} of ${key.row}: would ${kind} ${item}`);
    };
  }
}

/** Reads a whole row at QUORUM. Returns the items by name, and the `seen` value of the first page. */
export async function readList(
  store: Pick<ListStore, 'list'>,
  key: RowKey,
): Promise<{ items: Map<string, Item>; seen: Uint8Array }> {
  const read = (after?: Item) =>
    lastValueFrom(store.list({ ...key, limit: PAGE, level: 'QUORUM', ...(after && { after }) }, callContext()));
  const items = new Map<string, Item>();
  const first = await read();
  for (let page = first; ; page = await read(page.items.at(-1))) {
    for (const item of page.items) items.set(item.item, item);
    if (!page.more || page.items.length === 0) return { items, seen: first.seen };
  }
}

export const callContext = (): CallContext => serviceContext('restore', systemClock.monotonicMs() + CALL_TIMEOUT_MS);
