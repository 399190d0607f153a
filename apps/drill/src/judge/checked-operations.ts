/** Counts the operations that a verdict on the guarantees covers. */
import type { Evidence } from './evidence.js';
import type { Figures } from './figures.js';

/**
 * Counts the acknowledged operations on the checked list, from the start of the load. If the mix has no operation on that list, it counts
 * none, because the drill's own background traffic says nothing about the load that was asked for.
 */
export function checkedFigures({ plan: { mix, routes = {} }, history, run }: Evidence): Figures {
  const isInMix = mix.list + mix.add + mix.remove + mix.move > 0 || Object.values(routes).some(({ checkedAs }) => checkedAs);
  const checked = history.filter(({ outcome, startMs }) => isInMix && outcome === 'acknowledged' && startMs >= run.startMs);
  const reads = checked.filter(({ kind }) => kind === 'read').length;
  return {
    'checked.reads': reads,
    'checked.writes': checked.length - reads,
    'checked.updates': checked.filter(({ kind }) => kind === 'update').length,
  };
}

export const hasCheckedOperations = (figures: Figures): boolean => Boolean(figures['checked.reads'] || figures['checked.writes']);

/** Returns the guarantees that the run could not have violated, because it had no operation to which they apply. */
export function uncheckedGuarantees({ history, run }: Evidence, figures: Figures): string[] {
  const acknowledged = history.filter(({ outcome }) => outcome === 'acknowledged');
  const reads = acknowledged.filter(({ kind }) => kind === 'read');
  const wasReadBack = (write: string): boolean => reads.length > 0 && acknowledged.some(({ kind }) => kind === write);
  const hasSessions = reads.some(({ keptToken }) => keptToken);
  const hasData = {
    'promises.addsLost': wasReadBack('add'),
    'promises.removedReturned': wasReadBack('remove'),
    'promises.updatesLost': wasReadBack('update'),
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

/** Returns a sentence for each part of the load whose results the drill did not check. */
export function uncheckedOperations({ plan: { routes = {} } }: Evidence): string[] {
  return Object.entries(routes).flatMap(([name, { checkedAs }]) =>
    checkedAs === undefined ? `Only the status of the route ${name} was checked.` : [],
  );
}
