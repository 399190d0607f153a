import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { InvariantViolation, type TriptychError } from '@app/contracts';
import type { SealSecret } from './seal.js';
import type { SessionMemory } from './session-memory.js';
import { SESSION_TOKEN_MAX_LENGTH, SessionToken } from './session-token.js';
import { countingSessionMemory } from './testing/counting-session-memory.js';

const OLD: SealSecret = { id: 'k1', key: Buffer.from('an old key of 24 bytes..') };
const NEW: SealSecret = { id: 'k2', key: Buffer.from('a newer key of 24 bytes.') };
const EMPTY = SessionToken.begin(countingSessionMemory);
const row = (user: string) => ({ table: 'favorites', row: user });
const plain = (bytes: Uint8Array | undefined): string | undefined => bytes && Buffer.from(bytes).toString();
const open = (text: string, principal: string, secrets: readonly SealSecret[]): SessionToken =>
  SessionToken.open(text, principal, secrets, countingSessionMemory);
const isRefused = (...[text, principal, secrets]: Parameters<typeof open>): boolean => {
  try {
    return open(text, principal, secrets) === undefined;
  } catch (error) {
    return (error as TriptychError).code === 'SESSION_TOKEN_INVALID';
  }
};

describe('a session token', () => {
  it('returns what was seen of each row last, as the engine wrote it, and nothing of other rows', async () => {
    const bytes = fc.uint8Array({ maxLength: 60 });
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.constantFrom('ann', 'bob', 'cy'), bytes), { maxLength: 8 }), (replies) => {
        let token = EMPTY;
        for (const [user, seen] of replies) token = token.after(row(user), seen);
        token = open(token.seal('ann', [NEW]), 'ann', [NEW]);
        for (const [user, seen] of new Map(replies)) expect(plain(token.seenOf(row(user)))).toBe(plain(seen));
        expect(token.seenOf(row('eve'))).toBeUndefined();
      }),
    );
  });

  it('has at most 1 KiB, whatever was seen', () => {
    let token = EMPTY;
    for (let user = 0; user < 100; user++) {
      const seen = { count: user, pending: Array.from({ length: user }, (_, id) => ({ item: 'heat-1995', id })) };
      token = token.after(row(`user-${user}`), Buffer.from(JSON.stringify(seen)));
      expect(token.seal('ann', [NEW]).length).toBeLessThanOrEqual(SESSION_TOKEN_MAX_LENGTH);
      expect(token.seenOf(row(`user-${user}`))).toBeDefined();
    }
  });

  it('lets the engine say what to send of a row that it has forgotten, or soon will', () => {
    const memory: SessionMemory = {
      ...countingSessionMemory,
      recall: (forgotten) => Buffer.from(`forgotten ${forgotten}`),
      whenCrowded: (seen) => Buffer.from(`crowded ${seen.length}`),
      forgetSome: ({ rows }) => ({ rows: rows.slice(0, 1), forgotten: 7 }),
    };
    const one = SessionToken.begin(memory).after(row('ann'), Buffer.alloc(300));
    expect([one.seenOf(row('ann'))?.length, one.seenOf(row('bob'))]).toEqual([300, undefined]);
    const two = one.after(row('bob'), Buffer.alloc(300));
    expect([plain(two.seenOf(row('ann'))), plain(two.seenOf(row('bob')))]).toEqual(['crowded 300', 'crowded 300']);
    const full = SessionToken.open(two.after(row('cy'), Buffer.alloc(300)).seal('ann', [NEW]), 'ann', [NEW], memory);
    expect([plain(full.seenOf(row('ann'))), full.seenOf(row('cy'))?.length]).toEqual(['forgotten 7', 300]);
  });

  it('does not wait forever for an engine that forgets nothing', () => {
    const stubborn = SessionToken.begin({ ...countingSessionMemory, forgetSome: (rows) => rows });
    expect(() => stubborn.after(row('ann'), Buffer.alloc(1_000))).toThrow(InvariantViolation);
  });

  it('serves only its principal, under any key that still opens', () => {
    const text = EMPTY.after(row('ann'), Buffer.from('seen')).seal('ann', [OLD]);
    expect(plain(open(text, 'ann', [NEW, OLD]).seenOf(row('ann')))).toBe('seen');
    expect([isRefused(text, 'bob', [OLD]), isRefused(text, 'ann', [NEW]), isRefused(text, 'ann', [])]).toEqual([
      true,
      true,
      true,
    ]);
  });

  it('refuses a text with any one character changed, cut short, too long, or made by others', async () => {
    const text = EMPTY.after(row('ann'), Buffer.alloc(40, 'seen')).seal('ann', [NEW]);
    const forged = text
      .split('')
      .flatMap((character, at) => [text.slice(0, at), text.slice(0, at) + (character === 'A' ? 'B' : 'A') + text.slice(at + 1)]);
    expect(forged.filter((each) => !isRefused(each, 'ann', [NEW]))).toEqual([]);
    expect(isRefused('A'.repeat(SESSION_TOKEN_MAX_LENGTH + 4), 'ann', [NEW])).toBe(true);
    await fc.assert(fc.property(fc.string({ maxLength: 100 }), (any) => isRefused(any, 'ann', [NEW])));
  });
});
