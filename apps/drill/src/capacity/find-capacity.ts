/** Searches for the capacity with all zones up and with one lost, and combines the two results. */
import type { Answers } from '../report/drill-report.js';
import type { Outcome } from '../report/summary.js';
import { type SearchPolicy, type SearchResult, searchRate } from './rate-search.js';
import type { Trial } from './trial.js';

export interface CapacityPorts {
  /** @param isZoneLost whether to send the whole rate to the remaining zones */
  runTrial(ratePerS: number, isZoneLost: boolean): Promise<Trial>;
  /** Keeps the fault active while `work` runs. `notUndone` lists what did not recover afterwards. */
  withZoneLost<T>(work: () => Promise<T>): Promise<{ readonly result: T; readonly notUndone: readonly string[] }>;
}

export interface Demand {
  /**
   * The rate that other clients sent before the search, with `--context` or `--data`. Null if it is unknown, or at most 2
   * requests per second per gateway, which allows for health checks.
   */
  readonly servedPerS: number | null;
  /** The rate that the user says the cluster must serve. */
  readonly requiredPerS: number | null;
}

export interface Capacity extends Demand {
  readonly outcome: Outcome;
  readonly guarantees: Answers['promises'];
  /** The search with all zones up. */
  readonly allZones: SearchResult;
  /** The same with a zone lost. Null if no rate met the goals with all zones up, or if a guarantee was violated. */
  readonly zoneLost: SearchResult | null;
  /** The lower of the two rates plus `servedPerS`, since the trials ran on top of that traffic. Null if a search found no rate. */
  readonly capacityPerS: number | null;
  /** The fraction by which the capacity exceeds `requiredPerS`, or else `servedPerS`. Null if either side is unknown. */
  readonly headroom: number | null;
  /** Whether the true capacity may be higher, because something other than the cluster ended the search. */
  readonly isLowerBound: boolean;
  /** What did not recover after the fault. */
  readonly notUndone: readonly string[];
}

export async function findCapacity(policy: SearchPolicy, demand: Demand, ports: CapacityPorts): Promise<Capacity> {
  const allZones = await searchRate(policy, (rate) => ports.runTrial(rate, false));
  if (allZones.ratePerS === 0 || guaranteesOf([allZones]) === 'broken') return capacityOf(allZones, null, demand, []);
  // Two of three zones should serve about two thirds of the rate, so half of it is a safe start.
  const fromHalf = { ...policy, startPerS: Math.ceil(allZones.ratePerS / 2), growth: Math.min(policy.growth, 1.5) };
  const { result, notUndone } = await ports.withZoneLost(() => searchRate(fromHalf, (rate) => ports.runTrial(rate, true)));
  return capacityOf(allZones, result, demand, notUndone);
}

export const isClusterLimit = ({ limit }: SearchResult): boolean => limit === 'missed' || limit === 'stopped';

/** Evaluates one search. Without a required rate, any rate passes, provided that the cluster or `--max-rate` set the limit. */
export function outcomeOfSearch(search: SearchResult, { servedPerS, requiredPerS }: Demand): Outcome {
  const isEnough =
    search.ratePerS > 0 &&
    (requiredPerS === null
      ? isClusterLimit(search) || search.limit === 'max-rate'
      : search.ratePerS + (servedPerS ?? 0) >= requiredPerS);
  return isEnough ? 'passed' : isClusterLimit(search) ? 'failed' : 'not measured';
}

function capacityOf(
  allZones: SearchResult,
  zoneLost: SearchResult | null,
  demand: Demand,
  notUndone: readonly string[],
): Capacity {
  const searches = zoneLost === null ? [allZones] : [allZones, zoneLost];
  const guarantees = guaranteesOf(searches);
  const outcomes = searches.map((search) => outcomeOfSearch(search, demand));
  const isFailed = outcomes.includes('failed') || guarantees === 'broken' || notUndone.length > 0;
  const lowestPerS = Math.min(allZones.ratePerS, zoneLost?.ratePerS ?? 0);
  const capacityPerS = lowestPerS === 0 ? null : lowestPerS + (demand.servedPerS ?? 0);
  const demandPerS = demand.requiredPerS ?? demand.servedPerS;
  return {
    outcome: isFailed ? 'failed' : outcomes.includes('not measured') || guarantees !== 'kept' ? 'not measured' : 'passed',
    guarantees,
    capacityPerS,
    headroom: capacityPerS === null || demandPerS === null ? null : capacityPerS / demandPerS - 1,
    isLowerBound: !searches.some((search) => search.ratePerS === lowestPerS && isClusterLimit(search)),
    ...demand,
    allZones,
    zoneLost,
    notUndone,
  };
}

function guaranteesOf(searches: readonly SearchResult[]): Answers['promises'] {
  const all = searches.flatMap(({ trials }) => trials.map(({ guarantees }) => guarantees));
  return all.includes('broken') ? 'broken' : all.includes('not checked') ? 'not checked' : 'kept';
}
