/** Presents the result of a capacity search in the terminal, as an HTML page, and to CI. */
import { counted } from '@app/terminal';
import type { Check, PartialResults, Suite } from '../ci/suite.js';
import { type DrillEnvironment, releasesText } from '../report/drill-environment.js';
import { escaped } from '../report/plot.js';
import { cssOf, documentOf, environmentSection, table, textCell } from '../report/report-page.js';
import { numberText } from '../report/report-table.js';
import { type Capacity, isClusterLimit, outcomeOfSearch } from './find-capacity.js';
import type { SearchResult } from './rate-search.js';
import { CAPACITY, type Trial } from './trial.js';

/** The content of the JSON report. */
export interface CapacityReport extends Capacity {
  readonly format: 1;
  readonly drill: typeof CAPACITY;
  readonly lostZone: string;
  /** Such as "overall.p99Ms <= 100". */
  readonly goals: readonly string[];
  readonly durationS: number;
  readonly environment: DrillEnvironment;
}

const RESULTS = { held: 'held', missed: 'missed', generator: 'generator limit', stopped: 'stopped', unmeasured: 'not measured' };
const CHECKS = { passed: 'pass', failed: 'missed', 'not measured': 'open' } as const;
const GUARANTEES = { kept: 'pass', broken: 'missed', 'not checked': 'open' } as const;

export const TRIAL_HEADER = ['per second', 'p50 ms', 'p99 ms', 'error rate', 'generator busy', 'result'];

export function cellsOfTrial({ ratePerS, figures, result, reason }: Trial): string[] {
  const busyShare = figures['generator.busyShare'] ?? null;
  return [
    String(ratePerS),
    ...['p50Ms', 'p99Ms', 'errorRate'].map((name) => numberText(figures[`overall.${name}`] ?? null)),
    busyShare === null ? '-' : `${Math.round(100 * busyShare)}%`,
    [RESULTS[result], reason].filter(Boolean).join(': '),
  ];
}

const searchesOf = ({ allZones, zoneLost, lostZone }: CapacityReport): { name: string; search: SearchResult }[] => [
  { name: 'All zones up', search: allZones },
  ...(zoneLost === null ? [] : [{ name: `One zone lost (${lostZone})`, search: zoneLost }]),
];

function textOfSearch(search: SearchResult): string {
  const { ratePerS, limit, reason } = search;
  const rate =
    ratePerS === 0 ? 'no rate met the goals' : `${isClusterLimit(search) ? '' : 'at least '}${ratePerS} requests per second`;
  const advice = '. The load generator was the limit, not the cluster: raise --generators, or run the drill on another machine';
  return `${rate}; ${reason}${limit === 'generator' ? advice : ''}`;
}

function textOfHeadroom({ headroom, capacityPerS, requiredPerS, servedPerS, isLowerBound }: CapacityReport): string {
  if (capacityPerS === null) return 'unknown';
  if (headroom === null) return 'unknown, because the current traffic is unknown or negligible: pass --required-rate';
  const demand =
    requiredPerS === null ? `the ${servedPerS} per second that it serves now` : `the required ${requiredPerS} per second`;
  const included = servedPerS === null ? '' : `, including ${servedPerS} from other clients`;
  const atLeast = isLowerBound ? 'at least ' : '';
  const percent = Math.floor(100 * headroom + 1e-9);
  const margin = percent < 0 ? `${isLowerBound ? 'at most' : 'none,'} ${-percent}% below` : `${atLeast}${percent}% over`;
  return `${margin} ${demand}; the cluster can lose a zone at ${atLeast}${capacityPerS} per second${included}`;
}

/** Returns the conclusions, one sentence each. */
export const conclusionsOf = (report: CapacityReport): string[] => [
  ...searchesOf(report).map(({ name, search }) => `${name}: ${textOfSearch(search)}`),
  ...(report.zoneLost === null ? ['One zone lost: not tried'] : []),
  `Headroom: ${textOfHeadroom(report)}`,
  `Goals: ${report.goals.join(', ')}`,
  `Guarantees: ${report.guarantees}`,
  ...report.notUndone.map((problem) => `Not recovered: ${problem}`),
];

const tablesOf = (allZones: readonly Trial[], zoneLost: readonly Trial[]): NonNullable<Suite['tables']> =>
  [allZones, zoneLost].flatMap((trials, index) =>
    trials.length === 0
      ? []
      : {
          title: `Trials with ${index === 0 ? 'all zones up' : 'one zone lost'}`,
          rows: [TRIAL_HEADER, ...trials.map(cellsOfTrial)],
        },
  );

/** Presents the completed trials of a search that has not finished. */
export function partialResultsOf(allZones: readonly Trial[], zoneLost: readonly Trial[]): PartialResults {
  const reasons = [allZones, zoneLost].flatMap((trials, index) => {
    if (trials.length === 0) return [];
    const heldPerS = Math.max(0, ...trials.filter(({ result }) => result === 'held').map(({ ratePerS }) => ratePerS));
    const found =
      heldPerS === 0 ? 'no rate met the goals' : `the highest rate that met the goals was ${heldPerS} requests per second`;
    return `${index === 0 ? 'All zones up' : 'One zone lost'}: ${counted(trials.length, 'trial')} completed; ${found}`;
  });
  return { reasons, tables: tablesOf(allZones, zoneLost) };
}

export function suiteOfCapacity(report: CapacityReport): Suite {
  const { outcome, requiredPerS, servedPerS, guarantees, durationS, environment } = report;
  const check = (name: string, search: SearchResult | null): Check => ({
    name,
    result: search === null ? 'open' : CHECKS[outcomeOfSearch(search, report)],
    measured: search === null ? '-' : String(search.ratePerS && search.ratePerS + (servedPerS ?? 0)),
    target: requiredPerS === null ? '> 0' : `>= ${requiredPerS}`,
    reason: search === null ? 'not tried' : textOfSearch(search),
  });
  return {
    name: CAPACITY,
    outcome,
    reasons: conclusionsOf(report),
    checks: [
      check('requests per second with all zones up', report.allZones),
      check('requests per second with one zone lost', report.zoneLost),
      { name: 'guarantees', result: GUARANTEES[guarantees], measured: guarantees, target: 'kept' },
    ],
    tables: tablesOf(report.allZones.trials, report.zoneLost?.trials ?? []),
    durationS,
    environment,
  };
}

export const pageOfCapacity = (report: CapacityReport): string =>
  documentOf('Capacity', [
    `<h1>Capacity: <span class="${cssOf(report.outcome)}">${report.outcome}</span></h1>`,
    `<p class="note">${escaped(releasesText(report.environment))}</p>`,
    ...conclusionsOf(report).map((sentence) => `<p>${escaped(sentence).replace(/^[^:]+:/, '<b>$&</b>')}.</p>`),
    ...searchesOf(report).flatMap(({ name, search }) => [
      `<h2>${escaped(name)}</h2>`,
      table(
        TRIAL_HEADER,
        search.trials.map((trial) => cellsOfTrial(trial).map(textCell)),
      ),
    ]),
    environmentSection(report.environment),
  ]);
