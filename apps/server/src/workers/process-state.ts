/** Reads from Linux's /proc whether a process is active, which works even if the process does not respond. */
import { readdirSync, readFileSync } from 'node:fs';

/** Linux reports CPU time in this unit, whatever the kernel's tick rate. */
const MS_PER_TICK = 10;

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

/** Returns the time that the main thread of a process has run in user mode, in ms, or 0 if it is unknown. */
export const mainThreadMs = (pid: number): number => statOf(`/proc/${pid}/task/${pid}`).userTicks * MS_PER_TICK;

function idsIn(directory: string): string[] {
  try {
    return readdirSync(directory).filter((name) => /^\d+$/.test(name));
  } catch {
    return [];
  }
}

/** The state is empty if the process or thread has ended. */
function statOf(directory: string): { state: string; parent: number; ticks: number; userTicks: number } {
  try {
    const stat = readFileSync(`${directory}/stat`, 'utf8');
    // The fields follow the program's name, which can contain spaces and parentheses. See proc_pid_stat(5).
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const userTicks = Number(fields[11]);
    return { state: fields[0]!, parent: Number(fields[1]), ticks: userTicks + Number(fields[12]), userTicks };
  } catch {
    return { state: '', parent: 0, ticks: 0, userTicks: 0 };
  }
}
