/** Makes sure that the users of a drill are removed, by this process or by its guard process. */
import { commandTo, shellQuoted } from '@app/terminal';
import type { DrillOptions } from './drill-options.js';
import { type DrillPorts, inPhase } from './drill-ports.js';
import type { LoadPlan } from './load/load-plan.js';
import { newUserPrefix } from './target/test-users.js';
import type { TestedCluster } from './target/tested-cluster.js';

/** Returns a new prefix for user ids, and registers the removal of those users. Call it before the first write. */
export function addTestUsers(
  { kind, gateways, access }: TestedCluster,
  { users, setUpPerS, list, routes = {} }: Pick<LoadPlan, 'users' | 'setUpPerS' | 'list' | 'routes'>,
  { undoList, output }: DrillPorts,
): string {
  const userPrefix = newUserPrefix();
  const hasOtherLists = Object.keys(routes).length > 0;
  if (kind === 'temporary') return userPrefix;
  undoList.add({ kind: 'clear', userPrefix, users, gateways, access, setUpPerS, list, hasOtherLists });
  output.print(`      the ids of the test users begin with ${userPrefix}`);
  return userPrefix;
}

/** Removes all registered users, and returns whether that succeeded. Call it after the load has ended and the faults are undone. */
export async function removeTestUsers(options: DrillOptions, { undoList, output }: DrillPorts): Promise<boolean> {
  const due = undoList.due.filter((undo) => undo.kind === 'clear');
  let isComplete = true;
  for (const undo of due) {
    await inPhase(output, 'removing the test users', undoList.undo([undo])).catch((error: Error) => {
      isComplete = false;
      // The removal has already been retried. Another retry by the guard process would only keep standard error open.
      undoList.forget([undo]);
      const { context, data, target, ca } = options;
      const flags = Object.entries({
        context,
        data,
        target: target?.join(','),
        ca,
        users: undo.users,
        list: undo.list?.name,
      }).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, shellQuoted(String(value))]));
      output.warn(`${error.message}. To try again, run ${commandTo('drill', '--clean', undo.userPrefix, ...flags)}`);
    });
  }
  if (due.length > 0 && isComplete) output.print('all test users are removed');
  return isComplete;
}
