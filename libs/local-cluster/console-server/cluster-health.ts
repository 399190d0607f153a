/**
 * Derives the console's verdict and zone states from the survey of `triptych status`. Neither depends on the faults that a console
 * has injected, so a fault looks the same whoever caused it.
 */
import {
  healthOf,
  isAtReserve,
  isUnqualified,
  problemLines,
  problemsOf,
  type ProcessRecord,
  type Survey,
  survivalVerdict,
} from '@app/cluster-admin';
import type { ConsoleProcess, ConsoleVerdict, ZoneState } from '@app/contracts';

export class ClusterHealth {
  readonly verdict: ConsoleVerdict;
  readonly #health: ReturnType<typeof healthOf>;
  readonly #withFindings: ReadonlySet<string>;

  /** @param failure why the cluster could not be asked for its processes, or null */
  constructor(
    private readonly survey: Survey,
    failure: string | null = null,
  ) {
    const verdict = survivalVerdict(survey);
    const problems = problemLines(problemsOf(survey)).filter((line) => !verdict.findings.some(({ detail }) => detail === line));
    this.verdict = {
      level: !verdict.ok ? 'negative' : isUnqualified(verdict) && problems.length === 0 ? 'healthy' : 'qualified',
      summary: verdict.summary,
      details: [
        ...(failure === null ? verdict.findings.map(({ detail, remedy }) => ({ detail, remedy })) : []),
        ...(failure === null ? problems : [failure]).map((detail) => ({ detail, remedy: null })),
      ],
    };
    this.#health = healthOf(survey);
    this.#withFindings = new Set(verdict.findings.map(({ process }) => process));
  }

  /** Returns whether a process has changed its state, appeared or disappeared since the survey. */
  isOutdatedBy(processes: readonly ProcessRecord[]): boolean {
    return processes.length !== this.survey.record.processes.length || !processes.every((process) => this.#covers(process));
  }

  stateOf(process: ProcessRecord): ConsoleProcess['state'] {
    const isSilent = process.state === 'running' && this.#covers(process) && this.#health[process.name]?.state === 'unreachable';
    return isSilent ? 'unreachable' : process.state;
  }

  /** @param processes those of one zone or region, which are all running */
  reportedState(processes: readonly ProcessRecord[]): ZoneState {
    if (!processes.every((process) => this.#covers(process))) return 'checking';
    const names = processes.map(({ name }) => name);
    const states = names.flatMap((name) => this.#health[name]?.state ?? []);
    if (states.length > 0 && states.every((state) => state === 'unreachable')) return 'unreachable';
    const own = names.flatMap((name) => this.survey.stores.get(name) ?? []);
    if (own.some((report) => report.storage?.state === 'full' || isAtReserve(report))) return 'disk full';
    const isDown = (node: string): boolean => own.every(({ peers }) => peers?.[node]?.state === 'down');
    const others = this.survey.record.processes.flatMap(({ name, role }) =>
      role === 'store' && !names.includes(name) ? name : [],
    );
    if (own.length > 0 && others.length > 0 && others.every(isDown)) {
      // If no other node responds, the fault may be theirs.
      if (others.some((node) => this.survey.stores.has(node))) return 'cut off';
      if (states.includes('not-ready')) return 'no quorum';
    }
    if (states.includes('not-ready') && !states.includes('ready')) return 'not ready';
    const isImpaired = states.some((state) => state !== 'ready') || names.some((name) => this.#withFindings.has(name));
    return isImpaired ? 'partly up' : 'up';
  }

  #covers({ name, state }: ProcessRecord): boolean {
    return this.survey.record.processes.some((surveyed) => surveyed.name === name && surveyed.state === state);
  }
}

/** Returns the state of the zone or region that consists of `processes`. What a supervisor knows does not wait for a survey. */
export function zoneStateOf(processes: readonly ProcessRecord[], health: ClusterHealth | null): ZoneState {
  const all = (wanted: ProcessRecord['state']): boolean => processes.every(({ state }) => state === wanted);
  if (all('exited')) return 'dead';
  if (all('paused')) return 'paused';
  if (processes.some(({ state }) => state === 'starting' || state === 'waiting')) return 'starting';
  if (!all('running')) return 'partly up';
  return health?.reportedState(processes) ?? 'checking';
}
