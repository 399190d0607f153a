/** The files that `triptych new endpoint` writes. */

/** The parts of the templates that depend on whether the user has cloned the repository or installed the package. */
export interface Flavor {
  readonly folder: string;
  readonly program: string;
  readonly test: string;
  readonly imports: string;
  readonly ownImports: string;
  readonly testImports: string;
}

export const endpointText = (
  name: string,
  camel: string,
  from: Flavor,
): string => `/** GET /v1/users/{userId}/${name}: describe the response here. */
${from.imports}
import { map, switchMap } from 'rxjs';
import { z } from 'zod';
${from.ownImports}
export const ${camel} = defineEndpoint({
  method: 'GET',
  path: 'v1/users/:userId/${name}',
  tag: 'films',
  summary: 'Returns the first films of the list, with their titles',
  inputs: {
    path: z.strictObject({ userId: Id }),
    query: z.strictObject({ limit: z.coerce.number().int().min(1).max(50).default(10) }),
  },
  output: z.strictObject({ films: z.array(Film.nullable()), degraded: z.boolean() }),
  deadlineMs: 300,
  respond: (services, { path: { userId }, query: { limit } }) =>
    services.user(userId).favorites(limit).pipe(
      switchMap(({ value: favorites }) => services.films(favorites.map(({ film }) => film))),
      map((found) => ({ films: found.map(({ value }) => value), degraded: found.some(({ degraded }) => degraded) })),
    ),
});
`;

export const testText = (name: string, camel: string, from: Flavor): string => `${from.testImports}

it('${name} returns the films of the list as soon as favorites and films have responded', () => {
  marbles(({ fakes, expectObservable }) => {
    fakes.catalog(aFilm('heat-1995', { title: 'Heat' })).favorite('ann', 'heat-1995').slow('favorites', 3).slow('films', 4);
    const response$ = ${camel}.respond(requestServices(fakes), { path: { userId: 'ann' }, query: { limit: 10 } });
    const titles$ = response$.pipe(map(({ films }) => films.map((film) => film?.title).join()));
    // One character is one millisecond: 3 for the favorites, 2 for batching lookups, and 4 for the films.
    expectObservable(titles$).toBe('---------(t|)', { t: 'Heat' });
  });
});
`;

/**
 * The flavor for a project that installed the package. Its tests use Node's test runner. The files end in `.mts` so that they are
 * ES modules even if the project's `type` is `commonjs`, which is the default of `npm init`.
 */
export const installed = (name: string, camel: string): Flavor => ({
  folder: 'endpoints',
  program: `${name}.mts`,
  test: `${name}.test.mts`,
  imports: `import { defineEndpoint, Film, Id } from '@triptych-queue/triptych/gateway';`,
  ownImports: '',
  testImports: `import { it } from 'node:test';
import { aFilm, marbles, requestServices } from '@triptych-queue/triptych/gateway/testing';
import { map } from 'rxjs';
import { ${camel} } from './${name}.mts';`,
});

export const inClone = (name: string, camel: string): Flavor => ({
  folder: 'apps/gateway/src/endpoints',
  program: `${name}.ts`,
  test: `${name}.spec.ts`,
  imports: '',
  ownImports: `import { defineEndpoint, Film, Id } from '../library.js';
`,
  testImports: `import { aFilm, marbles } from '@app/films/testing';
import { map } from 'rxjs';
import { it } from 'vitest';
import { requestServices } from '../testing/library.js';
import { ${camel} } from './${name}.js';`,
});
