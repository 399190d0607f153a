/** A cache drill requires a cluster with caches, and load on a cached route. */
import type { DrillOptions } from '../drill-options.js';
import type { LoadPlan } from '../load/load-plan.js';
import { type DrillScript, targetsCache } from '../script/drill-script.js';
import { isCacheDrill } from '../script/named-drills.js';

const COUNT = 'favorites-count';

/** Whether a fault of the run targets a cache. */
export const usesCache = ({ drills }: DrillOptions, scripts: readonly DrillScript[]): boolean =>
  drills.some(isCacheDrill) || scripts.some(({ steps }) => steps.some(({ fault }) => targetsCache(fault)));

/** Makes two thirds of the requests read a favorites count, unless the mix already has a weight for that route. */
export function withCounts({ mix, routes }: Pick<LoadPlan, 'mix' | 'routes'>): Pick<LoadPlan, 'mix' | 'routes'> {
  const others = Object.values(mix).reduce((sum, weight) => sum + weight, 0);
  return {
    mix: { ...mix, [COUNT]: mix[COUNT] || 2 * others },
    routes: { [COUNT]: { method: 'GET', path: '/v1/films/{film}/favorites-count', okStatuses: [] }, ...routes },
  };
}
