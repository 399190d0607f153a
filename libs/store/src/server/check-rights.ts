/**
 * Decides what an application may do, from the rights in its certificate. A message or a row that this file does not name is denied.
 * docs/reference/threat-model.md has the resulting table.
 */
import {
  applicationOfReplica,
  DECLARED_LIST_TABLES,
  isBuiltInList,
  isProgressRow,
  type JournalRequest,
  type GetRequest,
  LIST_DECLARATIONS,
  LIST_LIMITS,
  USER_DATA_SOURCES,
  LIST_REGISTRY,
  listOfRow,
  type ListRights,
  PATTERNS,
  type PrepareRequest,
  progressRow,
  requireList,
  type RowKey,
  SHARED_LIST_REGISTRY,
  SYSTEM_TABLE,
  TriptychError,
} from '@app/contracts';
import { COMMIT, LIST, PREPARE } from '../core/codec/client-messages.js';
import { checkItem, checkRowKey } from '../node/input/fields.js';
import { checkJournal } from '../node/input/client-requests.js';

/** The rows that every process reads, by table. None of them holds a user's list. */
const COMMON_ROWS: ReadonlyMap<string, RegExp> = new Map([
  // The settings, the catalog, the probe for partitions, and what a writer needs to respect limits and erasures.
  [
    SYSTEM_TABLE,
    /^(?:settings|films(?:\.\d+)?|film-stamps|top-rated|loaded|genre\..+|probe-.+|declared-lists|shared-lists|list-limits|user-data-sources|open-erasures\.\d+)$/,
  ],
  // Empty rows that are read at startup. A user's id has no colon.
  ['favorites', /^(?:warm-up|first-read):/],
  [DECLARED_LIST_TABLES.set, /^activation$/],
]);
/** A writer asks whether one user was erased. It has no need to list all erased users. */
const ERASURE_RECORDS = /^erasures\.\d+$/;

/** @throws TriptychError ACCESS_DENIED, or the error for a malformed request */
export function checkRights(pattern: string, payload: unknown, rights: ListRights, replica = ''): void {
  switch (pattern) {
    case PATTERNS.ring:
      return;
    case PATTERNS.count:
      return checkRow(rights, 'read', { ...(payload as RowKey), row: '*' });
    case PATTERNS.list:
      return checkRow(rights, 'read', LIST.decodeRequest(payload), replica);
    case PATTERNS.journal: {
      const request = payload as JournalRequest;
      checkJournal(request);
      return checkRow(rights, 'read', { table: request.table, row: `any${request.suffix}` });
    }
    case PATTERNS.watch:
      return checkRow(rights, 'read', payload);
    case PATTERNS.get: {
      const key = keyOf(payload);
      if (isListRegistry(key) && key.row === LIST_DECLARATIONS.row) return checkDeclarationRead(rights, payload as GetRequest);
      return key.table === SYSTEM_TABLE && ERASURE_RECORDS.test(key.row) ? undefined : checkRow(rights, 'read', key, replica);
    }
    case PATTERNS.prepare: {
      const request = PREPARE.decodeRequest(payload);
      return isListRegistry(keyOf(request)) ? checkRegistration(rights, request) : checkRow(rights, 'write', request, replica);
    }
    case PATTERNS.prepareAll:
    case PATTERNS.prepareBatch:
    case PATTERNS.commitAll:
      return checkRow(rights, 'write', payload);
    case PATTERNS.commit:
      return checkRow(rights, 'write', COMMIT.decodeRequest(payload));
    default:
      throw denied('Applications may not send this message.');
  }
}

export const isCommonRow = ({ table, row }: RowKey): boolean => COMMON_ROWS.get(table)?.test(row) === true;

export const isListRegistry = ({ table, row }: RowKey): boolean =>
  [LIST_REGISTRY, SHARED_LIST_REGISTRY, LIST_DECLARATIONS, LIST_LIMITS, USER_DATA_SOURCES].some(
    (key) => table === key.table && row === key.row,
  );

function keyOf(request: unknown): RowKey {
  checkRowKey(request as RowKey);
  return request as RowKey;
}

/** @param replica the caller's name, if followers send this message for their progress (save-progress.ts) */
function checkRow(rights: ListRights, action: keyof ListRights, request: unknown, replica?: string): void {
  const key = keyOf(request);
  if (action === 'read' && isCommonRow(key)) return;
  const list = listOfRow(key);
  if (list === null && replica !== undefined && isOwnProgress(rights, key, replica)) return;
  if (list === null) throw denied(`Applications may not ${action} this row.`);
  requireList(rights, action, list);
}

const isOwnProgress = ({ read, write }: ListRights, key: RowKey, replica: string): boolean =>
  isProgressRow(key) && [...read, ...write].some((list) => progressRow(list, applicationOfReplica(replica)).row === key.row);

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
