/** Counts the operations that a verdict on the guarantees covers, and names those that it does not. */
import { counted } from '@app/terminal';
import type { OwnRoute } from '../load/action.js';
import { nameOf } from '../load/checked-list.js';
import type { Evidence } from './evidence.js';
import type { Figures } from './figures.js';

/**
 * Counts the acknowledged operations on the checked list, from the start of the load. If the mix has no operation on that list, it counts
 * none, because the drill's own background traffic says nothing about the load that was asked for.
 */
export function checkedFigures({ plan: { mix, routes = {} }, history, run, checks }: Evidence): Figures {
  const isInMix = mix.list + mix.add + mix.remove + mix.move > 0 || Object.values(routes).some(({ checkedAs }) => checkedAs);
  const checked = history.filter(({ outcome, startMs }) => isInMix && outcome === 'acknowledged' && startMs >= run.startMs);
  const reads = checked.filter(({ kind }) => kind === 'read').length;
  return {
    'checked.reads': reads,
    'checked.writes': checked.length - reads,
    'checked.updates': checked.filter(({ kind }) => kind === 'update').length,
    'checked.values': checks?.valuesChecked ?? 0,
  };
}

export const hasCheckedOperations = (figures: Figures): boolean => Boolean(figures['checked.reads'] || figures['checked.writes']);

/** Returns the guarantees that the run could not have violated, because it had no operation to which they apply. */
export function uncheckedGuarantees({ history, run, checks }: Evidence, figures: Figures): string[] {
  const acknowledged = history.filter(({ outcome }) => outcome === 'acknowledged');
  const reads = acknowledged.filter(({ kind }) => kind === 'read');
  const wasReadBack = (write: string): boolean => reads.length > 0 && acknowledged.some(({ kind }) => kind === write);
  const hasSessions = reads.some(({ keptToken }) => keptToken);
  const hasData = {
    'promises.addsLost': wasReadBack('add'),
    'promises.removedReturned': wasReadBack('remove'),
    'promises.updatesLost': wasReadBack('update'),
    'promises.wrongValues': figures['checked.values'] !== 0,
    'promises.writesWithoutEffect': checks?.routeWrites.some(({ isFollowed }) => isFollowed),
    'promises.readsWentBack': reads.length > 0,
    'promises.ownWritesUnseen': hasSessions,
    'promises.sessionsWentBack': hasSessions,
    'promises.notLinearizable': reads.some(({ level }) => level === 'LINEARIZABLE'),
    'promises.fromNowhere': reads.length > 0,
    'promises.falseClaims': run.claims.length > 0,
    'promises.lateWrites': figures['plain.abandonedWrites'] !== 0,
  };
  return Object.entries(hasData).flatMap(([figure, isChecked]) => (!isChecked && figures[figure] === 0 ? figure : []));
}

const AND = new Intl.ListFormat('en');
const OR = new Intl.ListFormat('en', { type: 'disjunction' });

/** What a run lacked if a guarantee was not checked. The other guarantees need only these or reads. */
const NEEDS: Readonly<Record<string, string>> = {
  'promises.addsLost': 'adds',
  'promises.removedReturned': 'removals',
  'promises.ownWritesUnseen': 'sessions',
  'promises.notLinearizable': 'linearizable reads',
  'promises.lateWrites': 'abandoned writes',
};

export const isUnfollowed = ({ method, readBack, checkedAs }: OwnRoute): boolean => method !== 'GET' && !readBack && !checkedAs;

/** Returns a sentence for each part of the load whose results the drill did not check. */
export function uncheckedOperations(evidence: Evidence, figures: Figures): string[] {
  const { plan, checks, notCompared, repeatsWrites } = evidence;
  const { list, omitted = [] } = plan;
  const routesWith = (has: (route: OwnRoute) => boolean): string | false => {
    const names = Object.entries(plan.routes ?? {}).flatMap(([name, route]) => (!route.checkedAs && has(route) ? name : []));
    return names.length > 0 && `the ${names.length === 1 ? 'route' : 'routes'} ${AND.format(names)}`;
  };
  const unfollowed = routesWith(isUnfollowed);
  const unread = routesWith(({ expect, output, readBack }) => (expect ?? output ?? readBack) === undefined);
  const onlyShape = routesWith(({ method, expect, output }) => method === 'GET' && expect === undefined && output !== undefined);
  const unjudged = [...Map.groupBy(checks?.routeWrites ?? [], ({ route }) => route)].flatMap(([route, writes]) => {
    const ofAll = `of ${counted(writes.length, 'write')} of the route ${route}`;
    const unseen = writes.filter(({ isFollowed }) => !isFollowed).length;
    const skipped = writes.filter(({ finalRead }) => finalRead === 'skipped' || finalRead === 'failed').length;
    return [
      unseen > 0 &&
        `The drill could not follow ${unseen} ${ofAll}, because another write interfered or had the same effect, or the read failed.`,
      skipped > 0 && `The drill did not read ${skipped} ${ofAll} again after the recovery, so they may have been lost.`,
    ];
  });
  const fleeting = routesWith(({ readBack }) => readBack?.lasts === false);
  const lacking = [
    ...uncheckedGuarantees(evidence, figures).flatMap((figure) => NEEDS[figure] ?? []),
    ...(list?.fields !== undefined && figures['checked.updates'] === 0 ? ['updates'] : []),
  ];
  const hasValues = list === undefined || 'value' in Object(JSON.parse(list.body));
  return [
    !hasCheckedOperations(figures) && `The guarantees were not checked, because the mix has no operation on ${nameOf(list)}.`,
    unfollowed && `The drill did not follow the writes of ${unfollowed}, for lack of a "readBack", so they may have been lost.`,
    ...unjudged,
    fleeting && `The drill did not check whether the writes of ${fleeting} lasted, because of "lasts": false.`,
    unread && `Only the status of ${unread} was checked, for lack of an "expect" or an output schema.`,
    onlyShape && `Only the output schema of ${onlyShape} was checked, for lack of an "expect".`,
    hasValues && !figures['checked.values'] && 'No stored value was checked.',
    Boolean(figures['checked.values']) &&
      !checks?.hasVariedValues &&
      'All items had the same value, so the drill could not notice a stale or misplaced value.',
    lacking.length > 0 && `The run had no ${OR.format(lacking)} to check.`,
    omitted.length > 0 && `The load had no ${OR.format(omitted)}, because the gateways do not serve them.`,
    notCompared !== undefined && `The replicas were not compared: ${notCompared}.`,
    repeatsWrites === null && 'The drill could not test whether the load balancer repeats writes.',
    blindTimeOf(evidence),
  ].filter((sentence) => typeof sentence === 'string');
}

/** Shorter stalls are common, and hide no outage that a user would notice. */
const NOTABLE_STALL_MS = 100;

function blindTimeOf({ run: { stalls } }: Evidence): string | false {
  const longestMs = Math.round(stalls.reduce((ms, { fromMs, toMs }) => Math.max(ms, toMs - fromMs), 0));
  return (
    longestMs >= NOTABLE_STALL_MS &&
    `The load generator stalled for up to ${longestMs} ms at a time, and could have missed an outage that short.`
  );
}

/** Returns a gap for each route whose read never judged a write, or could not have noticed that a fault lost one. */
export function unfollowedRoutes({ checks, spans }: Evidence): string[] {
  const undoMs = Math.min(...spans.map(({ healMs }) => healMs).filter(Number.isFinite));
  const remedy =
    'name the lists of each write route in "writes", put {user} and {film} in the path of the readBack, or raise --users';
  return [...Map.groupBy(checks?.routeWrites ?? [], ({ route }) => route)].flatMap(([route, writes]) => {
    if (!writes.some(({ isFollowed }) => isFollowed))
      return `no write of the route ${route} could be followed: check that its readBack succeeds, and ${remedy}`;
    const isCovered =
      writes.every(({ finalRead }) => finalRead === 'waived') ||
      writes.some(({ finalRead, settledMs }) => finalRead === 'judged' && settledMs < undoMs);
    return isCovered
      ? []
      : `no write of the route ${route} from before the undo was read again after the recovery; if later writes interfered, ${remedy}`;
  });
}
