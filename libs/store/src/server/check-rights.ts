/**
 * Decides what an application may do, from the lists in its certificate and the node's system rows. Any other message or row is
 * denied. docs/reference/threat-model.md has the resulting table.
 */
import {
  applicationOfReplica,
  DECLARED_LIST_TABLES,
  type IndexRequest,
  isBuiltInList,
  type JournalRequest,
  type GetRequest,
  LIST_DECLARATIONS,
  LIST_LIMITS,
  USER_DATA_SOURCES,
  listOfRow,
  type ListRights,
  PATTERNS,
  type PrepareRequest,
  progressRow,
  requireList,
  type RowKey,
  type SystemRight,
  TriptychError,
} from '@app/contracts';
import { COMMIT, LIST, PREPARE } from '../core/codec/client-messages.js';
import type { SystemRowOf } from '../core/row/system-rows.js';
import type { WaitingCaller } from '../node/rows/waiting-calls.js';
import { rethrowViolation } from '../node/store-error.js';
import { checkItem, checkRowKey } from '../node/input/fields.js';
import { checkIndex, checkJournal } from '../node/input/client-requests.js';

interface Caller {
  readonly rights: ListRights;
  /** The name in the caller's certificate. */
  readonly replica: string;
  readonly systemRowOf: SystemRowOf;
}

/** @throws TriptychError ACCESS_DENIED, or the error for a malformed request */
export function checkRights(pattern: string, payload: unknown, caller: Caller): void {
  switch (pattern) {
    case PATTERNS.ring:
      return;
    // See `waitingRights`.
    case PATTERNS.wait:
      return;
    case PATTERNS.count:
      return checkRow(caller, 'read', { ...(payload as RowKey), row: '*' });
    case PATTERNS.list: {
      const request = LIST.decodeRequest(payload);
      return isOwnProgress(caller, request) ? undefined : checkRow(caller, 'read', request);
    }
    case PATTERNS.journal: {
      const request = payload as JournalRequest;
      checkJournal(request);
      return checkRow(caller, 'read', { table: request.table, row: `any${request.suffix}` });
    }
    case PATTERNS.declareIndex:
    case PATTERNS.owners: {
      const request = payload as IndexRequest;
      checkIndex(request);
      // An index makes every write of the list cost more, so a reader may not declare one.
      return requireList(caller.rights, pattern === PATTERNS.owners ? 'read' : 'write', request.list);
    }
    case PATTERNS.watch:
      return checkRow(caller, 'read', payload as RowKey);
    case PATTERNS.get: {
      const request = payload as GetRequest;
      if (hasSystemRight(caller, 'look-up-declaration', request)) return checkDeclarationRead(caller.rights, request);
      if (hasSystemRight(caller, 'look-up', request) || isOwnProgress(caller, request)) return;
      return checkRow(caller, 'read', request);
    }
    case PATTERNS.prepare: {
      const request = PREPARE.decodeRequest(payload);
      if (hasSystemRight(caller, 'register', request)) return checkRegistration(caller.rights, request);
      return isOwnProgress(caller, request) ? undefined : checkRow(caller, 'write', request);
    }
    case PATTERNS.prepareAll:
    case PATTERNS.prepareBatch:
    case PATTERNS.commitAll:
      return checkRow(caller, 'write', payload as RowKey);
    case PATTERNS.commit:
      return checkRow(caller, 'write', COMMIT.decodeRequest(payload));
    default:
      throw denied('Applications may not send this message.');
  }
}

/**
 * An application may wait for the system rows of which it may read any part, and for the journals that it may read. One call serves
 * a whole process, so a denied row does not fail the call. The node only withholds that row's changes.
 */
export function waitingRights(caller: Caller): Omit<WaitingCaller, 'connection'> {
  const readRights: readonly SystemRight[] = ['read', 'look-up', 'look-up-declaration'];
  return {
    application: applicationOfReplica(caller.replica),
    mayWaitForRow: (key) => readRights.some((right) => hasSystemRight(caller, right, key)) || isOwnProgress(caller, key),
    mayWaitForJournal(request) {
      try {
        checkRights(PATTERNS.journal, request, caller);
        return true;
      } catch (error) {
        rethrowViolation(error);
        return false;
      }
    },
  };
}

function hasSystemRight({ systemRowOf }: Caller, right: SystemRight, key: RowKey): boolean {
  checkRowKey(key);
  return systemRowOf(key)?.rights.includes(right) === true;
}

function checkRow(caller: Caller, action: keyof ListRights, key: RowKey): void {
  checkRowKey(key);
  if (action === 'read' && hasSystemRight(caller, 'read', key)) return;
  const list = listOfRow(key);
  if (list === null) throw denied(`Applications may not ${action} this row.`);
  requireList(caller.rights, action, list);
}

/** See save-progress.ts. */
function isOwnProgress(caller: Caller, key: RowKey): boolean {
  if (!hasSystemRight(caller, 'keep-progress', key)) return false;
  const { rights, replica } = caller;
  return [...rights.read, ...rights.write].some((list) => progressRow(list, applicationOfReplica(replica)).row === key.row);
}

const declaredList = (item: string): string | undefined => /^[^.]+\.([^.]+)\.(?:user|group)\.[^.]+$/.exec(item)?.[1];

/** A process reads its own declaration before it renews a list's limits. */
function checkDeclarationRead(rights: ListRights, { items }: GetRequest): void {
  const list = Array.isArray(items) && items.length === 1 && typeof items[0] === 'string' && declaredList(items[0]);
  if (!list) throw denied('Applications may not read this row.');
  requireList(rights, 'read', list);
}

/** See register-list.ts. */
function checkRegistration(rights: ListRights, { row, item, operation }: PrepareRequest): void {
  checkItem(item);
  if (row === USER_DATA_SOURCES.row && operation?.kind === 'add' && !item.includes('.')) return;
  const table = Object.values(DECLARED_LIST_TABLES).find((name) => item.startsWith(`${name}.`));
  const isDeclaration = row === LIST_DECLARATIONS.row || row === LIST_LIMITS.row;
  const list = table && (isDeclaration ? declaredList(item) : item.slice(table.length + 1));
  if (operation?.kind !== 'add' || row === USER_DATA_SOURCES.row || !list || isBuiltInList(list))
    throw denied('Applications may only register their lists.');
  // A schema decides what an import writes, and a limit what is deleted, so a reader may publish neither.
  requireList(rights, isDeclaration ? 'write' : 'read', list);
}

const denied = (message: string): TriptychError =>
  new TriptychError('ACCESS_DENIED', message, { role: 'application' }, { reasonCode: 'role-not-allowed' });
