/** A hosted service reaches the store with its own certificate, so it must not serve a list to an application that lacks the right. */
import { isBuiltInList, type ListRights, requireList } from '@app/contracts';
import type { ServiceDeclaration } from '../declaration/service-declaration.js';
import { isListDeclaration } from '../lists/list-declaration.js';

/** Every other method of a list needs the right to write. */
const READS = ['page', 'lookup', 'count', 'watch', 'owners', 'estimateOwners'];
/** The messages of the two built-in services that are not lists. A team's service counts as one of them only if it handles the same messages. */
const PUBLIC = ['films.lookup', 'films.page', 'films.topRated'];
const DERIVED_FROM_FAVORITES = ['rows.rows', 'rows.films'];

/**
 * A team's own service decides for itself whom it serves.
 * @param declaration without it, any service except the catalog may be a list, so the credential must name it
 * @throws TriptychError ACCESS_DENIED
 */
export function checkHostedRights(rights: ListRights, pattern: string, declaration?: ServiceDeclaration<unknown>): void {
  const [name = '', method = ''] = pattern.split('.');
  if (DERIVED_FROM_FAVORITES.includes(pattern)) return requireList(rights, 'read', 'favorites');
  const list = isListDeclaration(declaration) ? declaration.list : undefined;
  if (PUBLIC.includes(pattern) || (declaration !== undefined && list === undefined && !isBuiltInList(name))) return;
  requireList(rights, READS.includes(method) ? 'read' : 'write', list?.storedAs ?? name);
}
