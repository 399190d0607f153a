/** Chooses the list that a drill checks, from its options and from what the gateways serve. These requests change nothing. */
import { codeIn, type HttpAnswer } from '@app/client/core';
import { CommandError } from '@app/terminal';
import type { DrillOptions } from '../drill-options.js';
import type { OwnRoutes } from '../load/action.js';
import { type CheckedList, type DeclaredList, listPath } from '../load/checked-list.js';
import { writtenItem } from '../load/own-routes.js';
import { suggestion } from '../suggestion.js';
import { requestOnce } from './entrance.js';
import { type Api, type Description, requireAccess } from './rest-api.js';
import { fieldChoices, FIELDS_MAX, sampleOf, type Schema, variantsOf } from './sample-value.js';
import { newUserPrefix } from './test-users.js';

const ITEM_PATH = /^\/v1\/users\/\{userId\}\/([a-z0-9-]+)\/\{itemId\}$/;

export const declaredListsIn = ({ paths }: Description): string[] =>
  Object.keys(paths).flatMap((path) => (paths[path]!['put'] && ITEM_PATH.exec(path)?.[1]) || []);

export const schemaOfAdd = (description: Description | null, name: string): Schema | undefined =>
  description?.paths[`/v1/users/{userId}/${name}/{itemId}`]?.['put']?.requestBody?.content?.['application/json']?.schema;

/**
 * @param description null if the gateways hide it
 * @param routes the custom routes in the mix
 * @throws CommandError unless every gateway lets the drill read the list of a test user
 */
export async function chooseList(
  api: Api,
  description: Description | null,
  { list: given, value, mix, clean }: Pick<DrillOptions, 'list' | 'value' | 'mix' | 'clean'>,
  routes: OwnRoutes = {},
): Promise<CheckedList> {
  const paths = description?.paths ?? {};
  const declared = declaredListsIn({ paths });
  const hasFavorites = description === null || '/v1/users/{userId}/favorites' in paths;
  const ownAdds = Object.values(routes).flatMap((route) => {
    const written = writtenItem(route);
    return written?.kind === 'add' && declared.includes(written.list) ? { name: written.list, body: route.body } : [];
  });
  const own = !hasFavorites || mix.add + mix.remove + mix.move === 0 ? ownAdds[0]?.name : undefined;
  const name = given ?? own ?? (hasFavorites ? undefined : declared[0]) ?? 'favorites';
  if (name === 'favorites') {
    if (value !== undefined) throw new CommandError('--value applies to a declared list: name one with --list');
    await requireAccess(api);
    return undefined;
  }
  if (!declared.includes(name) && (await isReadOnly(api, name)))
    throw new CommandError(`the list ${name} is read-only, so the drill cannot write it: name another list with --list`);
  if (description !== null && !declared.includes(name)) {
    const hint = declared.length === 0 ? 'it serves none' : suggestion(name, declared);
    throw new CommandError(`the gateway has no declared list ${JSON.stringify(name)}: ${hint}`);
  }
  await requireAccess(api, { name });
  const item = paths[`/v1/users/{userId}/${name}/{itemId}`];
  const schema = schemaOfAdd(description, name);
  const body =
    value === undefined
      ? (ownAdds.find((add) => add.name === name)?.body ??
        JSON.stringify(sampleOf(schema, description?.components?.schemas) ?? {}))
      : `{"value":${value}}`;
  const status = item === undefined ? await statusOfMove(api, name) : null;
  const isFixed = item === undefined ? status === 405 : !('patch' in item);
  const isMap = isFixed || status === 400 || item?.['put']?.operationId?.startsWith('set');
  const patch = item?.['patch']?.requestBody?.content?.['application/json']?.schema;
  const fields = (description?.components?.schemas?.[patch?.$ref?.split('/').at(-1) ?? ''] ?? patch)?.properties?.['fields'];
  const mayProbe = status === 400 && clean === undefined;
  const choices = fields ? fieldChoices(fields) : mayProbe && (await probeFields(api, name, body));
  return { name, kind: isMap ? 'map' : 'set', body, ...(isFixed && { isFixed }), ...(choices && { fields: choices }) };
}

export async function isReadOnly(api: Api, name: string): Promise<boolean> {
  const { status, headers } = await patchAbsentItem(api, name, 'set', { position: 'first' });
  return status === 405 && headers['allow'] === 'GET, HEAD';
}

/** Moves an item in an empty set. That fails with 404, but for a map with 400, or with 405 if the list has no PATCH route. */
async function statusOfMove(api: Api, name: string): Promise<number> {
  const { status, body } = await patchAbsentItem(api, name, 'set', { position: 'first' });
  if ([400, 404, 405].includes(status)) return status;
  throw new CommandError(
    `cannot tell whether ${name} is a set or a map: the gateway responded with ${status} ${codeIn(body) ?? ''}`,
  );
}

/** Whether the gateways move items for the drill. An application may deny that, or report an absent item with an error of its own. */
export async function servesMoves(api: Api, { name, kind, isFixed }: DeclaredList): Promise<boolean> {
  if (isFixed) return false;
  const { status, body } = await patchAbsentItem(api, name, kind, { position: 'first' });
  return status === 404 && (codeIn(body) ?? 'ITEM_NOT_FOUND') === 'ITEM_NOT_FOUND';
}

/** Without a description, finds a second value for the fields of an add's body. Returns null if the map accepts no such update. */
async function probeFields(api: Api, name: string, body: string): Promise<Record<string, readonly unknown[]> | null> {
  const found = new Map<string, readonly unknown[]>();
  const { value } = JSON.parse(body) as { readonly value?: unknown };
  for (const [field, given] of typeof value === 'object' ? Object.entries(value ?? {}) : [])
    for (const other of variantsOf(given)) {
      if (found.has(field) || found.size === FIELDS_MAX) break;
      const { status } = await patchAbsentItem(api, name, 'map', { fields: { [field]: other } });
      // Only a valid update reaches the store, which may still be activating updates.
      if (status === 404 || status >= 500) found.set(field, [given, other]);
    }
  return found.size === 0 ? null : Object.fromEntries(found);
}

function patchAbsentItem({ gateways, access }: Api, name: string, kind: 'set' | 'map', body: object): Promise<HttpAnswer> {
  const path = `${listPath({ name }, `${newUserPrefix()}0`)}/none?kind=${kind}`;
  return requestOnce(gateways[0]![0]!, access, { method: 'PATCH', path, headers: {}, body: JSON.stringify(body) });
}
