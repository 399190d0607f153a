/** What every process tells of itself: who it is, and what it uses. Names without our prefix are those that all Prometheus clients use. */
import { readdirSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import type { MetricsText } from './metrics-text.js';

export interface ProcessNames {
  /** `gateway`, `store` or `round-robin`. */
  readonly role: string;
  readonly node: string;
  /** Absent for a process outside of the zones. */
  readonly zone?: string;
  readonly clusterId: string;
  /** Null if it runs from sources. */
  readonly release: string | null;
}

/** Linux lists a process's open files here. */
const OPEN_FILES = '/proc/self/fd';

export function processMetrics(text: MetricsText, { role, node, zone = '', clusterId, release }: ProcessNames): void {
  const { user, system } = process.cpuUsage();
  const { idle, active } = performance.eventLoopUtilization();
  text
    .gauge('triptych_process_info', 'Always 1; its labels say which process this is.', [
      [{ role, node, zone, cluster: clusterId, release: release ?? '' }, 1],
    ])
    .counter('process_cpu_seconds_total', 'CPU time used, user and system.', (user + system) / 1e6)
    .gauge('process_resident_memory_bytes', 'Resident memory.', process.memoryUsage.rss())
    .gauge('process_start_time_seconds', 'When the process started, since 1970.', performance.timeOrigin / 1_000)
    .counter(
      'triptych_event_loop_busy_seconds_total',
      'Time in which the event loop had work to do; the process is at its limit near one second per second.',
      active / 1_000,
    )
    .counter('triptych_event_loop_idle_seconds_total', 'Time in which the event loop waited for work.', idle / 1_000);
  const openFiles = countOpenFiles();
  if (openFiles !== null) text.gauge('process_open_fds', 'Open files and sockets.', openFiles);
}

function countOpenFiles(): number | null {
  try {
    return readdirSync(OPEN_FILES).length;
  } catch {
    return null;
  }
}
