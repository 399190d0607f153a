/**
 * The access policy. Users can access their own lists and those of their profiles, and services and administrators can access all
 * lists. Any authenticated caller can read the catalog, but only administrators can change it. Shared lists have their own policies
 * (shared-lists.ts).
 */
import { type AccessPolicy, type CallContext, ownerOfRow, type Principal, type RowKey, TriptychError } from '@app/contracts';
import { NOBODY } from './caller.js';

export const mayActFor = ({ kind, name, profiles }: Principal, user: string): boolean =>
  kind !== 'device' || (name === user && name !== NOBODY.name) || profiles?.includes(user) === true;

export const ownLists: AccessPolicy = {
  mayAccess(principal, action, table, row) {
    const owner = ownerOfRow({ table, row });
    if (owner !== null) return mayActFor(principal, owner);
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
  if (!policy.mayAccess(principal, action, table, row)) throw accessDenied(principal, action);
}

export const accessDenied = ({ name }: Principal, action: 'read' | 'write'): TriptychError =>
  new TriptychError('ACCESS_DENIED', `${name} may not ${action} this resource`, { principal: name, action });
