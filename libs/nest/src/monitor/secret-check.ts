/**
 * Detects gateways whose secret file is incompatible with this gateway's. If two files are incompatible, one gateway rejects the
 * other's tokens and cursors.
 *
 * Each gateway records its key ids in one row of the store, and reads that row whenever it changes. Key ids are not secret: every
 * token carries one. Two files are compatible if each contains the other's first key. This condition holds at every step of a key
 * rotation.
 *
 * An incompatible record may belong to a gateway that is no longer running. To show that it is running, a gateway keeps rewriting
 * its own record for as long as it sees an incompatible one. A gateway reports an incompatible record only after seeing it
 * change, because a change proves that the record's owner is running. An incompatible record that does not change is removed.
 * Compatible gateways stop writing once the row has settled, and no clocks are compared.
 *
 * The same writes keep the row's facts about access control current (gateway-records.ts).
 *
 * Every gateway reads the whole row, so the row must not grow with the cluster. A gateway therefore keeps no record of its own
 * if eight older records have the same key ids and no record is incompatible.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ProcessProblem } from '@app/metrics';
import { hintsOf, pause, readOnHints } from '@app/circuit';
import type { Item, Operation } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { KEY_IDS_ROW } from '@app/migration';
import { type Clock, pollTimers, type Random } from '@app/time';
import {
  catchError,
  concat,
  concatMap,
  defer,
  distinctUntilChanged,
  EMPTY,
  ignoreElements,
  map,
  type Observable,
  repeat,
  startWith,
  switchMap,
} from 'rxjs';
import {
  type KeyRecord,
  readGatewayRecords,
  recordIn,
  recordsContext,
  type RegionAccess,
  regionAccessIn,
} from './gateway-records.js';

export interface SecretCheckPorts {
  readonly gateway: string;
  /** Returns the ids of the current keys. The first id is that of the signing key. */
  readonly keyIds: () => readonly string[];
  /** Called for each store access, because a migration changes the store. */
  readonly store: () => Pick<ListStore, 'list' | 'write' | 'hints'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly requiresTokens?: boolean;
  /** Returns what this gateway's agent knows, or null if it has none or may be out of date. */
  readonly regionAccess?: () => (RegionAccess & { readonly region: string }) | null;
  /** Called before the first write. */
  readonly onFirstRead?: (records: readonly Item[]) => void;
}

/** How often this gateway looks at its own keys, and at the row while the store gives no hints. */
const CHECK_EVERY_MS = 5_000;
/** Must be less than SILENT_MS, or idle gateways would take each other for stopped. */
const IDLE_CHECK_EVERY_MS = 10_000;
/** The check interval while a record is incompatible or the store is unreachable. */
const RECHECK_EVERY_MS = 1_000;
/** If an incompatible record has not changed for this long, its gateway is assumed to have stopped. */
const SILENT_MS = 15_000;
const SAME_RECORDS_KEPT = 8;
/**
 * Above this number, the oldest record is removed. Records accumulate because gateways in containers get a new name at each start. Each check removes
 * at most the oldest record, because all gateways would remove the same ones.
 */
const RECORDS_KEPT = 200;

interface Mismatch extends KeyRecord {
  /** When this nonce was first seen. */
  readonly sinceMs: number;
  readonly isRunning: boolean;
}

export class SecretCheck {
  #mismatches = new Map<string, Mismatch>();
  #isSettled = false;
  #hasRead = false;

  constructor(private readonly ports: SecretCheckPorts) {}

  /** Runs the check until unsubscribed. It never fails; while the store is unreachable, the last result remains in effect. */
  run(): Observable<never> {
    const { store, keyIds, regionAccess, clock } = this.ports;
    const polling = { clock, pollMs: CHECK_EVERY_MS, idlePollMs: IDLE_CHECK_EVERY_MS };
    return pause(pollTimers(clock, IDLE_CHECK_EVERY_MS), CHECK_EVERY_MS).pipe(
      repeat(),
      startWith(null),
      map(() => ({ source: store(), own: JSON.stringify([keyIds(), regionAccess?.()]) })),
      distinctUntilChanged((before, now) => before.source === now.source && before.own === now.own),
      switchMap(({ source }) => readOnHints({ ...polling, hints$: hintsOf(source, [KEY_IDS_ROW]) }, () => this.#settle())),
    );
  }

  /** Repeats the check until the row has settled. Hints do not shorten the pauses, because each write causes a hint. */
  #settle(): Observable<never> {
    return readGatewayRecords(this.ports.store, this.ports.clock).pipe(
      concatMap((items) => concat(this.#compare(items), this.#publishAccess(items))),
      catchError(() => {
        this.#isSettled = false;
        return EMPTY;
      }),
      repeat({ delay: () => (this.#isSettled ? EMPTY : pause(this.ports.clock, RECHECK_EVERY_MS)) }),
      ignoreElements(),
    );
  }

  /** One problem for each running gateway whose keys are incompatible. */
  problems(): ProcessProblem[] {
    const own = this.ports.keyIds();
    return [...this.#mismatches]
      .filter(([, { isRunning }]) => isRunning)
      .map(([gateway, { keyIds }]) => {
        const effects = [
          ...(own.includes(keyIds[0]!) ? [] : [`this gateway rejects the tokens of ${gateway}`]),
          ...(keyIds.includes(own[0]!) ? [] : [`${gateway} rejects the tokens of this gateway`]),
        ];
        const ids = `key ids here: ${own.join(' ')}; there: ${keyIds.join(' ')}`;
        return { kind: 'secret', detail: `${gateway} has a different secret file: ${effects.join(', and ')} (${ids})` };
      });
  }

  /** Compares the records with this gateway's keys, and returns the resulting writes. */
  #compare(items: readonly Item[]): Observable<unknown> {
    const { gateway, clock, random, requiresTokens = false, onFirstRead } = this.ports;
    const keyIds = this.ports.keyIds();
    const nowMs = clock.monotonicMs();
    const own = items.find(({ item }) => item === gateway);
    const others = items.filter((item) => item !== own);
    if (!this.#hasRead) onFirstRead?.(items);
    this.#hasRead = true;
    const isSame = (record: KeyRecord | null): boolean =>
      record?.keyIds.join() === keyIds.join() && record.requiresTokens === requiresTokens;
    const obsolete = others.length > RECORDS_KEPT ? [others[0]!.item] : [];
    const before = this.#mismatches;
    this.#mismatches = new Map();
    let olderSame = 0;
    const ownAt = own === undefined ? items.length : items.indexOf(own);
    for (const [at, other] of others.entries()) {
      const record = recordIn(other);
      if (at < ownAt && isSame(record)) olderSame++;
      if (record === null || (keyIds.includes(record.keyIds[0]!) && record.keyIds.includes(keyIds[0]!))) continue;
      const last = before.get(other.item);
      const mismatch = last?.nonce === record.nonce ? last : { ...record, sinceMs: nowMs, isRunning: last !== undefined };
      if (nowMs - mismatch.sinceMs > SILENT_MS) obsolete.push(other.item);
      else this.#mismatches.set(other.item, mismatch);
    }
    const isRecorded = own !== undefined && isSame(recordIn(own));
    const isRedundant = olderSame >= SAME_RECORDS_KEPT;
    this.#isSettled = (isRecorded || isRedundant) && this.#mismatches.size === 0;
    if (this.#isSettled && isRedundant && own !== undefined) obsolete.push(gateway);
    const value = Buffer.from(JSON.stringify({ keyIds, nonce: random.fraction(), requiresTokens }));
    const removals = obsolete.map((item) => this.#write(item, { kind: 'remove' }));
    return concat(this.#isSettled ? EMPTY : this.#write(gateway, { kind: 'add', value }), ...removals);
  }

  #publishAccess(items: readonly Item[]): Observable<unknown> {
    const known = this.ports.regionAccess?.();
    if (!known) return EMPTY;
    const { region, ...access } = known;
    const name = `access~${region}`.slice(0, 128);
    const stored = items.find(({ item }) => item === name);
    if (isDeepStrictEqual(stored ? regionAccessIn(stored) : { requiredBy: null, isOff: false }, access)) return EMPTY;
    // Gateways whose agents disagree would otherwise overwrite each other as fast as the hints arrive.
    const rest$ = this.#isSettled ? pause(this.ports.clock, CHECK_EVERY_MS) : EMPTY;
    return concat(this.#write(name, { kind: 'add', value: Buffer.from(JSON.stringify(access)) }), rest$);
  }

  #write(item: string, operation: Operation): Observable<unknown> {
    return defer(() =>
      this.ports.store().write({ ...KEY_IDS_ROW, item, operation, level: 'QUORUM' }, recordsContext(this.ports.clock)),
    );
  }
}
