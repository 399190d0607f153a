import { expect, it } from 'vitest';
import { outputSchemaOf } from '../target/output-schemas.js';
import type { Description } from '../target/rest-api.js';
import type { OwnRoute } from './action.js';
import { type Expectation, problemOf } from './route-response.js';

const filled = (template: string): string => template.replace('{film}', 'up');

it.each<[Expectation, status: number, body: string, problem: string | null]>([
  [{ json: '{"rows":[{"id":"{film}"}]}' }, 200, '{"rows":[{"id":"it"},{"id":"up","n":1}],"more":1}', null],
  [{ json: '{"rows":[{}]}' }, 200, '{"rows":[]}', 'lacks {"rows":[{}]}: {"rows":[]}'],
  [{ json: '{}' }, 200, '', 'is not JSON: an empty body'],
  [{ json: '{}' }, 404, '', null],
  [{ without: '["{film}"]' }, 200, '["it","up"]', 'has ["up"]: ["it","up"]'],
  [{ text: '<b>{film}' }, 200, '<b>it', 'lacks the text <b>up: <b>it'],
  [{ status: 404 }, 200, '', 'has the status 200 instead of 404'],
])('judges a response by %j', (expectation, status, body, problem) =>
  expect(problemOf({ expect: expectation }, { status, body }, filled)).toBe(problem),
);

const described = (schema: object) => ({ content: { 'application/json': { schema } } });
const NODE = { $ref: '#/components/schemas/Node' };
const DESCRIPTION: Description = {
  paths: {
    '/api/trees/{id}': { get: { responses: { 200: described(NODE), 204: {} } } },
    '/api/trees/count': { get: { responses: { 200: described({ type: 'integer' }) } } },
    '/api/any': { get: { responses: { 200: described({}) } } },
  },
  components: {
    schemas: {
      Node: {
        type: 'object',
        additionalProperties: false,
        required: ['format'],
        properties: { format: { type: 'string', pattern: '^a' }, next: { nullable: true, allOf: [NODE] } },
      },
    },
  },
};
const outputOf = (path: string) =>
  outputSchemaOf({ method: 'GET', path } as OwnRoute, DESCRIPTION, { prefix: '/api', envelope: 'data' });

it.each([
  ['/trees/{film}?deep=1', 200, '{"format":"A","extra":1,"next":{"format":"b","next":null}}', true],
  ['/trees/{film}', 200, '{"data":{"format":"a"}}', true],
  ['/trees/{film}', 204, '', true],
  ['/trees/{film}', 200, '{"error":{"format":"a"}}', false],
  ['/trees/{film}', 200, '{"format":"a","next":{"format":1}}', false],
  ['/trees/{film}', 200, '', false],
  ['/trees/count', 200, '3', true],
  ['/trees/count', 204, '', false],
])('judges a response of %s by its output schema: %i %s', (path, status, body, isRight) =>
  expect(problemOf({ output: outputOf(path) }, { status, body }, filled) === null).toBe(isRight),
);

it('finds no schema for a route that may return anything, or that is not described', () =>
  expect(['/any', '/other'].map(outputOf)).toEqual([undefined, undefined]));

it.each([
  ['string', 'hello', 'text/plain', true],
  ['string', '42', undefined, true],
  ['string', '{"a":1}', 'text/html', true],
  ['string', '', 'text/plain', true],
  ['string', '', undefined, false],
  ['string', 'far too long a text', 'text/plain', false],
  ['string', '{"a":1}', 'application/json', false],
  ['object', 'hello', 'text/plain', false],
])('judges unquoted text by the schema of a %s: %s as %s', (type, body, contentType, isRight) => {
  const output = { schema: { type, maxLength: 10 }, otherStatuses: [] };
  const headers = contentType === undefined ? {} : { 'content-type': contentType };
  expect(problemOf({ output }, { status: 200, body, headers }, filled) === null).toBe(isRight);
});
