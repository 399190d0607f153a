/** Describes a controller method: its response, its deadline and its documentation. */
import { HttpCode, SetMetadata, UseInterceptors } from '@nestjs/common';
import type { ParameterObject, ResponseObject } from '@nestjs/swagger';
import type { z } from 'zod';
import { assert } from '@app/contracts';
import type { CachePolicy } from '../http/caching.js';
import { DeadlineInterceptor } from './deadline.interceptor.js';
import type { RoutePolicy } from './exchange.js';

/** The options of `@Operation`: a route's deadline, response, caching, limits and OpenAPI documentation. */
export interface OperationOptions extends RoutePolicy {
  readonly summary?: string;
  readonly description?: string;
  /**
   * The schema of the 200 response, or null for an empty 204 response. It documents the response, but does not validate it. Without
   * this option, the route has Nest's default status.
   */
  readonly output?: z.ZodType | null;
  /**
   * For a GET route with a JSON body: adds an `ETag`, and responds to a matching `If-None-Match` with 304. Use `private` for a
   * user's data, and `shared` for data that is the same for all callers and may be five seconds old. A body whose `degraded` is
   * true or a non-empty array is never cached. Default: `no-store`, without an `ETag`.
   */
  readonly cache?: CachePolicy;
  /** Error statuses besides the usual 400, 403, 503 and 504. */
  readonly refusals?: readonly number[];
  /**
   * Marks a route that can delete a large amount of data. It rejects a URL with a trailing slash, an escape, a query or a parameter
   * that is not an id (400), and a request that a web page from another origin sends without a CORS preflight (403).
   */
  readonly destructive?: true;
  /** @internal Documents that the route reads `Write-Age`. */
  readonly takesAge?: true;
  /** The size limit of the request body, in bytes. A larger body results in 413. Default: 8 KiB. */
  readonly bodyMaxBytes?: number;
  /**
   * Returns the number of requests, at least 1, that a request counts as in the rate limits. `body` is parsed, but not yet
   * validated. Default: 1.
   */
  readonly weight?: (body: unknown) => number;
  /** Groups operations in the documentation. Default: the controller's name, such as `favorites`. */
  readonly tag?: string;
  /** The method name in generated clients. Default: the name of the controller method. */
  readonly operationId?: string;
  /** For server-sent events, the data schema of each event, keyed by name. It replaces `output` in the documentation. */
  readonly events?: Readonly<Record<string, z.ZodType>>;
  /** @internal Begins the names of the events' schemas. Default: the operation id, capitalized. */
  readonly eventSchemaPrefix?: string;
  /** Replaces the documented request headers. */
  readonly headers?: readonly ParameterObject[];
  /** Replaces the documented details of the successful response. */
  readonly success?: Partial<ResponseObject>;
}

/** A controller method with `@Operation`. */
export interface OperationHandler extends OperationOptions {
  readonly controller: abstract new (...args: never[]) => object;
  readonly method: string;
}

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Whether the route has `@Public()`. */
    readonly allowsAnonymous?: true;
    readonly operation?: OperationHandler;
  }
}

/** The metadata key of `@RouteConfig`. That decorator cannot be imported here, because its package is optional. */
export const ROUTE_CONFIG = '__fastify_route_config__';
export const HTTP_CODE = '__httpCode__';
const PARAMETER_TYPES = 'design:paramtypes';
const DEADLINE_MAX_MS = 60_000;

/**
 * Adds a route to the OpenAPI description, and sets its status and deadline. The inputs are documented from the schemas of
 * `@Param`, `@Query` and `@Body`, and merged with the decorators of @nestjs/swagger.
 * @throws InvariantViolation if `deadlineMs` is out of range
 */
export function Operation(options: OperationOptions = {}): MethodDecorator {
  const { output, deadlineMs } = options;
  return (target, key, descriptor) => {
    const handler = descriptor.value as object;
    const operation = { ...options, controller: target.constructor, method: String(key) } as OperationHandler;
    SetMetadata(ROUTE_CONFIG, { ...(Reflect.getMetadata(ROUTE_CONFIG, handler) as object), operation })(target, key, descriptor);
    if (output !== undefined && !Reflect.hasMetadata(HTTP_CODE, handler))
      HttpCode(output === null ? 204 : 200)(target, key, descriptor);
    forgetSchemaTypes(target, key);
    if (deadlineMs === undefined) return;
    const name = `${target.constructor.name}.${operation.method}`;
    assert(
      deadlineMs > 0 && deadlineMs <= DEADLINE_MAX_MS,
      `the deadline of ${name} must be in (0, 60,000] ms, got ${deadlineMs}`,
    );
    UseInterceptors(DeadlineInterceptor)(target, key, descriptor);
  };
}

/**
 * Removes schemas from a method's parameter types. If a type has the same name as its schema, SWC and Oxc record the schema as
 * the parameter's class, which Nest's `ValidationPipe` would try to instantiate.
 */
function forgetSchemaTypes(target: object, key: string | symbol): void {
  const types = (Reflect.getOwnMetadata(PARAMETER_TYPES, target, key) ?? []) as unknown[];
  Reflect.defineMetadata(
    PARAMETER_TYPES,
    types.map((type) => (typeof type === 'function' ? type : Object)),
    target,
    key,
  );
}

/** Returns the options of a controller method's `@Operation`, if it has one. */
export const operationOf = (handler: object): OperationHandler | undefined =>
  (Reflect.getMetadata(ROUTE_CONFIG, handler) as { readonly operation?: OperationHandler } | undefined)?.operation;
