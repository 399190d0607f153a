/** Makes sure that the users of a drill are removed, by this process or by its guard process. */
import { CommandError, commandTo, shellQuoted } from '@app/terminal';
import { type DrillOptions, textOfMix } from './drill-options.js';
import { type DrillPorts, inPhase } from './drill-ports.js';
import type { OwnRoutes } from './load/action.js';
import { itemsIn, listPath } from './load/checked-list.js';
import type { LoadPlan } from './load/load-plan.js';
import { writtenItem } from './load/own-routes.js';
import { declaredListsIn, isReadOnly } from './target/choose-list.js';
import { type Api, type Description, get } from './target/rest-api.js';
import { newUserPrefix } from './target/test-users.js';
import type { TestedCluster } from './target/tested-cluster.js';

const FILM_LISTS = ['favorites', 'bookmarks', 'ratings'];

/**
 * Finds out how the cleanup can reach what custom routes write. An application's credential does not allow an export, so the drill then
 * clears every list that it knows of.
 * @returns those lists, or undefined if an export will name them
 * @throws CommandError if a route writes to lists that the drill could not clear
 */
export async function listsToClear(api: Api, description: Description | null, routes: OwnRoutes): Promise<string[] | undefined> {
  const own = Object.entries(routes);
  for (const [name, { writes = [] }] of own)
    for (const list of writes)
      if (await isReadOnly(api, list))
        throw new CommandError(`the route ${name} writes ${list}, which the drill could not clear: that list is read-only`);
  const user = `${newUserPrefix()}0`;
  const exported = await get(api, `/v1/users/${user}/export`);
  if (exported.status === 200) return undefined;
  const named = own.flatMap(([, route]) => route.writes ?? writtenItem(route)?.list ?? []);
  const lists: string[] = [];
  for (const name of new Set([...named, ...declaredListsIn(description ?? { paths: {} }), ...FILM_LISTS])) {
    const { status, body } = await get(api, listPath({ name }, user));
    if (status === 429 || (status >= 500 && !FILM_LISTS.includes(name)))
      throw new CommandError(`cannot tell whether the drill could clear the list ${name}: the gateway responded with ${status}`);
    if (status === 200 && body.includes('"nextCursor"') && itemsIn(body, { name }) !== null) lists.push(name);
  }
  for (const [name, route] of own) {
    const unreachable = route.writes?.find((list) => !lists.includes(list));
    if (unreachable !== undefined)
      throw new CommandError(
        `the route ${name} writes ${unreachable}, which the drill could not clear: the gateway does not serve that list`,
      );
    // The description does not help, because it omits the lists that have no routes.
    const isKnown = route.method === 'GET' || route.writes !== undefined || lists.includes(writtenItem(route)?.list ?? '');
    if (!isKnown)
      throw new CommandError(
        `the drill could not remove what the route ${name} writes, because the export of a test user responded with ${exported.status}: name the route's lists in "writes", or give [] if it writes none`,
      );
  }
  return lists;
}

/** Returns a new prefix for user ids, and registers the removal of those users. Call it before the first write. */
export function addTestUsers(
  { kind, gateways, access }: TestedCluster,
  { users, setUpPerS, list, otherLists, routes = {} }: Pick<LoadPlan, 'users' | 'setUpPerS' | 'list' | 'otherLists' | 'routes'>,
  { undoList, output }: DrillPorts,
): string {
  const userPrefix = newUserPrefix();
  const hasOtherLists = Object.keys(routes).length > 0;
  if (kind === 'temporary') return userPrefix;
  undoList.add({ kind: 'clear', userPrefix, users, gateways, access, setUpPerS, list, hasOtherLists, otherLists });
  output.print(`      the ids of the test users begin with ${userPrefix}`);
  return userPrefix;
}

/**
 * Removes all registered users. Call it after the load has ended and the faults are undone.
 * @returns for each removal that failed, what is left and the command that removes it
 */
export async function removeTestUsers(options: DrillOptions, { undoList, output }: DrillPorts): Promise<string[]> {
  const due = undoList.due.filter((undo) => undo.kind === 'clear');
  const leftBehind: string[] = [];
  for (const undo of due) {
    await inPhase(output, 'removing the test users', undoList.undo([undo])).catch((error: Error) => {
      // The removal has already been retried. Another retry by the guard process would only keep standard error open.
      undoList.forget([undo]);
      const { context, data, target, ca, routes } = options;
      const flags = Object.entries({
        context,
        data,
        target: target?.join(','),
        ca,
        users: undo.users,
        list: undo.list?.name,
        ...(routes !== undefined && { routes, mix: textOfMix(options.mix) }),
      }).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, shellQuoted(String(value))]));
      leftBehind.push(`${error.message}. To try again, run ${commandTo('drill', '--clean', undo.userPrefix, ...flags)}`);
      output.warn(leftBehind.at(-1)!);
    });
  }
  if (due.length > 0 && leftBehind.length === 0) output.print('all test users are removed');
  return leftBehind;
}
