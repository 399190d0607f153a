import { Body, Controller, Param, Post } from '@nestjs/common';
import { map, type Observable, of } from 'rxjs';
import { UserPath } from '../http/schemas.js';
import { CONSISTENCY_HEADER, SESSION_TOKEN_HEADER } from '../openapi/documented-headers.js';
import { Context } from '../request/context.decorator.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { FavoritesService } from '../services/built-in-services.js';
import { BatchRetries } from './batch-retries.js';
import { BATCH_BODY_MAX_BYTES, BatchBody, BatchResponse, FILMS_PER_REQUEST, resultsOf, weightOf } from './batch-view.js';

@Controller('v1/users/:userId/favorites')
export class FavoriteBatchesController {
  constructor(
    private readonly favorites: FavoritesService,
    private readonly retries: BatchRetries,
  ) {}

  @Post()
  @Operation({
    summary: 'Adds and removes up to 500 films, or clears the list',
    description:
      'A batch is not atomic. If an error has a `retryToken`, repeat the request with that token in the body. The attempts then ' +
      'take effect only once. The URL must not have a trailing slash or a query.',
    tag: 'favorites',
    output: BatchResponse,
    headers: [SESSION_TOKEN_HEADER, CONSISTENCY_HEADER],
    direct: true,
    destructive: true,
    bodyMaxBytes: BATCH_BODY_MAX_BYTES,
    weight: weightOf,
  })
  changeFavorites(
    @Param({ schema: UserPath }) { userId: user }: UserPath,
    @Body({ schema: BatchBody }) body: BatchBody,
    @Context() context: RequestContext,
  ): Observable<BatchResponse> {
    return this.retries.resume(body, context, (pending): Observable<BatchResponse> => {
      if (body.clear)
        return this.favorites.clear({ user, pending }, context).pipe(
          map(({ removed }) => {
            context.scope.isHeavy ||= removed > FILMS_PER_REQUEST;
            return { removed };
          }),
        );
      const films = [...(body.add ?? []), ...(body.remove ?? [])];
      // Every successful response has a session token, even if the request has nothing to do.
      context.scope.isSessionNeeded ||= films.length === 0;
      if (films.length === 0) return of({ results: [] });
      const [add, remove] = [[...new Set(body.add)], [...new Set(body.remove)]];
      return this.favorites
        .writeAll({ user, add, remove, device: body.device ?? undefined, pending }, context)
        .pipe(map(({ results }) => ({ results: resultsOf(films, results) })));
    });
  }
}
