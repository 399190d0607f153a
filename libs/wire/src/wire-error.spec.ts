import { unpack } from 'msgpackr';
import { expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { decodeError, encodeError } from './wire-error.js';

const sent = (error: TriptychError): unknown => unpack(encodeError(error).bytes);

it('a reason code follows the four elements that older releases read', () => {
  const payload = sent(new TriptychError('ACCESS_DENIED', 'no', { reason: 'free text' }, { reasonCode: 'not-linked' }));
  expect(payload).toEqual(['ACCESS_DENIED', 'no', { reason: 'free text' }, 'no', 'not-linked']);
  expect(decodeError(payload)).toMatchObject({ reasonCode: 'not-linked', details: { reason: 'free text' } });
});

it('a reason code that is already in the details is not sent twice', () => {
  const payload = sent(new TriptychError('WIRE_HANDSHAKE_REFUSED', 'no', { reason: 'revoked' }));
  expect(payload).toEqual(['WIRE_HANDSHAKE_REFUSED', 'no', { reason: 'revoked' }, 'no']);
  expect(decodeError(payload).reasonCode).toBe('revoked');
});

it.each([[[]], [['of-a-newer-release']], [[{}]]])('an error that ends with %j has no reason code', (last) =>
  expect(decodeError(['ACCESS_DENIED', 'no', { reason: 'free text' }, 'no', ...last])).not.toHaveProperty('reasonCode'),
);

it('an error keeps the reason code of a cause that has the same code', () => {
  const cause = new TriptychError('STORE_FAILED', 'trimmed', {}, { reasonCode: 'log-trimmed' });
  expect(decodeError(sent(new TriptychError('STORE_FAILED', 'a1: trimmed', {}, { cause }))).reasonCode).toBe('log-trimmed');
  expect(new TriptychError('INTERNAL', 'a1: trimmed', {}, { cause }).reasonCode).toBeUndefined();
});
