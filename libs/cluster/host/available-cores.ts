/** Determines how many cores this process may use. Node considers the CPU affinity and a cgroup v2 quota, but not a cgroup v1 quota. */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';

const CONTROLLER = '/sys/fs/cgroup/cpu';

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

/**
 * Returns a whole number, at least 1.
 * @param read returns the text of a file, or an empty string if the file cannot be read
 */
export function availableCores(read: (file: string) => string = textOf, cores: number = availableParallelism()): number {
  const own = /^\d+:(?:[^:\n]*,)?cpu(?:,[^:\n]*)?:(\/.*)$/m.exec(read('/proc/self/cgroup'))?.[1];
  if (own === undefined) return cores;
  // The quotas of all ancestors apply too. In a container, the process's own group is mounted as the root.
  const names = own.split('/');
  const quotas = names.map((_, index) => {
    const group = path.join(CONTROLLER, ...names.slice(0, index + 1));
    return Number(read(`${group}/cpu.cfs_quota_us`)) / Number(read(`${group}/cpu.cfs_period_us`));
  });
  // A group without a quota has the value -1.
  return Math.max(1, Math.floor(Math.min(cores, ...quotas.filter((quota) => quota > 0))));
}
