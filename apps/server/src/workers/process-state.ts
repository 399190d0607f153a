/** Reads from Linux's /proc whether a process is active, which works even if the process does not respond. */
import { readFileSync } from 'node:fs';

/**
 * Returns the CPU time of all threads of a process, in clock ticks, if its main thread is asleep or stopped. Returns null if that
 * thread is running or waiting for a core or a disk, or if its state is unknown.
 */
export function ticksIfAsleep(pid: number, read = (file: string): string => readFileSync(file, 'utf8')): number | null {
  try {
    const stat = read(`/proc/${pid}/stat`);
    // The fields follow the program's name, which can contain spaces and parentheses. See proc_pid_stat(5).
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const ticks = Number(fields[11]) + Number(fields[12]);
    return (fields[0] === 'S' || fields[0] === 'T') && Number.isInteger(ticks) ? ticks : null;
  } catch {
    return null;
  }
}
