/**
 * Checks that reads show the values that were written. A generator sends all writes of its users, so it can check each read at once.
 *
 * An item must have the value of an add that began before the read ended. In a map of one region, a quorum read must also not show a
 * value that an acknowledged add has replaced. A set keeps the value of a present item, and an add that races with a removal can carry
 * that value on, so any earlier value is right there.
 */
import { isQuorum, lastEffectMs, type ReadOperation, type WriteOperation } from '@app/history';
import type { CheckedList, Item } from './checked-list.js';
import { excerptOf, type Finding } from './finding.js';

const plain = (value: unknown): string => String(value).normalize('NFKC').trim().toLowerCase();

/**
 * Returns the parts of `stored` that were sent, as JSON, or null if they differ from `sent`. A schema may add defaults, trim a string,
 * change its case, or coerce it to a number.
 */
export function storedFormOf(sent: unknown, stored: unknown): string | null {
  if (stored === undefined) return null;
  if (sent === null || stored === null) return sent === stored ? 'null' : null;
  if (typeof sent !== 'object')
    return typeof stored !== 'object' && plain(sent) === plain(stored) ? JSON.stringify(stored) : null;
  if (typeof stored !== 'object' || Array.isArray(sent) !== Array.isArray(stored)) return null;
  if (Array.isArray(sent) && sent.length !== (stored as unknown[]).length) return null;
  const parts = Object.entries(sent).map(([key, part]) => storedFormOf(part, (stored as Record<string, unknown>)[key]));
  return parts.includes(null) ? null : `[${parts.join()}]`;
}

class SentValue {
  readonly json: string;
  readonly #exactForm: string | null;
  /** A schema changes a value in the same way every time. */
  #firstForm: string | null = null;

  constructor(private readonly value: unknown) {
    this.json = JSON.stringify(value);
    this.#exactForm = storedFormOf(value, value);
  }

  isStoredAs(stored: unknown): boolean {
    const form = stored === this.value ? this.#exactForm : storedFormOf(this.value, stored);
    this.#firstForm ??= form;
    return form !== null && (form === this.#exactForm || form === this.#firstForm);
  }
}

interface Write {
  readonly record: WriteOperation;
  /** Absent for a move. */
  readonly sent?: SentValue;
}

export class StoredValues {
  checked = 0;
  /** By the write whose value is wrong, so that many reads of one value count once. */
  readonly #findings = new Map<WriteOperation, Finding>();
  /** The adds and moves of each user's items, in the order in which they began. */
  readonly #writes = new Map<string, Map<string, Write[]>>();
  readonly #sent = new Map<string, SentValue>();

  constructor(private readonly plan: { readonly list?: CheckedList; readonly regions?: readonly string[] | undefined }) {}

  get findings(): Finding[] {
    return [...this.#findings.values()];
  }

  get isVaried(): boolean {
    return this.#sent.size > 1;
  }

  /** @param body the body of the request. The value of a favorite is the name of its device. */
  noteWrite(record: WriteOperation, body: string | undefined): void {
    if (record.kind === 'remove') return;
    const sent = record.kind === 'add' ? this.#sentIn(body!) : undefined;
    if (record.kind === 'add' && sent === undefined) return;
    const items = this.#writes.get(record.user) ?? new Map<string, Write[]>();
    const writes = items.get(record.film) ?? [];
    this.#writes.set(record.user, items.set(record.film, writes));
    writes.push({ record, ...(sent && { sent }) });
  }

  /** Call it as soon as the response has arrived. */
  check(read: ReadOperation, items: readonly Item[]): void {
    const written = this.#writes.get(read.user);
    const isLastWrite = this.plan.list?.kind === 'map' && this.plan.regions === undefined && isQuorum(read);
    for (const { id, value } of items) {
      const writes = written?.get(id);
      // An application may hide the device of a favorite.
      if (writes === undefined || (value === undefined && this.plan.list === undefined)) continue;
      const latest = isLastWrite
        ? writes.findLast((write) => isAcknowledgedAdd(write) && write.record.endMs! < read.startMs)
        : undefined;
      const blamed = latest ?? writes.findLast(isAcknowledgedAdd);
      if (blamed === undefined) continue;
      this.checked++;
      const isCurrent = ({ record }: Write): boolean => latest === undefined || lastEffectMs(record) >= latest.record.startMs;
      const has = ({ record, sent }: Write): boolean => record.outcome !== 'refused' && sent?.isStoredAs(value) === true;
      if (writes.findLast((write) => isCurrent(write) && has(write)) !== undefined || this.#findings.has(blamed.record)) continue;
      // A move writes the value that it has read, which may be older than that of a concurrent add.
      const isRacingMove = (write: Write): boolean =>
        write.sent === undefined && isCurrent(write) && write.record.startMs < blamed.record.endMs!;
      if (writes.some(isRacingMove) && writes.some(has)) continue;
      const { user, startMs: atMs, traceId } = blamed.record;
      const shown = value === undefined ? 'no value' : `the value ${excerptOf(JSON.stringify(value))}`;
      const what = `${id} has ${shown} in ${read.id}, though ${blamed.record.id} wrote ${excerptOf(blamed.sent!.json)}`;
      this.#findings.set(blamed.record, { rule: 'wrong-value', what, user, atMs, traceId });
    }
  }

  #sentIn(body: string): SentValue | undefined {
    if (this.#sent.has(body)) return this.#sent.get(body);
    const value: unknown = Object(JSON.parse(body))[this.plan.list === undefined ? 'device' : 'value'];
    if (value !== undefined) this.#sent.set(body, new SentValue(value));
    return this.#sent.get(body);
  }
}

const isAcknowledgedAdd = ({ record }: Write): boolean => record.kind === 'add' && record.outcome === 'acknowledged';
