/**
 * The changes of the settings, which are stored one by one and never modified. What is in force is what they say together, so the history
 * cannot disagree with it.
 *
 * Clocks may be an hour wrong, so the order comes from the changes: each has a version higher than any that its writer read from a quorum.
 * It claims that version on a quorum before it is written. Otherwise a change that failed, but reached one replica that was cut off, could
 * come to light later and win against a change that was made after it.
 *
 * Two changes of the same moment can have the same version. Both count then, and where they are about the same setting, every gateway takes
 * the same one.
 */
import { parseJson, type Item } from '@app/contracts';

export interface SettingsChange {
  /** The version of the settings since this change, >= 1. */
  readonly version: number;
  /** The version that it changed; 0 for the first change. Versions between the two were claimed in vain. */
  readonly after: number;
  /** By the clock of the gateway that took the change, ms since 1970. */
  readonly atMs: number;
  readonly by: string;
  readonly reason?: string;
  /** The new values as text, by name. Null: no longer changed, so the process's own value counts again. */
  readonly set: Readonly<Record<string, string | null>>;
}

/** A change with the name of its item in the store. */
export interface StoredChange extends SettingsChange {
  readonly item: string;
}

/** A row of the store takes 10,000 items, and gateways read all of them when they start. */
export const CHANGES_KEPT = 1_000;

/** Digits of the version in the item's name: enough for a change every second for 30 years. */
const VERSION_DIGITS = 9;
const ITEM = /^(\d{9})-[0-9a-f]{8}(-claim)?$/;

/** @param chance 0 <= chance < 1; keeps apart changes that get the same version */
export const itemFor = (version: number, chance: number): string =>
  `${String(version).padStart(VERSION_DIGITS, '0')}-${Math.floor(chance * 2 ** 32)
    .toString(16)
    .padStart(8, '0')}`;

/** The item that claims the version for a change. */
export const claimOf = (item: string): string => `${item}-claim`;

/** The version that an item has or claims; 0 for any other item. */
export const versionIn = (item: string): number => Number(ITEM.exec(item)?.[1] ?? 0);

export const encodeChange = ({ after, atMs, by, reason, set }: SettingsChange): Uint8Array =>
  Buffer.from(JSON.stringify({ after, atMs, by, reason, set }));

/** A change that this release cannot read counts as one that says nothing. Null if the item is no change. */
export function decodeChange({ item, value, writtenAtMs }: Item): StoredChange | null {
  const version = versionIn(item);
  if (version === 0 || ITEM.exec(item)![2] !== undefined) return null;
  try {
    const { after, atMs, by, reason, set } = parseJson(value, 'a change of the settings') as Partial<SettingsChange>;
    const isSound = typeof after === 'number' && isTime(atMs) && typeof by === 'string' && isTexts(set);
    if (isSound) return { item, version, after, atMs, by, ...(typeof reason === 'string' && { reason }), set };
  } catch {
    // As below.
  }
  return { item, version, after: 0, atMs: writtenAtMs, by: 'unknown', reason: 'this release cannot read the change', set: {} };
}

/** One that `Date` can show. */
const isTime = (ms: unknown): ms is number => typeof ms === 'number' && Math.abs(ms) <= 8.64e15;

const isTexts = (set: unknown): set is SettingsChange['set'] =>
  typeof set === 'object' && set !== null && Object.values(set).every((text) => text === null || typeof text === 'string');

/** The order in which they count: a later one wins. */
export const inOrder = <C extends StoredChange>(changes: Iterable<C>): C[] =>
  [...changes].sort((a, b) => a.version - b.version || a.atMs - b.atMs || (a.item < b.item ? -1 : 1));

/**
 * The version up to which no change is missing; 0 before the first. A replica that was away can have the latest change before an earlier one,
 * so the highest version alone would say too much.
 */
export function completeVersion(ordered: readonly SettingsChange[]): number {
  // Of many changes, the older ones may have been forgotten.
  const recent = ordered.slice(-CHANGES_KEPT / 2);
  const oldest = recent.length < ordered.length ? recent[0]!.version : 0;
  const present = new Set(recent.map(({ version }) => version));
  const gap = recent.findIndex(({ after }) => after > oldest && !present.has(after));
  return (gap < 0 ? recent.at(-1) : recent[gap - 1])?.version ?? 0;
}

/** The last change of each setting that is not back to the process's own value. @param ordered as `inOrder` returns them */
export function inForce<C extends SettingsChange>(
  ordered: Iterable<C>,
  untilMs = Infinity,
): Map<string, { readonly text: string; readonly change: C }> {
  const found = new Map<string, { readonly text: string; readonly change: C }>();
  for (const change of ordered) {
    if (change.atMs > untilMs) continue;
    for (const [name, text] of Object.entries(change.set)) {
      if (text === null) found.delete(name);
      else found.set(name, { text, change });
    }
  }
  return found;
}

/**
 * Changes that may be forgotten, the oldest first: they are not among the latest ones, and later ones have replaced all that they say.
 * One that ended a setting stays as long as there are older ones about it, which would come back to life.
 */
export function forgettable<C extends StoredChange>(ordered: readonly C[], kept = CHANGES_KEPT): C[] {
  const old = ordered.slice(0, Math.max(0, ordered.length - kept));
  if (old.length === 0) return [];
  const lastAbout = new Map(ordered.flatMap((change) => Object.keys(change.set).map((name) => [name, change] as const)));
  const firstAbout = new Map(
    ordered.toReversed().flatMap((change) => Object.keys(change.set).map((name) => [name, change] as const)),
  );
  return old.filter((change) =>
    Object.entries(change.set).every(
      ([name, text]) => lastAbout.get(name) !== change || (text === null && firstAbout.get(name) === change),
    ),
  );
}
