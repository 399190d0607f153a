import { Controller, Get } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { SESSION_TOKEN_HEADER } from '../openapi/documented-headers.js';
import { Context } from '../request/context.decorator.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { CatalogService } from './catalog.service.js';
import { Genres } from './film-view.js';

@Controller('v1/genres')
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
