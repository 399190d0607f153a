/** Schemas of a declared list in the REST API, derived from its value schema. */
import { z } from 'zod';
import type { ListDeclaration, ListEntry, ListEvent, ListResult, PlacedEntry } from '@app/services';
import type { Step } from '../events/event-stream.js';
import { Id, positionOf } from '../http/schemas.js';
import { PAGE_FIELDS } from '../paging/list-query.js';
import { batchArray, type BatchBody, batchBody, batchResponse, resultFields } from './batch-schemas.js';

export const UserItemPath = z.strictObject({ userId: Id, itemId: Id });
export type UserItemPath = z.output<typeof UserItemPath>;

const Position = positionOf('item');

export const MoveBody = z.strictObject({ position: Position }).meta({ id: 'MoveItem' });
export type MoveBody = z.output<typeof MoveBody>;

export interface PutBody {
  readonly value?: unknown;
  readonly position?: MoveBody['position'] | null;
}

export interface NewEntry {
  readonly itemId: string;
  readonly value?: unknown;
}

export interface EntryView {
  readonly itemId: string;
  readonly value?: unknown;
  readonly writtenAt: string;
}

export class ListViews {
  /** The list's name in identifiers, such as `NotInterested`. */
  readonly title: string;
  readonly entry: z.ZodType;
  readonly page: z.ZodType;
  readonly putBody: z.ZodType;
  readonly batchBody: z.ZodType<BatchBody<NewEntry>>;
  readonly batchResponse: z.ZodType;
  /** The data schema of each event, keyed by event name. */
  readonly events: Readonly<Record<string, z.ZodType>>;
  readonly #hasValues: boolean;

  constructor({ name, list: { kind, value } }: ListDeclaration) {
    const title = (this.title = name
      .replace(/(?:^|-)([a-z])/g, (_, letter: string) => letter.toUpperCase())
      .replaceAll('-', '_'));
    this.#hasValues = value !== undefined;
    const entry = z.strictObject({
      itemId: Id,
      ...(value && { value: z.nullable(value).describe('Null if the stored value no longer fits the schema.') }),
      writtenAt: z.iso.datetime({ precision: 3 }),
    });
    this.entry = entry.meta({ id: `${title}Entry` });
    this.page = z.strictObject({ items: z.array(this.entry), ...PAGE_FIELDS }).meta({ id: `${title}EntryPage` });
    const body = z.strictObject({ ...(value && { value }), ...(kind === 'set' && { position: Position.nullish() }) });
    this.putBody = (value === undefined ? body.default({}) : body).meta({ id: `${title}EntryBody` });
    const NewEntries = batchArray(
      z.strictObject({ itemId: Id, ...(value && { value }) }).meta({ id: `${title}NewEntry` }),
      'item',
    );
    const arrays = {
      add: (value === undefined ? NewEntries : NewEntries.superRefine(rejectRepeats)).describe(
        `Items to append, in this order. An item that is already in the list stays in place, and ${kind === 'set' ? 'keeps its' : 'gets the new'} value.`,
      ),
      remove: batchArray(Id, 'item').describe('Items to remove. They are removed before the others are added.'),
    };
    this.batchBody = batchBody(`Change${title}Entries`, 'item', arrays, ({ itemId }: NewEntry) => itemId);
    const result = z
      .strictObject({ itemId: Id, ...resultFields('item', 'entry', this.entry) })
      .meta({ id: `${title}EntryResult` });
    this.batchResponse = batchResponse(`${title}EntriesChanged`, 'item', result);
    const placed = entry
      .extend({ position: z.string().describe('Sort the list by `position`, then `itemId`, both as plain ASCII.') })
      .meta({ id: `${title}PlacedEntry` });
    this.events = {
      list: z.strictObject({ items: z.array(placed) }).meta({ id: `${title}Entries` }),
      added: placed,
      moved: placed,
      removed: RemovedItem,
    };
  }

  readonly viewOf = ({ item, value, writtenAt }: ListEntry<unknown>): EntryView =>
    this.#hasValues ? { itemId: item, value, writtenAt } : { itemId: item, writtenAt };

  readonly resultView = ({ item: itemId, ...one }: ListResult<unknown>): object =>
    'entry' in one ? { itemId, ...one, entry: this.viewOf(one.entry) } : { itemId, ...one };

  eventsOf(event: ListEvent<unknown>): Step['events'] {
    const placed = (entry: PlacedEntry<unknown>): object => ({ ...this.viewOf(entry), position: entry.position });
    if (event.kind === 'list') return [{ event: 'list', data: { items: event.entries.map(placed) } }];
    return event.changes.map((change) => ({
      event: change.kind,
      data: change.kind === 'removed' ? { itemId: change.item } : placed(change.entry),
    }));
  }
}

/** A batch writes each item only once, so a second value for the same item would be lost. */
function rejectRepeats(entries: readonly NewEntry[] | null | undefined, context: z.RefinementCtx): void {
  const ids = new Set<string>();
  const repeated = entries?.find(({ itemId }) => ids.size === ids.add(itemId).size);
  if (repeated !== undefined) context.addIssue(`has ${repeated.itemId} twice`);
}

const RemovedItem = z.strictObject({ itemId: Id }).meta({ id: 'RemovedItem' });
