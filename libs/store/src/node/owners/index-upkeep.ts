/**
 * The background work on a node's indexes: dropping one, removing the orphans of damaged rows, declaring a backup's indexes, and
 * building one, in that order of priority. Only one job runs at a time, so a drop also deletes whatever the job before it has written.
 *
 * A job is a generator that yields each slice and each write, and is resumed with the result.
 */
import type { RowKey, TriptychError } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { knob } from '../../core/knob.js';
import type { Token } from '../../core/ring/token.js';
import { ANY_ITEM, entriesOf, indexOfRow, tableOfIndex, tokenOfEntry } from '../../core/row/owner-entries.js';
import { RowKeys } from '../../core/row/row-keys.js';
import type { Scheduler } from '../../ports/scheduler.js';
import type { Mutation, StorageEngine } from '../../ports/storage-engine.js';
import type { PrefixPage } from '../walk/prefix-page.js';
import type { SettleSlice, TableWalker } from '../walk/table-walker.js';
import { rowsAt } from '../walk/wildcard-rows.js';
import { type IndexedSlice, indexRows, type IndexRowsPorts, type RowSelection } from './index-rows.js';
import type { IndexState } from './indexed-lists.js';

export interface IndexUpkeepPorts extends IndexRowsPorts {
  readonly engine: Pick<StorageEngine, 'scan' | 'write' | 'state'>;
  readonly walker: TableWalker;
  readonly scheduler: Pick<Scheduler, 'isServing'>;
  readonly clock: Clock;
  /** False once the disk is near its reserve. */
  readonly hasRoom: () => boolean;
  /** Tries to add indexes to the membership. */
  readonly declare: (indexes: readonly string[], settled: () => void) => void;
}

export interface IndexStatus {
  /** `TABLE/LIST`. */
  readonly index: string;
  /** A build is `paused` while the disk is near its reserve. */
  readonly phase: Exclude<IndexState['phase'], 'restored'> | 'paused';
}

type Step = (settle: SettleSlice<unknown>) => Cancel;
type Job<T = void> = Generator<Step, T, unknown>;

const SLICE = { serving: { bytes: 64 * 1024, keys: 128 }, idle: { bytes: 512 * 1024, keys: 1_024 } };
const RETRY_MS = 1_000;
/** By this time, a damaged row has usually been rebuilt, and any related damage has been found. */
const SWEEP_AFTER_MS = 60_000;

export class IndexUpkeep {
  #isWorking = false;
  #isStopped = false;
  #isSweepDue = false;
  /** Remains true if the sweep fails, so that the next job repeats it. */
  #isSweeping = false;
  #cancelStep: Cancel = () => {};
  #cancelSweepTimer: Cancel | null = null;
  readonly #purges: (() => void)[] = [];
  /** The tokens whose wildcard the running sweep may delete. */
  readonly #trusted = new Set<Token>();

  constructor(private readonly ports: IndexUpkeepPorts) {
    const { lists } = ports;
    lists.onSaved = () => this.#wake();
    lists.onWildcard = (token) => {
      this.#trusted.delete(token);
      this.#sweepLater();
    };
    if (!lists.hasIndexes) return;
    this.#sweepLater();
    this.#wakeIn(0);
  }

  status(): IndexStatus[] {
    const { lists, hasRoom } = this.ports;
    return lists.states.map(({ name, phase }) => ({
      index: name,
      phase: phase === 'ready' || phase === 'dropping' ? phase : hasRoom() ? 'building' : 'paused',
    }));
  }

  /** Deletes every entry for an item that its row does not hold (F60). Calls `done` unless the storage fails. */
  removeOrphans(done: () => void): void {
    if (!this.ports.lists.hasIndexes) return done();
    this.#purges.push(done);
    // The wildcards of the latest damage become visible first.
    this.ports.lists.save();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelStep();
    this.#cancelSweepTimer?.();
  }

  #sweepLater(): void {
    if (this.#isStopped) return;
    this.#cancelSweepTimer ??= this.ports.clock.after(SWEEP_AFTER_MS, () => {
      this.#cancelSweepTimer = null;
      this.#isSweepDue = true;
      this.#wake();
    });
  }

  #wake(): void {
    if (this.#isWorking || this.#isStopped) return;
    this.#cancelStep();
    this.#isWorking = true;
    const job = this.#work();
    const resume: SettleSlice<unknown> = (result, error?: TriptychError) => {
      if (this.#isStopped || this.ports.engine.state !== 'open') return;
      const step = error === undefined ? job.next(result) : null;
      if (step?.done === false) return void (this.#cancelStep = step.value(resume));
      this.#isWorking = false;
      if (step?.value !== 'idle') this.#wakeIn(RETRY_MS);
    };
    resume(null);
  }

  #wakeIn(delayMs: number): void {
    this.#cancelStep = this.ports.clock.after(delayMs, () => this.#wake());
  }

  *#work(): Job<'idle' | 'paused'> {
    const { lists, hasRoom } = this.ports;
    while (!lists.isSaving) {
      const [dropping, building] = ['dropping', 'building'].map((wanted) => lists.states.find(({ phase }) => phase === wanted));
      const restored = lists.states.flatMap(({ name, phase }) => (phase === 'restored' ? name : []));
      if (dropping !== undefined) {
        yield* this.#deleteEntries(dropping.name, () => true);
        lists.dropped(dropping.name);
      } else if (this.#isSweepDue || this.#isSweeping || this.#purges.length > 0) {
        this.#isSweepDue = false;
        this.#isSweeping = true;
        const purgeCount = this.#purges.length;
        for (const { name } of lists.states) yield* this.#sweep(name, purgeCount > 0);
        this.#isSweeping = false;
        for (const done of this.#purges.splice(0, purgeCount)) done();
      } else if (restored.length > 0) {
        yield (settle) => (this.ports.declare(restored, () => settle(null)), () => {});
        return 'paused';
      } else if (building === undefined) break;
      else if (hasRoom()) yield* this.#buildSlice(building);
      else return 'paused';
    }
    return 'idle';
  }

  *#buildSlice(state: IndexState): Job {
    const { lists } = this.ports;
    const table = tableOfIndex(state.name);
    const from = state.position.length > 0 ? state.position : Buffer.from(`${table}\0`, 'latin1');
    const selection = {
      isWithin: (row: RowKey) => row.table === table,
      isWanted: (row: RowKey) => indexOfRow(row) === state.name,
    };
    const { position, isAtEnd } = yield* this.#indexSlice(from, selection);
    state.position = position;
    // A position that is lost only repeats a slice.
    if (isAtEnd) lists.built(state);
    else this.ports.engine.write([lists.record()], () => {});
  }

  /**
   * Replaces all entries of the rows that have a wildcard. Finding them takes a scan of the whole index, so without a purge, the
   * sweep waits until one of these rows is intact again.
   */
  *#sweep(index: string, isForPurge: boolean): Job {
    const { engine, rows } = this.ports;
    const wildcards = new Map<Token, Uint8Array>();
    this.#trusted.clear();
    yield* this.#eachPage(entriesOf(index, ANY_ITEM), (entries) => {
      for (const entry of entries) {
        const token = tokenOfEntry(entry);
        wildcards.set(token, entry);
        if (rowsAt(engine, index, token).some((key) => rows.header(key, false).isDamaged)) this.#sweepLater();
        else this.#trusted.add(token);
      }
      return [];
    });
    if (wildcards.size === 0 || (this.#trusted.size === 0 && !isForPurge)) return;
    yield* this.#deleteEntries(index, (entry) => {
      const wildcard = wildcards.get(tokenOfEntry(entry));
      return wildcard !== undefined && Buffer.compare(wildcard, entry) !== 0;
    });
    for (const [token, wildcard] of wildcards) {
      const isTrusted = (): boolean => this.#trusted.has(token);
      for (const { table, row } of isTrusted() ? yield* this.#rowsAt(index, token) : []) {
        const isOfRow = (key: RowKey): boolean => key.table === table && key.row === row;
        let slice: Omit<IndexedSlice, 'batch'> = { position: new RowKeys(table, row).header(), isAtEnd: false };
        while (isTrusted() && !slice.isAtEnd)
          slice = yield* this.#indexSlice(slice.position, { isWithin: isOfRow, isWanted: isOfRow });
      }
      if (isTrusted()) yield (settle) => this.#write([{ key: wildcard, value: null }], () => settle(null));
    }
  }

  /** Reads in a slice, so that an unreadable table only postpones the job. */
  *#rowsAt(index: string, token: Token): Job<RowKey[]> {
    const { engine, walker } = this.ports;
    const step: Step = (settle) =>
      walker.atRows({ kind: 'index', delayMs: 0, rows: [] }, () => rowsAt(engine, index, token), settle);
    return (yield step) as RowKey[];
  }

  #deleteEntries(index: string, isDeleted: (entry: Uint8Array) => boolean): Job {
    return this.#eachPage(entriesOf(index), (entries) => entries.filter(isDeleted).map((key) => ({ key, value: null })));
  }

  /** @param visit returns what to write before the next page is read */
  *#eachPage(prefix: Uint8Array, visit: (entries: readonly Uint8Array[]) => Mutation[]): Job {
    const { walker, lists } = this.ports;
    let page: PrefixPage | undefined;
    do {
      const after = page?.keys.at(-1);
      page = yield* this.#readAndWrite<PrefixPage & Pick<IndexedSlice, 'batch'>>((settle) =>
        walker.byPrefix(
          { kind: 'index', delayMs: 0, prefix, after, keyCount: knob(this.#slice.keys, 2) },
          (found) => {
            for (const key of found.damaged) lists.entryDamaged(key);
            return { ...found, batch: visit(found.keys) };
          },
          settle,
        ),
      );
    } while (page.more);
  }

  #indexSlice(from: Uint8Array, selection: RowSelection): Job<IndexedSlice> {
    const slice = { kind: 'index', delayMs: 0, from, budgetBytes: (): number => knob(this.#slice.bytes, 1) } as const;
    return this.#readAndWrite((settle) =>
      this.ports.walker.byKey(slice, (cursor) => indexRows(this.ports, cursor, selection), settle),
    );
  }

  /** Runs a slice, and writes its batch at once. Returns when the batch is durable. */
  *#readAndWrite<T extends Pick<IndexedSlice, 'batch'>>(read: (settle: SettleSlice<T>) => Cancel): Job<T> {
    const step: Step = (settle) =>
      read((result, error) => {
        if (result === null || result.batch.length === 0) settle(result, error);
        else this.#write(result.batch, () => settle(result));
      });
    return (yield step) as T;
  }

  #write(batch: Mutation[], settled: () => void): Cancel {
    this.ports.engine.write(batch, settled);
    return () => {};
  }

  get #slice(): (typeof SLICE)['idle'] {
    return SLICE[this.ports.scheduler.isServing ? 'serving' : 'idle'];
  }
}
