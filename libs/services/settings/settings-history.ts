/**
 * Settings are stored as a log of immutable changes. The current values are derived from the log, so they always agree with the
 * history.
 *
 * Clocks can be off by an hour, so changes are ordered by version. A writer reads the log from a quorum, and picks a version
 * higher than any in the log. Before writing the change, it claims that version by writing a marker to a quorum. Without the
 * claim, a failed change that reached one partitioned replica could surface later and override a newer change.
 *
 * Concurrent changes can get the same version. Both then apply, and if they conflict, every gateway picks the same winner.
 */
import { parseJson, type Item } from '@app/contracts';

export interface SettingsChange {
  /** The settings version that this change creates, >= 1. */
  readonly version: number;
  /** The preceding version, or 0 for the first change. Any versions in between were claimed but not used. */
  readonly after: number;
  /** Unix time in ms, on the clock of the gateway that accepted the change. */
  readonly atMs: number;
  readonly by: string;
  readonly reason?: string;
  /** The new values as text, by name. Null unsets a setting, so that each process uses its local value again. */
  readonly set: Readonly<Record<string, string | null>>;
}

/** A change together with its item name in the store. */
export interface StoredChange extends SettingsChange {
  readonly item: string;
}

/** The history is limited because a row holds at most 10,000 items, and gateways read all of them at startup. */
export const CHANGES_KEPT = 1_000;

/** Width of the version in an item name: enough for one change per second for 30 years. */
const VERSION_DIGITS = 9;
const ITEM = /^(\d{9})-[0-9a-f]{8}(-claim)?$/;

/** @param chance a random number in [0, 1) that distinguishes changes with the same version */
export const itemFor = (version: number, chance: number): string =>
  `${String(version).padStart(VERSION_DIGITS, '0')}-${Math.floor(chance * 2 ** 32)
    .toString(16)
    .padStart(8, '0')}`;

/** Returns the name of the item that claims the version for a change. */
export const claimOf = (item: string): string => `${item}-claim`;

/** Returns the version of a change or claim item, or 0 for any other item. */
export const versionIn = (item: string): number => Number(ITEM.exec(item)?.[1] ?? 0);

export const encodeChange = ({ after, atMs, by, reason, set }: SettingsChange): Uint8Array =>
  Buffer.from(JSON.stringify({ after, atMs, by, reason, set }));

/** Returns null if the item is not a change. A change that this release cannot parse is decoded as an empty change. */
export function decodeChange({ item, value, writtenAtMs }: Item): StoredChange | null {
  const version = versionIn(item);
  if (version === 0 || ITEM.exec(item)![2] !== undefined) return null;
  try {
    const { after, atMs, by, reason, set } = parseJson(value, 'a settings change') as Partial<SettingsChange>;
    const isSound = typeof after === 'number' && isTime(atMs) && typeof by === 'string' && isTexts(set);
    if (isSound) return { item, version, after, atMs, by, ...(typeof reason === 'string' && { reason }), set };
  } catch {
    // Fall through to the empty change.
  }
  return { item, version, after: 0, atMs: writtenAtMs, by: 'unknown', reason: 'this release cannot read the change', set: {} };
}

/** Whether the value is within the range of `Date`. */
const isTime = (ms: unknown): ms is number => typeof ms === 'number' && Math.abs(ms) <= 8.64e15;

const isTexts = (set: unknown): set is SettingsChange['set'] =>
  typeof set === 'object' && set !== null && Object.values(set).every((text) => text === null || typeof text === 'string');

/** Sorts changes into the order in which they apply. Later changes win. */
export const inOrder = <C extends StoredChange>(changes: Iterable<C>): C[] =>
  [...changes].sort((a, b) => a.version - b.version || a.atMs - b.atMs || (a.item < b.item ? -1 : 1));

/**
 * Returns the highest version up to which no change is missing, or 0 if there is none. This can be lower than the highest version
 * seen, because a replica that was down can receive changes out of order.
 */
export function completeVersion(ordered: readonly SettingsChange[]): number {
  // Check only recent changes, because older ones may have been pruned.
  const recent = ordered.slice(-CHANGES_KEPT / 2);
  const oldest = recent.length < ordered.length ? recent[0]!.version : 0;
  const present = new Set(recent.map(({ version }) => version));
  const gap = recent.findIndex(({ after }) => after > oldest && !present.has(after));
  return (gap < 0 ? recent.at(-1) : recent[gap - 1])?.version ?? 0;
}

/** Returns the latest change to each setting that is currently set. `ordered` must be sorted by `inOrder`. */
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
 * Returns the changes that can be pruned, oldest first. A change can be pruned if it is not among the latest `kept` changes and
 * all its values have been superseded. A change that unsets a setting is kept as long as older changes to that setting exist,
 * because they would otherwise apply again.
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
