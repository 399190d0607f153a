/** Creates the controller of bookmarks or of ratings, which both hold one number per film. */
import type { Type } from '@nestjs/common';
import type { z } from 'zod';
import { type FilmMarks, MARK_NAMES } from '@app/films/services';
import type { ListRoutes } from '@app/nest/lists/list-routes';
import { listController } from '@app/nest/lists/list.controller';
import { FilmItems, FilmListQuery } from './film-details.js';

export interface MarksRoutes<Mark, Field extends string> {
  readonly service: Type<FilmMarks<Mark, number>> & ListRoutes['service'];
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
  const { service, title, order, field, body, entry, page, viewOf } = routes;
  const noun = title.toLowerCase();
  return listController({
    service,
    title: `${title}s`,
    names: MARK_NAMES,
    details: FilmItems,
    notFound: `this film has no ${noun}`,
    viewOf,
    dateOf: ({ at }) => at,
    writeOf: ({ [field]: value }: Record<Field, number>) => ({ value }),
    operations: {
      page: {
        operationId: `list${title}s`,
        summary: `Returns a page of the user's ${noun}s, by default ordered by ${order}`,
        query: FilmListQuery,
        output: page,
      },
      get: { operationId: `get${title}`, summary: `Returns the ${noun} of a film`, output: entry },
      put: {
        operationId: `set${title}`,
        summary: `Sets or replaces the ${noun} of a film; the last write wins`,
        body,
        output: entry,
      },
      remove: { operationId: `remove${title}`, summary: `Removes the ${noun} of a film; succeeds if there is none` },
    },
  });
}
