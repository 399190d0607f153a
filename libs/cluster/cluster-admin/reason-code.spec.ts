import { expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { CommandError } from '@app/terminal';
import { reasonCodeOf } from './reason-code.js';

it('a reason code is found at any depth in the chain of causes', () => {
  const cause = new TriptychError('MEMBERSHIP_REFUSED', 'no majority of the members', {}, { reasonCode: 'not-stored' });
  expect(reasonCodeOf(new CommandError(cause.message, { cause: new Error('wrapped', { cause }) }))).toBe('not-stored');
  expect(reasonCodeOf({ reasonCode: 'of-a-newer-release' })).toBeUndefined();
  expect(reasonCodeOf(new Error('b2 is not a member', { cause: 'text' }))).toBeUndefined();
});
