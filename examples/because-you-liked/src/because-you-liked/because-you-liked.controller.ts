import { Controller, Get, Param } from '@nestjs/common';
import { Context, Id, Operation, RequestContext } from '@triptych-queue/triptych/nest';
import type { Observable } from 'rxjs';
import { BecauseYouLikedService, Rows } from './because-you-liked.service.js';

@Controller('v1/users/:userId/because-you-liked')
export class BecauseYouLikedController {
  constructor(private readonly becauseYouLiked: BecauseYouLikedService) {}

  @Get()
  @Operation({ summary: 'Suggests films like those that the user liked', output: Rows, deadlineMs: 500 })
  getRows(@Param('userId', { schema: Id }) user: string, @Context() context: RequestContext): Observable<Rows> {
    return this.becauseYouLiked.rows(user, context);
  }
}
