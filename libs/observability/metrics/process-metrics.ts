/**
 * The identity and resource usage of a process. The `process_` metrics have the standard names of Prometheus client libraries.
 */
import { readdirSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { logOutput } from '@app/logging';
import type { MetricsText } from './metrics-text.js';

export interface ProcessNames {
  /** `gateway`, `store` or `round-robin`. */
  readonly role: string;
  readonly node: string;
  /** Absent if the process does not belong to a zone. */
  readonly zone?: string;
  readonly clusterId: string;
  /** Null when running from source. */
  readonly release: string | null;
}

/** Linux lists a process's open files here. */
const OPEN_FILES = '/proc/self/fd';

export function processMetrics(text: MetricsText, { role, node, zone = '', clusterId, release }: ProcessNames): void {
  const { user, system } = process.cpuUsage();
  const { idle, active } = performance.eventLoopUtilization();
  text
    .gauge('triptych_process_info', 'Always 1. The labels identify the process.', [
      [{ role, node, zone, cluster: clusterId, release: release ?? '' }, 1],
    ])
    .counter('process_cpu_seconds_total', 'CPU time used, user and system.', (user + system) / 1e6)
    .gauge('process_resident_memory_bytes', 'Resident memory.', process.memoryUsage.rss())
    .gauge('process_start_time_seconds', 'Start time of the process, as Unix time.', performance.timeOrigin / 1_000)
    .counter('triptych_log_lines_dropped_total', 'Log lines that standard output did not accept.', logOutput.droppedCount)
    .gauge('triptych_clock_seconds', 'The clock of the process, as Unix time.', Date.now() / 1_000)
    .counter(
      'triptych_event_loop_busy_seconds_total',
      'Time that the event loop was busy. A rate near 1 means that the process is saturated.',
      active / 1_000,
    )
    .counter('triptych_event_loop_idle_seconds_total', 'Time that the event loop was idle.', idle / 1_000);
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
