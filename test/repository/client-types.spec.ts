import { expect, it } from 'vitest';
import { testGateway } from '../../apps/gateway/src/testing/test-gateway.js';
import { clientTypes, type Description } from './client-types.js';

it('the types of the device client are those of the gateway; `npx vitest run test/repository/client-types -u` updates them', async () => {
  const gateway = await testGateway();
  const { body } = await gateway.ask('GET', '/docs/json');
  await gateway.close();
  await expect(clientTypes(body as Description)).toMatchFileSnapshot('../../libs/client/src/api-types.ts');
});

it('a schema becomes a type with its optional and nullable fields and its descriptions', () => {
  const Film = {
    type: 'object',
    required: ['id', 'genre', 'tags'],
    properties: {
      id: { type: 'string', description: 'Unique.' },
      genre: { type: 'string', nullable: true },
      tags: { type: 'array', items: { type: 'string', enum: ['new', 'old'] } },
      year: { type: 'integer' },
    },
  };
  const Problem = { type: 'object', properties: { code: { type: 'string', 'x-extensible-enum': ['A', 'B'] } } };
  const types = clientTypes({ components: { schemas: { Film, Problem, Health: {} } } });
  expect(types).toContain(
    'export interface Film {\n  /** Unique. */\n  readonly id: string;\n  readonly genre: string | null;\n' +
      "  readonly tags: readonly ('new' | 'old')[];\n  readonly year?: number;\n}\n",
  );
  expect(types).toContain("export type ErrorCode =\n  | 'A'\n  | 'B';\n");
  expect(() => clientTypes({ components: { schemas: { Film: { type: 'set' }, Problem, Health: {} } } })).toThrow(
    'no type for {"type":"set"}',
  );
});
