import { expect, it } from 'vitest';
import { halfAndHalfOf } from './workers.js';

it('adds name films that are new to their list, but mostly known to the gateways', () => {
  const next = halfAndHalfOf({ urls: ['http://gateway'] }, 100);
  const adds = Array.from({ length: 2_000 }, (_, index) => next(index)).flatMap(({ method, url }) =>
    method === 'PUT' ? [url] : [],
  );
  expect(new Set(adds).size).toBe(1_000);
  expect(new Set(adds.map((url) => url.split('/').at(-1))).size).toBeLessThan(50);
});
