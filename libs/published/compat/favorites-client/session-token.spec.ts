import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { decodeSeen } from '@app/store';
import { SessionToken } from './index.js';

it('a session token is opened, continued and sealed as code written against @app/favorites-client does it', () => {
  const secrets = [{ id: 'k2', key: Buffer.from('a newer key of 24 bytes.') }];
  const row = { table: 'favorites', row: 'ann' };
  const golden = readFileSync(
    new URL('../../../../test/compatibility/golden/client/session-token-v1.txt', import.meta.url),
    'utf8',
  ).trim();
  const token: SessionToken = SessionToken.open(golden, 'ann', secrets);
  expect(decodeSeen(token.seenOf(row)!).pending).toMatchObject([{ item: 'film' }]);
  expect(token.seal('ann', secrets)).toBe(golden);
  const begun = SessionToken.EMPTY.after(row, token.seenOf(row)!);
  expect(SessionToken.open(begun.seal('ann', secrets), 'ann', secrets).seenOf(row)).toEqual(token.seenOf(row));
});
