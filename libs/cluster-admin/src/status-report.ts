/** Collects and formats what `triptych status` and `triptych members history` show. */
import type { ProcessStatus } from '@app/metrics';
import type { HistoryEntry } from '@app/store';
import { commandTo, counted, tableOf } from '@app/terminal';
import type { AdminConnection } from './cluster-connection.js';
import { cellsOf, type ClusterRecord, type ProcessRecord } from './cluster-file.js';
import { type MembersState, readMembers } from './membership/read-members.js';
import { pollProcesses, runningProcesses } from './poll-processes.js';
import { readFeatures } from './process-health.js';
import { lagLines, readVersions } from './settings/gateway-versions.js';

export interface ReportedProblem {
  readonly process: string;
  /** `not-ready`, or the kind of a problem in `/admin/state`. */
  readonly kind: string;
  readonly detail: string;
}

/** Returns the problems that gateways and store nodes report. Unresponsive processes and older releases report none. */
export async function readProblems(cluster: AdminConnection): Promise<ReportedProblem[]> {
  const processes = await runningProcesses(cluster, 'store', 'gateway');
  return (await pollProcesses<Partial<ProcessStatus>>(cluster, processes, 'state')).flatMap((status, i) => {
    const readiness = status?.notReadyReason ? [{ kind: 'not-ready', detail: status.notReadyReason }] : [];
    return [...readiness, ...(status?.problems ?? [])].map((problem) => ({ process: processes[i]!.name, ...problem }));
  });
}

export const problemLines = (problems: readonly ReportedProblem[]): string[] =>
  problems.map(({ process, kind, detail }) => `${process} ${kind === 'not-ready' ? 'is not ready' : 'has a problem'}: ${detail}`);

/** Describes the processes, the membership, inactive features, and gateways whose settings are out of date. */
export async function describeCluster(cluster: AdminConnection): Promise<string[]> {
  const [record, members, features, versions] = await Promise.all([
    cluster.status(),
    readMembers(cluster).catch(() => null),
    readFeatures(cluster),
    readVersions(cluster),
  ]);
  return [
    ...processLines(record),
    ...(members === null ? [] : memberLines(members)),
    ...(features?.waiting ?? []).map((one) => `${one.feature} is not active yet: waiting for ${one.for.join(', ')}`),
    ...lagLines(versions),
  ];
}

function processLines({ clusterId, supervisor, processes, builds, tls, engine }: ClusterRecord): string[] {
  const header = ['name', 'role', 'zone', 'pid', 'port', 'state', 'since', builds ? 'release' : ''];
  const rows = processes.map((one) => [...cellsOf(one), stateOf(one), one.since, builds ? (one.release ?? '-') : '']);
  const notes = [
    engine === 'cassandra' && 'the lists are in Apache Cassandra',
    builds &&
      supervisor?.release !== builds.release &&
      `the supervisor runs release ${supervisor?.release ?? 'unknown'} until the next ${commandTo('start')}`,
    builds?.unfinished &&
      `${builds.unfinished} is being upgraded to ${builds.release}: if the upgrade was interrupted, repeat it or use --rollback`,
    tls && `TLS between processes is ${tls}`,
    supervisor?.auth && `access control is on: ${commandTo('token', 'USER')} prints a token`,
    supervisor?.tv && `TV ${supervisor.tv}`,
    supervisor?.console && `console ${supervisor.console}`,
  ];
  const title = `cluster ${clusterId}, supervisor pid ${supervisor?.pid ?? '-'}`;
  return [title, ...tableOf([header, ...rows]), ...notes.flatMap((note) => note || [])];
}

const stateOf = ({ state, exit }: ProcessRecord): string => (exit ? `${state} (${exit.signal ?? `code ${exit.code}`})` : state);

function memberLines(state: MembersState): string[] {
  const percent = (part: number): string => `${Math.abs(Math.round(100 * part))}%`;
  return [
    `epoch ${state.epoch}, ${counted(state.members.length, 'member')}, created with --survive ${state.survive}`,
    ...changeLines(state),
    ...state.imbalances.map(({ node, share, deviation }) => {
      const difference = `${percent(deviation)} ${deviation > 0 ? 'more' : 'less'} than its weight implies`;
      return `${node} holds ${percent(share)} of all copies, ${difference}, so that copies stay in separate zones`;
    }),
  ];
}

/** Describes the membership change in progress, if there is one. */
export function changeLines({ next, history, change }: Pick<MembersState, 'next' | 'history' | 'change'>): string[] {
  if (next === null) return [];
  const title = `in progress: ${history.at(-1)?.what}`;
  if (!change?.waitingFor.length) return [title];
  const { waitingFor, estimatedLeftMs, isStuck, runningForMs } = change;
  const estimate = estimatedLeftMs === null ? 'no estimate yet' : `about ${Math.ceil(estimatedLeftMs / 1_000)} s left`;
  const time = `${Math.ceil(runningForMs / 1_000)} s so far, ${isStuck ? 'stuck' : estimate}`;
  const warning = `fault tolerance is reduced until the rows have reached ${waitingFor.join(', ')} (${time})`;
  return [title, `${warning}: do not stop another store node`];
}

export function historyLines(history: readonly HistoryEntry[]): string[] {
  const at = (ms: number | null): string => (ms ? new Date(ms).toISOString() : '-');
  const rows = history.map((one) => [String(one.epoch), at(one.beganAtMs), at(one.endedAtMs), one.outcome, one.by, one.what]);
  return tableOf([['epoch', 'began', 'ended', 'outcome', 'by', 'what'], ...rows]);
}
