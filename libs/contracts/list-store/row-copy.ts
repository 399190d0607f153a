/**
 * What a watch keeps of a row in order to find changes: one text with a digest in place of each value, about 70 bytes per item.
 *
 * Watches whose texts are equal share one. They share by content and not by row, so a watch only ever gets back what it has put in,
 * whatever its principal and its session. A copy stays as long as its stream, so waiting for room would not help.
 */
import { hash } from 'node:crypto';
import { type Item, type ItemChange, TriptychError } from '@app/contracts';
import { type SharedText, TextBudget } from './text-budget.js';

export interface CopiedItem extends Omit<Item, 'value'> {
  readonly digest: string;
  /** A copy does not keep the value. */
  readonly value?: Uint8Array | undefined;
  /** Set if the subscriber does not have the item. */
  readonly isHidden?: boolean;
}

type PackedItem = [item: string, position: string, writtenAtMs: number, digest: string, isHidden?: 1];

/** A shorter text is part of the fixed cost of a stream, like the buffer of its socket. */
const UNCOUNTED_LENGTH = 32 * 1024;
/** 66 bits. Two writes of an item must also have the same date to be confused. */
const DIGEST_LENGTH = 11;

const BUDGET_BYTES = 64 * 1024 * 1024;
/** Admitted copies may exceed the budget by this much, because lists grow, and the holders of a text change it one after another. */
const MARGIN_BYTES = 16 * 1024 * 1024;

/** The copies of this process. */
export const rowCopies = new TextBudget(BUDGET_BYTES);
/** The watches of one read get the same values, so each value is hashed once. */
const digests = new WeakMap<Uint8Array, string>();

export class RowCopy {
  #text: string | SharedText = '[]';

  constructor(private readonly budget: TextBudget = rowCopies) {}

  /** Returns the items in the order in which they were given. */
  read(): CopiedItem[] {
    const packed = JSON.parse(typeof this.#text === 'string' ? this.#text : this.#text.bytes.toString()) as PackedItem[];
    return packed.map(([item, position, writtenAtMs, digest, hidden]) => ({
      item,
      position,
      writtenAtMs,
      digest,
      isHidden: hidden === 1,
    }));
  }

  /**
   * @param items in list order, so that equal rows have equal texts
   * @throws WATCH_LIMIT if there is no room. The copy is then empty.
   */
  replace(items: readonly CopiedItem[]): void {
    const text = JSON.stringify(
      items.map(({ item, position, writtenAtMs, digest, isHidden }): PackedItem =>
        isHidden ? [item, position, writtenAtMs, digest, 1] : [item, position, writtenAtMs, digest],
      ),
    );
    const { budget } = this;
    const [wasAdmitted, bytesBefore] = [typeof this.#text !== 'string', budget.heldBytes];
    this.release();
    this.#text = text.length <= UNCOUNTED_LENGTH ? text : budget.share(text);
    if (!budget.isExhausted || budget.heldBytes <= bytesBefore) return;
    if (wasAdmitted && budget.heldBytes <= BUDGET_BYTES + MARGIN_BYTES) return;
    this.release();
    throw new TriptychError('WATCH_LIMIT', 'too many long lists are being followed', { bytes: text.length });
  }

  release(): void {
    if (typeof this.#text !== 'string') this.#text.release();
    this.#text = '[]';
  }
}

export function withDigest({ item, position, writtenAtMs, value }: Item): CopiedItem {
  let digest = digests.get(value);
  if (digest === undefined) digests.set(value, (digest = hash('sha256', value, 'base64').slice(0, DIGEST_LENGTH)));
  return { item, position, writtenAtMs, digest, value };
}

/** @throws STORE_QUORUM_UNAVAILABLE if the value is unknown; a new watch starts with the whole list */
export function wholeItem({ item, position, writtenAtMs, value }: CopiedItem): Item {
  if (value !== undefined) return { item, position, value, writtenAtMs };
  throw new TriptychError('STORE_QUORUM_UNAVAILABLE', 'could not read an item that is within the limits again');
}

/** Removals come first, so that a list never exceeds its limit while a subscriber applies the changes. Throws like `wholeItem`. */
export function changesBetween(before: readonly CopiedItem[], after: readonly CopiedItem[]): ItemChange[] {
  const gone = new Map(before.map((one) => [one.item, one]));
  const written: ItemChange[] = [];
  for (const now of after) {
    const was = gone.get(now.item);
    gone.delete(now.item);
    if (was?.digest !== now.digest || was.writtenAtMs !== now.writtenAtMs)
      written.push({ kind: 'added', item: now.item, now: wholeItem(now) });
    else if (was.position !== now.position) written.push({ kind: 'moved', item: now.item, now: wholeItem(now) });
  }
  return [...[...gone.keys()].map((item) => ({ kind: 'removed', item }) as const), ...written];
}
