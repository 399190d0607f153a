/**
 * `triptych new endpoint NAME` writes an endpoint and its test, which pass as they are. In a project that installed the package they go to
 * `endpoints/`, and in a clone to the gateway, whose list of endpoints then has the new one too.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { orRefuse, SetupRefused } from './refusal.mjs';

/** Words of small letters and digits, joined by hyphens. */
const NAME = /^[a-z][a-z0-9]*(?:-[a-z0-9]+)*$/;
const LIST = 'endpoints.ts';
/** What gateways serve under /v1/users/{userId} already: they would not start with a second one. */
const TAKEN = ['bookmarks', 'continue-watching', 'favorites', 'home', 'ratings'];

const endpointText = (name, camel, from) => `/** GET /v1/users/{userId}/${name}: replace this by what it returns. */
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

const testText = (name, camel, from) => `${from.testImports}

it('${name} has the films of the list, as soon as favorites and films have answered', () => {
  marbles(({ fakes, expectObservable }) => {
    fakes.catalog(aFilm('heat-1995', { title: 'Heat' })).favorite('ann', 'heat-1995').slow('favorites', 3).slow('films', 4);
    const answer$ = ${camel}.respond(requestServices(fakes), { path: { userId: 'ann' }, query: { limit: 10 } });
    const titles$ = answer$.pipe(map(({ films }) => films.map((film) => film?.title).join()));
    // One character is a millisecond: 3 for the favorites, 2 in which lookups are combined, 4 for the films.
    expectObservable(titles$).toBe('---------(t|)', { t: 'Heat' });
  });
});
`;

/**
 * In a project of its own: the package's libraries, and the test runner of Node. `.mts` is a module whatever the `type` of the project, which
 * `npm init` makes `commonjs`.
 */
const installed = (name, camel) => ({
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

const inClone = (name, camel) => ({
  folder: 'apps/gateway/src/endpoints',
  program: `${name}.ts`,
  test: `${name}.spec.ts`,
  imports: '',
  ownImports: `import { Film } from '../films/film-view.js';
import { Id } from '../http/schemas.js';
import { defineEndpoint } from './endpoint.js';
`,
  testImports: `import { aFilm, marbles } from '@app/services/testing';
import { map } from 'rxjs';
import { it } from 'vitest';
import { requestServices } from '../testing/request-services.js';
import { ${camel} } from './${name}.js';`,
});

/**
 * @param {string[]} words after \`new\`  @param {{ root: string, isClone: boolean }} project
 * @returns {string} what to do next   @throws SetupRefused for a wrong name, or if one of the files exists; nothing is written then
 */
export function writeNew(words, { root, isClone }) {
  const [what, name, ...rest] = words;
  if (what !== 'endpoint' || name === undefined || rest.length > 0)
    throw new SetupRefused('Usage: new endpoint NAME, for example: new endpoint top-films');
  if (!NAME.test(name))
    throw new SetupRefused(`${JSON.stringify(name)} cannot be a name: use small letters, digits and hyphens, like top-films`);
  if (TAKEN.includes(name)) throw new SetupRefused(`gateways have /v1/users/{userId}/${name} already: choose another name`);
  // With an ending, or a name like "new" or "map" would not compile.
  const camel = `${name.replace(/-(.)/g, (_, letter) => letter.toUpperCase())}Endpoint`;
  const from = (isClone ? inClone : installed)(name, camel);
  const folder = path.join(root, from.folder);
  const files = {
    [from.program]: endpointText(name, camel, from).replace('*/\n\n', '*/\n'),
    [from.test]: testText(name, camel, from),
  };
  const taken = Object.keys(files).find((file) => existsSync(path.join(folder, file)));
  if (taken !== undefined) throw new SetupRefused(`${path.join(from.folder, taken)} exists already`);
  mkdirSync(folder, { recursive: true });
  for (const [file, text] of Object.entries(files)) writeFileSync(path.join(folder, file), text);
  if (isClone) addToList(path.join(folder, LIST), name, camel);
  const written = Object.keys(files)
    .map((file) => path.join(from.folder, file))
    .join(' and ');
  const [test, run] = isClone
    ? [`npx vitest run ${from.folder}/${name}`, 'npm start']
    : [`npx triptych node --test ${from.folder}/${from.test}`, 'TRIPTYCH_ENDPOINTS=endpoints npx triptych start'];
  return `Wrote ${written}. Test it:\n    ${test}\nServe it at /v1/users/{userId}/${name}:\n    ${run}`;
}

function addToList(file, name, camel) {
  const text = readFileSync(file, 'utf8');
  const withImport = text.replace(/\n\nexport const/, `\nimport { ${camel} } from './${name}.js';$&`);
  writeFileSync(file, withImport.replace(/(ENDPOINTS: readonly Endpoint\[\] = \[[^\]]*)\]/, `$1, ${camel}]`));
}

// `npm run new` in a clone.
if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = path.dirname(import.meta.dirname);
  await orRefuse(() => console.log(writeNew(process.argv.slice(2), { root, isClone: true })));
}
