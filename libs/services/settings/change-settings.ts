/** Changes settings cluster-wide: reads all changes from a quorum, claims the next version, and appends a change. */
import {
  catchError,
  concat,
  concatMap,
  defer,
  EMPTY,
  expand,
  ignoreElements,
  merge,
  type Observable,
  of,
  reduce,
  throwError,
} from 'rxjs';
import { type CallContext, type Item, TriptychError } from '@app/contracts';
import type { ListReply, ListStore, WriteFailure, WriteRequest } from '@app/list-store';
import type { Clock, Random } from '@app/time';
import { checkSettings, levelsIn, type SettingTexts } from './check-settings.js';
import { SETTINGS_ROW } from './follow-settings.js';
import {
  claimOf,
  decodeChange,
  encodeChange,
  forgettable,
  inForce,
  inOrder,
  itemFor,
  type StoredChange,
  versionIn,
} from './settings-history.js';

export interface ChangeSettingsPorts {
  readonly store: Pick<ListStore, 'list' | 'write'>;
  readonly clock: Clock;
  readonly random: Random;
  /** The cluster's replication factor. */
  readonly copies: number;
  /** Whether the gateways of all regions read the same settings, as with Cassandra. Defaults to false. */
  readonly isSharedByRegions?: boolean;
}

export interface ChangeRequest {
  readonly set: SettingTexts;
  readonly by: string;
  readonly reason?: string | undefined;
  /** See `checkSettings`. Defaults to false. */
  readonly isMigration?: boolean;
}

export interface ChangedSettings {
  /** The version that contains the change, or the latest version if nothing changed. */
  readonly version: number;
  /** The settings whose value changed, as text. Null means unset: each process uses its local value. */
  readonly changed: readonly { readonly name: string; readonly from: string | null; readonly to: string | null }[];
}

const TIMEOUT_MS = 5_000;
/**
 * The timeout for checking that the engine supports a consistency level. It can be short, because an unsupported level is
 * rejected immediately.
 */
const LEVEL_TIMEOUT_MS = 500;
const PAGE = 500;
/** Maximum number of obsolete items removed per change. Later changes remove the rest. */
const REMOVED_AT_ONCE = 10;

const CALL = { traceId: 'settings', priority: 'write', principal: { kind: 'admin', name: 'settings' } } as const;

/**
 * Returns a cold Observable. Fails with REQUEST_INVALID (see `checkSettings`) or any store read or write error. After
 * STORE_WRITE_UNCERTAIN, the change may already be in effect or may take effect later.
 */
export function changeSettings(
  { set, by, reason, isMigration }: ChangeRequest,
  ports: ChangeSettingsPorts,
): Observable<ChangedSettings> {
  const { store, clock, random, copies } = ports;
  return defer(() => {
    const wanted = checkSettings(set, copies, isMigration);
    if (ports.isSharedByRegions && wanted['drained'] === 'on')
      throw new TriptychError(
        'REQUEST_INVALID',
        'with Cassandra, all regions share the settings, so drained=on would drain all of them: use triptych region drain --dns-only',
      );
    const context: CallContext = { ...CALL, deadlineMs: clock.monotonicMs() + TIMEOUT_MS };
    return concat(requireLevels(wanted, ports), readRow(store, context)).pipe(
      concatMap((row) => {
        const known = inOrder(row.flatMap(({ change }) => change ?? []));
        const before = inForce(known);
        const changed = Object.entries(wanted)
          .map(([name, to]) => ({ name, from: before.get(name)?.text ?? null, to }))
          .filter(({ from, to }) => from !== to);
        const after = known.at(-1)?.version ?? 0;
        if (changed.length === 0) return of({ version: after, changed });
        const version = 1 + Math.max(0, ...row.map(({ item }) => versionIn(item)));
        const item = itemFor(version, random.fraction());
        const added = {
          version,
          after,
          atMs: clock.wallMs(),
          by,
          ...(reason && { reason }),
          set: Object.fromEntries(changed.map(({ name, to }) => [name, to])),
        };
        // Remove only the claims up to the latest known version. A newer claim may belong to a change that is still in progress.
        const claims = row.flatMap(({ item: claim, change: made }) => (made === null && versionIn(claim) <= after ? claim : []));
        const outdated = [claimOf(item), ...claims, ...forgettable(known).map((old) => old.item)];
        return concat(
          add(store, claimOf(item), new Uint8Array(0), context),
          add(store, item, encodeChange(added), context),
          remove(store, outdated.slice(0, REMOVED_AT_ONCE), context),
          of({ version, changed }),
        );
      }),
    );
  });
}

/**
 * Tries a read at each consistency level that the change would make a default. Fails with REQUEST_INVALID if the engine does not
 * support a level, because such a default would make every request fail. Other errors are ignored, because a level may be only
 * temporarily unavailable.
 */
function requireLevels(wanted: SettingTexts, { store, clock }: ChangeSettingsPorts): Observable<never> {
  const context: CallContext = { ...CALL, deadlineMs: clock.monotonicMs() + LEVEL_TIMEOUT_MS };
  const checks = Object.entries(wanted).flatMap(([name, text]) =>
    levelsIn(name, text).map((level) =>
      store
        .list({ ...SETTINGS_ROW, limit: 1, level }, context)
        .pipe(
          catchError((error: TriptychError) =>
            error.code === 'LEVEL_NOT_ALLOWED'
              ? throwError(() => new TriptychError('REQUEST_INVALID', `${name} is ${JSON.stringify(text)}: ${error.message}`))
              : EMPTY,
          ),
        ),
    ),
  );
  return merge(...checks).pipe(ignoreElements());
}

interface ReadItem {
  readonly item: string;
  /** Null if the item is only a version claim. */
  readonly change: StoredChange | null;
}

/** Reads the whole row. Each page is decoded on arrival, because the store may reuse its buffers. */
function readRow(store: Pick<ListStore, 'list'>, context: CallContext): Observable<ReadItem[]> {
  const page = (last?: Item): Observable<ListReply> =>
    store.list(
      { ...SETTINGS_ROW, limit: PAGE, level: 'QUORUM', ...(last && { after: { position: last.position, item: last.item } }) },
      context,
    );
  return page().pipe(
    expand(({ more, items }) => (more ? page(items.at(-1)) : EMPTY)),
    reduce(
      (all: ReadItem[], { items }) => [...all, ...items.map((item) => ({ item: item.item, change: decodeChange(item) }))],
      [],
    ),
  );
}

/** Adds an item, retrying once (idempotently) if the outcome is unknown. */
function add(store: Pick<ListStore, 'write'>, item: string, value: Uint8Array, context: CallContext): Observable<never> {
  const request: WriteRequest = { ...SETTINGS_ROW, item, operation: { kind: 'add', value }, level: 'QUORUM' };
  return store.write(request, context).pipe(
    catchError((error: WriteFailure) =>
      error.pending === undefined ? throwError(() => error) : store.write({ ...request, pending: error.pending }, context),
    ),
    ignoreElements(),
  );
}

/** Removes items on a best-effort basis. A later change removes any that remain. */
function remove(store: Pick<ListStore, 'write'>, items: readonly string[], context: CallContext): Observable<never> {
  const removals = items.map((item) =>
    store.write({ ...SETTINGS_ROW, item, operation: { kind: 'remove' }, level: 'QUORUM' }, context),
  );
  return concat(...removals).pipe(
    ignoreElements(),
    catchError(() => EMPTY),
  );
}
