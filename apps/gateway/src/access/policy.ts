/**
 * Who may read and change what: users their own lists, services and administrators the lists of all users. Everybody who is known may read
 * the catalog, and administrators may change it.
 */
import { type AccessPolicy, type CallContext, type Principal, type RowKey, TriptychError } from '@app/contracts';

/** Their rows are named after users. */
const TABLES_OF_USERS: ReadonlySet<string> = new Set(['favorites', 'bookmarks', 'ratings']);

export const mayActFor = ({ kind, name }: Principal, user: string): boolean => kind !== 'device' || name === user;

export const ownLists: AccessPolicy = {
  mayAccess(principal, action, table, row) {
    if (TABLES_OF_USERS.has(table)) return mayActFor(principal, row);
    return principal.kind === 'admin' || (table === 'catalog' && action === 'read');
  },
};

/** Of a gateway without access control. */
export const allowEverything: AccessPolicy = { mayAccess: () => true };

/** @throws ACCESS_DENIED */
export function requireAccess(
  policy: AccessPolicy,
  action: 'read' | 'write',
  { table, row }: RowKey,
  { principal }: CallContext,
): void {
  if (policy.mayAccess(principal, action, table, row)) return;
  throw new TriptychError('ACCESS_DENIED', `${principal.name} may not ${action} this`, { principal: principal.name, action });
}
