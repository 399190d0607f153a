import { encodeId } from '@triptych-queue/triptych/nest';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodeId as encodeOnDevice } from '@app/client';
import { ID_PATTERN } from '@app/contracts';
import { mappedUserId } from '@app/nest/access/user-ids';

function expectSameId(text: string): void {
  expect(encodeId(text)).toMatch(ID_PATTERN);
  expect([encodeId(text), encodeOnDevice(text)]).toEqual([mappedUserId(text), mappedUserId(text)]);
}

it('applications and devices encode an id as a gateway maps a subject', async () => {
  expect(encodeId('tea-1')).toBe('tea-1');
  ['tea-1', 'auth0|123', 'https://shop.example/a?b=%20', '..', 'me', 'anonymous', 'sha256~a'].forEach(expectSameId);
  for (let length = 1; length < 200; length++) expectSameId('/'.repeat(length));
  await fc.assert(fc.property(fc.string({ unit: 'binary', minLength: 1, size: 'medium' }), expectSameId));
});

it.each(['', '\ud800', undefined, 7])('%j has no id', (text) => {
  for (const encode of [encodeId, encodeOnDevice])
    expect(() => encode(text as string)).toThrow(expect.objectContaining({ code: 'REQUEST_INVALID' }));
});
