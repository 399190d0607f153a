/** What one run of the sender, and its checks, may use. */
import type { ClientParts } from '../client.js';
import type { AbortSignalLike } from '../platform.js';
import type { ChangeAges } from './change-ages.js';
import type { Entry, Placed } from './conflict-rule.js';
import type { OfflineOptions } from './interfaces.js';
import type { ListCopy } from './list-copy.js';
import type { OfflinePorts } from './ports.js';
import type { QueueState } from './queue-state.js';
import type { Edit } from './queue-store.js';

export interface RunEnvironment extends Pick<OfflineOptions, 'whenUnsure'> {
  readonly parts: ClientParts;
  readonly offline: Pick<OfflinePorts, 'lock' | 'now'>;
  readonly signal: AbortSignalLike;
  /** When this window queued each change, on the monotonic clock. Changes that a failure has delayed are omitted. */
  readonly madeMs: ReadonlyMap<string, number>;
  readonly ages: ChangeAges;
  /** The id of the person who makes the changes, if it is known. */
  readonly person: string | undefined;
  readonly state: () => QueueState;
  /** Saves an edit. Rejects if this window may no longer send. */
  readonly step: (edit: Edit) => Promise<void>;
  /** Starts to follow the list if necessary. */
  readonly copyOf: (list: string) => ListCopy;
  /** @param item the item's entry after the change; undefined if the change should not be shown */
  readonly sent: (entry: Entry, item: Placed | null | undefined, mayHaveRaced: boolean) => void;
}
