/**
 * Keeps a process that knows only one engine from losing writes in a migration. Its writes would miss the other store, so they fail
 * from the start of dual writes. After the cutover, its reads fail too.
 */
import { defer, type Observable, throwError } from 'rxjs';
import { type CallContext, type RowKey, SYSTEM_TABLE, TriptychError } from '@app/contracts';
import type { Engine } from '@app/environment';
import {
  type ClearRequest,
  type ListStore,
  UncertainBatch,
  UncertainWrite,
  wrapOwnerIndex,
  type WriteRequest,
} from '@app/list-store';
import { isCopied } from '@app/migration';
import { type LiveSettings, SETTINGS_ROW } from '@app/settings';

type Call = (request: RowKey, context: CallContext) => Observable<unknown>;

const REMEDY =
  'give it TRIPTYCH_MIGRATE_TO and TRIPTYCH_MIGRATE_SEEDS or the option migration of TriptychModule, or connect it to the serving engine';

/** Returns why a process that knows only this engine must not read or write lists, or null. */
export function migrationObstacle(
  { current: { migration } }: Pick<LiveSettings, 'current'>,
  engine: Engine,
  action: 'read' | 'write',
): TriptychError | null {
  if ((migration.serving ?? engine) !== engine)
    return new TriptychError(
      'STORE_NOT_SYNCED',
      `the lists have moved to ${migration.serving}, which this process lacks: ${REMEDY}`,
    );
  return action === 'write' && migration.writesBoth
    ? new TriptychError('STORE_READ_ONLY', `a migration writes to two engines, but this process knows only one: ${REMEDY}`)
    : null;
}

export function outsideMigration(store: ListStore, settings: Pick<LiveSettings, 'current'>, engine: Engine): ListStore {
  // The process must keep following the settings, and an operator must be able to correct them.
  const isExempt = (key: RowKey, action: 'read' | 'write'): boolean =>
    key.table === SYSTEM_TABLE && (action === 'read' || key.row === SETTINGS_ROW.row || !isCopied(key));
  const guarded = (method: keyof ListStore, action: 'read' | 'write'): Call => {
    const call = store[method] as Call;
    return (request, context) => {
      const obstacle = migrationObstacle(settings, engine, action);
      if (obstacle === null || isExempt(request, action)) return call.call(store, request, context);
      return throwError(() => failureOf(request, obstacle));
    };
  };
  const reads = (['list', 'get', 'watch', 'count'] as const).map((method) => [method, guarded(method, 'read')]);
  const writes = (['write', 'writeAll', 'addAll', 'clear'] as const).map((method) => [method, guarded(method, 'write')]);
  const { ownerIndex: index } = store;
  const ownerIndex =
    index &&
    wrapOwnerIndex((call) =>
      defer(() => {
        const obstacle = migrationObstacle(settings, engine, 'read');
        return obstacle === null ? call(index) : throwError(() => obstacle);
      }),
    );
  return Object.assign(store, Object.fromEntries([...reads, ...writes]), { ownerIndex });
}

/** The outcome of a retry's first attempt remains unknown. */
function failureOf(request: WriteRequest | ClearRequest, obstacle: TriptychError): TriptychError {
  if (request.pending === undefined) return obstacle;
  return 'operation' in request
    ? new UncertainWrite('STORE_WRITE_UNCERTAIN', obstacle.message, {}, request.pending!, request.seen)
    : new UncertainBatch('STORE_WRITE_UNCERTAIN', obstacle.message, {}, request.pending, request.seen);
}
