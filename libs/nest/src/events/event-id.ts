/**
 * Event ids, which clients send back as `Last-Event-ID`. An id contains the row's causal context, which describes the writes that
 * the client has received. The id does not refer to any replica's log, so any gateway can resume from it. The store does not
 * validate the context, so the id is sealed and bound to the list and the principal.
 */
import { createHash } from 'node:crypto';
import type { RowKey } from '@app/contracts';
import { seal, sealedMaxBytes, type SealSecret, type SessionMemory, unseal } from '@app/list-store';

/** Maximum length in characters, chosen to fit in a header. */
export const EVENT_ID_MAX_LENGTH = 4096;

const VERSION = 1;
const DOMAIN = 'triptych event id';

/** A context grows with each start of a node. One that no longer fits is abridged. */
export const fittedToId = (seen: Uint8Array, memory: SessionMemory): Uint8Array =>
  seen.length < sealedMaxBytes(EVENT_ID_MAX_LENGTH) ? seen : (memory.abridgeEvent?.(seen) ?? seen);

/**
 * Returns null if the id would be too long. The client then receives the whole list when it reconnects.
 * @param seen the event's `seen`
 */
export function sealEventId(seen: Uint8Array, row: RowKey, principalName: string, secrets: readonly SealSecret[]): string | null {
  const id = seal(DOMAIN, ownerOf(row, principalName), Buffer.concat([Buffer.of(VERSION), seen]), secrets);
  return id.length > EVENT_ID_MAX_LENGTH ? null : id;
}

/** Returns undefined if the id was not sealed for this list and principal. The stream then starts with the whole list. */
export function openEventId(
  text: string,
  row: RowKey,
  principalName: string,
  secrets: readonly SealSecret[],
): Uint8Array | undefined {
  const body = text.length > EVENT_ID_MAX_LENGTH ? null : unseal(DOMAIN, ownerOf(row, principalName), text, secrets);
  return body === null || body[0] !== VERSION ? undefined : body.subarray(1);
}

/**
 * Names the state of a row, so that the offline queue can tell whether anybody has written it. Ids cannot tell, because they also
 * differ between regions and token secrets.
 */
export const versionOf = (seen: Uint8Array, memory: SessionMemory): string =>
  createHash('sha256')
    .update(memory.stateOf?.(seen) ?? seen)
    .digest('base64url')
    .slice(0, 16);

const ownerOf = ({ table, row }: RowKey, principalName: string): string => `${table}\0${row}\0${principalName}`;
