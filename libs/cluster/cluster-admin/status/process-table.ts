/** Formats the processes of a cluster, and the age of its last backup, for `triptych status`. */
import type { StoreReport } from '@app/admin-api';
import { textOfAddresses } from '@app/environment';
import { commandTo, tableOf } from '@app/terminal';
import { cellsOf, type ProcessRecord } from '../cluster-file.js';
import { ageText } from './age-text.js';
import { credentialLines } from './credentials.js';
import { gatewayFault, storeFault } from './process-faults.js';
import type { Survey } from './survey.js';

export interface ProcessHealth {
  readonly state: 'ready' | 'not-ready' | 'unreachable';
  /** Null if the process does not report it. */
  readonly release: string | null;
  /** The `NAME@VERSION` of a team's own gateway or application. Absent for Triptych's own programs. */
  readonly application?: string;
  /** The file system of a store node's data directory. Null if the process does not report it. */
  readonly disk: NonNullable<StoreReport['disk']> | null;
}

/** Returns the health of each gateway and store node, by name. */
export function healthOf({ record, stores, gateways }: Survey): Record<string, ProcessHealth> {
  const entries = record.processes.flatMap(({ name, role }): [string, ProcessHealth][] => {
    if (role !== 'store' && role !== 'gateway') return [];
    const [store, gateway] = [stores.get(name), gateways.get(name)];
    const fault = role === 'store' ? storeFault(name, store) : gatewayFault(name, gateway);
    const state = fault === null ? 'ready' : fault.kind === 'unresponsive' ? 'unreachable' : 'not-ready';
    return [
      [
        name,
        {
          state,
          release: (store ?? gateway)?.release ?? null,
          disk: store?.disk ?? null,
          ...(gateway?.application && { application: gateway.application }),
        },
      ],
    ];
  });
  return Object.fromEntries(entries);
}

export function productionLines(survey: Survey): string[] {
  const health = healthOf(survey);
  const placeOf = ({ zone, role, name }: ProcessRecord): string => `${zone} ${role === 'store' ? 0 : 1} ${name}`;
  const processes = survey.record.processes.toSorted((a, b) => placeOf(a).localeCompare(placeOf(b), 'en', { numeric: true }));
  const hasApplications = Object.values(health).some(({ application }) => application);
  const applicationCells = (text = '-'): string[] => (hasApplications ? [text] : []);
  const hasWorkers = processes.some(({ workerOf }) => workerOf);
  const laterCells = (application?: string, workers = '-'): string[] => [
    ...applicationCells(application),
    ...(hasWorkers ? [workers] : []),
  ];
  const summaryOf = (name = ''): string => `${health[name]?.state} ${health[name]?.release} ${health[name]?.application}`;
  // A further worker has its own row only if it differs from the first.
  const listed = processes.filter(({ name, workerOf }) => summaryOf(name) !== summaryOf(workerOf));
  const rows = listed.map(({ name, role, zone, host, port, workerOf, replicaOf }) => {
    const { release, state, disk, application } = health[name]!;
    const address = textOfAddresses([{ host, port }]);
    const workers = workerOf ? '-' : String(1 + processes.filter((other) => other.workerOf === name).length);
    return [
      name,
      replicaOf ? 'application' : role,
      zone ?? '-',
      address,
      release ?? '-',
      state,
      ...diskCells(disk),
      ...laterCells(application, workers),
    ];
  });
  for (const { name, role, zone } of survey.record.neverStarted ?? [])
    rows.push([name, role, zone, '-', '-', 'never-started', ...diskCells(undefined), ...laterCells()]);
  const header = ['name', 'role', 'zone', 'address', 'release', 'state', ...DISK_HEADER, ...laterCells('application', 'workers')];
  return [`cluster ${survey.record.clusterId}`, ...tableOf([header, ...rows]), ...credentialLines(survey)];
}

/** Scripts read these lines, so new columns are only appended. */
export function localLines({ record, stores }: Survey): string[] {
  const { clusterId, supervisor, processes, builds, tls, engine, regions = [] } = record;
  const hasDisks = [...stores.values()].some(({ disk }) => disk);
  const header = [
    'name',
    'role',
    'zone',
    'pid',
    'port',
    'state',
    'since',
    ...(builds ? ['release'] : []),
    ...(hasDisks ? DISK_HEADER : []),
  ];
  const rows = processes.map((one) => [
    ...cellsOf(one),
    stateOf(one),
    one.since,
    ...(builds ? [one.release ?? '-'] : []),
    ...(hasDisks ? diskCells(stores.get(one.name)?.disk) : []),
  ]);
  const notes = [
    engine === 'cassandra' && 'the lists are in Apache Cassandra',
    builds &&
      supervisor?.release !== builds.release &&
      `the supervisor runs release ${supervisor?.release ?? 'unknown'} until the next ${commandTo('start')}`,
    builds?.unfinished &&
      `${builds.unfinished} is being upgraded to ${builds.release}: if the upgrade was interrupted, repeat it or use --rollback`,
    ...regions.map(({ name, dataDirectory }) =>
      name === processes[0]?.region ? `this is the region ${name}` : `for the region ${name}, use --data ${dataDirectory}`,
    ),
    tls && `TLS between processes is ${tls}`,
    supervisor?.auth && `access control is on: ${commandTo('token', 'USER')} prints a token`,
    supervisor?.tv && `TV ${supervisor.tv}`,
    supervisor?.console && `console ${supervisor.console}`,
  ];
  const title = `cluster ${clusterId}, supervisor pid ${supervisor?.pid ?? '-'}`;
  return [title, ...tableOf([header, ...rows]), ...notes.flatMap((note) => note || [])];
}

const stateOf = ({ state, exit }: ProcessRecord): string => (exit ? `${state} (${exit.signal ?? `code ${exit.code}`})` : state);

const DISK_HEADER = ['disk used', 'disk free'];
const diskCells = (disk: StoreReport['disk']): string[] => (disk ? [sizeOf(disk.usedBytes), sizeOf(disk.freeBytes)] : ['-', '-']);
const sizeOf = (bytes: number): string =>
  bytes < 2 ** 30 ? `${Math.floor(bytes / 2 ** 20)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`;

/** Returns the time of the latest restore point in Unix ms, null if there is none, or undefined if no store node reports it. */
export function lastBackupOf({ stores }: Survey): number | null | undefined {
  const times = [...stores.values()].flatMap(({ lastBackupMs }) => (lastBackupMs === undefined ? [] : (lastBackupMs ?? 0)));
  return times.length === 0 ? undefined : Math.max(...times) || null;
}

export function lastBackupLine(atMs: number | null, nowMs: number): string {
  if (atMs === null) return `last backup: none. See ${commandTo('backup', '--help')}`;
  return `last backup: ${ageText(nowMs - atMs)} ago, at ${new Date(atMs).toISOString()}`;
}
