/**
 * Event ids, which devices send back as `Last-Event-ID`. An id holds what the device has been sent of the list, as a context of the row. It
 * does not refer to any replica's log, so any gateway can resume from it. It is sealed and bound to list and principal because it is passed
 * to the store unchecked.
 */
import type { RowKey } from '@app/contracts';
import { seal, type SealSecret, unseal } from '@app/list-store';

/** Characters. Fits into a header; a context has about 12 bytes per restart of a replica. */
export const EVENT_ID_MAX_LENGTH = 4096;

const VERSION = 1;
const DOMAIN = 'triptych event id';

/**
 * @param seen the event's `seen`
 * @returns null if the id would be too long; after a reconnect the device then gets the whole list
 */
export function sealEventId(seen: Uint8Array, row: RowKey, principalName: string, secrets: readonly SealSecret[]): string | null {
  const id = seal(DOMAIN, ownerOf(row, principalName), Buffer.concat([Buffer.of(VERSION), seen]), secrets);
  return id.length > EVENT_ID_MAX_LENGTH ? null : id;
}

/** Undefined for an id that was not sealed for this list and principal; the stream then starts with the whole list. */
export function openEventId(
  text: string,
  row: RowKey,
  principalName: string,
  secrets: readonly SealSecret[],
): Uint8Array | undefined {
  const body = text.length > EVENT_ID_MAX_LENGTH ? null : unseal(DOMAIN, ownerOf(row, principalName), text, secrets);
  return body === null || body[0] !== VERSION ? undefined : body.subarray(1);
}

const ownerOf = ({ table, row }: RowKey, principalName: string): string => `${table}\0${row}\0${principalName}`;
