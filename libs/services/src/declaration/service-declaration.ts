/** Declares a service's name and methods. Clients, hosts, transports and fakes are all derived from the declaration. */
import type { MethodDeclaration, MethodKind } from './method-declaration.js';

export interface ServiceDeclaration<S> {
  /** The prefix of the message patterns, such as `films` in `films.lookup`. */
  readonly name: string;
  readonly methods: { readonly [M in keyof S]: MethodKind | MethodDeclaration };
}

/** @param methods every method; the compiler reports missing and unknown ones */
export function defineService<S>(name: string, methods: ServiceDeclaration<S>['methods']): ServiceDeclaration<S> {
  return { name, methods };
}

/** Returns each method's name and declaration. A method that was declared only by its kind has no schemas. */
export function methodsOf({ methods }: ServiceDeclaration<unknown>): readonly (readonly [string, MethodDeclaration])[] {
  return Object.entries<MethodKind | MethodDeclaration>(methods).map(([name, method]) => [
    name,
    typeof method === 'string' ? { kind: method, idempotent: method === 'read' } : method,
  ]);
}
