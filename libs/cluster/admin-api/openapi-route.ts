/** Describes the admin API in OpenAPI 3.1, from the same routes that are served. */
import { z } from 'zod';
import { PROBLEM_JSON } from '@app/http';
import { accessOf, type AdminRoute, adminRoute } from './admin-route.js';
import { ADMIN_API } from './route-table.js';

/** @param routes returns all routes of the process, including this one */
export function openApiRoute(routes: () => readonly AdminRoute[]): AdminRoute {
  return adminRoute(ADMIN_API.openApi, {
    description: 'Returns the OpenAPI 3.1 description of the admin routes of this process.',
    handle: () => openApiOf(routes()),
  });
}

/** Returns the path of a route with its parameters in braces, such as `/admin/rows/{table}/{row}`. */
export const templateOf = ({ path }: AdminRoute): string => `/admin/${path.replaceAll(/:(\w+)/g, '{$1}').replace('*', '{path}')}`;

/** Returns whether operators can call a route. The other routes are the protocol between processes, which can change. */
export const isForOperators = (route: AdminRoute): boolean => ['read', 'write'].includes(accessOf(route));

const text = { type: 'string' };
const PROBLEM = {
  type: 'object',
  required: ['type', 'title', 'status', 'detail', 'code'],
  properties: { type: text, title: text, status: { type: 'integer' }, detail: text, instance: text, code: text },
};

function openApiOf(routes: readonly AdminRoute[]): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const route of routes.filter(isForOperators))
    (paths[templateOf(route)] ??= {})[route.method.toLowerCase()] = operationOf(route);
  return {
    openapi: '3.1.0',
    info: { title: 'Triptych admin API', version: '1' },
    security: [{ credential: [] }, { adminToken: [] }],
    components: {
      schemas: { Problem: PROBLEM },
      securitySchemes: {
        credential: { type: 'mutualTLS', description: 'The key of an operator, from `triptych context add`.' },
        adminToken: { type: 'http', scheme: 'bearer', description: 'The admin token. Accepted only over HTTP from loopback.' },
      },
    },
    paths,
  };
}

function operationOf(route: AdminRoute): object {
  const { method, description, body } = route;
  const template = templateOf(route);
  const words = template.match(/[a-z]+/g)!.slice(1);
  return {
    operationId: method.toLowerCase() + words.map((word) => word[0]!.toUpperCase() + word.slice(1)).join(''),
    description,
    'x-role': accessOf(route) === 'read' ? 'read-only' : 'admin',
    parameters: [...template.matchAll(/\{(\w+)\}/g)].map(([, name]) => ({ name, in: 'path', required: true, schema: text })),
    ...(body && {
      requestBody: {
        required: true,
        content: { 'application/json': { schema: z.toJSONSchema(body, { io: 'input', unrepresentable: 'any' }) } },
      },
    }),
    responses: {
      200: { description: 'See the description.', content: { 'application/json': { schema: { type: 'object' } } } },
      default: { description: 'A problem.', content: { [PROBLEM_JSON]: { schema: { $ref: '#/components/schemas/Problem' } } } },
    },
  };
}
