/** Creates the controller of bookmarks or of ratings, which both hold one number per film. */
import { Body, Controller, Delete, Get, Inject, Param, Put, Query, type Type } from '@nestjs/common';
import { map, type Observable } from 'rxjs';
import type { z } from 'zod';
import { type FilmMarks, marksRow } from '@app/services';
import { UserFilmPath, UserPath } from '../http/schemas.js';
import { ListPages } from '../paging/list-pages.js';
import { Context } from '../request/context.decorator.js';
import { foundItem } from '../request/found-item.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { FilmDetails, FilmListQuery } from './film-details.js';

export interface MarksRoutes<Mark, Field extends string> {
  readonly service: Type<FilmMarks<Mark, number>>;
  readonly title: 'Bookmark' | 'Rating';
  /** The text after "ordered by" in the summary of the route. */
  readonly order: string;
  /** The field of `body` that holds the number. */
  readonly field: Field;
  readonly body: z.ZodType<Record<Field, number>>;
  readonly entry: z.ZodType;
  readonly page: z.ZodType;
  readonly viewOf: (mark: Mark) => { readonly filmId: string };
}

export function marksController<Mark extends { readonly film: string; readonly at: string }, Field extends string>(
  routes: MarksRoutes<Mark, Field>,
): Type {
  const { service, title, order, field, entry, viewOf } = routes;
  const noun = title.toLowerCase();
  const table = `${noun}s`;
  const named = (operationId: string) => ({ tag: table, operationId, direct: true }) as const;

  @Controller(`v1/users/:userId/${table}`)
  class MarksController {
    constructor(
      @Inject(service) private readonly marks: FilmMarks<Mark, number>,
      private readonly details: FilmDetails,
      private readonly pages: ListPages,
    ) {}

    @Get()
    @Operation({
      ...named(`list${title}s`),
      summary: `Returns a page of the user's ${table}, by default ordered by ${order}`,
      output: routes.page,
      cache: 'private',
    })
    page(
      @Param({ schema: UserPath }) { userId: user }: UserPath,
      @Query({ schema: FilmListQuery }) query: FilmListQuery,
      @Context() context: RequestContext,
    ): Observable<object> {
      return this.pages
        .read(
          {
            row: marksRow({ table }, user),
            page: (request) => this.marks.page({ user, ...request }, context),
            lookup: (films) => this.marks.lookup({ user, films }, context),
            idOf: ({ film }) => film,
            dateOf: ({ at }) => at,
            viewOf,
          },
          query,
          context,
        )
        .pipe(this.details.ofPage(query.include, context));
    }

    @Get(':filmId')
    @Operation({
      ...named(`get${title}`),
      summary: `Returns the ${noun} of a film`,
      output: entry,
      refusals: [404],
      cache: 'private',
    })
    get(
      @Param({ schema: UserFilmPath }) { userId: user, filmId }: UserFilmPath,
      @Context() context: RequestContext,
    ): Observable<object> {
      return this.marks
        .lookup({ user, films: [filmId] }, context)
        .pipe(foundItem(`this film has no ${noun}`, { filmId }), map(viewOf));
    }

    @Put(':filmId')
    @Operation({
      ...named(`set${title}`),
      summary: `Sets or replaces the ${noun} of a film; the last write wins`,
      output: entry,
      refusals: [409],
    })
    set(
      @Param({ schema: UserFilmPath }) { userId: user, filmId: film }: UserFilmPath,
      @Body({ schema: routes.body }) body: Record<Field, number>,
      @Context() context: RequestContext,
    ): Observable<object> {
      return this.marks.set({ user, film, value: body[field] }, context).pipe(map(({ mark }) => viewOf(mark)));
    }

    @Delete(':filmId')
    @Operation({ ...named(`remove${title}`), summary: `Removes the ${noun} of a film; succeeds if there is none`, output: null })
    remove(
      @Param({ schema: UserFilmPath }) { userId: user, filmId: film }: UserFilmPath,
      @Context() context: RequestContext,
    ): Observable<void> {
      return this.marks.remove({ user, film }, context).pipe(map(() => {}));
    }
  }
  // Nest identifies a controller by its name in logs and in the metadata cache.
  return Object.defineProperty(MarksController, 'name', { value: `${title}sController` });
}
