/** Checks that the drill can use the REST API, and reads what the API offers. These requests change nothing. */
import { codeIn, type HttpAnswer, payloadOf } from '@app/client/core';
import { CommandError } from '@app/terminal';
import { PAGE } from '../load/action.js';
import { type DeclaredList, listPath, nameOf, parseJson, payloadIn } from '../load/checked-list.js';
import { zoneIn } from '../load/node-http.js';
import { isMadeUpFilm } from '../load/population.js';
import { requestOnce } from './entrance.js';
import type { Schema } from './sample-value.js';
import { newUserPrefix } from './test-users.js';
import type { TestedCluster } from './tested-cluster.js';

export type Api = Pick<TestedCluster, 'gateways' | 'access'>;

export const get = ({ gateways, access }: Api, path: string, url = gateways[0]![0]!): Promise<HttpAnswer> =>
  requestOnce(url, access, { method: 'GET', path, headers: {} });

/** @throws CommandError unless every gateway lets the drill read the list of a test user */
export async function requireAccess(api: Api, list?: Pick<DeclaredList, 'name'>): Promise<void> {
  const check = async (url: string): Promise<void> => {
    const response = await get(api, listPath(list, `${newUserPrefix()}0`), url);
    const { status, body, headers } = response;
    const page = jsonIn<object>(response);
    // An empty page shows renamed fields only in the name of its cursor.
    const isPage = Array.isArray(Object(page).items) && !('next_cursor' in page!);
    // A server error may be temporary. If it is not, filling the lists reports it.
    if (isPage || status === 429 || status >= 500) return;
    if (page !== null && zoneIn(headers['served-by']) !== null)
      throw new CommandError(
        `an interceptor or a proxy changes the lists of ${url}, so the drill cannot read them: ${body.slice(0, 100)}`,
      );
    const remedy = 'set TRIPTYCH_TOKEN to a token with the role triptych-service';
    if (status === 401 && api.access.token === undefined) throw new CommandError(`${url} requires an access token: ${remedy}`);
    if (status === 401) throw new CommandError(`${url} rejected the token in TRIPTYCH_TOKEN; the gateway's log has the reason`);
    if (status === 403) throw new CommandError(`${url} denied access to the lists of the test users: ${remedy}`);
    if (codeIn(body) === 'ROUTE_UNKNOWN')
      throw new CommandError(`${url} does not serve the list ${nameOf(list)}: name one of its declared lists with --list`);
    throw new CommandError(
      `${url} responded with ${status} ${codeIn(body) ?? ''}`.trim() + ' instead of a list: is it the URL of a gateway?',
    );
  };
  await Promise.all([...new Set(api.gateways.flat())].map(check));
}

/** The parts of an OpenAPI description that the drill reads. */
export interface Description {
  readonly paths: Readonly<Record<string, Readonly<Record<string, DescribedOperation | undefined>>>>;
  readonly components?: { readonly schemas?: Readonly<Record<string, Schema>> };
}

interface DescribedOperation {
  readonly operationId?: string;
  readonly requestBody?: DescribedBody;
  readonly responses?: Readonly<Record<string, DescribedBody>>;
}

interface DescribedBody {
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
}

/** Returns the member in which an interceptor wraps the responses, if there is one. */
export async function envelopeOf(api: Api, list: Pick<DeclaredList, 'name'> | undefined): Promise<string | undefined> {
  const body = parseJson((await get(api, listPath(list, `${newUserPrefix()}0`))).body);
  return Object.entries(Object(body)).find(([, member]) => member === payloadOf(body))?.[0];
}

/** Returns null if a gateway or a proxy hides the description. */
export async function descriptionOf(api: Api): Promise<Description | null> {
  const description = jsonIn<Description>(await get(api, '/docs/json'));
  if (description?.paths === undefined) return null;
  // An application's own description includes its global prefix.
  const paths = Object.entries(description.paths).map(([path, item]) => [path.replace(/^.+(?=\/v1\/users\/)/, ''), item]);
  return { ...description, paths: Object.fromEntries(paths) };
}

/** Returns the ids of the first films in the catalog. A list never has more films than one page. */
export async function catalogOf(api: Api): Promise<string[]> {
  const films = jsonIn<{ items?: { id: string }[] }>(await get(api, `/v1/films?limit=${PAGE}`))?.items ?? [];
  return films.map(({ id }) => id).filter((id) => !isMadeUpFilm(id));
}

function jsonIn<T>({ status, body }: HttpAnswer): T | null {
  try {
    return status === 200 ? payloadIn<T>(body) : null;
  } catch {
    return null;
  }
}
