/**
 * Custom routes, which `--routes` declares and `--mix` includes by name. Only their adds and removals in a checked
 * declared list are recorded in the history. route-response.ts and followed-writes.ts check the others.
 *
 *     {"routes": {"similar": {"path": "/v1/users/{user}/similar/{film}"}}}
 */
import { z } from 'zod';
import { LIST_NAME_PATTERN } from '@app/contracts';
import { CommandError } from '@app/terminal';
import { parseJsonFile, readUserFile } from '../json-file.js';
import { suggestion } from '../suggestion.js';
import type { OwnRoute, OwnRoutes } from './action.js';
import type { CheckedList } from './checked-list.js';
import { DEFAULT_MIX, type Mix } from './load-plan.js';

const BODY_MAX_CHARACTERS = 64 * 1_024;
const BUILT_IN = Object.keys(DEFAULT_MIX);

const Path = z
  .string()
  .max(2_000)
  .regex(/^\/[^#]*$/, { error: 'expected a path such as /v1/users/{user}/similar/{film}, without a host or a fragment' })
  .refine((path) => !/[{}]|\/:\w/.test(path.replaceAll(/\{(user|film)\}/g, '')), {
    error: 'the only placeholders are {user} and {film}',
  })
  .transform((path) => path.toWellFormed().replaceAll(/[^!-~]+/g, encodeURIComponent));

const Json = z
  .json()
  .transform((body) => JSON.stringify(body))
  .refine((body) => body.length <= BODY_MAX_CHARACTERS, { error: `is longer than ${BODY_MAX_CHARACTERS} characters` });

const Expect = z
  .strictObject({
    /** The status. A status from 300 to 499 then counts as a success. */
    status: z.int().min(200).max(499).optional(),
    /** JSON that the body must contain. An object may have further fields, and an array further elements, in any order. */
    json: Json.optional(),
    /** JSON that the body must not contain, by the same rule. */
    without: Json.optional(),
    /** Text that the body must contain. */
    text: z.string().min(1).max(BODY_MAX_CHARACTERS).optional(),
  })
  .refine((expect) => Object.keys(expect).length > 0, { error: 'checks nothing: give status, json, without or text' });

const ReadBack = z.strictObject({
  /** The path and query of a `GET` request. */
  path: Path,
  /** The response that shows the effect of the write. Its `status` is 200 by default. */
  expect: Expect.transform((expect) => ({ ...expect, status: expect.status ?? 200 })),
  /** How long the effect may take to appear, up to a minute. */
  withinMs: z.int().min(0).max(60_000).default(1000),
  /** Whether the effect must last until the end of the drill. Set it to `false` if items expire or are evicted. */
  lasts: z.boolean().default(true),
});

const Route = z
  .strictObject({
    /** `GET`, `POST`, `PUT`, `PATCH` or `DELETE`. */
    method: z
      .string()
      .toUpperCase()
      .pipe(z.enum(['GET', 'POST', 'PUT', 'PATCH', 'DELETE']))
      .default('GET'),
    /** The path and query. A write under `/v1/users` must go to `{user}`. */
    path: Path,
    /** A JSON value, whose strings may contain `{user}` and `{film}`. */
    body: Json.optional(),
    /** Statuses that count as a success besides 2xx, such as `[404]`. */
    okStatuses: z.array(z.int().min(300).max(499)).default([]),
    /**
     * Text that marks a response as degraded. By default, a response is degraded if any field named `degraded` is `true` or a
     * non-empty array.
     */
    degradedIf: z.string().min(1).optional(),
    /** What a right response is. It does not apply to the `okStatuses`, unless it has a `status`. */
    expect: Expect.optional(),
    /** For a write, the read that must show its effect. */
    readBack: ReadBack.optional(),
    /** The names of all lists that the route writes, or `[]`. Required for a write if the drill [cannot export its test users](../drill/production.md#test-users). */
    writes: z
      .array(z.string().regex(LIST_NAME_PATTERN, { error: 'expected the name of a list' }))
      .max(100)
      .optional(),
  })
  .refine(({ method, readBack }) => method !== 'GET' || readBack === undefined, {
    path: ['readBack'],
    error: 'applies to a write: use expect for a GET request',
  })
  .refine(({ method, body }) => method !== 'GET' || body === undefined, {
    path: ['body'],
    error: 'a GET request cannot have a body',
  })
  .refine(({ method, path }) => method === 'GET' || !/^\/v1\/users\/\{user\}(\/favorites\b|\/?($|\?))/.test(path), {
    path: ['path'],
    error: 'changes the favorites that the drill checks: use add, remove or move in --mix',
  })
  .refine(({ method, path }) => method === 'GET' || !/^\/v1\/users\/(?!\{user\}([/?]|$))/.test(path), {
    path: ['path'],
    error: 'may change a real user: use /v1/users/{user}',
  });

const RoutesFile = z.strictObject({ routes: z.record(z.string(), Route) }).superRefine(({ routes }, context) => {
  for (const name of Object.keys(routes)) {
    const reject = (message: string): void => context.addIssue({ code: 'custom', path: ['routes', name], message });
    if (BUILT_IN.includes(name)) reject('is the name of a built-in operation');
    else if (!/^[a-z][a-z0-9-]{0,40}$/.test(name)) reject('expected a name of lowercase letters, digits and hyphens');
  }
});

/**
 * Returns the routes that the mix includes.
 * @throws CommandError if the file is invalid, or if it does not match the mix
 */
export function routesOf({ routes: file, mix }: { readonly routes?: string; readonly mix: Mix }): OwnRoutes {
  const declared = file === undefined ? {} : parseJsonFile(readUserFile(file), file, RoutesFile).routes;
  const known = [...BUILT_IN, ...Object.keys(declared)];
  const unknown = Object.keys(mix).find((name) => !known.includes(name));
  if (unknown !== undefined) {
    const hint = file === undefined ? ' (declare your own routes with --routes FILE)' : '';
    throw new CommandError(`--mix has the unknown operation ${JSON.stringify(unknown)}: ${suggestion(unknown, known)}${hint}`);
  }
  const included = Object.entries(declared).filter(([name]) => (mix[name] ?? 0) > 0);
  if (file !== undefined && included.length === 0)
    throw new CommandError(
      `--mix does not include any route from ${file}: add one, as in --mix list=60,add=20,${known[BUILT_IN.length] ?? 'NAME'}=20`,
    );
  return Object.fromEntries(included);
}

/** Returns the list in which a route adds or removes {film}, or undefined if the route does anything else. */
export function writtenItem({ method, path }: OwnRoute): { readonly list: string; readonly kind: 'add' | 'remove' } | undefined {
  const list = /^\/v1\/users\/\{user\}\/([a-z0-9-]+)\/\{film\}$/.exec(path)?.[1];
  if (list === undefined || (method !== 'PUT' && method !== 'DELETE')) return undefined;
  return { list, kind: method === 'PUT' ? 'add' : 'remove' };
}

/**
 * Marks the routes that add or remove an item of the checked list.
 * @throws CommandError if a route changes that list in another way, which the history cannot record
 */
export function withChecks(routes: OwnRoutes, list: CheckedList): OwnRoutes {
  const marked = Object.entries(routes).map(([name, route]): [string, OwnRoute] => {
    const [, target] = /^\/v1\/users\/\{user\}\/([^/?]+)/.exec(route.path) ?? [];
    if (list === undefined || route.method === 'GET' || target !== list.name) return [name, route];
    const checkedAs = writtenItem(route)?.kind;
    if (checkedAs !== undefined) return [name, { ...route, checkedAs }];
    throw new CommandError(`the route ${name} changes ${list.name}, which the drill checks: use add, remove or move in --mix`);
  });
  return Object.fromEntries(marked);
}
