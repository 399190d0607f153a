/** `npm run cluster -- COMMAND`: sends commands to the supervisor of a running cluster, which carries them out. */
import path from 'node:path';
import { parseArgs } from 'node:util';
import { clusterConfiguration, TLS_MODES, type Environment } from '@app/environment';
import { CommandError, commandTo, tableOf } from '@app/terminal';
import type { HistoryEntry } from '@app/store';
import {
  ACTIONS,
  readClusterFeatures,
  readClusterMembers,
  readStatus,
  readToken,
  sendAction,
  sendMemberCommand,
  sendTls,
  sendUpgrade,
  changeLines,
  cellsOf,
  type ClusterRecord,
  type ProcessRecord,
  adminSocketIn,
  secretFilesIn,
  type MemberCommand,
  problemLines,
  readProblems,
  behind,
  readVersions,
  runSettingsCommand,
  SETTINGS_USAGE,
  TOKEN_ROLES,
} from '@app/cluster-admin';
import { BACKUP_USAGE, runBackupCommand, readReport, reportLines, runBackup } from '@app/backup';

const USAGE = `usage: ${commandTo('cluster', 'COMMAND', '[--data DIR]')}
  status [--json]                              what runs where
  history [--json]                             the membership changes so far
  ${ACTIONS.join(' | ')} TARGET  a zone, a role or a process
  token USER [--role service|admin]            prints a token that a cluster with --auth accepts for a day
  backup --to DIR [--keep 30d] [--every 60s]   adds this moment to a backup, and removes what is older
${BACKUP_USAGE}
  --key FILE                                   with backup, export and restore: the key of an encrypted backup
  DIR of a backup can also be a bucket: s3://BUCKET/PREFIX
  upgrade [ZONE] [--back]                      runs the newest build, or the one before, zone after zone
${SETTINGS_USAGE}
  tls required | off                           turns TLS between processes on or off, zone after zone
  add ZONE                                     a new store node joins
  remove | replace | drain NODE                a store node leaves, is replaced, or gives up its rows
  weight NODE NUMBER                           changes a node's share of the rows
  cancel                                       cancels the membership change in progress
  --gone NODE,NODE                             with a membership change: other members that will never come back`;

/** Options that only some commands have. */
const OWNERS: Readonly<Record<string, readonly string[]>> = {
  at: ['export', 'restore', 'settings'],
  back: ['upgrade'],
  from: ['export', 'restore'],
  history: ['settings'],
  'dry-run': ['restore'],
  every: ['backup'],
  keep: ['backup'],
  key: ['backup', 'export', 'restore'],
  reason: ['settings'],
  role: ['token'],
  table: ['restore'],
  to: ['backup'],
  'undo-removals': ['restore'],
  unset: ['settings'],
  user: ['restore'],
  'with-removed': ['restore'],
};

/**
 * @param build the directory of the build that `upgrade` takes the cluster to
 * @returns the exit code: 0 if everything is as requested
 * @throws CommandError, ConfigurationError
 */
export async function runCommand(
  words: readonly string[],
  environment: Environment,
  print: (line: string) => void,
  build: string = path.resolve('dist'),
): Promise<number> {
  if (words.includes('--help')) {
    print(USAGE);
    return 0;
  }
  const { positionals, values } = parse(words);
  const [command, target, ...more] = positionals;
  const misplaced = Object.entries(OWNERS).find(([option, owners]) => option in values && !owners.includes(command ?? ''));
  if (misplaced !== undefined) throw new CommandError(USAGE);
  const flags = (['data', 'key'] as const).flatMap((name) => (values[name] === undefined ? [] : [`--${name}`, values[name]]));
  const { dataDirectory, backupKey: keyFile = null } = clusterConfiguration(flags, environment);
  const socket = adminSocketIn(dataDirectory);
  if (command === 'status' && target === undefined) {
    const status = await readStatus(socket);
    const backups = readReport(dataDirectory);
    const problems = await readProblems(status.processes, secretFilesIn(dataDirectory).adminTokenFile);
    const lines = values.json
      ? [
          JSON.stringify(
            { ...status, ...(problems.length > 0 && { problems }), ...(Object.keys(backups).length > 0 && { backups }) },
            null,
            2,
          ),
        ]
      : [
          ...statusLines(status),
          ...(await memberLines(socket)),
          ...(await featureLines(socket)),
          ...behind(await readVersions(status.processes, secretFilesIn(dataDirectory).adminTokenFile)),
          ...reportLines(backups, Date.now()),
        ];
    [...lines, ...(values.json ? [] : problemLines(problems))].forEach(print);
    return 0;
  }
  if (command === 'history' && target === undefined) {
    const { history } = await readClusterMembers(socket);
    (values.json ? [JSON.stringify(history, null, 2)] : historyLines(history)).forEach(print);
    return 0;
  }
  if (command === 'settings') {
    const isKnown = await runSettingsCommand(
      { ...values, rest: positionals.slice(1) },
      { ...secretFilesIn(dataDirectory), readCluster: () => readStatus(socket), print },
    );
    if (!isKnown) throw new CommandError(USAGE);
    return 0;
  }
  if (command === 'token' && target !== undefined && more.length === 0) {
    const role = TOKEN_ROLES.find((one) => one === values.role);
    if (role === undefined && values.role !== undefined)
      throw new CommandError(`--role is ${JSON.stringify(values.role)}: expected ${TOKEN_ROLES.join(' or ')}`);
    print(await readToken(socket, { user: target, role }));
    return 0;
  }
  if (command === 'backup' && values.to && target === undefined) {
    return runBackup({ ...values, to: values.to }, { dataDirectory, keyFile, readCluster: () => readStatus(socket), print });
  }
  if (command === 'export' || command === 'restore') {
    const isKnown = await runBackupCommand(
      { ...values, command, rest: positionals.slice(1) },
      { dataDirectory, keyFile, readCluster: () => readStatus(socket), print },
    );
    if (!isKnown) throw new CommandError(USAGE);
    return 0;
  }
  if (command === 'upgrade' && more.length === 0) {
    await sendUpgrade(
      socket,
      { build: values.back === true ? null : build, ...(target !== undefined && { zone: target }) },
      print,
    );
    return 0;
  }
  const mode = TLS_MODES.find((candidate) => candidate === target);
  if (command === 'tls' && target !== undefined && more.length === 0) {
    if (mode === undefined) throw new CommandError(`tls ${target}: expected tls required or tls off`);
    await sendTls(socket, { mode }, print);
    return 0;
  }
  const change = memberCommandOf(command, target, more);
  if (change !== null) {
    await sendMemberCommand(socket, { ...change, ...(values.gone !== undefined && { gone: values.gone.split(',') }) }, print);
    return 0;
  }
  const action = ACTIONS.find((candidate) => candidate === command);
  if (action === undefined || target === undefined || more.length > 0) throw new CommandError(USAGE);
  const outcomes = await sendAction(socket, action, target);
  tableOf(outcomes.map(({ name, text }) => [name, text])).forEach(print);
  return outcomes.every(({ done }) => done) ? 0 : 1;
}

function parse(words: readonly string[]) {
  try {
    return parseArgs({
      args: [...words],
      allowPositionals: true,
      options: {
        at: { type: 'string' },
        back: { type: 'boolean' },
        data: { type: 'string' },
        'dry-run': { type: 'boolean' },
        every: { type: 'string' },
        from: { type: 'string' },
        gone: { type: 'string' },
        history: { type: 'boolean' },
        json: { type: 'boolean' },
        keep: { type: 'string' },
        key: { type: 'string' },
        reason: { type: 'string' },
        role: { type: 'string' },
        table: { type: 'string' },
        to: { type: 'string' },
        'undo-removals': { type: 'string' },
        unset: { type: 'string' },
        user: { type: 'string' },
        'with-removed': { type: 'boolean' },
      },
    });
  } catch {
    throw new CommandError(USAGE);
  }
}

/** Null if it is not a command about members. @throws CommandError if it is incomplete */
function memberCommandOf(command: string | undefined, target: string | undefined, more: readonly string[]): MemberCommand | null {
  switch (command) {
    case 'cancel':
      if (target === undefined) return { kind: command };
      break;
    case 'add':
      if (target !== undefined && more.length === 0) return { kind: command, zone: target };
      break;
    case 'remove':
    case 'replace':
    case 'drain':
      if (target !== undefined && more.length === 0) return { kind: command, node: target };
      break;
    case 'weight': {
      const weight = Number(more[0]);
      if (target !== undefined && more.length === 1 && weight > 0 && Number.isFinite(weight))
        return { kind: command, node: target, weight };
      break;
    }
    default:
      return null;
  }
  throw new CommandError(USAGE);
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

function historyLines(history: readonly HistoryEntry[]): string[] {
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
          `${builds.unfinished} is being upgraded to ${builds.release}: if that was interrupted, repeat it, or return with upgrade --back`,
        ]
      : []),
    ...(tls === undefined ? [] : [`TLS between processes is ${tls}`]),
    ...(supervisor?.auth === undefined ? [] : [`access control is on: ${commandTo('cluster', 'token', 'USER')} prints a token`]),
    ...(supervisor?.tv === undefined ? [] : [`TV ${supervisor.tv}`]),
    ...(supervisor?.console === undefined ? [] : [`console ${supervisor.console}`]),
  ];
}

function stateOf({ state, exit }: ProcessRecord): string {
  return exit === null ? state : `${state} (${exit.signal ?? `code ${exit.code}`})`;
}
