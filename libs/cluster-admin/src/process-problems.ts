/** Collects the problems that running gateways and store nodes report, for `status`. */
import type { ProcessStatus } from '@app/metrics';
import type { AdminConnection } from './cluster-connection.js';
import type { ProcessRecord } from './cluster-file.js';

export interface ReportedProblem {
  readonly process: string;
  /** `not-ready`, or the kind of a problem in /admin/state. */
  readonly kind: string;
  readonly detail: string;
}

const RESPONSE_TIMEOUT_MS = 2_000;

/** Processes that do not respond, and those of older releases, report nothing. */
export async function readProblems(cluster: AdminConnection): Promise<ReportedProblem[]> {
  const { processes } = await cluster.status();
  const ask = async (record: ProcessRecord): Promise<ReportedProblem[]> => {
    const call = { method: 'GET', path: 'state', timeoutMs: RESPONSE_TIMEOUT_MS } as const;
    const status = await cluster.admin<Partial<ProcessStatus>>(record, call).catch(() => null);
    const { notReadyReason = null, problems = [] } = status ?? {};
    const readiness = notReadyReason === null ? [] : [{ kind: 'not-ready', detail: notReadyReason }];
    return [...readiness, ...problems].map((problem) => ({ process: record.name, ...problem }));
  };
  const asked = processes.filter(({ role, state }) => (role === 'store' || role === 'gateway') && state === 'running');
  return (await Promise.all(asked.map(ask))).flat();
}

export function problemLines(problems: readonly ReportedProblem[]): string[] {
  const verbOf = (kind: string): string => (kind === 'not-ready' ? 'is not ready' : 'has a problem');
  return problems.map(({ process, kind, detail }) => `${process} ${verbOf(kind)}: ${detail}`);
}
