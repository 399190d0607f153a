/** The routes of the admin API, and who may call them. */
import type { z } from 'zod';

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
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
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
export interface AdminRoute<Body = unknown> extends AdminHandler<Body> {
  /** What the route does, with its request body and response. This Markdown appears in docs/reference/admin-api.md. */
  readonly description: string;
}

/** Infers the type of the body from the route's schema. */
export const adminRoute = <Body>(route: AdminRoute<Body>): AdminRoute => route as AdminRoute;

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
