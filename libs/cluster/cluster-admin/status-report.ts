/** Formats what `triptych status` and `triptych members history` show. */
import type { MembersState } from '@app/admin-api';
import type { FollowerLag } from '@app/contracts';
import { FORMAT_9_FEATURE, type HistoryEntry, hostsIn, workersIn } from '@app/store';
import { commandTo, counted, tableOf } from '@app/terminal';
import type { BackupReport } from './backup/backups-file.js';
import type { ClusterRecord } from './cluster-file.js';
import { featuresOf } from './process-health.js';
import type { RegionStatus } from './regions/read-regions.js';
import { lagLines, versionOf } from './settings/gateway-versions.js';
import type { CacheZoneStatus } from './status/cache-status.js';
import { clockProblem } from './status/clock-offsets.js';
import type { ProcessHealth } from './status/process-table.js';
import type { Survey } from './status/survey.js';
import type { UsageStatus } from './status/usage-status.js';
import type { SurvivalVerdict } from './status/verdicts.js';

/** The output of `triptych status --json`. `npm run docs` lists its fields in docs/reference/status.md. */
export interface StatusReport extends Pick<
  ClusterRecord,
  'clusterId' | 'processes' | 'credentials' | 'secretHolders' | 'neverStarted'
> {
  /** Whether the cluster would survive the loss that it was created for. */
  readonly verdict: SurvivalVerdict;
  /** The state of each gateway and store node, by name. */
  readonly health: Readonly<Record<string, ProcessHealth>>;
  /** The [problems](docs/reference/monitoring.md#problems) that the processes report. */
  readonly problems?: readonly ReportedProblem[];
  /** The time of the latest restore point in Unix milliseconds, or null if there is none. Absent if no store node reports it. */
  readonly lastBackupMs?: number | null | undefined;
  /** The backups of a local cluster, by location. */
  readonly backups?: BackupReport;
  /**
   * The region and its links, as `triptych region status --json` prints them. Absent for a serving region without links, unless
   * it is drained. In that case, or if no store node responds, a local cluster of several regions has an array of their names and
   * directories instead.
   */
  readonly regions?: RegionStatus | ClusterRecord['regions'];
  readonly cache?: { readonly zones: readonly CacheZoneStatus[] };
  /** The size and the calls of each application and list. Totals count from the start of each store node. */
  readonly usage?: UsageStatus;
  /** How far each follower is behind. */
  readonly followers?: readonly FollowerLag[];
}

export interface ReportedProblem {
  readonly process: string;
  /** `not-ready`, `clock`, or the kind of a problem in `/admin/state`. */
  readonly kind: string;
  readonly detail: string;
}

/** Returns the problems that gateways and store nodes report. Unresponsive processes report none. */
export function problemsOf({ record, stores, gateways, clocks }: Survey): ReportedProblem[] {
  const [guarded] = [...gateways].find(([, { isOpen, isEmbedded }]) => isOpen === false && !isEmbedded) ?? [];
  return record.processes.flatMap(({ name }) => {
    const { notReadyReason, problems = [] } = stores.get(name) ?? gateways.get(name) ?? {};
    const readiness = notReadyReason ? [{ kind: 'not-ready', detail: notReadyReason }] : [];
    const offset = clockProblem({ clocks }, name);
    const isOpen = guarded !== undefined && gateways.get(name)?.isOpen && !problems.some(({ kind }) => kind === 'access');
    const access = isOpen ? [{ kind: 'access', detail: `it serves every caller without a token, unlike ${guarded}` }] : [];
    return [...readiness, ...problems, ...access, ...(offset === null ? [] : [{ kind: 'clock', detail: offset }])].map(
      (problem) => ({ process: name, ...problem }),
    );
  });
}

/** Returns the gateways with the problem `access`, except those that are open on purpose. */
export const openByMistake = (survey: Survey): string[] =>
  problemsOf(survey).flatMap(({ process, kind }) => {
    const { isOpenByChoice, problems = [] } = survey.gateways.get(process) ?? {};
    // A gateway reports the problem itself if its choice came from a record that has since been replaced.
    return kind === 'access' && (!isOpenByChoice || problems.some((own) => own.kind === kind)) ? process : [];
  });

export const problemLines = (problems: readonly ReportedProblem[]): string[] =>
  problems.map(({ process, kind, detail }) => `${process} ${kind === 'not-ready' ? 'is not ready' : 'has a problem'}: ${detail}`);

/** Describes the membership, inactive features, indexes, and gateways whose settings are out of date. */
export function detailLines({ record, stores, gateways }: Survey, members: MembersState | null): string[] {
  const running = record.processes.filter(({ role, state }) => role === 'gateway' && state === 'running');
  const features = featuresOf([...stores.values()]);
  const isBootstrapped = members !== null && members.epoch > 0;
  const isUnfinished = isBootstrapped && features?.active.includes(FORMAT_9_FEATURE) === false;
  const hasLaterFormat = features?.active.some((feature) => feature.startsWith('data format '));
  const when = hasLaterFormat ? 'A rollback is no longer possible, so run' : 'Once you no longer need a rollback, run';
  return [
    ...(isBootstrapped ? memberLines(members) : []),
    ...(features?.waiting ?? []).map((one) => `${one.feature} is not active yet: waiting for ${one.for.join(', ')}`),
    ...(isUnfinished ? [`conditional writes are not atomic yet. ${when}: ${commandTo('upgrade', '--finish')}`] : []),
    ...indexLines(stores),
    ...lagLines(running.map((gateway) => versionOf(gateway, gateways.get(gateway.name) ?? null))),
  ];
}

const INDEX_PHASES = {
  building: 'is being built',
  paused: 'has paused its build for lack of disk space',
  dropping: 'is being deleted',
} as const;

function indexLines(stores: Survey['stores']): string[] {
  const indexes = [...stores].flatMap(([node, { store }]) =>
    (store?.indexes ?? []).map(({ index, phase }) => ({ node, phase, list: index.split('/')[1] })),
  );
  const ready = new Set(indexes.flatMap(({ list, phase }) => (phase === 'ready' ? [list] : [])));
  const unfinished = indexes.flatMap(({ node, list, phase }) =>
    phase === 'ready' ? [] : { node, text: `the index of ${list} ${INDEX_PHASES[phase]}` },
  );
  return [
    ...(ready.size > 0 ? [`indexed lists: ${[...ready].join(', ')}`] : []),
    ...[...Map.groupBy(unfinished, ({ text }) => text)].map(
      ([text, all]) => `${text} on ${all.map(({ node }) => node).join(', ')}`,
    ),
  ];
}

function memberLines(state: MembersState): string[] {
  const percent = (part: number): string => `${Math.abs(Math.round(100 * part))}%`;
  return [
    `epoch ${state.epoch}, ${counted(hostsIn(state.members).length, 'member')}, created with --survive ${state.survive}`,
    ...changeLines(state),
    ...imbalancesOfHosts(state).map(({ node, share, deviation }) => {
      const difference = `${percent(deviation)} ${deviation > 0 ? 'more' : 'less'} than its weight implies`;
      return `${node} holds ${percent(share)} of all copies, ${difference}, so that copies stay in separate zones`;
    }),
  ];
}

/** Combines the workers of each host. If only some of them are out of balance, they are reported individually. */
function imbalancesOfHosts({ members, imbalances }: MembersState): MembersState['imbalances'] {
  return hostsIn(members).flatMap(({ node }) => {
    const names = [node, ...workersIn(members, node).map((worker) => worker.node)];
    const own = imbalances.filter((one) => names.some((name) => name === one.node));
    if (own.length < names.length) return own;
    const sum = (field: 'share' | 'deviation'): number => own.reduce((total, one) => total + one[field], 0);
    // The workers of a host have equal weights.
    return { node, share: sum('share'), deviation: sum('deviation') / own.length };
  });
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
