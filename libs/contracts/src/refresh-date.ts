import type { NewItem } from './store-messages.js';

/** The `refreshAtMs` of an update that is no refresh, and leaves its item's date alone (F56). */
export const KEEP_DATE = 0;

/** Returns the date at which a batch refreshes one of its adds: the batch's `refreshAtMs`, or the add's own date if that is earlier. */
export const refreshOf = (
  { writtenAtMs = Infinity }: Pick<NewItem, 'writtenAtMs'>,
  refreshAtMs: number | undefined,
): number | undefined => (refreshAtMs === undefined ? undefined : Math.min(refreshAtMs, writtenAtMs));
