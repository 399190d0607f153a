/** The tokens that a simulated device holds: a session token for each list, and a retry token for each write of unknown outcome. */
import type { WriteOperation } from '@app/history';
import { type PendingWrite, SessionToken } from '@app/list-store';
import { causalSessionMemory } from '@app/store-client';
import { favorites } from '@app/store/testing';

/** The content of a retry token, and the corresponding operation in the history. */
export interface UnfinishedWrite {
  readonly write: PendingWrite;
  readonly operation: WriteOperation;
}

export class DeviceTokens {
  constructor(
    /** Session tokens by user. */
    readonly sessions = new Map<string, Uint8Array>(),
    /** The last write to each film, if its outcome is unknown. Keyed by `keyOf`. */
    readonly unfinished = new Map<string, UnfinishedWrite>(),
  ) {}

  copy(): DeviceTokens {
    return new DeviceTokens(new Map(this.sessions), new Map(this.unfinished));
  }
}

export const keyOf = (user: string, film: string): string => `${user}/${film}`;

/** Returns what a real session token keeps of `seen`. */
export const asInSessionToken = (user: string, seen: Uint8Array): Uint8Array =>
  SessionToken.begin(causalSessionMemory).after(favorites(user), seen).seenOf(favorites(user))!;
