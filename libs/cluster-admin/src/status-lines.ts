/** The text of `triptych status` and `triptych members history`. */
import type { HistoryEntry } from '@app/store';
import { commandTo, tableOf } from '@app/terminal';
import { readClusterFeatures, readClusterMembers } from './admin-socket.js';
import { changeLines } from './change-lines.js';
import type { AdminConnection } from './cluster-connection.js';
import { cellsOf, type ClusterRecord, type ProcessRecord } from './cluster-file.js';
import { behind, readVersions } from './settings/gateway-versions.js';

export async function describeCluster(cluster: AdminConnection): Promise<string[]> {
  const status = await cluster.status();
  const socket = status.supervisor?.adminSocket ?? '';
  return [
    ...statusLines(status),
    ...(await memberLines(socket)),
    ...(await featureLines(socket)),
    ...behind(await readVersions(cluster)),
  ];
}

async function memberLines(socket: string): Promise<string[]> {
  const state = await readClusterMembers(socket).catch(() => null);
  if (state === null) return [];
  const percent = (part: number): string => `${Math.abs(Math.round(100 * part))}%`;
  return [
    `epoch ${state.epoch}, ${state.members.length} ${state.members.length === 1 ? 'member' : 'members'}, created with --survive ${state.survive}`,
    ...changeLines(state),
    ...state.imbalances.map(({ node, share, deviation }) => {
      const difference = `${percent(deviation)} ${deviation > 0 ? 'more' : 'less'} than its weight asks for`;
      return `${node} holds ${percent(share)} of all copies, ${difference}, so that copies stay in separate zones`;
    }),
  ];
}

async function featureLines(socket: string): Promise<string[]> {
  const features = await readClusterFeatures(socket).catch(() => null);
  return (features?.waiting ?? []).map((one) => `${one.feature} is not in use yet: it waits for ${one.for.join(', ')}`);
}

export function historyLines(history: readonly HistoryEntry[]): string[] {
  const at = (ms: number | null): string => (ms === null || ms === 0 ? '-' : new Date(ms).toISOString());
  return tableOf([
    ['epoch', 'began', 'ended', 'outcome', 'by', 'what'],
    ...history.map(({ epoch, what, by, beganAtMs, outcome, endedAtMs }) => [
      String(epoch),
      at(beganAtMs),
      at(endedAtMs),
      outcome,
      by,
      what,
    ]),
  ]);
}

function statusLines({ clusterId, supervisor, processes, builds, tls, engine }: ClusterRecord): string[] {
  const header = ['name', 'role', 'zone', 'pid', 'port', 'state', 'since'];
  const rows = processes.map((process) => [...cellsOf(process), stateOf(process), process.since]);
  if (builds !== undefined) {
    header.push('release');
    rows.forEach((row, i) => row.push(processes[i]?.release ?? '-'));
  }
  const isSupervisorOld = builds !== undefined && supervisor?.release !== builds.release;
  return [
    `cluster ${clusterId}, supervisor pid ${supervisor?.pid ?? '-'}`,
    ...tableOf([header, ...rows]),
    ...(engine === 'cassandra' ? ['the lists are in Apache Cassandra'] : []),
    ...(isSupervisorOld
      ? [`the supervisor is of release ${supervisor?.release ?? 'unknown'}: it changes at the next ${commandTo('start')}`]
      : []),
    ...(builds?.unfinished
      ? [
          `${builds.unfinished} is being upgraded to ${builds.release}: if that was interrupted, repeat it, or return with upgrade --rollback`,
        ]
      : []),
    ...(tls === undefined ? [] : [`TLS between processes is ${tls}`]),
    ...(supervisor?.auth === undefined ? [] : [`access control is on: ${commandTo('token', 'USER')} prints a token`]),
    ...(supervisor?.tv === undefined ? [] : [`TV ${supervisor.tv}`]),
    ...(supervisor?.console === undefined ? [] : [`console ${supervisor.console}`]),
  ];
}

function stateOf({ state, exit }: ProcessRecord): string {
  return exit === null ? state : `${state} (${exit.signal ?? `code ${exit.code}`})`;
}
