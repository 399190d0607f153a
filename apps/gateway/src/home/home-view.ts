import { z } from 'zod';
import { Id } from '@app/nest/http/schemas';
import { Film } from '../films/film-view.js';

export const HomePath = z.strictObject({ userId: Id });
export type HomePath = z.output<typeof HomePath>;

export const HomeQuery = z.strictObject({
  rows: z.coerce.number().int().min(1).max(12).default(6).describe('Maximum number of rows.'),
  columns: z.coerce.number().int().min(1).max(50).default(25).describe('Maximum number of films in a row.'),
});
export type HomeQuery = z.output<typeof HomeQuery>;

const PARTS = ['rows', 'row', 'film', 'bookmark', 'rating', 'isFavorite'] as const;
export type HomePart = (typeof PARTS)[number];

export const CELL_PARTS = ['film', 'bookmark', 'rating', 'isFavorite'] as const satisfies readonly HomePart[];

export const HomeCell = z
  .strictObject({
    filmId: Id,
    film: Film.nullable().describe(
      'If null and listed in `degraded`, the film data did not arrive in time; show the cell without a title. If null and ' +
        'not listed, the film is not in the catalog; omit the cell.',
    ),
    bookmark: z
      .strictObject({ secondsWatched: z.int(), at: z.string() })
      .nullable()
      .describe('Null if there is none, or if this part is listed in `degraded`.'),
    rating: z
      .strictObject({ stars: z.int(), at: z.string() })
      .nullable()
      .describe('Null if there is none, or if this part is listed in `degraded`.'),
    isFavorite: z.boolean().nullable().describe('Null only if listed in `degraded`.'),
    degraded: z
      .array(z.enum(CELL_PARTS))
      .describe(
        'The parts of this cell that are missing or, in the case of `film`, possibly stale. Empty if the cell is complete.',
      ),
  })
  .meta({ id: 'HomeCell', description: "A film on the home page, with the user's bookmark, rating and favorite status." });
export type HomeCell = z.output<typeof HomeCell>;

export const HomeRow = z
  .strictObject({
    id: z.string(),
    title: z.string(),
    degraded: z
      .boolean()
      .describe('True if the films of this row were not available. The row then shows a cached result, or no films.'),
    cells: z.array(HomeCell),
  })
  .meta({ id: 'HomeRow', description: 'A titled row of films on the home page, such as the top-rated films.' });
export type HomeRow = z.output<typeof HomeRow>;

export const DegradedPart = z
  .strictObject({
    part: z
      .enum(PARTS)
      .describe('`rows` is the list of rows, and `row` is the films of one row. The other values are parts of a cell.'),
    cause: z.string().nullable().describe('Error code of the failure, or null if unknown.'),
    earlier: z.boolean().describe('True if a cached result is shown instead, and false if the part is missing.'),
    where: z
      .array(z.string())
      .describe('The affected rows (by id) and cells (as `row/film`). Empty if the whole page is affected.'),
  })
  .meta({ id: 'HomeDegradedPart' });
export type DegradedPart = z.output<typeof DegradedPart>;

export const HomePage = z
  .strictObject({
    rows: z.array(HomeRow),
    degraded: z.array(DegradedPart).describe('All parts that failed. Empty if the page is complete.'),
  })
  .meta({ id: 'HomePage', description: "A user's home page: rows of films, and the parts that failed to load." });
export type HomePage = z.output<typeof HomePage>;
