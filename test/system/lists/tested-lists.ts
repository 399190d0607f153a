import type { Type } from '@nestjs/common';
import { clientOf, defineList, FavoritesService, RatingsService } from '@triptych-queue/triptych/nest';
import { z } from 'zod';

export class Wishes extends clientOf(defineList('wishes', { kind: 'set' })) {}
export class Notes extends clientOf(
  defineList('notes', { kind: 'map', value: z.object({ text: z.string(), page: z.int() }), updatable: true }),
) {}
export class Shelf extends clientOf(defineList('shelf', { kind: 'set', shared: true })) {}

export interface TestedList {
  readonly name: string;
  readonly service: Type & { readonly declaration: { readonly methods: object } };
  readonly item: 'film' | 'item';
  readonly write: 'add' | 'set';
  /** The body of a PUT. */
  readonly body: object;
  readonly valueIn?: (body: any) => unknown;
}

export const LISTS: readonly TestedList[] = [
  { name: 'favorites', service: FavoritesService, item: 'film', write: 'add', body: {} },
  { name: 'ratings', service: RatingsService, item: 'film', write: 'set', body: { stars: 4 }, valueIn: ({ stars }) => stars },
  { name: 'wishes', service: Wishes, item: 'item', write: 'add', body: {} },
  {
    name: 'notes',
    service: Notes,
    item: 'item',
    write: 'set',
    body: { value: { text: 'first', page: 1 } },
    valueIn: ({ value }) => value,
  },
  { name: 'shelf', service: Shelf, item: 'item', write: 'add', body: {} },
];
