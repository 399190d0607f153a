/** The routes of a declared list, derived from its value schema. */
import type { Type } from '@nestjs/common';
import { z } from 'zod';
import { BATCH_ITEMS_MAX, checkJsonDepth, LIST_VALUE_MAX_BYTES, type Placement } from '@app/contracts';
import {
  fieldsSchema,
  LIST_NAMES,
  type ListDeclaration,
  type ListEntry,
  requireLossless,
  aliasesOf,
  AS_READ,
  upgradedFields,
  upgradedInput,
} from '@app/services';
import { LastEventId } from '../events/row-events.js';
import { Id, positionOf } from '../http/schemas.js';
import { ItemListQuery, PAGE_FIELDS } from '../paging/list-query.js';
import { batchArray, batchBody, batchResponse, resultFields } from './batch-schemas.js';
import { BATCH_BODY_MAX_BYTES } from './list-batches.js';
import type { ListOperation, ListRoutes } from './list-routes.js';

const Position = positionOf('item');

const MoveBody = z
  .strictObject(
    { position: Position },
    {
      error: (issue) =>
        issue.code === 'unrecognized_keys' && issue.keys.includes('fields')
          ? 'only a map that is declared with updatable: true accepts fields'
          : undefined,
    },
  )
  .meta({ id: 'MoveItem' });

const Upsert = z
  .boolean()
  .nullish()
  .describe('Creates an absent item from the defaults. `fields` must then include every required field that has no default.');

const IsDiscarded = z
  .boolean()
  .optional()
  .describe('True in the response to a write whose `Write-Age` put the item beyond the limits. The item is not in the list.');

const AsRead = z
  .record(z.string(), z.unknown())
  .optional()
  .describe('The renamed fields as they were read. If you send back an edited value, this shows which name you have edited.');

interface NewEntry {
  readonly itemId: string;
  readonly value?: unknown;
}

interface PutBody {
  readonly value?: unknown;
  readonly position?: Placement | null;
}

/** The fields in which the body of any write can have values. */
interface BodyValues {
  readonly value?: unknown;
  readonly fields?: unknown;
  readonly add?: readonly NewEntry[] | null;
}

export function declaredRoutes(
  service: Type & { readonly declaration: ListDeclaration },
): ListRoutes<ListEntry<unknown>, typeof LIST_NAMES, PutBody, NewEntry> {
  const { name, list } = service.declaration;
  const { value } = list;
  const isSet = list.kind === 'set';
  const title = name.replace(/(?:^|-)([a-z])/g, (_, letter: string) => letter.toUpperCase()).replaceAll('-', '_');
  const shown = aliasesOf(list).length === 0 ? value : (value as z.ZodObject).safeExtend({ [AS_READ]: AsRead });
  const fields = z.strictObject({
    itemId: Id,
    ...(shown && { value: z.nullable(shown).describe('Null if the stored value no longer fits the schema.') }),
    writtenAt: z.iso.datetime({ precision: 3 }),
  });
  const entry = fields.extend({ isDiscarded: IsDiscarded }).meta({ id: `${title}Entry` });
  const body = z.strictObject({ ...(value && { value }), position: Position.nullish() });
  const error = isSet ? `${name} is a set, whose values cannot be replaced: use add` : `${name} is a map`;
  const query = z.object({
    kind: z.literal(list.kind, { error }).optional().describe('Rejects the write if the list is of another kind.'),
  });
  return {
    service,
    title: `${title}List`,
    names: LIST_NAMES,
    notFound: 'this item is not in the list',
    viewOf({ item: itemId, value, writtenAt, isDiscarded }) {
      const view = list.value ? { itemId, value, writtenAt } : { itemId, writtenAt };
      return isDiscarded ? { ...view, isDiscarded } : view;
    },
    dateOf: ({ writtenAt }) => writtenAt,
    upgradeBody: list.upgrade && ((sent) => upgradedBody(list, sent)),
    checkBody: value && losslessBody(value),
    writeOf: ({ value, position }) => ({ value, position: position ?? undefined }),
    batchOf: ({ add }) => ({ add: add.map(({ itemId: item, value }) => ({ item, value })) }),
    operations: {
      page: {
        operationId: `list${title}Entries`,
        summary: 'Returns a page of the list',
        query: ItemListQuery,
        output: z.strictObject({ items: z.array(entry), ...PAGE_FIELDS }).meta({ id: `${title}EntryPage` }),
      },
      get: { operationId: `get${title}Entry`, summary: 'Returns the entry of an item', output: entry },
      put: {
        operationId: `${isSet ? 'add' : 'set'}${title}Entry`,
        summary: isSet
          ? 'Adds an item; an item already in the list keeps its value, and its position unless a position is given'
          : 'Sets or replaces the value of an item; the last write wins',
        query,
        body: (value === undefined ? body.default({}) : body).meta({ id: `${title}EntryBody` }),
        output: entry,
      },
      remove: { operationId: `remove${title}Entry`, summary: 'Removes an item; succeeds if it is not in the list' },
      patch: { ...patchOperation(title, list), query, output: entry },
      change: batchOperation(title, list, entry),
      watch: watchOperation(title, fields),
    },
  };
}

/** Leaves a malformed body to the route's schema. */
function upgradedBody(list: ListDeclaration['list'], sent: unknown): unknown {
  checkJsonDepth(sent, 'the body');
  const withValue = (holder: BodyValues | null): unknown =>
    holder?.value === undefined ? holder : { ...holder, value: upgradedInput(list, holder.value) };
  const { fields, add } = Object(sent) as BodyValues;
  if (Array.isArray(add) && add.length <= BATCH_ITEMS_MAX) return { ...(sent as object), add: add.map(withValue) };
  return fields ? { ...(sent as object), fields: upgradedFields(list, fields) } : withValue(sent as BodyValues);
}

/** The list's service makes the same check, but gets values that the route has already parsed. */
function losslessBody(value: z.ZodType): ListRoutes['checkBody'] {
  return (...bodies) => {
    const [sent, parsed] = bodies as [BodyValues, BodyValues];
    requireLossless(value, sent.value, parsed.value, 'value');
    requireLossless(value, sent.fields, parsed.fields, 'fields');
    parsed.add?.forEach((entry, at) => requireLossless(value, sent.add![at]!.value, entry.value, `add.${at}.value`));
  };
}

function patchOperation(title: string, { updatable, value }: ListDeclaration['list']): ListOperation {
  if (updatable !== true) return { operationId: `move${title}Entry`, summary: 'Moves an item within the list', body: MoveBody };
  const fields = fieldsSchema(value!).meta({
    description: 'The fields to change. Null deletes an optional field that cannot be null.',
    minProperties: 1,
  });
  return {
    operationId: `update${title}Entry`,
    summary: 'Changes some fields of an item, or moves the item',
    body: z
      .strictObject({ fields: fields.nullish(), upsert: Upsert, position: Position.nullish() })
      .refine((body) => !body.fields !== !body.position, 'must have either fields or position, but not both')
      .refine((body) => !body.upsert || !body.position, 'a move cannot be an upsert')
      .meta({ id: `${title}EntryUpdate` }),
  };
}

function batchOperation(title: string, { kind, value }: ListDeclaration['list'], entry: z.ZodType): ListOperation {
  const NewEntries = batchArray(z.strictObject({ itemId: Id, ...(value && { value }) }).meta({ id: `${title}NewEntry` }), 'item');
  const arrays = {
    add: (value === undefined ? NewEntries : NewEntries.superRefine(rejectRepeats)).describe(
      `Items to append, in this order. An item that is already in the list stays in place, and ${kind === 'set' ? 'keeps its' : 'gets the new'} value.`,
    ),
    remove: batchArray(Id, 'item').describe('Items to remove. They are removed before the others are added.'),
  };
  const result = z.strictObject({ itemId: Id, ...resultFields('item', 'entry', entry) }).meta({ id: `${title}EntryResult` });
  return {
    operationId: `change${title}Entries`,
    summary: 'Adds and removes up to 500 items, or clears the list',
    body: batchBody(`Change${title}Entries`, 'item', arrays, ({ itemId }: NewEntry) => itemId),
    bodyMaxBytes: BATCH_BODY_MAX_BYTES + (value === undefined ? 0 : BATCH_ITEMS_MAX * LIST_VALUE_MAX_BYTES),
    output: batchResponse(`${title}EntriesChanged`, 'item', result),
  };
}

function watchOperation(title: string, entry: z.ZodObject): ListOperation {
  const placed = entry
    .extend({ position: z.string().describe('Sort the list by `position`, then `itemId`, both as plain ASCII.') })
    .meta({ id: `${title}PlacedEntry` });
  const list = z.strictObject({ items: z.array(placed) }).meta({ id: `${title}Entries` });
  return {
    operationId: `watch${title}Entries`,
    summary: 'Streams changes to the list as server-sent events',
    description:
      'The first event is `list`, with all entries. It is followed by `added`, `moved` and `removed`. `added` replaces an ' +
      'entry that is already known. After a reconnect with the id of the last event, the stream continues with the changes ' +
      'missed, or starts again with `list`. With `Accept: text/event-stream`, a temporary error is an `unavailable` event.',
    query: z.strictObject({ lastEventId: LastEventId }),
    events: { list, added: placed, moved: placed, removed: RemovedItem },
  };
}

/** A batch writes each item only once, so a second value for the same item would be lost. */
function rejectRepeats(entries: readonly NewEntry[] | null | undefined, context: z.RefinementCtx): void {
  const ids = new Set<string>();
  const repeated = entries?.find(({ itemId }) => ids.size === ids.add(itemId).size);
  if (repeated !== undefined) context.addIssue(`has ${repeated.itemId} twice`);
}

const RemovedItem = z.strictObject({ itemId: Id }).meta({ id: 'RemovedItem' });
