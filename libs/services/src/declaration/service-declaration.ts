/** Declares a service's name and methods. Clients, hosts, transports and fakes are all derived from the declaration. */
import type { Observable } from 'rxjs';
import type { z } from 'zod';
import type { Served } from '@app/circuit';
import { assert, type CallContext } from '@app/contracts';
import type { ServiceCall } from '../service.js';
import type { MethodDeclaration, MethodKind, WithFallback } from './method-declaration.js';
import type { ServicePolicy } from './service-policy.js';

/** `S` is the interface of the service, and `C` is the interface of its protected client. */
export interface ServiceDeclaration<S, C = unknown> {
  /** The prefix of the message patterns, such as `films` in `films.lookup`. */
  readonly name: string;
  readonly methods: { readonly [M in keyof S]: MethodKind };
  /** The methods that were declared with `read`, `write` or `stream`. Use `methodsOf` to get all methods. */
  readonly details?: Readonly<Record<string, MethodDeclaration>>;
  readonly policy?: ServicePolicy;
  /** @internal Passes the request's scope to the implementation, which a method with `row` or `access` otherwise does not get. */
  readonly needsScope?: boolean | undefined;
  /** @internal Set for a list that has a table of its own, which is named after the service. Decodes an item for followers. */
  readonly decodeValue?: (bytes: Uint8Array) => unknown;
  /** Exists only for type inference. */
  readonly types?: { readonly service: S; readonly client: C };
}

/** A method of a service's protected client, which returns a cold Observable. Pass the request's context, or `AS_SERVICE`. */
export type ClientCall<Request, Reply> = (request: Request, context: CallContext) => Observable<Reply>;

type ClientOfInterface<S> = {
  readonly [M in keyof S]-?: NonNullable<S[M]> extends ServiceCall<infer Request, infer Reply>
    ? ClientCall<Request, Reply>
    : never;
};

/** The protected client of a declared service: `Client<typeof declaration>`. */
export type Client<D> = D extends ServiceDeclaration<infer S, infer C> ? (unknown extends C ? ClientOfInterface<S> : C) : never;

/** An implementation in this process: `class Local implements Implementation<typeof declaration>`. */
export type Implementation<D> =
  D extends ServiceDeclaration<infer S>
    ? {
        readonly [M in keyof S]: NonNullable<S[M]> extends ServiceCall<infer Request, infer Reply>
          ? (request: Request, context: CallContext) => Observable<Reply> | PromiseLike<Reply>
          : never;
      }
    : never;

type ServiceOfMethods<Methods> = {
  readonly [M in keyof Methods]: Methods[M] extends MethodDeclaration<infer Request, infer _Reply, infer _Input, infer ReplyInput>
    ? ServiceCall<Request, ReplyInput>
    : never;
};

type ClientOfMethods<Methods> = {
  readonly [M in keyof Methods]: Methods[M] extends MethodDeclaration<
    infer _Request,
    infer Reply,
    infer RequestInput,
    infer _Input
  >
    ? ClientCall<RequestInput, Methods[M] extends WithFallback ? Served<Reply> : Reply>
    : never;
};

/** These methods cannot have a fallback, because a fallback changes the client's type and an interface cannot express that. */
type MethodsOfInterface<S> = {
  readonly [M in keyof S]:
    | MethodKind
    | (NonNullable<S[M]> extends ServiceCall<infer Request, infer Reply>
        ? MethodDeclaration<Request, any, any, any> & { readonly reply?: z.ZodType<Reply>; readonly hasFallback?: never }
        : never);
};

/** Declares a service, and infers its types from the schemas of its methods. */
export function defineService<Methods extends Readonly<Record<string, { readonly kind: MethodKind }>>>(
  name: string,
  methods: Methods,
  policy?: ServicePolicy,
): ServiceDeclaration<ServiceOfMethods<Methods>, ClientOfMethods<Methods>>;
/**
 * Declares a service that has the interface `S`.
 * @param methods every method; the compiler reports missing and unknown ones
 */
export function defineService<S>(name: string, methods: MethodsOfInterface<S>, policy?: ServicePolicy): ServiceDeclaration<S>;
export function defineService(name: string, methods: object, policy?: ServicePolicy): ServiceDeclaration<unknown> {
  const kinds: Record<string, MethodKind> = {};
  const details: Record<string, MethodDeclaration> = {};
  for (const [key, method] of Object.entries(methods) as [string, MethodKind | MethodDeclaration][]) {
    kinds[key] = typeof method === 'string' ? method : method.kind;
    if (typeof method === 'string') continue;
    details[key] = method;
    for (const part of ['request', 'reply'] as const)
      assert(!method[part] || 'safeParse' in method[part], `the ${part} of ${name}.${key} needs a schema of Zod 4`);
  }
  return { name, methods: kinds, details, ...(policy && { policy }) };
}

/** Returns each method's name and declaration. A method that was declared only by its kind has no schemas. */
export function methodsOf({ methods, details }: ServiceDeclaration<unknown>): readonly (readonly [string, MethodDeclaration])[] {
  return Object.entries<MethodKind>(methods).map(([name, kind]) => [
    name,
    details?.[name] ?? { kind, idempotent: kind === 'read' },
  ]);
}
