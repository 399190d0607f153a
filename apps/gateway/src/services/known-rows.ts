/**
 * What the gateway knows of a user's rows without calling the rows service: its last replies within the past hour, which serve as
 * fallbacks, and the films of the built-in rows, which follow from the catalog in memory.
 */
import { type OperatorFunction, pipe } from 'rxjs';
import { LastAnswers, type Served } from '@app/circuit';
import { ID_PATTERN } from '@app/contracts';
import type { FollowedCatalog } from '@app/films';
import { favoritesRow, type FilmRow, filmsOfRow, type RowFilmsRequest, type RowsRequest } from '@app/films/services';
import { experimentsOf } from '@app/settings';
import type { RequestContext } from '@app/nest/request/request-context';
import type { ProtectedServices } from '@app/nest/services/protected-services';
import { fresh, mapReply, orEarlier } from '@app/nest/services/served';
import type { FilmRows } from '../endpoint-api/request-services.js';

const USERS_MAX = 5_000;
const BYTES_MAX = 16 * 2 ** 20;
const ROWS_PER_PAGE = 6;
const AGE_MAX_MS = 3_600_000;

/** The fields that every request to the rows service has. */
export type Viewer = Pick<RowsRequest, 'user' | 'experiments'>;

/** Adds the user's experiments, from which a hosted rows service decides what to show. */
export function viewerOf(user: string, { scope }: RequestContext): Viewer {
  const experiments = experimentsOf(scope.terms.settings.experiments, user);
  return experiments.length === 0 ? { user } : { user, experiments };
}

export interface RowOfFilms {
  readonly row: FilmRow;
  /** The film ids, or null if they are unavailable. */
  readonly films: Served<readonly string[] | null>;
}

export class KnownRows {
  readonly #rows: LastAnswers<string, FilmRows>;
  readonly #films: LastAnswers<string, readonly string[]>;

  /** @param catalog null if the rows service has been replaced */
  constructor(
    private readonly services: ProtectedServices,
    private readonly catalog: Pick<FollowedCatalog, 'latest'> | null,
  ) {
    const { clock } = services.ports;
    this.#rows = new LastAnswers({ entriesMax: USERS_MAX, bytesMax: BYTES_MAX, ageMaxMs: AGE_MAX_MS }, clock);
    this.#films = new LastAnswers({ entriesMax: ROWS_PER_PAGE * USERS_MAX, bytesMax: BYTES_MAX, ageMaxMs: AGE_MAX_MS }, clock);
  }

  /** Adds the films to the rows that the service has just listed. Returns null if the service must be asked for them. */
  withFilms(listed: Served<FilmRows | null>, limit: number): RowOfFilms[] | null {
    if (listed.degraded || listed.value === null) return null;
    const rows: RowOfFilms[] = [];
    for (const row of listed.value.rows) {
      const films = this.#inCatalog(row.id, limit);
      if (films === null) return null;
      rows.push({ row, films });
    }
    return rows;
  }

  /** For a call of `rows`. A reply with missing rows never replaces an earlier reply. */
  orLastRows({ user, limit }: RowsRequest, context: RequestContext): OperatorFunction<FilmRows, Served<FilmRows>> {
    const key = `${user}/${limit}`;
    return pipe(
      mapReply((reply) => {
        if (reply.missing.length === 0 || this.#rows.last(key) === null) this.#rows.remember(key, reply);
        return fresh(reply);
      }),
      orEarlier(() => this.#recall(this.#rows, key, user, context)),
    );
  }

  /** For a call of `films`. */
  orLastFilms(
    { user, row, limit }: RowFilmsRequest,
    context: RequestContext,
  ): OperatorFunction<{ readonly films: readonly string[] }, Served<readonly string[]>> {
    const key = `${user}/${row}/${limit}`;
    return pipe(
      mapReply(({ films }) => {
        const valid = validIds(films);
        this.#films.remember(key, valid);
        return fresh(valid);
      }),
      orEarlier(() => this.#recall(this.#films, key, user, context) ?? this.#inCatalog(row, limit)),
    );
  }

  /** A built-in row has the same films for every user. */
  #inCatalog(row: string, limit: number): Served<readonly string[]> | null {
    const catalog = this.catalog?.latest;
    const films = catalog?.selection(`${limit}/${row}`, () => {
      const ids = filmsOfRow(row, limit, catalog);
      return ids && validIds(ids);
    });
    return films ? fresh(films) : null;
  }

  /** Checks access again, because the call may have failed in the access policy. */
  #recall<T>(replies: LastAnswers<string, T>, key: string, user: string, context: RequestContext): { readonly value: T } | null {
    this.services.requireAccess('read', favoritesRow(user), context);
    return replies.last(key);
  }
}

/** A hosted service may supply an invalid id, which would fail the lookups of all films. */
function validIds(films: readonly string[]): readonly string[] {
  const valid: string[] = [];
  for (const film of films) if (ID_PATTERN.test(film)) valid.push(film);
  return valid;
}
