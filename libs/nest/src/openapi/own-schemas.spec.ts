import { Body, Controller, Get, Param, Post, Query } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';
import { GatewayModule, Operation } from '../../../../apps/gateway/src/nest.js';
import { createTestGateway } from '../../../../apps/gateway/src/testing/nest.js';
import { inlined } from '../../../../test/support/inlined-description.js';

const Since = z.object({ since: z.coerce.date(), limit: z.coerce.number().max(9).optional() });
const Event = z.object({ at: z.date(), id: z.bigint(), size: z.string().transform(Number), title: z.string() });
/** A schema of another library, which rejects undefined. */
const foreign = (input?: () => object): any => ({
  '~standard': {
    version: 1,
    vendor: 'other',
    validate: (value: unknown) => (value === undefined ? { issues: [{ message: 'required' }] } : { value }),
    ...(input && { jsonSchema: { input, output: input } }),
  },
});
const failing = (): never => {
  throw new Error('cannot convert');
};

@Controller('v1/own')
class OwnController {
  @Get('plain')
  plain(@Query({ schema: Since }) _query: object) {}

  @Get('declared')
  @Operation({ output: Event })
  declared(@Query({ schema: Since }) _query: object) {}

  @Post('others/:id')
  @Operation({ output: z3.object({ id: z3.string() }) as never })
  others(
    @Param('id', { schema: z3.string() }) _id: string,
    @Query('old', { schema: z3.string().optional() }) _old: string,
    @Query('mini', { schema: mini.string().check(mini.maxLength(3)) }) _mini: string,
    @Query('described', { schema: foreign(() => ({ type: 'boolean' })) }) _described: string,
    @Query('failing', { schema: foreign(failing) }) _failing: string,
    @Body({ schema: foreign() }) _body: object,
  ) {}

  @Post('awaited')
  @Operation()
  awaited(
    @Body({
      schema: z
        .string()
        .optional()
        .refine(async () => true),
    })
    _body: string,
  ) {}
}

let app: Awaited<ReturnType<typeof createTestGateway>>;
beforeAll(async () => {
  const imports = [GatewayModule.forRoot({ features: [] })];
  app = await createTestGateway(Test.createTestingModule({ imports, controllers: [OwnController] }));
});
afterAll(() => app.close());

async function operationAt(path: string): Promise<any> {
  const response = await app.inject({ url: '/docs/json' });
  expect(response.statusCode).toBe(200);
  return Object.values(inlined(response.json()).paths[`/v1/own/${path}`])[0];
}
const inputsOf = ({ parameters }: any): object =>
  Object.fromEntries(parameters.flatMap((one: any) => (one.in === 'header' ? [] : [[one.name, [one.required, one.schema]]])));

it.each(['plain', 'declared'])('a date in the query of a %s route is described as a string', async (path) => {
  expect(inputsOf(await operationAt(path))).toEqual({
    since: [true, { type: 'string', format: 'date-time' }],
    limit: [false, { type: 'number', maximum: 9 }],
  });
});

it('a field that JSON Schema cannot express leaves the other fields described', async () => {
  expect((await operationAt('declared')).responses[200].content['application/json'].schema.properties).toEqual({
    at: { type: 'string', format: 'date-time' },
    id: { type: 'integer' },
    size: {},
    title: { type: 'string' },
  });
});

it('a schema of another library is described if it can be converted, and otherwise as any value', async () => {
  const operation = await operationAt('others/{id}');
  expect(inputsOf(operation)).toEqual({
    id: [true, {}],
    old: [false, {}],
    mini: [true, { type: 'string', maxLength: 3 }],
    described: [true, { type: 'boolean' }],
    failing: [true, {}],
  });
  expect(operation.requestBody).toEqual({ required: true, content: { 'application/json': { schema: {} } } });
});

it('a body with an asynchronous rule is described', async () => {
  expect((await operationAt('awaited')).requestBody.content['application/json'].schema).toEqual({ type: 'string' });
});
