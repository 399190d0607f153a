/**
 * The rows of the home page: top rated, one per genre, and "because you added ...". The list of rows and the films of each row
 * are separate calls, so that a failing row does not affect the others.
 */
import type { ServiceCall } from '@app/services';

export interface FilmRow {
  /** Identifies the row in calls of `films`: `top-rated`, `genre.drama`, `because.heat-1995`. Matches `ID_PATTERN`. */
  readonly id: string;
  /** Shown to users. */
  readonly title: string;
}

interface OfUser {
  readonly user: string;
  /** The user's experiments, sorted by name; omitted if there are none. The built-in rows service ignores them. */
  readonly experiments?: readonly string[];
}

/** Asks the rows service for the first 1 to 50 rows of a user's home page. */
export interface RowsRequest extends OfUser {
  /** 1 to 50 rows. */
  readonly limit: number;
}

/** Asks the rows service for the first 1 to 100 film ids of one row of a user's home page. */
export interface RowFilmsRequest extends OfUser {
  readonly row: string;
  /** 1 to 100 films. */
  readonly limit: number;
}

export interface RowsService {
  /** Lists the rows in display order. `missing` names the rows that were omitted because their data was unavailable. */
  readonly rows: ServiceCall<RowsRequest, { readonly rows: readonly FilmRow[]; readonly missing: readonly string[] }>;
  /** Film ids in display order. Errors: ITEM_NOT_FOUND if the row does not exist. */
  readonly films: ServiceCall<RowFilmsRequest, { readonly films: readonly string[] }>;
}
