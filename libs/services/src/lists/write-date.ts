/**
 * Gives a write its `date`, through the fields with which the offline queue's delayed changes reach the store. The write is a refresh
 * at that date, so it makes no item older (F38). Its age lets the store reject it if its owner has been erased since.
 */
import { z } from 'zod';
import { KEEP_DATE, TriptychError } from '@app/contracts';
import type { RowStore } from './list-calls.js';

type Dated = { readonly date?: string | undefined };
type DatedRequest = Dated & { readonly upsert?: unknown; readonly add?: readonly Dated[] };

const IsoDate = z.iso.datetime({ offset: true });

const DATED_METHODS = new Set(['add', 'set', 'update', 'writeAll']);

export const isDated = (method: string, { date, add }: DatedRequest): boolean =>
  DATED_METHODS.has(method) && (date !== undefined || add?.some((one) => one.date !== undefined) === true);

/**
 * Returns a store that dates the write of this request.
 * @throws TriptychError REQUEST_INVALID
 */
export function datingStore(store: RowStore, method: string, { date, upsert, add }: DatedRequest, wallMs: number): RowStore {
  const nowMs = Math.floor(wallMs);
  if (date === undefined) {
    if (add!.some((one) => one.date === undefined)) throw invalid('every item of a batch needs one, or none');
    const datesMs = add!.map((one) => dateMsOf(one.date!, nowMs));
    const dating = { refreshAtMs: Math.max(...datesMs), ageMs: nowMs - Math.min(...datesMs) };
    return {
      ...store,
      writeAll: (request, context) =>
        store.writeAll(
          { ...request, ...dating, add: request.add!.map((one, at) => ({ ...one, writtenAtMs: datesMs[at]! })) },
          context,
        ),
    };
  }
  if (method === 'writeAll') throw invalid('give it for each item of a batch');
  if (date === 'keep') {
    if (method !== 'update' || upsert) throw invalid('only an update without upsert can keep it');
    return { ...store, write: (request, context) => store.write({ ...request, refreshAtMs: KEEP_DATE }, context) };
  }
  const refreshAtMs = dateMsOf(date, nowMs);
  return { ...store, write: (request, context) => store.write({ ...request, refreshAtMs, ageMs: nowMs - refreshAtMs }, context) };
}

/** A date in the future counts as now. */
function dateMsOf(date: string, nowMs: number): number {
  const dateMs = IsoDate.safeParse(date).success ? Date.parse(date) : NaN;
  if (dateMs > 0) return Math.min(dateMs, nowMs);
  throw invalid('must be a time after 1970 in ISO 8601, such as 2027-01-08T14:00:00Z');
}

const invalid = (problem: string): TriptychError => new TriptychError('REQUEST_INVALID', `date: ${problem}`);
