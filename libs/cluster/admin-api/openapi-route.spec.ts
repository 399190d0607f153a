import { expect, it } from 'vitest';
import { z } from 'zod';
import { type AdminRoute, TOKEN_CALLER } from './admin-route.js';
import { openApiRoute } from './openapi-route.js';

it('describes the routes for operators, with their parameters, bodies and roles', () => {
  const common = { description: 'Does it.', handle: () => ({}) };
  const routes: AdminRoute[] = [
    { ...common, method: 'GET', path: 'rows/:table/*' },
    { ...common, method: 'POST', path: 'marks', body: z.strictObject({ id: z.string().transform(Number) }) },
    { ...common, method: 'POST', path: 'sync', access: 'process' },
  ];
  const { paths } = openApiRoute(() => routes).handle(undefined, {}, TOKEN_CALLER) as { paths: object };
  expect(Object.keys(paths)).toEqual(['/admin/rows/{table}/{path}', '/admin/marks']);
  const schema = { required: ['id'], properties: { id: { type: 'string' } } };
  expect(Object.values(paths)).toMatchObject([
    { get: { operationId: 'getRowsTablePath', 'x-role': 'read-only', parameters: [{ name: 'table' }, { name: 'path' }] } },
    { post: { description: 'Does it.', 'x-role': 'admin', requestBody: { content: { 'application/json': { schema } } } } },
  ]);
});
