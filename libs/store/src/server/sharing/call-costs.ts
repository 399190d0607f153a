/**
 * What each call of a client costs. The unit is about a microsecond of a fast core, and includes the work of the other replicas.
 *
 * Timing a call would miss that work and all asynchronous steps, and would charge garbage collection to whoever happens to run.
 * Requests have not been validated yet, so a field of a message without a binary codec can have any type.
 */
import type {
  AddAllRequest,
  CommitAllRequest,
  CommitRequest,
  GetRequest,
  Item,
  JournalRequest,
  ListRequest,
  NewItem,
  PrepareBatchRequest,
  PrepareRequest,
  RowKey,
} from '@app/contracts';
import { ITEMS_AT_ONCE_MAX } from '@app/contracts';
import { decodeProposal } from '../../core/conditions/decree.js';
import { deltaAddsData, operationAddsData } from '../../core/row/adds-data.js';
import { decodeRequestDelta } from '../../node/input/client-state.js';
import { decoded } from '../../node/input/fields.js';

const READ = { call: 100, item: 2, byte: 0.01 };
const WRITE = { call: 225, item: 25, byte: 0.03 };
/** Assumed for a filter, which reads more items than it returns. */
const FILTERED_ITEMS = 500;

export interface CallKind<Request> {
  readonly step: 'read' | 'watch' | 'prepare' | 'commit';
  readonly cost: (request: Request) => number;
  /** Whether imports send this message. */
  readonly isImport?: true;
  readonly addsData?: (request: Request) => boolean;
}

const asList = <T>(list: readonly T[]): readonly T[] => (Array.isArray(list) ? list : []);

function costOfWrites(writes: readonly (NewItem | Uint8Array)[]): number {
  let cost = WRITE.call;
  for (const write of asList(writes)) {
    const bytes = write instanceof Uint8Array ? write : write?.value;
    cost += WRITE.item + (bytes instanceof Uint8Array ? WRITE.byte * bytes.length : 0);
  }
  return cost;
}

/** A read of a journal may also scan some rows. */
export const JOURNAL_CALL: CallKind<RowKey & Pick<JournalRequest, 'parts'>> = {
  step: 'read',
  cost: ({ parts }) => parts.reduce((sum, { scanFrom }) => sum + (scanFrom === undefined ? 1 : 10) * READ.call, READ.call),
};

/** The node reads only keys. The caller pays separately for the reads that confirm them. */
export const INDEX_CALL: CallKind<RowKey & { readonly limit: number }> = {
  step: 'read',
  cost: ({ limit }) => READ.call + READ.item * limit,
};

export const CALL_KINDS = {
  list: {
    step: 'read',
    cost: ({ limit, where }: ListRequest): number =>
      READ.call + READ.item * (where === undefined ? Math.min(limit, FILTERED_ITEMS) : FILTERED_ITEMS),
  },
  get: { step: 'read', cost: ({ items }: GetRequest): number => READ.call + READ.item * asList(items).length },
  count: { step: 'read', cost: (): number => READ.call },
  watch: { step: 'watch', cost: (): number => 4 * READ.call },
  prepare: {
    step: 'prepare',
    cost: ({ operation }: PrepareRequest): number =>
      WRITE.call + WRITE.item + (operation.kind === 'add' ? WRITE.byte * operation.value.length : 0),
    addsData: ({ operation }: PrepareRequest): boolean => operationAddsData(operation),
  },
  prepareBatch: {
    step: 'prepare',
    cost: ({ add, remove }: PrepareBatchRequest): number => costOfWrites(add) + WRITE.item * asList(remove).length,
    addsData: ({ add }: PrepareBatchRequest): boolean => asList(add).length > 0,
  },
  prepareAll: {
    step: 'prepare',
    isImport: true,
    cost: ({ items }: AddAllRequest): number => costOfWrites(items),
    addsData: (): boolean => true,
  },
  commit: {
    step: 'commit',
    // A conditional write has two more rounds.
    cost: ({ delta, decree }: CommitRequest): number => (decree ? 3 : 1) * (WRITE.call + WRITE.item + WRITE.byte * delta.length),
    addsData(request: CommitRequest): boolean {
      if (request.decree === 'close') return false;
      const { delta } = request.decree ? decoded('the proposal', request.delta, decodeProposal) : request;
      return deltaAddsData(decodeRequestDelta(delta, request));
    },
  },
  commitAll: {
    step: 'commit',
    isImport: true,
    cost: ({ deltas }: CommitAllRequest): number => costOfWrites(deltas),
    addsData: (request: CommitAllRequest): boolean =>
      asList(request.deltas)
        .slice(0, ITEMS_AT_ONCE_MAX)
        .some((delta) => deltaAddsData(decodeRequestDelta(delta, request))),
  },
} as const satisfies Record<string, CallKind<never>>;

/** Returns the cost of the values that a read has returned, which its request does not show. */
export function costOfValues({ items = [] }: { readonly items?: readonly (Item | null)[] }): number {
  let bytes = 0;
  for (const item of items) if (item !== null) bytes += item.value.length;
  return READ.byte * bytes;
}
