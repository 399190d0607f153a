import { type SealSecret, SESSION_TOKEN_MAX_LENGTH, SessionToken } from '@app/list-store';
import { actorIdFrom, CausalContext, decodeSeen, encodeSeen, isFingerprint, NOTHING_SEEN, type SeenRow } from '@app/store';
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { causalSessionMemory } from './causal-session-memory.js';

const NEW: SealSecret = { id: 'k2', key: Buffer.from('a newer key of 24 bytes.') };
const EMPTY = SessionToken.begin(causalSessionMemory);
const row = (user: string) => ({ table: 'favorites', row: user });
const dot = (actor: number, counter = 1) => ({
  actor: actorIdFrom(Buffer.from([actor >> 8, actor & 255, 0, 0, 0, 0, 0, 0])),
  counter,
});

/** Returns the encoded `seen` of a row that the given number of actors have written to. */
const seen = (actors: number, over: Partial<SeenRow> = {}): Uint8Array =>
  encodeSeen({
    ...NOTHING_SEEN,
    hlc: 435_200_000_000_000,
    context: CausalContext.of(Array.from({ length: actors }, (_, i) => dot(i, 7))),
    ...over,
  });

const roundTrip = (token: SessionToken): SessionToken =>
  SessionToken.open(token.seal('ann', [NEW]), 'ann', [NEW], causalSessionMemory);
const plain = (bytes: Uint8Array | undefined): Uint8Array | undefined => bytes && Uint8Array.from(bytes);

describe('the session token of the replicated store', () => {
  it('returns what was seen of each row, and nothing of other rows', () => {
    const token = roundTrip(EMPTY.after(row('ann'), seen(2)).after(row('bob'), seen(3)).after(row('ann'), seen(4)));
    expect(plain(token.seenOf(row('ann')))).toEqual(plain(seen(4)));
    expect(plain(token.seenOf(row('bob')))).toEqual(plain(seen(3)));
    expect(token.seenOf(row('eve'))).toBeUndefined();
    expect(roundTrip(EMPTY).seenOf(row('ann'))).toBeUndefined();
  });

  it('gives up first what another engine has given, as after a migration', () => {
    const foreign = Buffer.concat([Buffer.from([0]), Buffer.alloc(300)]);
    let token = EMPTY.after(row('ann'), foreign).after(row('bob'), foreign);
    for (const user of ['eve', 'joe', 'mia']) token = token.after(row(user), seen(8));
    const kept = roundTrip(token);
    expect(['ann', 'bob'].map((user) => kept.seenOf(row(user)))).toEqual([undefined, undefined]);
    expect(plain(kept.seenOf(row('mia')))).toEqual(plain(seen(8)));
  });

  it('has at most 1 KiB whatever was seen, and marks what it forgets', async () => {
    const what = fc.record({
      user: fc.integer({ min: 0, max: 40 }).map((n) => `user-${n}`),
      actors: fc.oneof(fc.integer({ min: 1, max: 4 }), fc.integer({ min: 1, max: 90 })),
      isOnQuorum: fc.boolean(),
      pending: fc.array(
        fc.record({
          item: fc.string({ unit: fc.constantFrom('a', 'b'), minLength: 1, maxLength: 128 }),
          dot: fc.nat(300).map((n) => dot(n)),
        }),
        { maxLength: 9 },
      ),
    });
    await fc.assert(
      fc.property(fc.array(what, { maxLength: 60 }), (replies) => {
        const truth = new Map<string, boolean>();
        let token = EMPTY;
        for (const { user, actors, isOnQuorum, pending } of replies) {
          truth.set(user, isOnQuorum);
          token = token.after(row(user), seen(actors, { isOnQuorum, pending }));
          expect(token.seal('ann', [NEW]).length).toBeLessThanOrEqual(SESSION_TOKEN_MAX_LENGTH);
        }
        token = roundTrip(token);
        for (const [user, isOnQuorum] of truth) {
          const { context, forgotten, pending } = decodeSeen(token.seenOf(row(user))!);
          if (context.isEmpty || pending.some(isFingerprint))
            expect(isOnQuorum ? ['on-quorum', 'anywhere'] : ['anywhere']).toContain(forgotten);
        }
      }),
      { numRuns: 60 },
    );
  });

  it('holds 55 actors of one row, or 13 rows of three', () => {
    const ofOne = (actors: number): SeenRow => decodeSeen(EMPTY.after(row('ann'), seen(actors)).seenOf(row('ann'))!);
    expect(ofOne(55).context.actorCount).toBe(55);
    expect(ofOne(90)).toMatchObject({ context: { actorCount: 1 }, forgotten: 'on-quorum' });
    let token = EMPTY;
    for (let user = 0; user < 13; user++) token = token.after(row(`user-${user}`), seen(3));
    expect(decodeSeen(token.seenOf(row('user-0'))!).context.actorCount).toBe(3);
  });

  it('drops the least recently used row, and rows that a quorum holds first', () => {
    let token = EMPTY.after(row('single'), seen(3, { isOnQuorum: false })).after(row('old'), seen(3));
    for (let user = 0; user < 12; user++) token = token.after(row(`user-${user}`), seen(4));
    expect(decodeSeen(token.seenOf(row('single'))!).context.actorCount).toBe(3);
    expect(decodeSeen(token.seenOf(row('old'))!)).toMatchObject({ context: CausalContext.EMPTY, forgotten: 'on-quorum' });
    expect(decodeSeen(token.seenOf(row('user-11'))!).context.actorCount).toBe(4);
    for (let user = 0; user < 20; user++) token = token.after(row(`other-${user}`), seen(3, { isOnQuorum: false }));
    expect(decodeSeen(token.seenOf(row('single'))!)).toMatchObject({ context: CausalContext.EMPTY, forgotten: 'anywhere' });
  });

  it('never has to ask all replicas, whatever lists it visits and however often their nodes were restarted', () => {
    for (const [lists, actors] of [
      [3, 20],
      [5, 17],
      [2, 60],
      [15, 6],
    ] as const) {
      let token = EMPTY;
      const votes = Array.from({ length: 20 * lists }, (_, turn) => {
        const list = row(`user-${turn % lists}`);
        const asked = token.seenOf(list);
        const { forgotten, context } = asked === undefined ? NOTHING_SEEN : decodeSeen(asked);
        const needed = forgotten === 'anywhere' ? 3 : forgotten === 'nothing' && !context.isEmpty ? 1 : 2;
        token = roundTrip(token.after(list, seen(actors, { isOnQuorum: needed > 1 })));
        return needed;
      });
      expect(Math.max(...votes), `${lists} lists of ${actors} actors`).toBe(2);
    }
    let small = EMPTY.after(row('ann'), seen(3));
    small = roundTrip(small);
    expect(decodeSeen(small.seenOf(row('ann'))!).forgotten).toBe('nothing'); // while the token has room, reading one replica is enough
  });

  it('[F19] abridges an old list, and keeps the young ones whole', () => {
    const token = roundTrip(EMPTY.after(row('young'), seen(3, { isOnQuorum: false })).after(row('old'), seen(450)));
    expect(plain(token.seenOf(row('young')))).toEqual(plain(seen(3, { isOnQuorum: false })));
    expect(token.seenOf(row('stranger'))).toBeUndefined();
    // Devices keep tokens across releases.
    expect(decodeSeen(token.seenOf(row('old'))!).pending).toEqual([{ item: '#ci.fqE54DfKHrUnIm7F', dot: dot(0, 7) }]);
  });

  it('[F19] merges the replies of one request without losing a fingerprint’s dots or a long context’s quorum', () => {
    const merged = (...both: [Uint8Array, Uint8Array]): SeenRow[] =>
      [both, both.toReversed()].map(([one, other]) => decodeSeen(causalSessionMemory.merge(one!, other!)));
    const later = EMPTY.after(row('ann'), seen(451)).seenOf(row('ann'))!;
    for (const one of merged(seen(450), later)) expect(one).toMatchObject({ forgotten: 'on-quorum', pending: [] });
    for (const one of merged(seen(450), seen(1, { isOnQuorum: false })))
      expect(one).toMatchObject({ forgotten: 'on-quorum', context: { actorCount: 1 }, isOnQuorum: false });
  });

  it('keeps the pending writes of a row longest', () => {
    const pending = [{ item: 'film', dot: dot(500) }];
    let token = EMPTY.after(row('ann'), seen(3, { pending }));
    for (let user = 0; user < 30; user++) token = token.after(row(`user-${user}`), seen(3));
    expect(decodeSeen(token.seenOf(row('ann'))!).pending).toEqual(pending);
  });

  it('[G3] shortens rows that name their region before it drops any', () => {
    let token = EMPTY;
    for (let user = 0; user < 20; user++) token = token.after(row(`user-${user}`), seen(4, { region: 7 }));
    expect(decodeSeen(token.seenOf(row('user-0'))!)).toMatchObject({
      context: CausalContext.EMPTY,
      forgotten: 'on-quorum',
      region: 7,
    });
    expect(token.seenOf(row('stranger'))).toBeUndefined();
    for (let user = 20; user < 40; user++) token = token.after(row(`user-${user}`), seen(4, { region: 7 }));
    expect(decodeSeen(token.seenOf(row('user-0'))!)).toEqual({ ...NOTHING_SEEN, forgotten: 'on-quorum' });
  });

  it('[G4] gives up recent adds before pending writes, oldest first', () => {
    const long = (n: number) => ({ item: String(n).repeat(128), dot: dot(n) });
    const token = EMPTY.after(row('ann'), seen(3, { region: 7, recent: [1, 2, 3, 4].map(long), pending: [5, 6].map(long) }));
    expect(decodeSeen(token.seenOf(row('ann'))!)).toMatchObject({ recent: [2, 3, 4].map(long), pending: [5, 6].map(long) });
  });

  it('is exactly these characters, because devices keep tokens across releases', () => {
    const pending = [{ item: 'film', dot: dot(500) }];
    const token = EMPTY.after(row('bob'), seen(1)).after(
      row('ann'),
      seen(2, { isOnQuorum: false, forgotten: 'on-quorum', pending }),
    );
    const golden = readFileSync(
      new URL('../../../test/compatibility/golden/client/session-token-v1.txt', import.meta.url),
      'utf8',
    ).trim();
    expect(token.seal('ann', [NEW])).toBe(golden);
    expect(decodeSeen(SessionToken.open(golden, 'ann', [NEW], causalSessionMemory).seenOf(row('ann'))!)).toMatchObject({
      isOnQuorum: false,
      forgotten: 'on-quorum',
      pending,
    });
  });
});
