/** A hosted service reaches the store with its own certificate, so it must not serve a list to an application that lacks the right. */
import { isBuiltInList, type ListRights, requireList } from '@app/contracts';
import { serviceDeclarations } from '../declaration/built-in-declarations.js';
import { methodsOf, type ServiceDeclaration } from '../declaration/service-declaration.js';
import { isListDeclaration } from '../lists/list-declaration.js';

/**
 * A team's own service decides for itself whom it serves.
 * @param declaration by default, the built-in service that the pattern names
 * @throws TriptychError ACCESS_DENIED
 */
export function checkHostedRights(rights: ListRights, pattern: string, declaration?: ServiceDeclaration<unknown>): void {
  const [name = '', method] = pattern.split('.');
  if (name === 'rows') return requireList(rights, 'read', 'favorites');
  if (!isBuiltInList(name) && !isListDeclaration(declaration)) return;
  const methods = methodsOf(
    declaration ?? (serviceDeclarations[name as keyof typeof serviceDeclarations] as ServiceDeclaration<unknown>),
  );
  const isRead = methods.some(([known, { kind }]) => known === method && kind !== 'write');
  requireList(rights, isRead ? 'read' : 'write', name);
}
