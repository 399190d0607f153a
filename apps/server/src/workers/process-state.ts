/** Reads from Linux's /proc whether a process is active, which works even if the process does not respond. */
import { readdirSync, readFileSync } from 'node:fs';

/**
 * Returns the CPU time of all threads of a process, in clock ticks, if all of them are asleep or stopped. Returns null if a
 * thread is running or waiting for a core or a disk, or if the state is unknown.
 */
export function ticksIfAsleep(
  pid: number,
  read = (file: string): string => readFileSync(file, 'utf8'),
  list: (directory: string) => string[] = readdirSync,
): number | null {
  try {
    let ticks = 0;
    for (const thread of list(`/proc/${pid}/task`)) {
      const stat = read(`/proc/${pid}/task/${thread}/stat`);
      // The fields follow the program's name, which can contain spaces and parentheses. See proc_pid_stat(5).
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      if (fields[0] !== 'S' && fields[0] !== 'T') return null;
      ticks += Number(fields[11]) + Number(fields[12]);
    }
    return Number.isInteger(ticks) ? ticks : null;
  } catch {
    return null;
  }
}
