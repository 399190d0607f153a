/**
 * The stages of a key rotation. Token secrets and certificate authorities are both ordered lists in which the first key signs and
 * every key verifies. No request fails as long as each stage begins only after all processes have applied the previous stage.
 */
import { TriptychError } from '@app/contracts';
import { z } from 'zod';
import { type AdminRoute, adminRoute } from './admin-route.js';
import type { ProcessKeys } from './messages/process-messages.js';
import { ADMIN_API } from './route-table.js';

/** Bounds the work of rejecting an invalid token, which is checked against every key. */
const KEYS_MAX = 8;

export const OTHER_ROTATION = 'another rotation is changing the keys: wait until it has ended, and try again';

export const KeyStage = z.strictObject({
  /** `add` appends a new key, `promote` moves the last key to the front, and `retire` keeps only the first key. */
  stage: z.enum(['add', 'promote', 'retire']),
  /** The ids of the current keys, in order. The stage fails if they differ, which detects a concurrent rotation. */
  expected: z.array(z.string()).min(1),
});
export type KeyStage = z.output<typeof KeyStage>;

/** A list of keys, wherever it is stored. */
export interface KeyList<Key> {
  read(): readonly Key[];
  write(keys: readonly Key[]): void | Promise<unknown>;
  create(): Key;
  /** Returns a non-secret identifier for the key. */
  idOf(key: Key): string;
}

/**
 * Applies one stage and returns the ids of the resulting keys. If the list is full, `add` drops the last key, which is the oldest.
 * @throws TriptychError REQUEST_INVALID if the list does not have the expected keys
 */
export async function applyKeyStage<Key>(list: KeyList<Key>, { stage, expected }: KeyStage): Promise<string[]> {
  const idsOf = (keys: readonly Key[]): string[] => keys.map((key) => list.idOf(key));
  const keys = list.read();
  if (idsOf(keys).join() !== expected.join())
    throw new TriptychError('REQUEST_INVALID', OTHER_ROTATION, {}, { reasonCode: 'rotation-in-progress' });
  const next = {
    add: () => [...keys.slice(0, KEYS_MAX - 1), list.create()],
    promote: () => [keys.at(-1)!, ...keys.slice(0, -1)],
    retire: () => keys.slice(0, 1),
  }[stage]();
  await list.write(next);
  return idsOf(next);
}

/** @param reloaded rereads the key files of the process, and returns the keys */
export function keysRoute(reloaded: () => ProcessKeys): AdminRoute {
  return adminRoute(ADMIN_API.keys, {
    description:
      'Rereads the key files, and returns the ids of the token secrets in use (`tokenKeyIds`) and the state of the certificates ' +
      '(`tls`). `triptych rotate` uses this call to learn when a stage has taken effect. The response contains no secrets.',
    handle: reloaded,
  });
}
