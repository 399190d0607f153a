import { readFileSync } from 'node:fs';

/** Returns how many file descriptors this process may open, or Infinity if that is unknown. */
export function descriptorLimit(): number {
  if (process.platform !== 'linux') return Infinity;
  return Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
}
