import { Body, Controller, Inject, Param, Post } from '@nestjs/common';
import type { Observable } from 'rxjs';
import type { SealSecret } from '@app/list-store';
import { SECRETS } from '../configuration/gateway-options.js';
import { UserPath } from '../http/schemas.js';
import type { BatchBody } from '../lists/batch-schemas.js';
import { BATCH_OPERATION, type BatchResponse, writeBatch } from '../lists/list-batches.js';
import { Context } from '../request/context.decorator.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { FavoritesService } from '../services/built-in-services.js';
import { FavoritesBatch, FavoritesChanged, resultView } from './batch-view.js';

@Controller('v1/users/:userId/favorites')
export class FavoriteBatchesController {
  constructor(
    private readonly favorites: FavoritesService,
    @Inject(SECRETS) private readonly secrets: readonly SealSecret[],
  ) {}

  @Post()
  @Operation({
    ...BATCH_OPERATION,
    summary: 'Adds and removes up to 500 films, or clears the list',
    tag: 'favorites',
    output: FavoritesChanged,
  })
  changeFavorites(
    @Param({ schema: UserPath }) { userId: user }: UserPath,
    @Body({ schema: FavoritesBatch }) body: BatchBody<string>,
    @Context() context: RequestContext,
  ): Observable<BatchResponse> {
    return writeBatch(
      {
        clear: (pending) => this.favorites.clear({ user, pending }, context),
        writeAll: (batch) => this.favorites.writeAll({ user, ...batch, device: body.device ?? undefined }, context),
        idOf: (film: string) => film,
        viewOf: resultView,
        absent: (filmId) => ({ filmId, result: 'absent' }),
      },
      body,
      context,
      this.secrets,
    );
  }
}
