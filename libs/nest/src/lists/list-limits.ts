/** Connects the declared lists of an application to the cluster's record of limits (libs/services/retention/README.md). */
import type { ProcessProblem } from '@app/metrics';
import { fullNameOf, partsOfRow, publishList } from '@app/privacy';
import { DeclaredLimits, type DeclaredList, fixedLimits, type LimitSource, type ListLimits, widest } from '@app/retention';
import { describeList, type ListDeclaration, listRow } from '@app/services';
import { commandTo } from '@app/terminal';
import type { Clock } from '@app/time';
import type { StoreConnection } from '../store/store-connection.js';

interface Declared {
  readonly limits: DeclaredLimits;
  readonly lists: Map<ListDeclaration, DeclaredList>;
}

const byConnection = new WeakMap<object, Declared>();

/** Returns null for the store of a test, which no other process shares. */
function declaredOn(connection: StoreConnection, clock: Clock): Declared | null {
  if (connection.servingEngine === undefined) return null;
  if (!byConnection.has(connection))
    byConnection.set(connection, { limits: new DeclaredLimits(connection.store, clock), lists: new Map() });
  return byConnection.get(connection)!;
}

const declarationOf = (list: ListDeclaration) => ({ key: listRow(list, 'any'), name: list.name, limits: widest([list.list]) });

/** Returns the limits of a list that the application serves, or null in a test. */
export function servedLimits(connection: StoreConnection, clock: Clock, list: ListDeclaration): DeclaredList | null {
  const declared = declaredOn(connection, clock);
  if (declared !== null && !declared.lists.has(list)) {
    const described = describeList(list);
    const served = declared.limits.declare({
      ...declarationOf(list),
      publish: (notice, context) => publishList(connection.store, described, context, notice),
    });
    declared.lists.set(list, served);
  }
  return declared?.lists.get(list) ?? null;
}

/** A follower only reads, so its declaration neither loosens a list nor deletes from it. */
export const followedLimits = (connection: StoreConnection, clock: Clock, list: ListDeclaration): LimitSource =>
  declaredOn(connection, clock)?.limits.declare(declarationOf(list)) ?? fixedLimits(list.list);

/** Reports each declared limit that is stricter than the one in force. */
export const limitProblemsOf = (connection: object): ProcessProblem[] =>
  (byConnection.get(connection)?.limits.waiting() ?? []).map(({ key, name, limits }) => ({
    kind: 'limit',
    detail:
      `the list ${name} keeps more than this process declares. Once every process has the new limit, run ` +
      commandTo('lists', 'tighten', fullNameOf(partsOfRow(key)!.list), ...flagsOf(limits)),
  }));

const flagsOf = ({ keepNewest, expireAfterMs }: ListLimits): string[] => [
  ...(keepNewest === undefined ? [] : ['--keep-newest', String(keepNewest)]),
  ...(expireAfterMs === undefined ? [] : ['--expire-after-ms', String(expireAfterMs)]),
];

export const declaredLimitsOf = (connection: object): ReturnType<DeclaredLimits['declared']> =>
  byConnection.get(connection)?.limits.declared() ?? [];
