import { Controller, Get, Param } from '@nestjs/common';
import { Context, Id, Operation, RequestContext } from '@triptych-queue/triptych/nest';
import type { Observable } from 'rxjs';
import { Similar, SimilarService } from './similar.service.js';

@Controller('v1/users/:userId/similar')
export class SimilarController {
  constructor(private readonly similar: SimilarService) {}

  @Get(':filmId')
  @Operation({ summary: 'Returns similar films that the user has not hidden', output: Similar, deadlineMs: 300 })
  getSimilar(
    @Param('userId', { schema: Id }) user: string,
    @Param('filmId', { schema: Id }) film: string,
    @Context() context: RequestContext,
  ): Observable<Similar> {
    return this.similar.to(film, user, context);
  }
}
