/** Keeps a process from serving an empty list in place of one whose kind, `shared` option or `storedAs` it has changed. */
import { concatMap, defer, map, type Observable, of } from 'rxjs';
import { type CallContext, DECLARED_LIST_TABLES, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { fullNameOf, partsOfRow, replacedList } from '@app/privacy';
import { type ListDeclaration, listRow } from '@app/services';
import { commandTo } from '@app/terminal';
import type { StoreConnection } from '../store/store-connection.js';

type StoredList = Parameters<typeof fullNameOf>[0];
type Method = (request: unknown, context: CallContext) => Observable<unknown>;

const byConnection = new WeakMap<object, Map<ListDeclaration, ListIdentity>>();

class ListIdentity {
  /** The result of the last check, if the list replaces another. */
  conflict: TriptychError | null = null;

  constructor(
    private readonly store: ListStore,
    private readonly declaration: ListDeclaration,
    public isConfirmed: boolean,
  ) {}

  /** Emits once the list may be used. Fails with `conflict`, or with the errors of a read. */
  confirm(context: () => CallContext): Observable<unknown> {
    return defer(() => {
      if (this.isConfirmed) return of(null);
      const { name, list: options } = this.declaration;
      const { list } = partsOfRow(listRow(this.declaration, 'any'))!;
      return replacedList(this.store, list, options.storedAs === undefined ? name : null, context).pipe(
        map((replaced) => {
          this.conflict = replaced && new TriptychError('STORE_TABLE_UNKNOWN', remedyFor(name, list, replaced));
          if (this.conflict !== null) throw this.conflict;
          this.isConfirmed = true;
        }),
      );
    });
  }

  /** Makes each call of the list's implementation wait for the confirmation. */
  guard(implementation: object): object {
    const guarded =
      (method: Method): Method =>
      (request, context) =>
        this.isConfirmed ? method(request, context) : this.confirm(() => context).pipe(concatMap(() => method(request, context)));
    return Object.fromEntries(Object.entries(implementation).map(([name, method]) => [name, guarded(method as Method)]));
  }
}

export function identityOf(connection: StoreConnection, list: ListDeclaration): ListIdentity {
  const lists = byConnection.get(connection) ?? new Map<ListDeclaration, ListIdentity>();
  byConnection.set(connection, lists);
  // The store of a test has no earlier lists.
  if (!lists.has(list)) lists.set(list, new ListIdentity(connection.store, list, connection.servingEngine === undefined));
  return lists.get(list)!;
}

/** Returns an error until all lists of the process are confirmed, so that a deployment stops at its first replica. */
export function listObstacleOf(connection: object): TriptychError | null {
  const unconfirmed = [...(byConnection.get(connection)?.values() ?? [])].filter(({ isConfirmed }) => !isConfirmed);
  if (unconfirmed.length === 0) return null;
  const conflict = unconfirmed.find((identity) => identity.conflict !== null)?.conflict;
  return conflict ?? new TriptychError('GATEWAY_STARTING', 'this process is checking the declarations of its lists');
}

function remedyFor(name: string, declared: StoredList, stored: StoredList): string {
  const options = [
    stored.table !== declared.table && `kind: '${stored.table === DECLARED_LIST_TABLES.set ? 'set' : 'map'}'`,
    stored.isShared !== declared.isShared && `shared: ${stored.isShared}`,
    stored.name !== declared.name && `storedAs: '${stored.name}'`,
  ].filter(Boolean);
  return (
    `the list ${name} would start empty, because its declaration has changed. To keep its items, declare it with ${options.join(', ')}. ` +
    `To start an empty list beside them, declare it with storedAs: '${declared.name.slice(0, 38)}-2'. ` +
    `To delete them, run ${commandTo('lists', 'drop', fullNameOf(stored))}`
  );
}
