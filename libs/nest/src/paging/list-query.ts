/** The query parameters and the page fields that all lists of a user share. */
import { z } from 'zod';
import { LOOKUP_MAX } from '@app/services';
import { idList, NextCursor, Page } from '../http/schemas.js';
import type { ListOrder } from './list-order.js';

/** The schemas have no defaults, because generated clients would send them together with `ids`. */
export const ItemListQuery = Page.extend({
  sort: z
    .enum(['position', 'added'])
    .optional()
    .describe('`position` (the default) is the order of the list, and `added` is the date of the entry.'),
  order: z.enum(['asc', 'desc']).optional().describe('Default: `asc`. A cursor is valid only with its own `sort` and `order`.'),
  ids: idList(
    LOOKUP_MAX,
    'Returns these entries in the given order, omitting any that are not in the list. `limit` is ignored. ' +
      'Cannot be combined with `cursor`, `sort`, `order` or a filter.',
  ),
  erasure: z
    .enum(['latest'])
    .optional()
    .describe('Adds the fields that an offline queue needs, such as `erasedAt`, to the page.'),
});

export type ListQuery = Omit<z.output<typeof ItemListQuery>, 'sort'> & { readonly sort?: ListOrder['sort'] };

const Total = z
  .int()
  .min(0)
  .nullable()
  .describe(
    'The number of entries that match the request, across all pages. Null if a custom service does not count them, or if a ' +
      'filtered `linearizable` page is not the whole result.',
  );

const ErasedAt = z.iso
  .datetime({ precision: 3 })
  .nullish()
  .describe('With `erasure=latest`: when the list or its owner was last erased, or null if never.');

const IsLimited = z.boolean().optional().describe('With `erasure=latest`: whether the list evicts or expires its items.');

const Version = z
  .string()
  .optional()
  .describe(
    'With `erasure=latest`, and without `ids`: an opaque name of the state that was read, like the `version` of an event.',
  );

const Positions = z
  .array(z.string())
  .optional()
  .describe(
    'With `erasure=latest` and `ids`: the `position` of each of `items`. Absent if a custom service does not report them.',
  );

/** The fields of a page besides its `items`. */
export const PAGE_FIELDS = {
  nextCursor: NextCursor,
  total: Total,
  erasedAt: ErasedAt,
  isLimited: IsLimited,
  version: Version,
  positions: Positions,
};
