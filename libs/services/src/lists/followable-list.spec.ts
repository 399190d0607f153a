import { expect, it } from 'vitest';
import { z } from 'zod';
import { followableList } from './followable-list.js';
import { defineList } from './list-declaration.js';

const schemaOf = (states: string[], keepNewest?: number): string =>
  followableList(defineList('orders', { kind: 'map', value: z.object({ state: z.enum(states) }), keepNewest })).schema;

it("a list's schema changes with its values, and not with its limits", () => {
  expect(schemaOf(['open', 'paid'])).not.toBe(schemaOf(['open']));
  expect(schemaOf(['open'], 5)).toBe(schemaOf(['open']));
});
