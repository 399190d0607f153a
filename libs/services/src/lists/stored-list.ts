/** The format of a declared list, and the wait for its table. */
import { catchError, concatMap, defer, map, type Observable, of } from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, type Operation, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { AgreedTime, fixedLimits, limitedStore, type LimitSource } from '@app/retention';
import type { Clock } from '@app/time';
import { checkId } from './check-id.js';
import { isoOf } from './written-at.js';
import { listCalls, type ListFormat, type RowStore } from './list-calls.js';
import { type ListDeclaration, listRow } from './list-declaration.js';
import { encodeUpdate } from './list-fields.js';
import { type FieldsUpdate, LIST_NAMES } from './list-methods.js';
import { listOwners } from './list-owners.js';
import type { ListEntry } from './list-service.js';
import { decodeValue, encodeValue } from './list-value.js';
import { wholeList } from './whole-list.js';
import { datingStore, type DatingTime, isDated } from './write-date.js';

/** A cluster rejects requests for about half a second while it activates the tables of declared lists, on their first use. */
const ACTIVATION = { retries: 6, pauseMs: 200 };

/** The key under which a retry gives the operation that it resumes, in place of its value or fields. No JSON body can have it. */
export const RESUMED = Symbol.for('triptych.resumed-operation');

type Resumable = { readonly [RESUMED]?: Operation };

/**
 * Implements a list. list-service.ts describes the methods and their errors.
 * @param onUnreadable called whenever a stored value does not fit the schema
 * @param limits by default, only those of the declaration
 */
export function storedList<S>(
  declaration: ListDeclaration<S>,
  store: RowStore,
  clock: Clock,
  onUnreadable?: () => void,
  limits: LimitSource = fixedLimits(declaration.list),
): S {
  const format: ListFormat<ListEntry<unknown>, typeof LIST_NAMES, Resumable & { readonly value?: unknown }> = {
    names: LIST_NAMES,
    rowOf: (user) => listRow(declaration, checkId('user', user)),
    checkItem: (item) => checkId('item', item),
    encode: ({ value, [RESUMED]: resumed }) => (resumed?.kind === 'add' ? resumed.value : encodeValue(declaration, value)),
    encodeUpdate: ({ fields, upsert, [RESUMED]: resumed }: FieldsUpdate & Resumable) =>
      resumed ?? encodeUpdate(declaration, fields, upsert),
    entryOf: ({ item, value, writtenAtMs }) => ({
      item,
      value: decodeValue(declaration, value, onUnreadable),
      writtenAt: isoOf(writtenAtMs),
    }),
  };
  const limited = limitedStore(store, limits, clock);
  const { retention } = store as ListStore;
  const agreed = retention && new AgreedTime(retention, clock);
  const time: DatingTime = {
    wallMs: () => clock.wallMs(),
    now: () => agreed?.read().pipe(map(({ latestMs }) => latestMs)) ?? of(Math.floor(clock.wallMs())),
  };
  const owners =
    declaration.list.indexed && listOwners(declaration, { index: (store as ListStore).ownerIndex, rows: limited, clock });
  const callsOver = (rows: RowStore) => {
    const stored = listCalls(format, rows);
    return { ...stored, ...owners, all: wholeList.bind(null, stored) };
  };
  const calls = callsOver(limited);
  const methods = (Object.keys(declaration.methods) as (keyof typeof calls)[]).map((method) => [
    method,
    (request: never, context: CallContext) =>
      onceActive(
        defer((): Observable<unknown> => {
          const dating = isDated(method, request) && datingStore(limited, method, request, time);
          return (dating ? callsOver(dating) : calls)[method]!(request, context);
        }),
        clock,
        context,
      ),
  ]);
  return Object.fromEntries(methods) as S;
}

/** Retries a request while the tables are inactive and the deadline allows. This is safe: a rejected request has no effect. */
function onceActive<T>(call$: Observable<T>, clock: Clock, context: CallContext, retries = ACTIVATION.retries): Observable<T> {
  return call$.pipe(
    catchError((error: unknown) => {
      const isInactive = error instanceof TriptychError && error.code === 'STORE_TABLE_UNKNOWN';
      const hasTime = clock.monotonicMs() + 2 * ACTIVATION.pauseMs < context.deadlineMs;
      if (!isInactive || !hasTime || retries === 0) throw error;
      return pause(clock, ACTIVATION.pauseMs).pipe(concatMap(() => onceActive(call$, clock, context, retries - 1)));
    }),
  );
}
