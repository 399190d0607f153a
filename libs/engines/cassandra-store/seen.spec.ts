import { describe, expect, it } from 'vitest';
import { SessionToken } from '@app/list-store';
import { decodeSeen, encodeSeen, stampedSessionMemory, withDigest } from './seen.js';

const SECRETS = [{ id: 'k', key: new Uint8Array(32).fill(7) }];
const row = (user: number) => ({ table: 'favorites', row: `user-${user}` });

describe('what a session has seen', () => {
  it('is the higher of two answers, in either order', () => {
    const [one, other] = [encodeSeen({ stamp: 7, pending: 0 }), encodeSeen({ stamp: 5, pending: 9 })];
    for (const merged of [stampedSessionMemory.merge(one, other), stampedSessionMemory.merge(other, one)])
      expect(decodeSeen(merged)).toEqual({ stamp: 7, pending: 9 });
  });

  it('names the same state after a read of the list as after an event', () => {
    const ofEvent = encodeSeen({ stamp: 7, pending: 0 });
    const ofReads = [encodeSeen({ stamp: 7, pending: 0, datacenter: 3 }), encodeSeen({ stamp: 7, pending: 9 })];
    for (const seen of [ofEvent, withDigest(ofEvent, new Uint8Array(8)), ...ofReads])
      expect(stampedSessionMemory.stateOf!(seen)).toEqual(ofEvent);
    const foreign = new Uint8Array(40).fill(1);
    expect(stampedSessionMemory.stateOf!(foreign)).toEqual(foreign);
  });

  it('is nothing in the words of another engine', () => {
    for (const bytes of [undefined, new Uint8Array(0), new Uint8Array(40).fill(1), new Uint8Array(8).fill(255)])
      expect(decodeSeen(bytes)).toEqual({ stamp: 0, pending: 0 });
  });

  it('fits into a token for any number of rows; a write of unknown outcome is forgotten last', () => {
    let token = SessionToken.begin(stampedSessionMemory).after(row(0), encodeSeen({ stamp: 1, pending: 2 }));
    for (let user = 1; user < 200; user++) token = token.after(row(user), encodeSeen({ stamp: user, pending: 0 }));
    const opened = SessionToken.open(token.seal('ann', SECRETS), 'ann', SECRETS, stampedSessionMemory);
    expect(decodeSeen(opened.seenOf(row(0)))).toEqual({ stamp: 1, pending: 2 });
    expect(decodeSeen(opened.seenOf(row(199)))).toEqual({ stamp: 199, pending: 0 });
    // This row has been forgotten. It still gets an empty entry, which forces a quorum read, so that the session never sees an
    // older list.
    expect(decodeSeen(opened.seenOf(row(1))!)).toEqual({ stamp: 0, pending: 0 });
  });
});
