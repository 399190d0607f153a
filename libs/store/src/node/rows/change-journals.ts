/**
 * Remembers which rows have recently changed on this node, for the lists that followers have asked about. A journal is a ring buffer
 * in memory, so no follower can slow a write or fill a disk. A follower that finds a gap scans the node's rows instead.
 */
import {
  FOLLOWER_PARTS,
  type FollowerLag,
  type JournalPartReply,
  type JournalPartRequest,
  type JournalRequest,
  PART_LEAVES,
  type RowKey,
  TriptychError,
} from '@app/contracts';
import type { Clock, Random } from '@app/time';
import { leafOf } from '../../core/merkle/merkle-tree.js';
import { tokenOf } from '../../core/ring/token.js';
import type { RowStore } from './row-store.js';

export const PART_ENTRIES_MAX = 32_768;
const PAGE_ENTRIES = 2_000;
/** Includes the rows of other lists. */
const SCAN_ROWS = 128;
const JOURNALS_MAX = 256;
const FOLLOWERS_PER_LIST_MAX = 32;
/** A journal, or a follower's lag, is dropped this long after its last request. */
const KEPT_MS = 6 * 3_600_000;

interface Reader extends Omit<FollowerLag, 'lagMs'> {
  /** For each part, the monotonic time up to which the follower has handled all changes. */
  readonly currentAtMs: number[];
  askedAtMs: number;
}

interface Journal {
  readonly id: string;
  readonly parts: readonly { readonly rows: string[]; end: number }[];
  readonly readers: Map<string, Reader>;
  askedAtMs: number;
}

export class ChangeJournals {
  readonly #journals = new Map<string, Journal>();

  constructor(
    private readonly rows: Pick<RowStore, 'rowsOfLeaves' | 'listed'>,
    private readonly clock: Clock,
    private readonly random: Random,
  ) {}

  /** Call this once a change is durable, whatever wrote it. */
  changed({ table, row }: RowKey): void {
    const ownerEnd = Math.max(row.lastIndexOf(':'), row.lastIndexOf('@'));
    const journal = ownerEnd < 0 ? undefined : this.#journals.get(table + row.slice(ownerEnd));
    if (journal === undefined) return;
    const part = journal.parts[Math.floor(leafOf(tokenOf(table, row)) / PART_LEAVES)]!;
    part.rows[part.end++ % PART_ENTRIES_MAX] = row;
    if (this.#isAbandoned(journal)) this.#dropAbandoned();
  }

  /** @throws TriptychError WATCH_LIMIT, or STORE_RECORD_CORRUPT from a scan */
  read(request: JournalRequest, application: string | null): JournalPartReply[] {
    const journal = this.#journalOf(request);
    this.#noteLag(journal, request, application);
    return request.parts.map((asked) => ({
      ...entriesOf(journal, asked),
      ...(asked.scanFrom !== undefined && { scan: this.#scan(request, asked.part * PART_LEAVES, asked.scanFrom) }),
    }));
  }

  /** The lag of a follower that has stopped keeps growing. */
  lags(): FollowerLag[] {
    this.#dropAbandoned();
    return [...this.#journals.values()]
      .flatMap(({ readers }) => [...readers.values()])
      .map(({ list, follower, application, currentAtMs }) => ({
        list,
        follower,
        application,
        lagMs: Math.round(this.clock.monotonicMs() - Math.min(...currentAtMs)),
      }));
  }

  #journalOf({ table, suffix }: JournalRequest): Journal {
    const known = this.#journals.get(table + suffix);
    if (known !== undefined) return known;
    this.#dropAbandoned();
    if (this.#journals.size >= JOURNALS_MAX)
      throw new TriptychError('WATCH_LIMIT', `at most ${JOURNALS_MAX} lists can have followers`);
    const journal: Journal = {
      id: Buffer.from(this.random.bytes(6)).toString('hex'),
      parts: Array.from({ length: FOLLOWER_PARTS }, () => ({ rows: [], end: 0 })),
      readers: new Map(),
      askedAtMs: 0,
    };
    this.#journals.set(table + suffix, journal);
    return journal;
  }

  #noteLag(journal: Journal, { suffix, follower, parts }: JournalRequest, application: string | null): void {
    const nowMs = (journal.askedAtMs = this.clock.monotonicMs());
    const id = `${follower}/${application ?? ''}`;
    if (!journal.readers.has(id)) {
      if (journal.readers.size >= FOLLOWERS_PER_LIST_MAX) return;
      const currentAtMs = journal.parts.map(() => nowMs);
      journal.readers.set(id, { list: suffix.slice(1), follower, application, currentAtMs, askedAtMs: nowMs });
    }
    const reader = journal.readers.get(id)!;
    reader.askedAtMs = nowMs;
    for (const { part, lagMs } of parts) if (lagMs !== undefined) reader.currentAtMs[part] = nowMs - lagMs;
  }

  #scan({ table, suffix }: JournalRequest, firstLeaf: number, from: number): NonNullable<JournalPartReply['scan']> {
    const page = this.rows.rowsOfLeaves(firstLeaf + from, SCAN_ROWS);
    const rows = page.rows
      .filter(({ key, leaf }) => leaf < firstLeaf + PART_LEAVES && key.table === table && key.row.endsWith(suffix))
      .map(({ key, leaf }) => {
        const { digest } = this.rows.listed(key);
        return { row: key.row, leaf: leaf - firstLeaf, digest: digest && Buffer.from(digest).toString('base64') };
      });
    return { rows, upTo: Math.min(PART_LEAVES, page.upTo - firstLeaf) };
  }

  #isAbandoned({ askedAtMs }: Journal | Reader): boolean {
    return this.clock.monotonicMs() - askedAtMs > KEPT_MS;
  }

  #dropAbandoned(): void {
    for (const [name, journal] of this.#journals) {
      if (this.#isAbandoned(journal)) this.#journals.delete(name);
      for (const [id, reader] of journal.readers) if (this.#isAbandoned(reader)) journal.readers.delete(id);
    }
  }
}

function entriesOf({ id, parts }: Journal, { part, cursor }: JournalPartRequest): JournalPartReply {
  const { rows, end } = parts[part]!;
  if (cursor?.journal !== id || cursor.offset < end - PART_ENTRIES_MAX || cursor.offset > end)
    return { hasGap: true, changed: [], cursor: { journal: id, offset: end }, more: false };
  const offset = Math.min(end, cursor.offset + PAGE_ENTRIES);
  const changed = new Set<string>();
  for (let at = cursor.offset; at < offset; at++) changed.add(rows[at % PART_ENTRIES_MAX]!);
  return { hasGap: false, changed: [...changed], cursor: { journal: id, offset }, more: offset < end };
}
