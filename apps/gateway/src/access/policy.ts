/**
 * The access policy. Users can access their own lists, and services and administrators can access all lists. Any authenticated
 * caller can read the catalog, but only administrators can change it.
 */
import { type AccessPolicy, type CallContext, type Principal, type RowKey, TriptychError } from '@app/contracts';

/** Tables whose row key is a user id. */
const TABLES_OF_USERS: ReadonlySet<string> = new Set(['favorites', 'bookmarks', 'ratings']);

export const mayActFor = ({ kind, name }: Principal, user: string): boolean => kind !== 'device' || name === user;

export const ownLists: AccessPolicy = {
  mayAccess(principal, action, table, row) {
    if (TABLES_OF_USERS.has(table)) return mayActFor(principal, row);
    return principal.kind === 'admin' || (table === 'catalog' && action === 'read');
  },
};

/** The policy when access control is off. */
export const allowEverything: AccessPolicy = { mayAccess: () => true };

/** @throws ACCESS_DENIED */
export function requireAccess(
  policy: AccessPolicy,
  action: 'read' | 'write',
  { table, row }: RowKey,
  { principal }: CallContext,
): void {
  if (policy.mayAccess(principal, action, table, row)) return;
  throw new TriptychError('ACCESS_DENIED', `${principal.name} may not ${action} this resource`, {
    principal: principal.name,
    action,
  });
}
