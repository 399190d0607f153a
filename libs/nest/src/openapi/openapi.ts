/** Generates the OpenAPI description from the zod schemas of the routes. */
import type { OpenAPIObject, OperationObject, ParameterObject, ResponseObject, SchemaObject } from '@nestjs/swagger';
import type { ZodType } from 'zod';
import { EVENT_STREAM, isSafeMethod } from '@app/http';
import { WRITE_AGE_HEADER } from '../lists/write-age.js';
import { isPublic } from '../http/routed-path.js';
import {
  CACHE_HEADERS,
  CONDITION_HEADERS,
  GATEWAY_HEADERS,
  IF_NONE_MATCH_HEADER,
  PRIORITY_HEADER,
  TRACE_HEADERS,
  WRITE_EXPIRES_HEADER,
} from './documented-headers.js';
import { type DocumentedRoute, templateOf } from './documented-route.js';
import { convertSchema, isRequired } from './json-schema.js';
import { errorResponsesOf, PROBLEM_REFERENCE, PROBLEM_SCHEMA } from './openapi-errors.js';

type Schemas = Record<string, SchemaObject>;

const USER_DESCRIPTION =
  'The id of the user. If the gateway maps users (TRIPTYCH_AUTH_MAP_USERS), `me` is the user of the token.';

/** Collects a description one route at a time. */
export class Description {
  readonly #tagNames = new Set<string>();
  readonly #schemas: Schemas = {};
  readonly #paths: OpenAPIObject['paths'] = {};
  /** The paths whose GET route has an `ETag`. */
  readonly #tagged: ReadonlySet<string>;

  /** @param routes all routes that will be added */
  constructor(
    routes: readonly DocumentedRoute[],
    private readonly hasAccessControl: boolean,
  ) {
    this.#tagged = new Set(routes.flatMap(({ method, url, cache }) => (method === 'GET' && cache !== undefined ? url : [])));
  }

  /** @param complete changes the description of the route */
  add(route: DocumentedRoute, complete: (operation: OperationObject) => OperationObject = (operation) => operation): void {
    const url = templateOf(route.url);
    const schemas: Schemas = {};
    // Without access control, the token is described as optional, so that a generated client can still send one.
    const security: Record<string, string[]>[] =
      this.hasAccessControl && !route.allowsAnonymous ? [{ bearer: [] }] : [{}, { bearer: [] }];
    const operation = complete({
      ...operationOf(route, this.#tagged.has(route.url), schemas),
      ...(!isPublic(url) && { security }),
    });
    Object.assign(this.#schemas, corrected(schemas));
    for (const name of operation.tags ?? []) this.#tagNames.add(name);
    this.#paths[url] = { ...this.#paths[url], [route.method.toLowerCase()]: corrected(operation) };
  }

  /** @param shared components that the operations refer to, besides schemas */
  document(info: OpenAPIObject['info'], shared: object = {}): OpenAPIObject {
    const components: OpenAPIObject['components'] = {
      schemas: { ...this.#schemas, Problem: PROBLEM_SCHEMA },
      ...corrected(shared),
      securitySchemes: { bearer: { type: 'http', scheme: 'bearer', bearerFormat: 'JWT' } },
    };
    const tags = [...this.#tagNames].map((name) => ({ name }));
    // The URL is relative to this description, because a gateway does not know the address at which clients reach it.
    const servers = [{ url: '/', description: 'The gateway or load balancer that serves this description.' }];
    return { openapi: '3.0.3', info, tags, servers, paths: this.#paths, components };
  }
}

/** @param isTagged whether a GET of the route's path has an `ETag` */
function operationOf(route: DocumentedRoute, isTagged: boolean, schemas: Schemas): OperationObject {
  const { method, tag, operationId, summary, description, inputs, headers, status } = route;
  const { path, query, body } = inputs;
  const isRead = (method === 'GET' || (method === 'POST' && !route.destructive)) && !isPublic(route.url);
  const isCached = method === 'GET' && route.cache !== undefined;
  const success = successOf(route, schemas);
  const validated = { ...success, headers: { ...success.headers, ...CACHE_HEADERS } };
  const unchanged = { description: 'The body still matches `If-None-Match`.', headers: validated.headers };
  return {
    operationId,
    summary,
    ...(description !== undefined && { description }),
    tags: [tag],
    parameters: [
      ...headers,
      ...(path ? parametersOf(path, 'path', schemas) : []),
      ...(query ? parametersOf(query, 'query', schemas) : []),
      ...(isCached ? [IF_NONE_MATCH_HEADER] : []),
      ...(isRead ? [PRIORITY_HEADER] : []),
      ...TRACE_HEADERS,
      // Generated clients take their arguments in this order, so a new header goes last.
      ...(isSafeMethod(method) ? [] : [WRITE_EXPIRES_HEADER, ...(isTagged ? CONDITION_HEADERS : [])]),
      ...(route.takesAge ? [WRITE_AGE_HEADER] : []),
    ],
    ...(body && {
      requestBody: { required: isRequired(body), content: { 'application/json': { schema: schemaOf(body, 'input', schemas) } } },
    }),
    responses: { ...(isCached ? { [status]: validated, 304: unchanged } : { [status]: success }), ...errorResponsesOf(route) },
  };
}

function successOf(route: DocumentedRoute, schemas: Schemas): ResponseObject {
  // Different streams use the same event names.
  const { operationId, output, events, success, eventSchemaPrefix = capitalized(operationId) } = route;
  return {
    description: output === null ? 'Done.' : 'Success.',
    ...(events !== undefined && { content: { [EVENT_STREAM]: { schema: eventsSchemaOf(eventSchemaPrefix, events, schemas) } } }),
    ...(events === undefined && output && { content: { 'application/json': { schema: schemaOf(output, 'output', schemas) } } }),
    ...success,
    headers: { ...GATEWAY_HEADERS, ...success?.headers },
  };
}

/** OpenAPI 3.0 has no notation for streams. By convention, the schema of `text/event-stream` describes one event. */
function eventsSchemaOf(prefix: string, events: NonNullable<DocumentedRoute['events']>, schemas: Schemas): SchemaObject {
  const described = Object.entries(events).map(([event, data]) => [event, schemaOf(data, 'output', schemas)] as const);
  const mapping: Record<string, string> = {};
  for (const [event, data] of [...described, ['unavailable', PROBLEM_REFERENCE] as const]) {
    const name = `${prefix}${capitalized(event)}Event`;
    const id = { type: 'string', description: 'Send the latest event id as `Last-Event-ID` to resume.' };
    schemas[name] = {
      type: 'object',
      required: ['event', 'data'],
      properties: { event: { type: 'string', enum: [event] }, id, data },
    };
    mapping[event] = `#/components/schemas/${name}`;
  }
  return {
    description: 'One server-sent event, with its `data` parsed as JSON.',
    oneOf: Object.values(mapping).map(($ref) => ({ $ref })),
    discriminator: { propertyName: 'event', mapping },
  };
}

const capitalized = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1);

function parametersOf(fields: ZodType, place: 'path' | 'query', schemas: Schemas): ParameterObject[] {
  const { properties = {}, required = [] } = schemaOf(fields, 'input', schemas);
  return Object.entries(properties as Record<string, SchemaObject>).map(([name, schema]) => {
    const { description = place === 'path' && name === 'userId' ? USER_DESCRIPTION : undefined } = schema;
    // Only built-in schemas accept comma-separated values. Endpoint schemas use the default: one parameter per value.
    const list =
      (schema as { readonly 'x-comma-separated'?: true })['x-comma-separated'] && ({ style: 'form', explode: false } as const);
    return {
      name,
      required: required.includes(name),
      in: place,
      ...(description !== undefined && { description }),
      ...list,
      schema,
    };
  });
}

/** Converts a zod schema to OpenAPI. Any schemas that have an id are added to `schemas`. */
function schemaOf(schema: ZodType, direction: 'input' | 'output', schemas: Schemas): SchemaObject {
  const converted = convertSchema(schema, direction);
  Object.assign(schemas, converted?.components);
  return converted?.schema ?? {};
}

const corrected = <T extends object>(part: T): T => JSON.parse(JSON.stringify(part), correctedPart);

/**
 * Fixes two things in the generated schemas. References are rewritten to point to `components`. A nullable union or reference,
 * such as "a film or null", gets null as an explicit alternative, because in OpenAPI 3.0 `nullable` has no effect without a
 * sibling `type`. Source: OpenAPI 3.0.3, clarification of `nullable`.
 */
function correctedPart(key: string, part: unknown): unknown {
  if (key === '$ref') return String(part).replace('#/definitions/', '#/components/schemas/');
  const { nullable, allOf, anyOf = allOf, ...rest } = (part ?? {}) as SchemaObject;
  return nullable === true && anyOf !== undefined
    ? { ...rest, anyOf: [...anyOf, { type: 'object', nullable: true, enum: [null] }] }
    : part;
}
