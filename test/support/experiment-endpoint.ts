/** A custom endpoint for TRIPTYCH_ENDPOINTS that reports whether a user is in an experiment. */
import { of, type Observable } from 'rxjs';
import { z } from 'zod';

interface Services {
  user(id: string): { isInExperiment(name: string): boolean };
}

export const takesPart = {
  method: 'GET',
  path: 'v1/users/:userId/takes-part/:name',
  tag: 'test',
  summary: 'Whether the user takes part in the experiment',
  inputs: { path: z.strictObject({ userId: z.string(), name: z.string() }) },
  output: z.boolean(),
  deadlineMs: 5_000,
  respond: (services: Services, { path: { userId, name } }: { path: { userId: string; name: string } }): Observable<boolean> =>
    of(services.user(userId).isInExperiment(name)),
};
