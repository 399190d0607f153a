/** The tokens that a simulated device holds: a session token for each list, and a retry token for each write of unknown outcome. */
import type { WriteOperation } from '@app/history';
import type { PendingWrite } from '@app/list-store';

/** What a retry token holds, and the operation that the history has for it. */
export interface UnfinishedWrite {
  readonly write: PendingWrite;
  readonly operation: WriteOperation;
}

export class DeviceTokens {
  constructor(
    /** By user. */
    readonly sessions = new Map<string, Uint8Array>(),
    /** The last write to each film, if its outcome is unknown. By `keyOf`. */
    readonly unfinished = new Map<string, UnfinishedWrite>(),
  ) {}

  copy(): DeviceTokens {
    return new DeviceTokens(new Map(this.sessions), new Map(this.unfinished));
  }
}

export const keyOf = (user: string, film: string): string => `${user}/${film}`;
