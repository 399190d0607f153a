import { expect, it } from 'vitest';
import { conditionalWriteLost } from './conditions.js';
import { retryAfterRemoval } from './uncertain-write.js';

it('a device can tell a lost conditional write from a retry after a removal', () => {
  expect([conditionalWriteLost('rice'), retryAfterRemoval('rice')].map(({ details }) => details['item'])).toEqual([
    undefined,
    'rice',
  ]);
});
