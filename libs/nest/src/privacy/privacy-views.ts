/** Schemas of export and erasure in the REST API. */
import { z } from 'zod';
import { Id } from '../http/schemas.js';

const Time = z.iso.datetime({ precision: 3 });
const Stored = z.unknown().describe('The stored value, or null if there is none.');

/** Entries are loose objects, because an export includes every field that is stored. */
export const UserExport = z
  .strictObject({
    userId: Id,
    exportedAt: Time,
    erasedAt: Time.nullable().describe('When this user id was last erased, or null if it never was.'),
    favorites: z.array(
      z.looseObject({
        filmId: Id,
        addedAt: Time,
        addedFrom: z.strictObject({ zone: z.string().nullable(), device: z.string().nullable() }),
        genre: z.string().nullable().describe('The genre that the film had when it was added.'),
      }),
    ),
    bookmarks: z.array(z.looseObject({ filmId: Id, secondsWatched: z.number().optional(), at: Time })),
    ratings: z.array(z.looseObject({ filmId: Id, stars: z.number().optional(), at: Time })),
    lists: z
      .record(z.string(), z.array(z.strictObject({ itemId: Id, value: Stored, writtenAt: Time })))
      .describe('Every list that was ever declared in this cluster, by name.'),
    external: z.record(z.string(), z.unknown()).describe('Data from sources that the gateway registers, by name.'),
  })
  .meta({
    id: 'UserExport',
    description: 'Everything that is stored about a user, including declared lists and registered external sources.',
  });

export const EraseBody = z.strictObject({}).default({}).meta({ id: 'EraseUser' });
export type EraseBody = z.output<typeof EraseBody>;

export const Erasure = z
  .strictObject({ userId: Id, erasedAt: Time })
  .meta({ id: 'Erasure', description: "Confirms that a user's data was erased, and gives the time in ISO 8601." });
export type Erasure = z.output<typeof Erasure>;
