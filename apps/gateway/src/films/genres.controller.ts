import { Get } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { ProtocolController } from '@app/nest/http/protocol-controller';
import { SESSION_TOKEN_HEADER } from '@app/nest/openapi/documented-headers';
import { Context } from '@app/nest/request/context.decorator';
import { Operation } from '@app/nest/request/operation';
import type { RequestContext } from '@app/nest/request/request-context';
import { CatalogService } from './catalog.service.js';
import { Genres } from './film-view.js';

@ProtocolController('v1/genres')
export class GenresController {
  constructor(private readonly catalog: CatalogService) {}

  @Get()
  @Operation({
    tag: 'films',
    summary: 'Returns the genres of the catalog, largest first',
    output: Genres,
    cache: 'shared',
    headers: [SESSION_TOKEN_HEADER],
  })
  listGenres(@Context() context: RequestContext): Observable<Genres> {
    return this.catalog.genres(context);
  }
}
