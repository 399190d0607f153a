import { expect, it } from 'vitest';
import { actorIdFrom } from './dot.js';

it.each([
  ['fffffff012345678', 'effffff012345678'],
  ['0fffffff12345678', '0fffffff12345678'],
  ['ffffffe012345678', 'ffffffe012345678'],
])('the bytes %s give the actor %s, which is not that of a decree', (hex, actor) => {
  expect(actorIdFrom(Buffer.from(hex, 'hex'))).toBe(actor);
});
