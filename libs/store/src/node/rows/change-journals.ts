/**
 * Remembers which rows have recently changed on this node, for the lists that followers have asked about. The journals share a fixed
 * amount of memory, so no follower can slow a write or fill a disk. A follower that finds a gap scans the node's rows instead.
 */
import { type Observable, of } from 'rxjs';
import {
  followedName,
  FOLLOWER_PARTS,
  type FollowerLag,
  type JournalPartReply,
  type JournalPartRequest,
  type JournalRequest,
  PART_LEAVES,
  type RowKey,
  TriptychError,
} from '@app/contracts';
import type { Cancel, Clock, Random } from '@app/time';
import { knob } from '../../core/knob.js';
import { leafOf } from '../../core/merkle/merkle-tree.js';
import { tokenOf } from '../../core/ring/token.js';
import type { Listing, RowListings } from '../walk/row-listings.js';

/** For all journals together, because every zone would run out of memory at the same time. */
export const JOURNALS_BYTES = 16 * 2 ** 20;
/** What an entry takes in addition to the row's name. */
const ENTRY_BYTES = 32;
const PAGE_ENTRIES = 500;
/** These two limits apply to each application, so that it cannot lock out another. */
const JOURNALS_MAX = 256;
const FOLLOWERS_PER_LIST_MAX = 32;
/** A journal, or a follower's lag, is dropped this long after its last request. */
const KEPT_MS = 6 * 3_600_000;

/** What a follower has told this node. The stored progress gives the lag of the other parts (follower-lags.ts). */
export interface ReportedLag extends FollowerLag {
  /** The parts that have not been current since the follower's first request. */
  readonly unknownParts: readonly number[];
}

interface Reader extends Omit<FollowerLag, 'lagMs'> {
  /** For each part, the monotonic time up to which the follower has handled all changes. */
  readonly currentAtMs: number[];
  readonly unknownParts: Set<number>;
  /** For each part, when the follower last waited at the end of the journal. It had then handled every change on this node. */
  readonly waitedAtMs: number[];
  askedAtMs: number;
}

interface Part {
  readonly rows: string[];
  /** The number of entries that have been dropped. */
  start: number;
  bytes: number;
  readonly waiters: Set<Waiter>;
}

interface Waiter {
  readonly reader: Reader | undefined;
  readonly wake: () => void;
}

interface Journal {
  readonly id: string;
  /** The application that first asked for it. */
  readonly application: string | null;
  readonly parts: readonly Part[];
  readonly readers: Map<string, Reader>;
  askedAtMs: number;
}

export class ChangeJournals {
  readonly #journals = new Map<string, Journal>();
  #bytes = 0;

  constructor(
    private readonly listings: Pick<RowListings, 'leaves'>,
    private readonly clock: Clock,
    private readonly random: Random,
  ) {}

  /** Call this once a change is durable, whatever wrote it. */
  changed({ table, row }: RowKey): void {
    const ownerEnd = Math.max(row.lastIndexOf(':'), row.lastIndexOf('@'));
    const journal = this.#journals.get(table) ?? (ownerEnd < 0 ? undefined : this.#journals.get(table + row.slice(ownerEnd)));
    if (journal === undefined) return;
    const part = journal.parts[Math.floor(leafOf(tokenOf(table, row)) / PART_LEAVES)]!;
    part.rows.push(row);
    for (const { wake } of part.waiters) wake();
    part.bytes += ENTRY_BYTES + row.length;
    this.#bytes += ENTRY_BYTES + row.length;
    while (this.#bytes > knob(JOURNALS_BYTES, 1_024)) this.#trimLargest();
    if (this.#isAbandoned(journal)) this.#dropAbandoned();
  }

  /**
   * Emits once. A scan can fail with STORE_RECORD_CORRUPT.
   * @throws TriptychError WATCH_LIMIT
   */
  read(request: JournalRequest, application: string | null): Observable<JournalPartReply[]> {
    const journal = this.#journalOf(request, application);
    this.#noteLag(journal, request, application);
    const scanned = request.parts.find(({ scanFrom }) => scanFrom !== undefined);
    if (scanned === undefined) return of(request.parts.map((asked) => entriesOf(journal, asked)));
    return this.#readWithScan(journal, request, scanned);
  }

  isAtEnd({ table, suffix, parts }: JournalRequest): boolean {
    const journal = this.#journals.get(table + suffix);
    const isEnd = ({ part, cursor }: JournalPartRequest): boolean => {
      const { start, rows } = journal!.parts[part]!;
      return cursor?.journal === journal!.id && cursor.offset === start + rows.length;
    };
    return journal !== undefined && parts.every(isEnd);
  }

  /** Calls `onChange` at the next entry of any part. Until then, the follower has no lag in these parts. Requires `isAtEnd`. */
  waitAtEnd({ table, suffix, follower, parts }: JournalRequest, application: string | null, onChange: () => void): Cancel {
    const journal = this.#journals.get(table + suffix)!;
    const reader = journal.readers.get(readerId(follower, application));
    const leave = (): void => {
      for (const { part } of parts)
        if (journal.parts[part]!.waiters.delete(waiter) && reader !== undefined)
          reader.waitedAtMs[part] = this.clock.monotonicMs();
    };
    const waiter: Waiter = {
      reader,
      wake: () => {
        leave();
        onChange();
      },
    };
    for (const { part } of parts) {
      journal.parts[part]!.waiters.add(waiter);
      reader?.unknownParts.delete(part);
    }
    return leave;
  }

  /** The lag of a follower that has stopped keeps growing. */
  lags(): ReportedLag[] {
    this.#dropAbandoned();
    const nowMs = this.clock.monotonicMs();
    return [...this.#journals.values()].flatMap(({ readers, parts }) =>
      [...readers.values()].map((reader) => {
        const { list, follower, application, currentAtMs, waitedAtMs, unknownParts } = reader;
        const timesMs = parts.map(({ waiters }, at) =>
          [...waiters].some((waiter) => waiter.reader === reader) ? nowMs : Math.max(currentAtMs[at]!, waitedAtMs[at]!),
        );
        return { list, follower, application, unknownParts: [...unknownParts], lagMs: Math.round(nowMs - Math.min(...timesMs)) };
      }),
    );
  }

  #journalOf({ table, suffix }: JournalRequest, application: string | null): Journal {
    const known = this.#journals.get(table + suffix);
    if (known !== undefined) return known;
    this.#dropAbandoned();
    if (countOf(this.#journals, application) >= JOURNALS_MAX)
      throw new TriptychError('WATCH_LIMIT', `an application can follow at most ${JOURNALS_MAX} lists`);
    const journal: Journal = {
      id: Buffer.from(this.random.bytes(6)).toString('hex'),
      application,
      parts: Array.from({ length: FOLLOWER_PARTS }, () => ({ rows: [], start: 0, bytes: 0, waiters: new Set<Waiter>() })),
      readers: new Map(),
      askedAtMs: 0,
    };
    this.#journals.set(table + suffix, journal);
    return journal;
  }

  #noteLag(journal: Journal, { follower, parts, ...list }: JournalRequest, application: string | null): void {
    const nowMs = (journal.askedAtMs = this.clock.monotonicMs());
    const id = readerId(follower, application);
    if (!journal.readers.has(id)) {
      if (countOf(journal.readers, application) >= FOLLOWERS_PER_LIST_MAX) return;
      const currentAtMs = journal.parts.map(() => nowMs);
      const unknownParts = new Set(journal.parts.keys());
      const times = { currentAtMs, waitedAtMs: journal.parts.map(() => -Infinity), askedAtMs: nowMs };
      journal.readers.set(id, { list: followedName(list), follower, application, unknownParts, ...times });
    }
    const reader = journal.readers.get(id)!;
    reader.askedAtMs = nowMs;
    for (const { part, lagMs } of parts) {
      if (lagMs === undefined) continue;
      reader.currentAtMs[part] = nowMs - lagMs;
      reader.unknownParts.delete(part);
    }
  }

  /**
   * Rows change between the slices of a scan. The entries are therefore read after the last slice, so that they include every change
   * that a digest shows (F43). After a gap, they begin before the first slice, so that they include every change that it missed (F42).
   */
  #readWithScan(
    journal: Journal,
    { table, suffix, parts }: JournalRequest,
    scanned: JournalPartRequest,
  ): Observable<JournalPartReply[]> {
    const before = entriesOf(journal, scanned);
    const firstLeaf = scanned.part * PART_LEAVES;
    const scannedPart = (listing: Listing): JournalPartReply => {
      const entries = entriesOf(journal, before.hasGap ? { ...scanned, cursor: before.cursor } : scanned);
      // Entries were dropped during the scan, so it may have missed their changes.
      if (entries.hasGap) return entries;
      return { ...entries, hasGap: before.hasGap, scan: scanOf(listing, firstLeaf) };
    };
    return this.listings.leaves(
      { start: firstLeaf + scanned.scanFrom!, end: firstLeaf + PART_LEAVES },
      (key) => key.table === table && key.row.endsWith(suffix),
      (listing) => parts.map((asked) => (asked === scanned ? scannedPart(listing) : entriesOf(journal, asked))),
    );
  }

  /** A busy list therefore does not shorten the journal of a quiet one. */
  #trimLargest(): void {
    const part = [...this.#journals.values()].flatMap(({ parts }) => parts).reduce((a, b) => (b.bytes > a.bytes ? b : a));
    const dropped = part.rows.splice(0, Math.ceil(part.rows.length / 4));
    const bytes = dropped.reduce((sum, row) => sum + ENTRY_BYTES + row.length, 0);
    part.start += dropped.length;
    part.bytes -= bytes;
    this.#bytes -= bytes;
  }

  #isAbandoned({ askedAtMs }: Journal | Reader): boolean {
    return this.clock.monotonicMs() - askedAtMs > KEPT_MS;
  }

  #dropAbandoned(): void {
    for (const [name, journal] of this.#journals) {
      for (const [id, reader] of journal.readers) if (this.#isAbandoned(reader)) journal.readers.delete(id);
      if (!this.#isAbandoned(journal)) continue;
      this.#journals.delete(name);
      for (const { bytes } of journal.parts) this.#bytes -= bytes;
    }
  }
}

const readerId = (follower: string, application: string | null): string => `${follower}/${application ?? ''}`;

const countOf = (all: ReadonlyMap<string, Journal | Reader>, application: string | null): number =>
  [...all.values()].filter((one) => one.application === application).length;

const scanOf = ({ rows, lookedTo, voted }: Listing, firstLeaf: number): NonNullable<JournalPartReply['scan']> => ({
  rows: rows.map(({ key, digest, isDamaged, isEmpty }) => ({
    row: key.row,
    leaf: key.leaf - firstLeaf,
    digest: isDamaged ? null : Buffer.from(digest).toString('base64'),
    ...(isEmpty && { isEmpty }),
  })),
  ...voted,
  upTo: lookedTo === null ? PART_LEAVES : lookedTo.leaf + 1 - firstLeaf,
});

function entriesOf({ id, parts }: Journal, { part, cursor }: JournalPartRequest): JournalPartReply {
  const { rows, start } = parts[part]!;
  const end = start + rows.length;
  if (cursor?.journal !== id || cursor.offset < start || cursor.offset > end)
    return { hasGap: true, changed: [], cursor: { journal: id, offset: end }, more: false };
  const offset = Math.min(end, cursor.offset + PAGE_ENTRIES);
  const changed = new Set(rows.slice(cursor.offset - start, offset - start));
  return { hasGap: false, changed: [...changed], cursor: { journal: id, offset }, more: offset < end };
}
