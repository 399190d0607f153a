/**
 * The row in which gateways describe themselves (secret-check.ts writes it). Each has a record of its key ids, and of whether it requires
 * tokens. One more item for each region repeats what the gateways' agents know about access control, because a process without an agent
 * can read only the store.
 */
import { defer, map, type Observable } from 'rxjs';
import { z } from 'zod';
import { type CallContext, type Item, parseJson, serviceContext } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { KEY_IDS_ROW } from '@app/migration';
import type { Clock } from '@app/time';

const KeyRecord = z.object({
  keyIds: z.array(z.string().regex(/^[\w-]{1,64}$/)).min(1),
  nonce: z.number(),
  requiresTokens: z.boolean().default(false),
});
export type KeyRecord = z.output<typeof KeyRecord>;

const RegionAccess = z.object({
  requiredBy: z.string().nullable(),
  /** Whether an operator has recorded that no tokens are needed. */
  isOff: z.boolean(),
});
export type RegionAccess = z.output<typeof RegionAccess>;

const CALL_TIMEOUT_MS = 1_000;
const PAGE = 500;

export const recordsContext = (clock: Clock): CallContext =>
  serviceContext('secret-check', clock.monotonicMs() + CALL_TIMEOUT_MS);

/** Fails with the errors of a read. */
export const readGatewayRecords = (store: () => Pick<ListStore, 'list'>, clock: Clock): Observable<readonly Item[]> =>
  defer(() => store().list({ ...KEY_IDS_ROW, limit: PAGE, level: 'QUORUM' }, recordsContext(clock))).pipe(
    map(({ items }) => items),
  );

/** Returns null if the item is of another kind, or this release cannot read it. */
function valueIn<T>(schema: z.ZodType<T>, { value }: Item): T | null {
  try {
    return schema.parse(parseJson(value, 'the record of a gateway'));
  } catch {
    return null;
  }
}

export const recordIn = (item: Item): KeyRecord | null => valueIn(KeyRecord, item);
export const regionAccessIn = (item: Item): RegionAccess | null => valueIn(RegionAccess, item);

/** Names some of the gateways that last ran with access control, or returns null. */
export const guardedIn = (items: readonly Item[]): string | null =>
  items
    .flatMap((one) => (recordIn(one)?.requiresTokens ? one.item : []))
    .slice(0, 3)
    .join(', ') || null;

/** Like `whoRequiresTokens`, for a process without an agent. */
export function whoRequiresTokensIn(items: readonly Item[]): string | null {
  const regions = items.flatMap((one) => regionAccessIn(one) ?? []);
  const requiredBy = regions.find((region) => region.requiredBy !== null)?.requiredBy;
  return requiredBy ?? (regions.some(({ isOff }) => isOff) ? null : guardedIn(items));
}
