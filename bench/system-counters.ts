import { readdirSync, readFileSync } from 'node:fs';

export const whyNoCounters = (): string | null =>
  process.platform === 'linux' ? null : 'it reads CPU time, memory and traffic from /proc, which only Linux has';

/** /proc reports CPU time in hundredths of a second, regardless of the kernel's tick rate. */
const TICKS_PER_SECOND = 100;

/** Returns the total CPU time of a process (user and system, all threads, and its children that have exited), or 0 if it has exited. */
export const cpuMicroseconds = (pid: number): number => cpuIn(readIfThere(`/proc/${pid}/stat`), true);

/** Returns the id and the CPU time of each thread of a running process. */
export const threadCpuMicroseconds = (pid: number): [number, number][] =>
  readdirSync(`/proc/${pid}/task`).map((thread) => [Number(thread), cpuIn(readIfThere(`/proc/${pid}/task/${thread}/stat`))]);

/** Returns the processes, their children, and so on. A process comes before its children. */
export function withDescendants(pids: readonly number[]): number[] {
  const all = readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? Number(name) : []));
  const children = Map.groupBy(all, (one) => Number(/^PPid:\t(\d+)/m.exec(readIfThere(`/proc/${one}/status`))?.[1]));
  const family = (pid: number): number[] => [pid, ...(children.get(pid) ?? []).flatMap(family)];
  return pids.flatMap(family);
}

/** Returns a function that reports how busy all cores have been since this call, from 0 to 1. */
export function machineUse(): () => number {
  // The fields are user, nice, system, idle, iowait, irq, softirq and steal.
  const ticks = (): number[] => readFileSync('/proc/stat', 'utf8').split(/\s+/, 9).slice(1).map(Number);
  const before = ticks();
  return () => {
    const spent = ticks().map((count, field) => count - before[field]!);
    return 1 - (spent[3]! + spent[4]!) / spent.reduce((sum, count) => sum + count);
  };
}

function cpuIn(stat: string, withChildren = false): number {
  // The second field is the program name in parentheses, and may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return stat === ''
    ? 0
    : (fields.slice(11, withChildren ? 15 : 13).reduce((sum, ticks) => sum + Number(ticks), 0) * 1_000_000) / TICKS_PER_SECOND;
}

export const sumOfCpu = (pids: readonly number[]): number => pids.reduce((sum, pid) => sum + cpuMicroseconds(pid), 0);

export type PidsByRole = Readonly<Record<string, readonly number[]>>;

export const cpuByRole = (pids: PidsByRole): Record<string, number> => eachOf(pids, sumOfCpu);

export function eachOf<T>(byRole: Readonly<Record<string, T>>, figure: (of: T, role: string) => number): Record<string, number> {
  return Object.fromEntries(Object.entries(byRole).map(([role, of]) => [role, figure(of, role)]));
}

/** Returns the private memory of a process (heap, stacks and buffers, without mapped files), or 0 if it has exited. */
export function anonymousBytes(pid: number): number {
  const kilobytes = /^RssAnon:\s+(\d+) kB/m.exec(readIfThere(`/proc/${pid}/status`))?.[1];
  return Number(kilobytes ?? 0) * 1_024;
}

function readIfThere(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
