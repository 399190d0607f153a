import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '@app/time';
import { pendingBatch } from './batch.js';
import { BATCH_TOKEN_MAX_LENGTH, openBatchToken, sealBatchToken } from './batch-token.js';
import { openRetryToken } from './retry-token.js';

const OLD = { id: 'k1', key: Buffer.from('an old key of 24 bytes..') };
const NEW = { id: 'k2', key: Buffer.from('a newer key of 24 bytes.') };
const pendingOf = (state: Uint8Array) => pendingBatch({ table: 'favorites', row: 'ann', remove: ['heat-1995'] }, state);
const INVALID = expect.objectContaining({ code: 'RETRY_TOKEN_INVALID' });

describe('a batch token', () => {
  const token = sealBatchToken(pendingOf(Uint8Array.of(1, 2, 3)), 'ann', [OLD])!;

  it('returns any state unchanged, also after a key rotation', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 2_000 }), (state) => {
        expect(openBatchToken(sealBatchToken(pendingOf(state), 'ann', [OLD])!, 'ann', [NEW, OLD])).toEqual(pendingOf(state));
      }),
    );
  });

  it('is rejected for another principal, under another key, and as the token of a single write', () => {
    expect(() => openBatchToken(token, 'bob', [OLD])).toThrow(INVALID);
    expect(() => openBatchToken(token, 'ann', [NEW])).toThrow(INVALID);
    expect(() => openRetryToken(token, 'ann', [OLD])).toThrow(INVALID);
  });

  it('is rejected if it is truncated or any character is changed', () => {
    for (let at = 0; at < token.length; at++) {
      const changed = token.slice(0, at) + (token[at] === 'A' ? 'B' : 'A') + token.slice(at + 1);
      for (const text of [changed, token.slice(0, at)]) expect(() => openBatchToken(text, 'ann', [OLD])).toThrow(INVALID);
    }
  });

  it('is not issued if it would exceed the maximum length', () => {
    const incompressible = (count: number) => sealBatchToken(pendingOf(new SeededRandom(1).bytes(count)), 'ann', [OLD]);
    expect(incompressible(98_000)!.length).toBeLessThanOrEqual(BATCH_TOKEN_MAX_LENGTH);
    expect(incompressible(99_000)).toBeNull();
  });
});
