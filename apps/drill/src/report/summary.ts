/** The paragraph that opens a report. It names no measurement, so that it can be forwarded to someone who has never run a drill. */
import { counted } from '@app/terminal';
import type { Evidence } from '../judge/evidence.js';
import type { Verdict } from '../judge/verdict.js';
import { nameOf } from '../load/checked-list.js';

/** Each part consists of whole sentences. */
export interface Summary {
  readonly done: readonly string[];
  readonly noticed: readonly string[];
  readonly notChecked: readonly string[];
}

export type Outcome = 'passed' | 'failed' | 'not measured';
type Guarantees = 'kept' | 'broken' | 'not checked';

const NAMED_MAX = 3;
const AND = new Intl.ListFormat('en');

const firstOf = (all: readonly string[]): string =>
  AND.format(all.length > NAMED_MAX ? [...all.slice(0, NAMED_MAX), `${all.length - NAMED_MAX} more`] : all);

export function summaryOf(evidence: Evidence, verdict: Verdict, promises: Guarantees): Summary {
  const gaps = verdict.faultsOfTheDrill.map((gap) => `The drill is inconclusive: ${gap}.`);
  return {
    done: done(evidence, verdict),
    noticed: [...noticed(verdict), ...keptOrBroken(evidence, verdict, promises)],
    notChecked: [...gaps, ...verdict.notChecked],
  };
}

const RESULTS: Readonly<Record<Outcome, string>> = { passed: 'Passed.', failed: 'Failed.', 'not measured': 'Inconclusive.' };

export const paragraphOf = ({ done, noticed, notChecked }: Summary, outcome: Outcome): string =>
  [RESULTS[outcome], ...done, ...noticed, ...notChecked].join(' ');

function done({ script, plan, spans, zones }: Evidence, { stopReason, faults: observations = [] }: Verdict): string[] {
  const seen = observations
    .flatMap(({ result, checks }) => (result === 'observed' ? checks : []))
    .filter(({ result }) => result === 'seen');
  const effects = [...new Set(seen.map(({ expected }) => expected))];
  const faults = [...Map.groupBy(spans, ({ what }) => what)].map(([what, all]) => {
    const seconds = all.reduce((sum, { inForceMs, healMs }) => sum + (healMs - inForceMs) / 1_000, 0);
    return `"${what}"${all.length > 1 ? ` ${all.length} times` : ''}${seconds >= 0.5 ? ` for ${Math.round(seconds)} s` : ''}`;
  });
  const load = `${Math.round(plan.ratePerS)} requests per second from ${counted(plan.users, 'test user')}`;
  return [
    `The drill ${script.name} sent ${load} to ${counted(zones.length, 'zone')} for ${Math.round(script.durationS)} s.`,
    faults.length === 0
      ? 'It injected no fault.'
      : `Its ${faults.length === 1 ? 'fault was' : 'faults were'} ${firstOf(faults)}.`,
    ...(effects.length === 0 ? [] : [`It observed that ${firstOf(effects)}.`]),
    ...(stopReason === undefined ? [] : [`It was stopped early, because ${stopReason}.`]),
  ];
}

function noticed({ figures, bounds }: Verdict): string[] {
  // A device would have waited through a stall of the generator too, if the cluster caused it.
  const worstMs = (name: string): number => Math.round(bounds[name]?.worst ?? figures[name] ?? 0);
  const sentenceOn = (group: string, who: string): string[] => {
    const [all, failed] = [figures[`${group}.operations`], figures[`${group}.failed`]];
    if (!all) return [];
    const darkMs = Math.round(figures[`${group}.longestDarkMs`] ?? 0);
    const errors = failed ? `saw ${failed} of ${counted(all, 'request')} fail` : `saw no error in ${counted(all, 'request')}`;
    const outage = darkMs > 0 ? `, had an outage of ${darkMs} ms` : '';
    return [`${who} ${errors}${outage}, and waited at most ${worstMs(`${group}.slowestMs`)} ms.`];
  };
  const degraded = Object.entries(figures).reduce(
    (sum, [name, value]) => sum + (name.endsWith('.degraded') ? (value ?? 0) : 0),
    0,
  );
  return [
    ...sentenceOn('device', 'Devices that fail over'),
    ...sentenceOn('survivors', 'Clients that use one healthy zone'),
    ...(degraded > 0 ? [`${counted(degraded, 'response was', 'responses were')} degraded.`] : []),
  ];
}

/** The singular and the plural of what each measurement counts. */
const BROKEN: Readonly<Record<string, readonly [string, string]>> = {
  'promises.addsLost': ['acknowledged add was lost', 'acknowledged adds were lost'],
  'promises.removedReturned': ['removal did not hold', 'removals did not hold'],
  'promises.updatesLost': ['acknowledged update was lost', 'acknowledged updates were lost'],
  'promises.wrongValues': ['write was read with a wrong value', 'writes were read with a wrong value'],
  'promises.wrongResponses': ['response had wrong content', 'responses had wrong content'],
  'promises.writesWithoutEffect': ['write of a route had no effect', 'writes of routes had no effect'],
  'promises.readsWentBack': ['read returned an older state', 'reads returned an older state'],
  'promises.fromNowhere': ['item or value came from no write', 'items or values came from no write'],
  'promises.lateWrites': ['write was undone by a late write', 'writes were undone by late writes'],
  'divergence.lists': ['list differed between replicas at the end', 'lists differed between replicas at the end'],
  'afterwards.unread': ['read failed after the recovery', 'reads failed after the recovery'],
};

function keptOrBroken(
  { plan, checks, leftBehind = [] }: Evidence,
  { figures, violations, notRecovered = [] }: Verdict,
  promises: Guarantees,
): string[] {
  const broken = Object.entries(BROKEN).flatMap(([name, nouns]) => (figures[name] ? counted(figures[name], ...nouns) : []));
  const operations = `${counted(figures['checked.reads']!, 'read')} and ${counted(figures['checked.writes']!, 'write')}`;
  const followed = checks?.routeWrites.filter(({ isFollowed }) => isFollowed).length ?? 0;
  return [
    promises === 'kept' &&
      `The guarantees held in ${operations} of ${nameOf(plan.list)}${figures['checked.values'] ? ', including the stored values' : ''}.`,
    promises === 'kept' && followed > 0 && `${counted(followed, 'write')} of routes had the expected effect.`,
    promises === 'broken' &&
      (broken.length > 0 || violations.length > 0) &&
      `Guarantees were broken: ${AND.format(broken.length > 0 ? broken : new Set(violations.map(({ rule }) => rule)))}.`,
    Boolean(figures['promises.wrongValues']) &&
      plan.isValueGiven === false &&
      "If the list's schema changes values on purpose, pass --value with one that it keeps.",
    notRecovered.length > 0 && `The cluster did not recover: ${notRecovered.join('; ')}.`,
    ...leftBehind.map((problem) => `Test data was left behind: ${problem}.`),
  ].filter((sentence) => sentence !== false);
}
