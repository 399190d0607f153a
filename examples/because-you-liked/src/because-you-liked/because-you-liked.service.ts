import { Injectable } from '@nestjs/common';
import { FavoritesService, FilmsService, Id, optional, RatingsService, type RequestContext } from '@triptych-queue/triptych/nest';
import { defaultIfEmpty, forkJoin, map, type Observable, switchMap } from 'rxjs';
import { z } from 'zod';
import { SimilarService } from '../similar/similar.service.js';

const Row = z.object({ because: Id, films: z.array(z.object({ id: Id, title: z.string().nullable() })), degraded: z.boolean() });
type Row = z.output<typeof Row>;
export const Rows = z.object({ rows: z.array(Row), degraded: z.boolean() });
export type Rows = z.output<typeof Rows>;

@Injectable()
export class BecauseYouLikedService {
  constructor(
    private readonly favorites: FavoritesService,
    private readonly ratings: RatingsService,
    private readonly films: FilmsService,
    private readonly similar: SimilarService,
  ) {}

  rows(user: string, context: RequestContext): Observable<Rows> {
    return this.liked(user, context.by(0.3)).pipe(
      switchMap((liked) =>
        forkJoin(liked.films.map((film) => this.row(film, user, context.by(0.9)))).pipe(
          defaultIfEmpty([]),
          map((rows) => ({ rows, degraded: liked.degraded || rows.some((row) => row.degraded) })),
        ),
      ),
    );
  }

  /** Returns up to three films: those that the user rated highly, and then favorites. */
  private liked(user: string, context: RequestContext): Observable<{ films: string[]; degraded: boolean }> {
    return forkJoin([
      this.ratings.page({ user, limit: 20, fromEnd: true }, context).pipe(optional({ items: [] })),
      this.favorites.page({ user, limit: 3, fromEnd: true }, context).pipe(optional({ items: [] })),
    ]).pipe(
      map(([ratings, favorites]) => {
        const liked = [...ratings.value.items.filter(({ stars }) => stars >= 4), ...favorites.value.items];
        return {
          films: [...new Set(liked.map(({ film }) => film))].slice(0, 3),
          degraded: ratings.degraded || favorites.degraded,
        };
      }),
    );
  }

  private row(because: string, user: string, context: RequestContext): Observable<Row> {
    return this.similar.to(because, user, context).pipe(
      switchMap(({ films, degraded }) =>
        this.films.lookup({ films }, context).pipe(
          optional(null),
          map((catalog) => ({
            because,
            films: films.map((id, at) => ({ id, title: catalog.value?.found[at]?.title ?? null })),
            degraded: degraded || catalog.degraded,
          })),
        ),
      ),
    );
  }
}
