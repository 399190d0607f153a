/** Adds up what the store nodes report about the calls and the size of each application and list. */
import { SYSTEM_TABLE } from '@app/contracts';
import type { StoreUsage } from '@app/store';
import { counted } from '@app/terminal';
import type { Survey } from './survey.js';

interface Usage extends Omit<StoreUsage['calls'][number], 'application' | 'list'> {
  readonly name: string;
  /** Before replication. Null while no node has measured its rows. */
  readonly bytes: number | null;
  /** The rows whose items have all been removed, before replication. They count toward no limit. Null like `bytes`. */
  readonly emptyRows: number | null;
  readonly maxBytes?: number;
}

export interface UsageStatus {
  readonly applications: readonly Usage[];
  /** Each list has the same fields as an application. */
  readonly lists: readonly Usage[];
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);
const distinct = (names: readonly string[]): string[] => [...new Set(names)].sort();

/** Returns null if no node reports its usage, as on Cassandra. */
export function usageStatusOf({ stores, record: { credentials = [] } }: Survey): UsageStatus | null {
  const reports = [...stores.values()].flatMap(({ usage }) => usage ?? []);
  if (reports.length === 0) return null;
  const calls = reports.flatMap((report) => report.calls);
  const sizes = scaled(reports, ({ listBytes }) => listBytes);
  const emptyRows = scaled(reports, (report) => report.emptyRows);
  const usageOf = (by: 'application' | 'list', name: string, lists: readonly string[]): Usage => {
    const own = calls.filter((one) => one[by] === name);
    const total = (field: keyof Usage & keyof (typeof own)[number]): number => Math.round(sum(own.map((one) => one[field])));
    return {
      name,
      calls: total('calls'),
      callsPerSecond: total('callsPerSecond'),
      delayed: total('delayed'),
      rejected: total('rejected'),
      watches: total('watches'),
      bytes: sizes.totalOf(lists),
      emptyRows: emptyRows.totalOf(lists),
    };
  };
  const limits = reports.flatMap(({ applications }) => applications);
  const applications = distinct(credentials.map(({ application }) => application)).map((name) => {
    const writable = credentials.flatMap(({ application, write }) => (application === name ? write : []));
    const maxBytes = limits.find((one) => one.name === name && one.maxBytes !== null)?.maxBytes;
    return { ...usageOf('application', name, writable), ...(maxBytes != null && { maxBytes }) };
  });
  const names = distinct([...calls.map(({ list }) => list), ...sizes.lists, ...emptyRows.lists]);
  return { applications, lists: names.filter((name) => name !== SYSTEM_TABLE).map((name) => usageOf('list', name, [name])) };
}

/** Adds up a measurement of the nodes that have it, and scales it to one copy of the cluster's rows. */
function scaled(
  reports: readonly StoreUsage[],
  measure: (report: StoreUsage) => Readonly<Record<string, number>> | null | undefined,
): { readonly lists: readonly string[]; totalOf(lists: readonly string[]): number | null } {
  const entries = reports.flatMap((report) => Object.entries(measure(report) ?? {}));
  // This is the replication factor if all nodes respond.
  const copies = sum(reports.map((report) => (measure(report) == null ? 0 : report.ringShare)));
  return {
    lists: entries.map(([list]) => list),
    totalOf: (lists) =>
      copies === 0 ? null : Math.round(sum(entries.map(([list, value]) => (lists.includes(list) ? value : 0))) / copies),
  };
}

/** Omits the lists that are idle and have no rows. */
export const usageLines = ({ applications, lists }: UsageStatus): string[] => [
  ...applications.map((usage) => lineOf('application', usage)),
  ...lists
    .filter(({ bytes, emptyRows, callsPerSecond, watches }) => bytes || emptyRows || callsPerSecond || watches)
    .map((usage) => lineOf('list', usage)),
];

function lineOf(kind: string, usage: Usage): string {
  const { name, calls, callsPerSecond, delayed, rejected, watches, bytes, emptyRows, maxBytes } = usage;
  const parts = [
    `${bytes === null ? 'unknown size' : sizeText(bytes)}${maxBytes === undefined ? '' : ` of ${sizeText(maxBytes)}`}`,
    ...((bytes ?? 0) >= (maxBytes ?? Infinity) ? ['so its adds fail'] : []),
    `${callsPerSecond} calls/s`,
    ...(watches > 0 ? [counted(watches, 'listener')] : []),
    `${counted(calls, 'call')} in total${delayed + rejected > 0 ? ` (${delayed} delayed, ${rejected} rejected)` : ''}`,
    ...(emptyRows ? [counted(emptyRows, 'empty row')] : []),
  ];
  return `usage of ${kind} ${name}: ${parts.join(', ')}`;
}

function sizeText(bytes: number): string {
  const [unit, size] = bytes >= 1e9 ? ['GB', 1e9] : bytes >= 1e6 ? ['MB', 1e6] : ['kB', 1e3];
  return `${Number((bytes / size).toFixed(1))} ${unit}`;
}
