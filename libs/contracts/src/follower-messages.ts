/** The message with which a follower reads one node's journal of a list. See libs/services/followers/README.md. */
import type { RowKey } from './store-messages.js';
import { SYSTEM_TABLE } from './stored-tables.js';
import type { Voted } from './store-messages.js';

/** A follower's processes divide the ring into this many equal parts. */
export const FOLLOWER_PARTS = 8;
/** The number of Merkle leaves in a part. */
export const PART_LEAVES = 65_536 / FOLLOWER_PARTS;

/** The name of the principal of a follower's calls, by which a store node lets the application's requests go first. */
export const FOLLOWER_PRINCIPAL = 'followers';

export interface FollowedList {
  readonly table: string;
  /** What follows the owner's id in the names of the list's rows: `:LIST`, `@LIST`, or nothing for a built-in list. */
  readonly suffix: string;
}

export const followedName = ({ table, suffix }: FollowedList): string => suffix.slice(1) || table;

export interface JournalCursor {
  /** The journal's random id. */
  readonly journal: string;
  /** The number of entries that precede the cursor. */
  readonly offset: number;
}

export interface JournalRequest extends FollowedList {
  /** The name under which the node reports the lag. */
  readonly follower: string;
  readonly parts: readonly JournalPartRequest[];
}

export interface JournalPartRequest {
  readonly part: number;
  readonly cursor?: JournalCursor;
  /** The follower has handled every change that is older than this. */
  readonly lagMs?: number;
  /** Also asks for the rows from this leaf of the part on. At most one part of a request has it. */
  readonly scanFrom?: number;
}

/** A reply has one of these for each requested part. */
export interface JournalPartReply {
  /** The requested cursor is not in the journal. `cursor` is then the journal's end. */
  readonly hasGap: boolean;
  readonly changed: readonly string[];
  readonly cursor: JournalCursor;
  readonly more: boolean;
  /** `upTo` is the first leaf that was not scanned. A damaged row has no digest. */
  readonly scan?: Voted & {
    readonly rows: readonly {
      readonly row: string;
      readonly leaf: number;
      readonly digest: string | null;
      readonly isEmpty?: true;
    }[];
    readonly upTo: number;
  };
}

export interface FollowerLag {
  readonly list: string;
  readonly follower: string;
  /** Null for a process without an application's credential. */
  readonly application: string | null;
  readonly lagMs: number;
  /** Set if the follower got null for a value that does not fit its schema. */
  readonly hasUnreadableValues?: true;
}

export const PROGRESS_ROW_PREFIX = 'followers.';

/** Each application has its own row, so that it cannot disturb the followers of another. */
export const progressRow = (list: string, application: string | null): RowKey => ({
  table: SYSTEM_TABLE,
  row: `${PROGRESS_ROW_PREFIX}${list}${application === null ? '' : `.${application}`}`,
});

export const isProgressRow = ({ table, row }: RowKey): boolean => table === SYSTEM_TABLE && row.startsWith(PROGRESS_ROW_PREFIX);

/** The inverse of `progressRow`. */
export function followersOfRow({ row }: RowKey): Pick<FollowerLag, 'list' | 'application'> {
  const [list = '', ...application] = row.slice(PROGRESS_ROW_PREFIX.length).split('.');
  return { list, application: application.join('.') || null };
}
