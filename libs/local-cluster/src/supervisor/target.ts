/** The processes that a command acts on: a zone, a role, or a single process by its name. */
import type { PlannedProcess } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';

/** @throws CommandError if nothing has that name, listing the possible targets */
export function processesOf<T extends Pick<PlannedProcess, 'name' | 'role' | 'zone'>>(target: string, all: readonly T[]): T[] {
  const found = all.filter(({ name, role, zone }) => target === name || target === role || target === zone);
  if (found.length > 0) return found;
  const targets = new Set((['zone', 'role', 'name'] as const).flatMap((key) => all.flatMap((process) => process[key] ?? [])));
  throw new CommandError(`there is no ${JSON.stringify(target)}: choose one of ${[...targets].join(', ')}`);
}
