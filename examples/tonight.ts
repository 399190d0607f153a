/** The controller that the README shows. docs/extend/pages.md shows how to register its lists and its service in a module. */
import { Controller, Get, Param } from '@nestjs/common';
import { clientOf, Context, defineList, defineService, optional, read, type RequestContext } from '@triptych-queue/triptych/nest';
import { forkJoin, map } from 'rxjs';
import { z } from 'zod';

// Two replicated lists for each user, and an existing HTTP service.
export class Queue extends clientOf(defineList('queue', { kind: 'set' })) {}
export class Watched extends clientOf(defineList('watched', { kind: 'set' })) {}
const picksFor = read({
  http: 'GET /picks/{user}',
  request: z.object({ user: z.string() }),
  reply: z.array(z.string()),
  fallback: () => ['heat-1995'],
});
export class Picks extends clientOf(defineService('picks', { for: picksFor })) {}

@Controller('v1/users/:userId/tonight')
export class TonightController {
  constructor(
    private readonly queue: Queue,
    private readonly watched: Watched,
    private readonly picks: Picks,
  ) {}

  @Get()
  tonight(@Param('userId') user: string, @Context() context: RequestContext) {
    return forkJoin([
      this.queue.page({ user, limit: 10 }, context), // required: read from a quorum
      this.watched.page({ user, limit: 10 }, context.by(0.8)).pipe(optional(null)), // left out if it is late
      this.picks.for({ user }, context), // behind a circuit breaker, with a fallback
    ]).pipe(map(([queue, watched, picks]) => ({ queue: queue.items, watched: watched.value?.items, picks: picks.value })));
  }
}
