import { Injectable } from '@nestjs/common';
import { Id, optional, type RequestContext } from '@triptych-queue/triptych/nest';
import { map, type Observable, switchMap } from 'rxjs';
import { z } from 'zod';
import { NotInterestedService } from './not-interested.js';
import { RecommendationsService } from './recommendations.js';

export const Similar = z.object({ films: z.array(Id), degraded: z.boolean() });
export type Similar = z.output<typeof Similar>;

@Injectable()
export class SimilarService {
  constructor(
    private readonly recommendations: RecommendationsService,
    private readonly notInterested: NotInterestedService,
  ) {}

  /** Returns similar films, except those that the user has hidden. If the user's list is unavailable, it returns no films. */
  to(film: string, user: string, context: RequestContext): Observable<Similar> {
    return this.recommendations.similar({ film }, context).pipe(
      switchMap(({ value: { films }, degraded }) =>
        this.notInterested.lookup({ user, items: films }, context).pipe(
          optional(null),
          map((hidden) => ({
            films: films.filter((_, at) => hidden.value?.found[at] === null),
            degraded: degraded || hidden.degraded,
          })),
        ),
      ),
    );
  }
}
