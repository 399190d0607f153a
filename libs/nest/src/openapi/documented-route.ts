/** Collects a route's documentation from its decorators, and fills in the defaults of `@Operation`. */
import type { ParameterObject } from '@nestjs/swagger';
import type { RouteOptions } from 'fastify';
import { z } from 'zod';
import { isPublic } from '../http/routed-path.js';
import { DEADLINE_HEADER } from '../request/deadline-header.js';
import { HTTP_CODE, type OperationHandler, type OperationOptions } from '../request/operation.js';
import { SchemaPipe } from '../request/schema.pipe.js';
import {
  ANSWER_HEADERS,
  CONSISTENCY_HEADER,
  PAGE_HEADERS,
  RETRY_TOKEN_HEADER,
  SESSION_TOKEN_HEADER,
} from './documented-headers.js';
import { asZodField } from './json-schema.js';

export interface DocumentedRoute extends OperationOptions {
  readonly method: string;
  /** The Fastify pattern, such as `/v1/films/:filmId`. */
  readonly url: string;
  readonly status: number;
  readonly tag: string;
  readonly operationId: string;
  readonly inputs: { readonly path?: z.ZodType; readonly query?: z.ZodType; readonly body?: z.ZodType };
  /** The inputs that have a schema: a whole location, such as `query`, or one parameter, such as `query limit`. */
  readonly validated: ReadonlySet<string>;
  /** The options as they were given. Undefined for a route without `@Operation`. */
  readonly declared?: Partial<OperationHandler>;
  readonly allowsAnonymous: boolean;
  readonly headers: readonly ParameterObject[];
  /** The route's error statuses, except 500 and those that any request can get. Empty if the route cannot fail. */
  readonly refusals: readonly number[];
}

/** Nest's metadata key for a method's parameters. Its entries are keyed by `TYPE:INDEX`, with the type numbers below. */
const ROUTE_ARGUMENTS = '__routeArguments__';
const PARAMETER_TYPES = { body: 3, query: 4, path: 5 };

interface Parameter {
  /** The name in `@Param('userId')`. Undefined if the parameter takes the whole object. */
  readonly data?: string;
  readonly schema?: z.ZodType;
  readonly pipes?: readonly unknown[];
}

/** Converts a Fastify pattern to an OpenAPI path. */
export const templateOf = (url: string): string => url.replace(/:(\w+)/g, '{$1}');

/** Returns null for a route without `@Operation`, for one that is excluded, and for the HEAD route that Fastify adds to each GET. */
export function documentedRoute({
  method,
  url,
  config,
}: Pick<RouteOptions, 'method' | 'url' | 'config'>): DocumentedRoute | null {
  const operation = config?.operation;
  if (operation === undefined || typeof method !== 'string' || method === 'HEAD') return null;
  const { controller } = operation;
  const handler = (controller.prototype as Record<string, object>)[operation.method]!;
  if (isExcluded(controller, handler)) return null;
  const usual = usualOf(method, url, operation);
  return {
    ...usual,
    ...operation,
    declared: operation,
    tag: operation.tag ?? tagOf(controller.name),
    operationId: operation.operationId ?? operation.method,
    refusals: usual.refusals,
    status: (Reflect.getMetadata(HTTP_CODE, handler) as number | undefined) ?? defaultStatusOf(method),
    method,
    url,
    inputs: { path: pathOf(operation, url), query: inputOf(operation, 'query'), body: inputOf(operation, 'body') },
    validated: validatedIn(operation),
    allowsAnonymous: config?.allowsAnonymous === true,
  };
}

/** Returns what the gateway adds to a route without `@Operation`. Its names and inputs come from @nestjs/swagger. */
export function plainRoute(method: string, url: string, allowsAnonymous = false): DocumentedRoute {
  const unknown = { tag: 'default', operationId: '', inputs: {}, validated: new Set<string>() };
  return { ...usualOf(method, url, {}), ...unknown, status: defaultStatusOf(method), method, url, allowsAnonymous };
}

const defaultStatusOf = (method: string): number => (method === 'POST' ? 201 : 200);

function usualOf(
  method: string,
  url: string,
  { direct, deadlineMs, events, refusals = [] }: OperationOptions,
): Pick<DocumentedRoute, 'headers' | 'success' | 'refusals'> {
  return isPublic(url)
    ? { headers: [], refusals }
    : {
        headers: [
          ...(direct ? [SESSION_TOKEN_HEADER, CONSISTENCY_HEADER] : [CONSISTENCY_HEADER, SESSION_TOKEN_HEADER]),
          ...(deadlineMs === undefined ? [] : [DEADLINE_HEADER]),
          ...(method === 'GET' ? [] : [RETRY_TOKEN_HEADER]),
        ],
        success: { headers: direct || method !== 'GET' ? ANSWER_HEADERS : PAGE_HEADERS },
        refusals: [400, 403, 503, ...(events === undefined ? [504] : []), ...refusals],
      };
}

/** Reads `@ApiExcludeController` and `@ApiExcludeEndpoint`. */
const isExcluded = (controller: object, handler: object): boolean =>
  Reflect.getMetadata('swagger/apiExcludeController', controller)?.[0] === true ||
  Reflect.getMetadata('swagger/apiExcludeEndpoint', handler)?.disable === true;

function validatedIn(operation: OperationHandler): Set<string> {
  const keys = (['path', 'query', 'body'] as const).flatMap((place) =>
    parametersOf(operation, place)
      .filter(({ schema }) => schema !== undefined)
      .map(({ data }) => (data === undefined || place === 'body' ? place : `${place} ${data}`)),
  );
  return new Set(keys);
}

function parametersOf({ controller, method }: OperationHandler, place: keyof typeof PARAMETER_TYPES): Parameter[] {
  const all = (Reflect.getMetadata(ROUTE_ARGUMENTS, controller, method) ?? {}) as Record<string, Parameter>;
  // Decorators run from the last parameter to the first.
  return Object.entries(all)
    .flatMap(([key, parameter]) => (key.startsWith(`${PARAMETER_TYPES[place]}:`) ? [parameter] : []))
    .map(({ data, schema, pipes }) => ({
      data,
      schema: schema ?? (pipes?.find((pipe) => pipe instanceof SchemaPipe)?.schema as z.ZodType | undefined),
    }))
    .toReversed();
}

/** Returns the schema of the whole object, or combines the schemas of the named parameters. */
function inputOf(operation: OperationHandler, place: keyof typeof PARAMETER_TYPES): z.ZodType | undefined {
  const parameters = parametersOf(operation, place);
  const whole = parameters.find(({ data, schema }) => data === undefined && schema !== undefined);
  if (whole !== undefined) return whole.schema;
  const unchecked = place === 'body' ? z.unknown() : place === 'path' ? z.string() : z.string().optional();
  const named = parameters.flatMap(({ data, schema = unchecked }) =>
    data === undefined ? [] : [[data, asZodField(schema)] as const],
  );
  return named.length === 0 ? undefined : z.object(Object.fromEntries(named));
}

/** OpenAPI requires every parameter of the path, including those that the method ignores. */
function pathOf(operation: OperationHandler, url: string): z.ZodType | undefined {
  const { shape = {} } = (inputOf(operation, 'path') ?? {}) as Partial<z.ZodObject>;
  const names = [...url.matchAll(/:(\w+)/g)].map(([, name]) => name!);
  return names.length === 0
    ? undefined
    : z.object(Object.fromEntries(names.map((name) => [name, asZodField(shape[name] ?? z.string())])));
}

/** Turns `BecauseYouLikedController` into `because-you-liked`. */
const tagOf = (controllerName: string): string =>
  controllerName
    .replace(/Controller$/, '')
    .replace(/(?<=[a-z\d])[A-Z]/g, '-$&')
    .toLowerCase();
