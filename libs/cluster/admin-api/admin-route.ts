/** The routes of the admin API, and who may call them. */
import type { z } from 'zod';
import type { AdminEndpoint, AdminMethod } from './admin-endpoint.js';

/**
 * - `read`: changes nothing, and reveals neither secrets nor users' data.
 * - `write`: everything else that an operator can do.
 * - `process`: for gateways and store nodes.
 * - `store`: for store nodes.
 * - `region`: for the store nodes of linked regions.
 * - `public`: the handler authenticates the caller itself.
 */
export type Access = 'read' | 'write' | 'process' | 'store' | 'region' | 'public';

export interface Caller {
  /** The name of an operator or a process. */
  readonly name: string;
  readonly role: 'admin' | 'read-only' | 'store' | 'gateway' | 'application' | 'region' | 'anonymous';
  /** The fingerprint of the key that the caller presented over TLS. Absent for the admin token and for forwarded calls. */
  readonly key?: string;
  /** The IP address of a caller that has a `key`. */
  readonly remoteAddress?: string | undefined;
  /** Set if a store node forwarded the call on behalf of this caller. */
  readonly isForwarded?: true;
}

/** Represents any caller that presents the admin token. The token is shared, so this name does not identify the caller. */
export const TOKEN_CALLER: Caller = { name: 'admin token', role: 'admin' };

export interface AdminHandler<Body = unknown> {
  readonly method: AdminMethod;
  /** Relative to /admin/. `:name` is a parameter, and a final `*` matches the rest of the path. */
  readonly path: string;
  readonly body?: z.ZodType<Body>;
  /** Default: 65,536. */
  readonly bodyMaxBytes?: number;
  /** Default: `read` for GET, and `write` otherwise. */
  readonly access?: Access;
  /** Whether calls appear in the audit log. Default: true if the route needs `write` access. */
  readonly isAudited?: boolean;
  /** Returns the response, which is sent as JSON. A thrown `TriptychError` becomes problem+json. */
  handle(body: Body, parameters: Readonly<Record<string, string>>, caller: Caller): unknown;
}

/** A route of a gateway or a store node. */
export interface AdminRoute extends AdminHandler {
  /** What the route does, with its request body and response. This Markdown appears in docs/reference/admin-api.md. */
  readonly description: string;
}

type Immutable<T> = T extends object ? { readonly [Key in keyof T]: Immutable<T[Key]> } : T;
type FieldOf<T> = T extends object ? keyof T : never;

/** Requires a schema that accepts every `Body`, and knows each of its fields. */
type SchemaCheck<Body, Input> = [Body, FieldOf<Body>] extends [Immutable<Input>, FieldOf<Input>]
  ? unknown
  : { readonly body: 'a schema that accepts the body in the route table' };

interface Implementation<Response, Parameter extends string, Parsed, Input> extends Omit<
  AdminRoute,
  'method' | 'path' | 'body' | 'handle'
> {
  readonly body?: z.ZodType<Parsed, Input>;
  readonly handle: (
    body: Parsed,
    parameters: Readonly<Record<Parameter, string>>,
    caller: Caller,
  ) => Response | Promise<Response>;
}

/** Implements a row of route-table.ts. The compiler checks the schema and the response against that row. */
export function adminRoute<Response, Body, Parameter extends string, Parsed = undefined, Input = undefined>(
  { method, pattern }: AdminEndpoint<Response, Body, Parameter>,
  implementation: Implementation<NoInfer<Response>, NoInfer<Parameter>, Parsed, Input> & NoInfer<SchemaCheck<Body, Input>>,
): AdminRoute {
  return { method, path: pattern, ...implementation } as AdminRoute;
}

export const accessOf = ({ access, method }: AdminHandler): Access => access ?? (method === 'GET' ? 'read' : 'write');

/** A store node has every right in its cluster, because it holds all of the cluster's keys. */
const GRANTS: Readonly<Record<Caller['role'], readonly Access[]>> = {
  store: ['public', 'read', 'write', 'process', 'store'],
  gateway: ['public', 'read', 'process'],
  application: ['public'],
  admin: ['public', 'read', 'write'],
  'read-only': ['public', 'read'],
  region: ['public', 'region'],
  anonymous: ['public'],
};

export const isAllowed = ({ role }: Caller, access: Access): boolean => GRANTS[role].includes(access);

/** Returns the author of a change: the authenticated caller, or the claimed name if the caller used the admin token. */
export const authorOf = (caller: Caller, claimed: string): string => (caller.name === TOKEN_CALLER.name ? claimed : caller.name);
