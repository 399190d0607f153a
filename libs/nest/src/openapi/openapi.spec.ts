import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PROBLEMS } from '@app/http';
import { ENDPOINTS } from '../../../../apps/gateway/src/endpoints/endpoints.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { inlined } from '../../../../test/support/inlined-description.js';

let gateway: TestGateway;
let document: any;
beforeAll(async () => {
  gateway = await testGateway();
  document = inlined((await gateway.ask('GET', '/docs/json')).body);
});
afterAll(() => gateway.close());

const resolve = (schema: any): any => ('$ref' in schema ? document.components.schemas[schema.$ref.split('/').at(-1)] : schema);

describe('the OpenAPI description', () => {
  it('is shown as a page at /docs', async () => {
    const page = await gateway.ask('GET', '/docs');
    expect(page.status).toBe(200);
    expect(page.text).toContain('swagger-ui');
    expect((await gateway.ask('GET', '/docs/swagger-ui.css')).status).toBe(200);
  });

  it('has exactly the routes and methods that exist', () => {
    const routes = Object.entries(document.paths).map(([path, methods]) => [path, Object.keys(methods as object).sort()]);
    expect(Object.fromEntries(routes)).toEqual({
      '/v1/users/{userId}/erase': ['post'],
      '/v1/users/{userId}/export': ['get'],
      '/v1/users/{userId}/favorites': ['get', 'post'],
      '/v1/users/{userId}/favorites/{filmId}': ['delete', 'get', 'patch', 'put'],
      '/v1/users/{userId}/favorites/events': ['get'],
      '/v1/users/{userId}/bookmarks': ['get'],
      '/v1/users/{userId}/bookmarks/{filmId}': ['delete', 'get', 'put'],
      '/v1/users/{userId}/ratings': ['get'],
      '/v1/users/{userId}/ratings/{filmId}': ['delete', 'get', 'put'],
      '/v1/users/{userId}/home': ['get'],
      '/v1/films': ['get'],
      '/v1/films/{filmId}': ['get'],
      '/v1/films/{filmId}/favorites-count': ['get'],
      '/v1/genres': ['get'],
      '/health/live': ['get'],
      '/health/ready': ['get'],
      '/health/region': ['get'],
      ...Object.fromEntries(ENDPOINTS.map(({ method, path }) => [`/${path.replace(/:(\w+)/g, '{$1}')}`, [method.toLowerCase()]])),
    });
  });

  it('includes the patterns, limits and defaults of the schemas', () => {
    const put = document.paths['/v1/users/{userId}/favorites/{filmId}'].put;
    expect(put.requestBody.required ?? false).toBe(false);
    const body = resolve(put.requestBody.content['application/json'].schema);
    expect(body.additionalProperties).toBe(false);
    expect(body.properties.device.maxLength).toBe(128);
    expect(JSON.stringify(body.properties.position)).toContain('before');
    const patch = document.paths['/v1/users/{userId}/favorites/{filmId}'].patch;
    expect(patch.requestBody.required).toBe(true);
    const list = document.paths['/v1/users/{userId}/favorites'].get;
    const parameter = (name: string) => list.parameters.find((one: any) => one.name === name);
    expect(parameter('userId')).toMatchObject({ in: 'path', required: true, schema: { type: 'string' } });
    const isId = new RegExp(parameter('userId').schema.pattern);
    expect(['a', 'a'.repeat(128), '...', '', '.', '..', 'a'.repeat(129), 'a/b'].filter((id) => isId.test(id))).toEqual([
      'a',
      'a'.repeat(128),
      '...',
    ]);
    expect(parameter('device')).toMatchObject({ in: 'query', required: false, schema: { maxLength: 128 } });
    expect(parameter('genre')).toMatchObject({ in: 'query', required: false });
    expect(parameter('limit')).toMatchObject({ in: 'query', required: false, schema: { minimum: 1, maximum: 500, default: 50 } });
    expect(parameter('Consistency')).toMatchObject({ in: 'header', schema: { pattern: expect.stringContaining('|quorum|') } });
    expect(parameter('Session-Token')).toMatchObject({ in: 'header', required: false, schema: { maxLength: 1024 } });
    const page = resolve(list.responses['200'].content['application/json'].schema);
    expect(Object.keys(resolve(page.properties.items.items).properties)).toEqual(['filmId', 'addedAt', 'addedFrom', 'film']);
  });

  it('has unique operation ids, and separate descriptions for bookmarks and ratings', () => {
    const operations = Object.values(document.paths).flatMap((methods) =>
      Object.values(methods as Record<string, any>).map(({ operationId }) => operationId),
    );
    expect(new Set(operations).size).toBe(operations.length);
    const bodyOf = (path: string) => resolve(document.paths[path].put.requestBody.content['application/json'].schema).properties;
    expect(bodyOf('/v1/users/{userId}/bookmarks/{filmId}')).toMatchObject({ secondsWatched: { minimum: 0, maximum: 86_400 } });
    expect(bodyOf('/v1/users/{userId}/ratings/{filmId}')).toMatchObject({ stars: { minimum: 1, maximum: 5 } });
  });

  it('describes how the home page shows missing parts', () => {
    const { get } = document.paths['/v1/users/{userId}/home'];
    const parameter = (name: string) => get.parameters.find((one: any) => one.name === name).schema;
    expect([parameter('rows'), parameter('columns')]).toMatchObject([
      { minimum: 1, maximum: 12, default: 6 },
      { minimum: 1, maximum: 50, default: 25 },
    ]);
    const page = resolve(get.responses['200'].content['application/json'].schema).properties;
    expect(Object.keys(resolve(page.degraded.items).properties)).toEqual(['part', 'cause', 'earlier', 'where']);
    const cell = resolve(resolve(page.rows.items).properties.cells.items).properties;
    expect(Object.keys(cell)).toEqual(['filmId', 'film', 'bookmark', 'rating', 'isFavorite', 'degraded']);
    expect(JSON.stringify(cell.film)).toContain('If null and listed in `degraded`');
    expect(JSON.stringify(cell.film)).toContain('If null and not listed, the film is not in the catalog');
  });

  it('describes every error as problem+json with its codes', () => {
    const { responses } = document.paths['/v1/users/{userId}/favorites/{filmId}'].put;
    expect(Object.keys(responses)).toEqual([
      '200',
      '400',
      '401',
      '403',
      '408',
      '409',
      '412',
      '413',
      '415',
      '417',
      '429',
      '431',
      '500',
      '502',
      '503',
      '504',
    ]);
    expect(responses['503'].content).toEqual({
      'application/problem+json': { schema: { $ref: '#/components/schemas/Problem' } },
    });
    expect(responses['503'].description).toContain('STORE_QUORUM_UNAVAILABLE');
    expect(responses['503'].headers['Retry-After'].description).toContain('GATEWAY_OVERLOADED');
    expect(document.components.schemas.Problem.properties.code['x-extensible-enum']).toEqual(Object.keys(PROBLEMS));
  });

  // OpenAPI Generator merges such alternatives into one class, which then requires the fields of all of them.
  it('has no request with alternatives that require different fields', () => {
    const conflicts: unknown[] = [];
    const visit = (part: any): void => {
      if (typeof part !== 'object' || part === null) return;
      const objects = (part.anyOf ?? part.oneOf ?? []).map(resolve).filter(({ properties }: any) => properties !== undefined);
      if (new Set(objects.map(({ required = [] }: any) => required.join())).size > 1) conflicts.push(part);
      Object.values(resolve(part)).forEach(visit);
    };
    for (const item of Object.values<object>(document.paths))
      for (const { requestBody } of Object.values(item)) visit(requestBody);
    expect(conflicts).toEqual([]);
  });

  it('has no broken references', () => {
    const refs = JSON.stringify(document).match(/#\/components\/schemas\/\w+/g) ?? [];
    expect(refs.length).toBeGreaterThan(0);
    for (const ref of refs) expect(document.components.schemas).toHaveProperty(ref.split('/').at(-1)!);
  });
});
