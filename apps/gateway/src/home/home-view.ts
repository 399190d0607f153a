/** Schemas of the home page. */
import { z } from 'zod';
import { Film } from '../films/film-view.js';
import { Id } from '../http/schemas.js';

const PARTS = ['rows', 'row', 'film', 'bookmark', 'rating', 'isFavorite'] as const;
export type HomePart = (typeof PARTS)[number];

const CELL_PARTS = ['film', 'bookmark', 'rating', 'isFavorite'] as const satisfies readonly HomePart[];
export type CellPart = (typeof CELL_PARTS)[number];

export const HomeCell = z
  .strictObject({
    filmId: Id,
    film: Film.nullable().describe(
      'Null and listed in `degraded`: the film exists but its data was not available in time; show the cell without a title. Null and ' +
        'not listed: the catalog has no such film; leave the cell out.',
    ),
    bookmark: z
      .strictObject({ secondsWatched: z.int(), at: z.string() })
      .nullable()
      .describe('Null: none, unless listed in `degraded`.'),
    rating: z.strictObject({ stars: z.int(), at: z.string() }).nullable().describe('Null: none, unless listed in `degraded`.'),
    isFavorite: z.boolean().nullable().describe('Null only if listed in `degraded`.'),
    degraded: z
      .array(z.enum(CELL_PARTS))
      .describe('Parts of this cell that are missing, or for `film` possibly out of date. Empty if the cell is complete.'),
  })
  .meta({ id: 'HomeCell' });
export type HomeCell = z.output<typeof HomeCell>;

export const HomeRow = z
  .strictObject({
    id: Id,
    title: z.string(),
    degraded: z
      .boolean()
      .describe('True if the films of this row were not available: the row shows an earlier answer, or no films.'),
    cells: z.array(HomeCell),
  })
  .meta({ id: 'HomeRow' });
export type HomeRow = z.output<typeof HomeRow>;

export const DegradedPart = z
  .strictObject({
    part: z.enum(PARTS).describe('`rows`: the list of rows; `row`: the films of a row; otherwise a part of a cell.'),
    cause: z.string().nullable().describe('Error code of the failure, or null if unknown.'),
    earlier: z.boolean().describe('True if an earlier answer is shown instead, false if the part is missing.'),
    where: z.array(z.string()).describe('The affected rows by id and cells as `row/film`. Empty for the whole page.'),
  })
  .meta({ id: 'HomeDegradedPart' });
export type DegradedPart = z.output<typeof DegradedPart>;

export const HomePage = z
  .strictObject({
    rows: z.array(HomeRow),
    degraded: z.array(DegradedPart).describe('All parts that failed. Empty if the page is complete.'),
  })
  .meta({ id: 'HomePage' });
export type HomePage = z.output<typeof HomePage>;
