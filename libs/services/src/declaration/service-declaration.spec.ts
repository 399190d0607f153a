import { expect, it } from 'vitest';
import { z as z3 } from 'zod/v3';
import { read } from './method-declaration.js';
import { defineService } from './service-declaration.js';

it.each(['request', 'reply'])('a %s schema that calls could not use is rejected when the service is declared', (part) => {
  const declare = (schema: object) => () => defineService('prices', { quote: read({ [part]: schema }) });
  expect(declare({ '~standard': { vendor: 'valibot' } })).toThrow(`the ${part} of prices.quote needs a schema of Zod 4`);
  expect(declare(z3.object({}))).not.toThrow();
});
