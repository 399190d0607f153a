/** Reads from Linux's /proc whether a process is active, which works even if the process does not respond. */
import { readdirSync, readFileSync } from 'node:fs';

/**
 * Returns the CPU time of all threads of a process, in clock ticks, if all of them are asleep or stopped. Returns null if a thread
 * is running or waiting for a core or a disk, or if the state is unknown. Also returns null if the process may be waiting for a
 * child process, as a scheduled job in a team's gateway can.
 */
export function ticksIfAsleep(pid: number): number | null {
  const threads = idsIn(`/proc/${pid}/task`).map((thread) => statOf(`/proc/${pid}/task/${thread}`));
  if (threads.length === 0 || threads.some(({ state }) => state !== 'S' && state !== 'T')) return null;
  if (threads[0]!.state === 'S' && idsIn('/proc').some((other) => statOf(`/proc/${other}`).parent === pid)) return null;
  return threads.reduce((sum, { ticks }) => sum + ticks, 0);
}

function idsIn(directory: string): string[] {
  try {
    return readdirSync(directory).filter((name) => /^\d+$/.test(name));
  } catch {
    return [];
  }
}

/** The state is empty if the process or thread has ended. */
function statOf(directory: string): { state: string; parent: number; ticks: number } {
  try {
    const stat = readFileSync(`${directory}/stat`, 'utf8');
    // The fields follow the program's name, which can contain spaces and parentheses. See proc_pid_stat(5).
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return { state: fields[0]!, parent: Number(fields[1]), ticks: Number(fields[11]) + Number(fields[12]) };
  } catch {
    return { state: '', parent: 0, ticks: 0 };
  }
}
