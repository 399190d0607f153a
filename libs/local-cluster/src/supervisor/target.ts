import type { PlannedProcess } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';

/**
 * Returns the processes that match a region, a zone, a role or a process name.
 * @throws CommandError listing the valid targets, if none matches
 */
export function processesOf<T extends Pick<PlannedProcess, 'name' | 'role' | 'zone' | 'region'>>(
  target: string,
  all: readonly T[],
): T[] {
  const found = all.filter(({ name, role, zone, region }) => [name, role, zone, region].includes(target));
  if (found.length > 0) return found;
  const targets = new Set((['zone', 'role', 'name'] as const).flatMap((key) => all.flatMap((process) => process[key] ?? [])));
  throw new CommandError(`there is no zone, role or process ${JSON.stringify(target)}: choose one of ${[...targets].join(', ')}`);
}
