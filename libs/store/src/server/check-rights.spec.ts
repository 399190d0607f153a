/** test/rights checks every message against real hosts. */
import { expect, it } from 'vitest';
import { checkRights } from './check-rights.js';

const RIGHTS = { read: [], write: ['favorites'] };

it('denies a message that it does not know', () => {
  expect(() => checkRights('store.later', { table: 'favorites', row: 'ann' }, RIGHTS)).toThrow('may not send');
});
