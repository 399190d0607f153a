import { clientOf, defineService, Id, read } from '@triptych-queue/triptych/nest';
import { z } from 'zod';

/** An existing HTTP service. Its client has a circuit breaker, a timeout, retries and metrics. */
export const recommendations = defineService(
  'recommendations',
  {
    similar: read({
      http: 'GET /films/{film}/similar',
      request: z.object({ film: Id }),
      reply: z.object({ films: z.array(Id).max(100) }),
      fallback: () => ({ films: ['the-godfather-1972', 'toy-story-1995'] }),
    }),
  },
  { timeoutMs: 150 },
);

export class RecommendationsService extends clientOf(recommendations) {}
